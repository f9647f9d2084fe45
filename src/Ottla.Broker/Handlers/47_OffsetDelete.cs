using Ottla.Broker.Net;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// OffsetDelete, key 47, version 0: deletes the committed offsets of topics that the group does not subscribe to.
/// </summary>
/// <remarks>KIP-496.</remarks>
internal sealed class OffsetDelete(GroupCoordinator groups) : IHandler<OffsetDeleteRequest, OffsetDeleteResponse>
{
    public static VersionRange Versions => new(0, 0);

    public async ValueTask<OffsetDeleteResponse?> Handle(OffsetDeleteRequest request, RequestContext context) =>
        await groups.Offsets.Delete(request, context.ToCoordinatorCaller()).ConfigureAwait(false);
}
