using Ottla.Broker.Coordination.Consumer;
using Ottla.Broker.Coordination.Groups;
using Ottla.Broker.Coordination.Shards;
using Ottla.Broker.Coordination.Share;
using Ottla.Broker.Coordination.ShareState;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Coordination;

public sealed partial class GroupCoordinator
{
    /// <summary>Keeps the changes to one group's share state in order, for each takes several steps on several nodes.</summary>
    private readonly KeyedSequencer _shareStateChanges = new();

    /// <summary>Set once, before the first partition is loaded.</summary>
    internal IShareStateStore? ShareState { get; set; }

    internal Task<ShareGroupHeartbeatResponse> ShareHeartbeat(ShareGroupHeartbeatRequest request, Caller caller) =>
        OfGroup<ShareGroupHeartbeatResponse>(
            request.GroupId, caller, static error => ShareGroups.Failed(GroupError.Of(error)),
            (shard, reply, decision) => decision.Answer(reply, shard.Share.Heartbeat(request, caller, decision)),
            isShort: caller.IsOneOfMany ? null : shard => shard.Share.IsRoutine(request));

    internal Task<ShareGroupDescribeResponse.DescribedGroup> DescribeShareGroup(string groupId, Caller caller) => groupId.Length == 0
        ? Task.FromResult(new ShareGroupDescribeResponse.DescribedGroup { ErrorCode = ErrorCode.InvalidGroupId })
        : OfGroup<ShareGroupDescribeResponse.DescribedGroup>(
            groupId, caller, error => new() { GroupId = groupId, ErrorCode = error },
            (shard, reply, decision) => decision.Answer(reply, shard.Share.Describe(groupId)));

    /// <summary>The partitions for which a share group has state; none for an unknown group.</summary>
    internal Task<GroupResult<PartitionSet>> SharePartitionsOf(string groupId, Caller caller) =>
        Decide<PartitionSet>(groupId, caller, (shard, _) => (null, shard.SharePartitions.Of(groupId, withInitializing: false)));

    /// <summary>The share partitions of all groups that this node coordinates, for metrics.</summary>
    internal async Task<List<SharePartitionKey>> AllSharePartitions(int max)
    {
        List<SharePartitionKey> keys = [];
        foreach (var host in Shards)
        {
            await host.Look(shard => keys.AddRange(shard.Groups.Values.OfType<ShareGroup>()
                .SelectMany(
                    group => shard.SharePartitions.Of(group.Id, withInitializing: true),
                    static (group, at) => new SharePartitionKey(group.Id, at.Topic, at.Partition))
                .Take(max - keys.Count))).ConfigureAwait(false);
        }

        return keys;
    }

    /// <summary>Sets start offsets of an empty share group and discards its record states. Returns the partitions that failed.</summary>
    internal Task<GroupResult<Dictionary<TopicIdPartition, ShareStateResult>>> AlterShareOffsets(
        string groupId, IReadOnlyDictionary<TopicIdPartition, long> offsets, Caller caller) => _shareStateChanges.Run(groupId, async () =>
    {
        var work = await OfGroup<ShareStateWork>(groupId, caller, ShareStateWork.Failed,
            (shard, reply, decision) => decision.Answer(reply, shard.SharePartitions.BeginAlter(groupId, offsets, decision))).ConfigureAwait(false);
        return await Execute(groupId, work, caller).ConfigureAwait(false);
    });

    /// <summary>Deletes an empty share group's state for some topics, or for all if <paramref name="topicIds"/> is null.</summary>
    /// <returns>The result for each of them that had state.</returns>
    internal Task<GroupResult<Dictionary<Uuid, ShareStateResult>>> DeleteShareOffsets(
        string groupId, IEnumerable<Uuid>? topicIds, Caller caller) => _shareStateChanges.Run(groupId, async () =>
    {
        var begun = await Decide<HashSet<Uuid>>(
            groupId, caller, (shard, decision) => shard.SharePartitions.BeginDelete(groupId, topicIds, decision)).ConfigureAwait(false);
        if (begun.Error is not null) return new GroupResult<Dictionary<Uuid, ShareStateResult>>(begun.Error, null);
        var failed = await ExecutePendingWork(groupId, caller).ConfigureAwait(false);
        if (failed.Error is not null) return new(failed.Error, null);
        var results = begun.Value!.ToDictionary(static topic => topic, static _ => ShareStateResult.Success);
        foreach (var (at, result) in failed.Value!)
        {
            if (results.ContainsKey(at.Topic)) results[at.Topic] = result;
        }

        return new(null, results);
    });

    /// <summary>Deletes a share group that still has state: first the state, then the group.</summary>
    private async Task<ErrorCode> DeleteShareGroup(string groupId, Caller caller)
    {
        var deleted = await DeleteShareOffsets(groupId, null, caller).ConfigureAwait(false);
        if (deleted.Error is not null) return deleted.Error.Code;
        var error = (await DeleteStateless(groupId, caller).ConfigureAwait(false)).ErrorCode;
        return error == ShareGroup.HasState ? ErrorCode.CoordinatorNotAvailable : error;
    }

    private void StartShareStateWork(string groupId) =>
        Unawaited.Watch(_shareStateChanges.Run(groupId, () => ExecutePendingWork(groupId, default)), fault);

    private async Task<GroupResult<Dictionary<TopicIdPartition, ShareStateResult>>> ExecutePendingWork(string groupId, Caller caller)
    {
        var work = await OfGroup<ShareStateWork>(groupId, caller, ShareStateWork.Failed,
            (shard, reply, decision) => decision.Answer(reply, shard.SharePartitions.PendingWork(groupId, decision))).ConfigureAwait(false);
        return await Execute(groupId, work, caller).ConfigureAwait(false);
    }

    /// <summary>Sends operations to the share coordinators and records their success. Returns the partitions that failed.</summary>
    private async Task<GroupResult<Dictionary<TopicIdPartition, ShareStateResult>>> Execute(string groupId, ShareStateWork work, Caller caller)
    {
        if (work.Error is not null) return new(work.Error, null);
        var results = await Task.WhenAll(work.Operations.Select(operation => ShareState!.Execute(operation))).ConfigureAwait(false);
        var failed = work.Operations.Zip(results).Where(static pair => pair.Second.Error != ErrorCode.None)
            .ToDictionary(static pair => new TopicIdPartition(pair.First.Key.TopicId, pair.First.Key.Partition), static pair => pair.Second);
        var failedTopics = failed.Keys.Select(static at => at.Topic).ToHashSet();
        var succeeded = work.Operations.Where(operation => !failedTopics.Contains(operation.Key.TopicId)).ToList();
        return await Decide<Dictionary<TopicIdPartition, ShareStateResult>>(groupId, caller, (shard, decision) =>
        {
            shard.SharePartitions.Complete(groupId, succeeded, decision);
            return (null, failed);
        }).ConfigureAwait(false);
    }

    private Task<GroupResult<T>> Decide<T>(string groupId, Caller caller, Func<GroupShard, Decision, (GroupError? Error, T Value)> step)
        where T : class =>
        OfGroup<GroupResult<T>>(groupId, caller, static error => new(GroupError.Of(error), null), (shard, reply, decision) =>
        {
            var (error, value) = step(shard, decision);
            decision.Answer(reply, new GroupResult<T>(error, value));
        });
}

/// <summary>An error for the whole group, or else a value.</summary>
internal sealed record GroupResult<T>(GroupError? Error, T? Value)
    where T : class;
