using System.Runtime.CompilerServices;
using Ottla.Broker.Replication;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Checkers;

/// <summary>
/// Checks that a leader proposes for the ISR only followers that have reached the start of its epoch.
/// </summary>
/// <remarks>
/// A new leader does not know which of its earlier records are committed, and any ISR member may lead next.
/// </remarks>
internal sealed class IsrExpansionChecker(IReadOnlyList<ClusterNode> nodes)
{
    private readonly ConditionalWeakTable<InSyncReplicas, IsrProposal> _checked = [];

    /// <summary>Returns a violation in the leader's pending AlterPartition request, or null.</summary>
    public string? Check(ClusterNode node, Partition partition)
    {
        if (partition.Leader.IsrState is not { PendingProposal: { } proposal } leader)
            return null;
        if (_checked.TryGetValue(leader, out var checkedProposal) && checkedProposal == proposal)
            return null;
        _checked.AddOrUpdate(leader, proposal);
        foreach (var member in proposal.Isr)
        {
            if (
                leader.Isr.Contains(member)
                || member == node.Id
                || LogEndOf(member, partition) is not { } end
                || end >= leader.EpochStartOffset
            )
                continue;
            return $"{node.Process!.Name} proposes node {member} for the ISR of {partition.Name}, but that replica ends at {end}; "
                + $"leader epoch {leader.LeaderEpoch} began at {leader.EpochStartOffset}";
        }

        return null;
    }

    private Offset? LogEndOf(int member, Partition partition) =>
        nodes[member - 1].Server?.Partitions.Find(partition.Name) is { Log: { } log } replica
        && replica.Topic.Id == partition.Topic.Id
            ? log.LogEndOffset
            : null;
}
