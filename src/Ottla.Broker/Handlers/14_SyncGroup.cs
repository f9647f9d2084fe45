using Ottla.Broker.Net;
using Ottla.Coordination;
using Ottla.Coordination.Classic;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// SyncGroup, key 14, versions 0 to 5: the group leader submits the assignment, and the other members wait for their
/// parts.
/// </summary>
/// <remarks>v3: static members (KIP-345). v4: flexible. v5: type and name of the protocol, checked (KIP-559).</remarks>
internal sealed class SyncGroup(GroupCoordinator groups) : IHandler<SyncGroupRequest, SyncGroupResponse>
{
    public static VersionRange Versions => new(0, 5);

    public ValueTask<SyncGroupResponse?> Handle(SyncGroupRequest request, RequestContext context)
    {
        if (context.ApiVersion >= 5 && (request.ProtocolType is null || request.ProtocolName is null))
            return new(new SyncGroupResponse { ErrorCode = ErrorCode.InconsistentGroupProtocol });
        // Copy the assignments out of the frame: the wait may be long, and the group keeps them.
        foreach (var member in request.Assignments)
            member.Assignment = member.Assignment.ToArray();
        context.ReleaseFrame();
        return context.AwaitOrFallback<SyncGroupResponse?>(Sync(request, context.ToCoordinatorCaller()), () =>
            ClassicResponses.SyncError(ErrorCode.NotCoordinator)
        );
    }

    private async Task<SyncGroupResponse?> Sync(SyncGroupRequest request, Caller context) =>
        await groups.Classic.Sync(request, context).ConfigureAwait(false);
}
