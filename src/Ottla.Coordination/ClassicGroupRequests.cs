using Ottla.Coordination.Classic;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Coordination;

/// <summary>Sends the requests of the classic group protocol to the shards of their groups. Thread-safe.</summary>
public sealed class ClassicGroupRequests(GroupShards shards, GroupSettings settings)
{
    /// <summary>
    /// The most protocols that a JoinGroup may list and still run on its connection's thread. No real client has more.
    /// </summary>
    private const int InlineProtocolsMax = 8;

    /// <summary>
    /// JoinGroup, versions 0 to 9. It completes when all members have joined, which may take up to the rebalance
    /// timeout.
    /// </summary>
    public async Task<JoinGroupResponse> Join(JoinGroupRequest request, Caller context)
    {
        var response = await ValidateAndJoin(request, context).ConfigureAwait(false);
        // The field is nullable only from version 7.
        if (context.ApiVersion < 7)
            response.ProtocolName ??= "";

        return response;
    }

    private Task<JoinGroupResponse> ValidateAndJoin(JoinGroupRequest request, Caller context)
    {
        if (request.GroupId.Length == 0)
            return Task.FromResult(ErrorResponse(ErrorCode.InvalidGroupId));

        var isSessionTimeoutValid =
            request.SessionTimeoutMs >= settings.MinSessionTimeoutMs
            && request.SessionTimeoutMs <= settings.MaxSessionTimeoutMs;
        if (!isSessionTimeoutValid)
            return Task.FromResult(ErrorResponse(ErrorCode.InvalidSessionTimeout));

        return shards.Run<JoinGroupResponse>(
            request.GroupId,
            context,
            ErrorResponse,
            (shard, reply, decision) => shard.Join(request, context, reply, decision),
            canRunInline: shard =>
                request.Protocols.Count <= InlineProtocolsMax && shard.IsSmallClassicGroup(request.GroupId)
        );

        JoinGroupResponse ErrorResponse(ErrorCode error) => ClassicResponses.JoinError(error, request.MemberId);
    }

    /// <summary>
    /// SyncGroup, versions 0 to 5. A follower's request completes when the leader has sent the assignments and they are
    /// stored.
    /// </summary>
    public Task<SyncGroupResponse> Sync(SyncGroupRequest request, Caller context) =>
        request.GroupId.Length == 0
            ? Task.FromResult(ClassicResponses.SyncError(ErrorCode.InvalidGroupId))
            : shards.Run<SyncGroupResponse>(
                request.GroupId,
                context,
                ClassicResponses.SyncError,
                (shard, reply, decision) => shard.Sync(request, reply, decision),
                canRunInline: shard => shard.IsSmallClassicGroup(request.GroupId)
            );

    /// <summary>
    /// Heartbeat, versions 0 to 4. It succeeds while the group's partition is loading, to avoid a needless rebalance.
    /// </summary>
    public Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, Caller context)
    {
        return request.GroupId.Length == 0
            ? Task.FromResult(ErrorResponse(ErrorCode.InvalidGroupId))
            : shards.Run<HeartbeatResponse>(
                request.GroupId,
                context,
                ErrorResponse,
                (shard, reply, decision) => shard.Heartbeat(request, reply, decision),
                canRunInline: static _ => true
            );

        static HeartbeatResponse ErrorResponse(ErrorCode error) =>
            new() { ErrorCode = error == ErrorCode.CoordinatorLoadInProgress ? ErrorCode.None : error };
    }

    /// <summary>
    /// LeaveGroup, versions 0 to 5. Before version 3, a request names one member, whose error is returned as the
    /// top-level error.
    /// </summary>
    public async Task<LeaveGroupResponse> Leave(LeaveGroupRequest request, Caller context)
    {
        if (request.GroupId.Length == 0)
            return new LeaveGroupResponse { ErrorCode = ErrorCode.InvalidGroupId };
        var isSingleMember = context.ApiVersion < 3;
        if (isSingleMember)
            request.Members = [new() { MemberId = request.MemberId }];
        var response = await shards
            .Run<LeaveGroupResponse>(
                request.GroupId,
                context,
                static error => new() { ErrorCode = error },
                (shard, reply, decision) => shard.Leave(request, reply, decision)
            )
            .ConfigureAwait(false);
        if (!isSingleMember)
            return response;

        var hasMemberResult = response.ErrorCode == ErrorCode.None && response.Members.Count > 0;
        var error = hasMemberResult ? response.Members[0].ErrorCode : response.ErrorCode;
        return new LeaveGroupResponse { ErrorCode = error };
    }
}
