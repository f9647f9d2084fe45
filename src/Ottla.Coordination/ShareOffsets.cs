using Ottla.Coordination.Consumer;
using Ottla.Coordination.Groups;
using Ottla.Coordination.Shards;
using Ottla.Coordination.Share;
using Ottla.Coordination.ShareState;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Coordination;

/// <summary>
/// Initializes, alters and deletes the delivery state of share groups: each partition's start offset and record states.
/// The group coordinator decides on these changes, but the share coordinators, which may be on other nodes, store the
/// state.
/// </summary>
/// <remarks>
/// Thread-safe. A change is first recorded as pending by the group's shard, the state machine of its
/// <c>__consumer_offsets</c> partition. This class then sends the operations to the share coordinators, and has the
/// shard record which of them succeeded.
/// </remarks>
public sealed class ShareOffsets(GroupShards shards, Action<Exception> fault)
{
    /// <summary>
    /// Serializes the changes to one group's share state, because each takes several steps on several nodes.
    /// </summary>
    private readonly KeyedSequencer _changeSequencer = new();

    /// <summary>Sends operations to the share coordinators. Set once, before the first partition is loaded.</summary>
    public IShareStateStore? Store { get; set; }

    /// <summary>The partitions for which a share group has state; none for an unknown group.</summary>
    public Task<GroupResult<PartitionSet>> PartitionsOf(string groupId, Caller caller) =>
        RunOnShard<PartitionSet>(groupId, caller, (shard, _) =>
            (null, shard.SharePartitions.PartitionsWithState(groupId, withInitializing: false))
        );

    /// <summary>
    /// Sets start offsets of an empty share group and discards its record states. Returns the partitions that failed.
    /// </summary>
    public Task<GroupResult<Dictionary<TopicIdPartition, ShareStateResult>>> Alter(
        string groupId,
        IReadOnlyDictionary<TopicIdPartition, long> offsets,
        Caller caller
    ) => _changeSequencer.Run(groupId, async () =>
        {
            var work = await shards
                .Run<ShareStateWork>(groupId, caller, ShareStateWork.Failed, (shard, reply, decision) =>
                    decision.Respond(reply, shard.SharePartitions.BeginAlter(groupId, offsets, decision))
                )
                .ConfigureAwait(false);
            return await SendAndRecordWork(groupId, work, caller).ConfigureAwait(false);
        });

    /// <summary>
    /// Deletes an empty share group's state for some topics, or for all if <paramref name="topicIds"/> is null.
    /// </summary>
    /// <returns>The result for each requested topic that had state.</returns>
    public Task<GroupResult<Dictionary<Uuid, ShareStateResult>>> Delete(
        string groupId,
        IEnumerable<Uuid>? topicIds,
        Caller caller
    ) => _changeSequencer.Run(groupId, async () =>
        {
            var topicsPendingDeletion = await RunOnShard<HashSet<Uuid>>(groupId, caller, (shard, decision) =>
                    shard.SharePartitions.BeginDelete(groupId, topicIds, decision)
                )
                .ConfigureAwait(false);
            if (topicsPendingDeletion.Error is not null)
                return new GroupResult<Dictionary<Uuid, ShareStateResult>>(topicsPendingDeletion.Error, Value: null);
            var failures = await ExecutePendingWork(groupId, caller).ConfigureAwait(false);
            if (failures.Error is not null)
                return new(failures.Error, Value: null);
            var results = topicsPendingDeletion.Value!.ToDictionary(
                static topic => topic,
                static _ => ShareStateResult.Success
            );
            // Pending work can include other topics, so report only the failures of the requested ones.
            foreach (var (partition, result) in failures.Value!)
            {
                if (results.ContainsKey(partition.Topic))
                    results[partition.Topic] = result;
            }

            return new(Error: null, results);
        });

    /// <summary>
    /// Runs the group's unfinished initializations and deletions in the background. An unexpected exception is passed
    /// to the node's fault handler.
    /// </summary>
    public void StartPendingWork(string groupId) =>
        Unawaited.Watch(_changeSequencer.Run(groupId, () => ExecutePendingWork(groupId, caller: default)), fault);

    private async Task<GroupResult<Dictionary<TopicIdPartition, ShareStateResult>>> ExecutePendingWork(
        string groupId,
        Caller caller
    )
    {
        var work = await shards
            .Run<ShareStateWork>(groupId, caller, ShareStateWork.Failed, (shard, reply, decision) =>
                decision.Respond(reply, shard.SharePartitions.BeginPendingWork(groupId, decision))
            )
            .ConfigureAwait(false);
        return await SendAndRecordWork(groupId, work, caller).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends operations to the share coordinators and records their success. Returns the partitions that failed.
    /// </summary>
    private async Task<GroupResult<Dictionary<TopicIdPartition, ShareStateResult>>> SendAndRecordWork(
        string groupId,
        ShareStateWork work,
        Caller caller
    )
    {
        if (work.Error is not null)
            return new(work.Error, Value: null);
        var results = await Task.WhenAll(work.Operations.Select(operation => Store!.Execute(operation)))
            .ConfigureAwait(false);
        Dictionary<TopicIdPartition, ShareStateResult> failures = [];
        foreach (var (sent, result) in work.Operations.Zip(results))
        {
            if (result.Error != ErrorCode.None)
                failures.Add(new TopicIdPartition(sent.Key.TopicId, sent.Key.Partition), result);
        }

        // A topic counts as done only if all of its operations succeeded.
        var failedTopics = failures.Keys.Select(static partition => partition.Topic).ToHashSet();
        var succeeded = work.Operations.Where(operation => !failedTopics.Contains(operation.Key.TopicId)).ToList();
        return await RunOnShard<Dictionary<TopicIdPartition, ShareStateResult>>(groupId, caller, (shard, decision) =>
            {
                shard.SharePartitions.CompleteWork(groupId, succeeded, decision);
                return (null, failures);
            })
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Runs a function on the event loop of the group's shard. The function adds the records that it wants written to
    /// the <see cref="Decision"/>. The task completes with the function's result once those records are committed.
    /// </summary>
    private Task<GroupResult<T>> RunOnShard<T>(
        string groupId,
        Caller caller,
        Func<GroupShard, Decision, (GroupError? Error, T Value)> step
    )
        where T : class =>
        shards.Run<GroupResult<T>>(
            groupId,
            caller,
            static error => new(GroupError.Of(error), null),
            (shard, reply, decision) =>
            {
                var (error, value) = step(shard, decision);
                decision.Respond(reply, new GroupResult<T>(error, value));
            }
        );
}

/// <summary>An error for the whole group, or else a value.</summary>
public sealed record GroupResult<T>(GroupError? Error, T? Value)
    where T : class;
