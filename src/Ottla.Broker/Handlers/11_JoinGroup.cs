using Ottla.Broker.Net;
using Ottla.Coordination;
using Ottla.Coordination.Classic;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// JoinGroup, key 11, versions 0 to 9: makes a client a member of a classic group, and waits until all members have
/// joined.
/// </summary>
/// <remarks>
/// v1: rebalance timeout. v4: a new member must first obtain a member ID (KIP-394). v5: static members (KIP-345). v6:
/// flexible. v8: a reason (KIP-800). v9: whether the leader may skip the assignment (KIP-814).
/// A disconnect or a shutdown ends the wait but not the membership, which lasts until the session expires.
/// </remarks>
internal sealed class JoinGroup(GroupCoordinator groups) : IHandler<JoinGroupRequest, JoinGroupResponse>
{
    public static VersionRange Versions => new(0, 9);

    public ValueTask<JoinGroupResponse?> Handle(JoinGroupRequest request, RequestContext context)
    {
        // Copy the metadata out of the frame: the response may take minutes, and the group keeps the metadata even
        // longer.
        foreach (var protocol in request.Protocols)
            protocol.Metadata = protocol.Metadata.ToArray();
        context.ReleaseFrame();
        return context.AwaitOrFallback<JoinGroupResponse?>(Join(request, context.ToCoordinatorCaller()), () =>
            ErrorResponse(ErrorCode.NotCoordinator, request.MemberId, context.ApiVersion)
        );
    }

    public static JoinGroupResponse Refuse(JoinGroupRequest request, short version, ErrorCode error) =>
        ErrorResponse(error, memberId: "", version);

    private static JoinGroupResponse ErrorResponse(ErrorCode error, string memberId, short version)
    {
        var response = ClassicResponses.JoinError(error, memberId);
        // The protocol name is nullable only from v7.
        if (version < 7)
            response.ProtocolName ??= "";
        return response;
    }

    private async Task<JoinGroupResponse?> Join(JoinGroupRequest request, Caller context) =>
        await groups.Classic.Join(request, context).ConfigureAwait(false);
}
