using Ottla.Broker.Net;
using Ottla.Broker.Shares;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// ShareGroupHeartbeat, key 76, version 1: joins or leaves a share group, and returns the member's partitions.
/// </summary>
/// <remarks>
/// KIP-932. Runs on the event loop of the group's `__consumer_offsets` partition, or on the connection's thread if the
/// heartbeat changes nothing.
/// </remarks>
internal sealed class ShareGroupHeartbeat(GroupCoordinator groups, GroupProtocols protocols)
    : IHandler<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>
{
    public static VersionRange Versions => new(1, 1);

    public ValueTask<ShareGroupHeartbeatResponse?> Handle(ShareGroupHeartbeatRequest request, RequestContext context) =>
        protocols.ShareGroupsDisabledReason is { } disabled
            ? new(new ShareGroupHeartbeatResponse { ErrorCode = ErrorCode.UnsupportedVersion, ErrorMessage = disabled })
            : new(groups.Share.Heartbeat(request, context.ToCoordinatorCaller())!);
}
