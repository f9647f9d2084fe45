using Ottla.Coordination.Groups;
using Ottla.Coordination.Shards;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination.Offsets;

/// <summary>Reports a shard's first commits and resets once they take effect. Only the shard's loop uses it.</summary>
internal sealed class JumpReporter(GroupTable table, OffsetStore store)
{
    /// <summary>The jumps in open transactions. Each has a pending offset, which bounds their number.</summary>
    private readonly Dictionary<ProducerId, Dictionary<(string Group, TopicPartition), OffsetJump>> _pending = [];

    /// <param name="producer">None unless the commit is part of a transaction.</param>
    public void ReportIfJump(
        string group,
        TopicInfo topic,
        int partition,
        long offset,
        ProducerId producer,
        Decision decision
    )
    {
        if (table.Metrics.OnJump is null || offset < 0)
            return;

        var previous = store.Find(group, topic.Name, partition)?.Offset.Value;
        var isFirst = previous is null or < 0;
        if (!isFirst && (previous == offset || !decision.Caller.MayBeReset || HasMembers(group)))
            return;

        var jump = new OffsetJump(
            group,
            new(topic.Name, partition),
            topic.Id,
            isFirst ? null : previous,
            offset,
            decision.Caller
        );
        decision.WhenAppended(
            (error, _) =>
            {
                if (error == ErrorCode.None)
                    OnAppended(jump, producer);
            }
        );
    }

    public void EndTransaction(ProducerId producer, bool commit)
    {
        if (!_pending.Remove(producer, out var jumps) || !commit)
            return;

        foreach (var jump in jumps.Values)
            table.Metrics.OnJump!(jump);
    }

    /// <summary>Old producers commit in transactions without naming their member.</summary>
    private bool HasMembers(string id) => table.TryGet<Group>(id, out var group) && !group.IsEmpty;

    private void OnAppended(OffsetJump jump, ProducerId producer)
    {
        if (producer == ProducerId.None)
        {
            table.Metrics.OnJump!(jump);
            return;
        }

        if (!_pending.TryGetValue(producer, out var jumps))
            _pending[producer] = jumps = [];
        jumps[(jump.Group, jump.Partition)] = jump;
    }
}
