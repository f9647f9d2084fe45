using Ottla.Broker.Net;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>LeaveGroup, key 13, versions 0 to 5: members leave a classic group.</summary>
/// <remarks>
/// v3: several members per request, also by instance ID (KIP-345), with one result each. v4: flexible. v5: a reason
/// (KIP-800).
/// </remarks>
internal sealed class LeaveGroup(GroupCoordinator groups) : IHandler<LeaveGroupRequest, LeaveGroupResponse>
{
    public static VersionRange Versions => new(0, 5);

    public async ValueTask<LeaveGroupResponse?> Handle(LeaveGroupRequest request, RequestContext context) =>
        await groups.Classic.Leave(request, context.ToCoordinatorCaller()).ConfigureAwait(false);
}
