using Ottla.Broker.Net;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// Heartbeat, key 12, versions 0 to 4: keeps a member of a classic group alive, and notifies it of rebalances.
/// </summary>
/// <remarks>v3: static members (KIP-345). v4: flexible.</remarks>
internal sealed class Heartbeat(GroupCoordinator groups) : IHandler<HeartbeatRequest, HeartbeatResponse>
{
    public static VersionRange Versions => new(0, 4);

    public ValueTask<HeartbeatResponse?> Handle(HeartbeatRequest request, RequestContext context) =>
        new(groups.Classic.Heartbeat(request, context.ToCoordinatorCaller())!);
}
