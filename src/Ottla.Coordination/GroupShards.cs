using System.Diagnostics.CodeAnalysis;
using Ottla.Coordination.Shards;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Coordination;

/// <summary>The shards that this node has, and the way from a group to its shard. Thread-safe.</summary>
public sealed class GroupShards(GroupSettings settings, ITopicCatalog topics)
{
    internal const string Topic = "__consumer_offsets";

    private readonly SharedTable<int, ShardHost<GroupShard>> _hosts = [];

    /// <summary>The shards in partition order, which keeps simulations deterministic.</summary>
    internal IEnumerable<ShardHost<GroupShard>> All => _hosts.OrderBy(static s => s.Key).Select(static s => s.Value);

    /// <summary>The partition count of `__consumer_offsets`, or 0 if the topic does not exist yet.</summary>
    internal int PartitionCount => topics.TryGet(Topic, out var topic) ? topic.Partitions : 0;

    /// <summary>Partition of `__consumer_offsets` to which a group belongs.</summary>
    internal int PartitionOf(string groupId)
    {
        // Until the topic exists, use the partition count with which it will be created.
        var partitions = topics.TryGet(Topic, out var topic) ? topic.Partitions : settings.OffsetsTopicPartitions;
        return ShardPartitioner.PartitionFor(groupId, partitions);
    }

    internal bool TryGet(int partition, [MaybeNullWhen(false)] out ShardHost<GroupShard> host) =>
        _hosts.TryGetValue(partition, out host);

    internal void Set(int partition, ShardHost<GroupShard> host) => _hosts[partition] = host;

    internal bool TryRemove(int partition, [MaybeNullWhen(false)] out ShardHost<GroupShard> host) =>
        _hosts.TryRemove(partition, out host);

    /// <summary>
    /// Runs a request's logic (a step) on the shard of its group. The step adds the records to append and the response
    /// to the Decision that it is given.
    /// </summary>
    /// <remarks>
    /// If <paramref name="canRunInline"/> returns true and the shard's loop is idle, the step runs on the calling
    /// thread. <paramref name="member"/> names the only member that the request concerns; null means the whole group.
    /// </remarks>
    internal Task<T> Run<T>(
        string groupId,
        Caller caller,
        Func<ErrorCode, T> errorResponse,
        Action<GroupShard, Reply<T>, Decision> step,
        Func<GroupShard, bool>? canRunInline = null,
        string? member = null
    )
        where T : class =>
        _hosts.TryGetValue(PartitionOf(groupId), out var host)
            ? host.Submit(new StepScope(groupId, member), caller, errorResponse, step, canRunInline)
            : Task.FromResult(errorResponse(ErrorCode.NotCoordinator));

    internal async Task<IEnumerable<(int Partition, T Response)>> RunOnAll<T>(
        Caller caller,
        Func<GroupShard, Decision, T> step,
        Func<ErrorCode, T> errorResponse
    )
        where T : class
    {
        var hosts = _hosts.OrderBy(static entry => entry.Key).ToList();
        var responses = hosts.Select(entry =>
            entry.Value.Submit<T>(StepScope.All, caller, errorResponse, (shard, reply, decision) =>
                decision.Respond(reply, step(shard, decision))
            )
        );
        return hosts.Select(static entry => entry.Key).Zip(await Task.WhenAll(responses).ConfigureAwait(false));
    }
}
