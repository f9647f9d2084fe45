using Ottla.Coordination.Consumer;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Sends the requests of consumer groups (KIP-848) to their shards. Thread-safe.</summary>
public sealed class ConsumerGroupRequests(GroupShards shards, GroupSettings settings, TimeProvider time)
{
    /// <summary>ConsumerGroupHeartbeat, versions 0 and 1 (KIP-848).</summary>
    /// <remarks>
    /// A heartbeat that arrives alone and affects only its sender can run on its connection's thread. Under load
    /// (`IsOneOfMany`), heartbeats are queued on the shard's loop, where they share appends while the connection reads
    /// the next requests.
    /// </remarks>
    public Task<ConsumerGroupHeartbeatResponse> Heartbeat(ConsumerGroupHeartbeatRequest request, Caller context)
    {
        if (!settings.IsConsumerProtocolEnabled)
            return Task.FromResult(ProtocolDisabled());

        // Naming the member lets the request run while records of the group's other members are still being appended. A
        // join (epoch 0) or leave (negative epoch) names no member, because it may replace another member or end the
        // group.
        var isJoinOrLeave = request.MemberEpoch <= ConsumerMember.JoinEpoch;
        return shards.Run<ConsumerGroupHeartbeatResponse>(
            request.GroupId,
            context,
            static error => new() { ErrorCode = error },
            (shard, reply, decision) => shard.Consumer.Heartbeat(request, context, reply, decision),
            canRunInline: context.IsOneOfMany
                ? null
                : shard => shard.Consumer.AffectsOnlySender(request, time.GetUtcNow().ToUnixTimeMilliseconds()),
            member: isJoinOrLeave ? null : request.MemberId
        );
    }

    /// <summary>ConsumerGroupDescribe, versions 0 and 1. The handler fills in the authorized operations.</summary>
    public async Task<ConsumerGroupDescribeResponse> Describe(ConsumerGroupDescribeRequest request, Caller context) =>
        new()
        {
            Groups =
            [
                .. await Task.WhenAll(request.GroupIds.Select(id => DescribeConsumerGroup(id, context)))
                    .ConfigureAwait(false),
            ],
        };

    private static ConsumerGroupHeartbeatResponse ProtocolDisabled() =>
        new()
        {
            ErrorCode = ErrorCode.UnsupportedVersion,
            ErrorMessage =
                "The consumer group protocol is disabled by group.coordinator.rebalance.protocols. Use group.protocol=classic.",
        };

    private Task<ConsumerGroupDescribeResponse.DescribedGroup> DescribeConsumerGroup(string groupId, Caller context)
    {
        var cannotExist = groupId.Length == 0 && !settings.AllowsNewConsumerGroups();
        if (!settings.IsConsumerProtocolEnabled || cannotExist)
            return Task.FromResult(ErrorResult(ErrorCode.UnsupportedVersion));
        return groupId.Length == 0
            ? Task.FromResult(ErrorResult(ErrorCode.InvalidGroupId))
            : shards.Run<ConsumerGroupDescribeResponse.DescribedGroup>(
                groupId,
                context,
                ErrorResult,
                (shard, reply, decision) => decision.Respond(reply, shard.ConsumerDescriber.Describe(groupId))
            );

        ConsumerGroupDescribeResponse.DescribedGroup ErrorResult(ErrorCode error) =>
            new() { GroupId = groupId, ErrorCode = error };
    }
}
