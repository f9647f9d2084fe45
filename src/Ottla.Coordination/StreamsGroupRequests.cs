using Ottla.Coordination.Groups;
using Ottla.Coordination.Streams;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Sends the requests of streams groups (KIP-1071) to their shards. Thread-safe.</summary>
public sealed class StreamsGroupRequests(GroupShards shards)
{
    /// <summary>The caller creates the internal topics that the result lists.</summary>
    public Task<StreamsHeartbeatResult> Heartbeat(StreamsGroupHeartbeatRequest request, Caller caller) =>
        shards.Run<StreamsHeartbeatResult>(
            request.GroupId,
            caller,
            static error => StreamsHeartbeatResult.Failed(GroupError.Of(error)),
            (shard, reply, decision) => decision.Respond(reply, shard.Streams.Heartbeat(request, caller, decision))
        );

    public Task<StreamsGroupDescribeResponse.DescribedGroup> Describe(string groupId, Caller caller) =>
        groupId.Length == 0
            ? Task.FromResult(new StreamsGroupDescribeResponse.DescribedGroup { ErrorCode = ErrorCode.InvalidGroupId })
            : shards.Run<StreamsGroupDescribeResponse.DescribedGroup>(
                groupId,
                caller,
                error => new() { GroupId = groupId, ErrorCode = error },
                (shard, reply, decision) => decision.Respond(reply, shard.Streams.Describe(groupId))
            );
}
