using Ottla.Coordination.Groups;
using Ottla.Coordination.Share;
using Ottla.Coordination.ShareState;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Sends the requests of share groups (KIP-932) to their shards. Thread-safe.</summary>
public sealed class ShareGroupRequests(GroupShards shards)
{
    /// <summary>
    /// Handles ShareGroupHeartbeat. A heartbeat that affects only its sender can run on the calling thread, except
    /// under load (`IsOneOfMany`), when it is queued on the shard's loop.
    /// </summary>
    public Task<ShareGroupHeartbeatResponse> Heartbeat(ShareGroupHeartbeatRequest request, Caller caller) =>
        shards.Run<ShareGroupHeartbeatResponse>(
            request.GroupId,
            caller,
            static error => ShareGroupManager.ErrorResponse(GroupError.Of(error)),
            (shard, reply, decision) => decision.Respond(reply, shard.Share.Heartbeat(request, caller, decision)),
            canRunInline: caller.IsOneOfMany ? null : shard => shard.Share.AffectsOnlySender(request)
        );

    public Task<ShareGroupDescribeResponse.DescribedGroup> Describe(string groupId, Caller caller) =>
        groupId.Length == 0
            ? Task.FromResult(new ShareGroupDescribeResponse.DescribedGroup { ErrorCode = ErrorCode.InvalidGroupId })
            : shards.Run<ShareGroupDescribeResponse.DescribedGroup>(
                groupId,
                caller,
                error => new() { GroupId = groupId, ErrorCode = error },
                (shard, reply, decision) => decision.Respond(reply, shard.Share.Describe(groupId))
            );

    /// <summary>The share partitions of all groups that this node coordinates, for metrics.</summary>
    public async Task<List<SharePartitionKey>> AllPartitions(int max)
    {
        List<SharePartitionKey> keys = [];
        foreach (var host in shards.All)
        {
            await host.InspectIfActive(shard => keys.AddRange(SharePartitionsOf(shard).Take(max - keys.Count)))
                .ConfigureAwait(false);
        }

        return keys;
    }

    private static IEnumerable<SharePartitionKey> SharePartitionsOf(GroupShard shard) =>
        from shareGroup in shard.Groups.Values.OfType<ShareGroup>()
        from partition in shard.SharePartitions.PartitionsWithState(shareGroup.Id, withInitializing: true)
        select new SharePartitionKey(shareGroup.Id, partition.Topic, partition.Partition);
}
