using Ottla.Broker.Repairing;
using Ottla.ClusterCopy.Mirroring;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Access;

/// <summary>
/// Authorizes Ottla's own admin requests, which tools send inside an Envelope request on a broker listener.
/// </summary>
/// <remarks>
/// Four kinds of command need Alter on the cluster. An import appends batches from a backup at their original offsets,
/// and bypasses record validation. A mirror command makes brokers connect to another cluster to copy its topics. A
/// scrub command checks stored segments for damage. A stop ticket makes other nodes wait before they stop. Read-only
/// queries need Describe, and any other Envelope needs ClusterAction. The activity report needs no right, because it
/// contains only what the user may see.
/// </remarks>
internal static class ImportAccess
{
    /// <summary>The rule for an Envelope on a broker's listener.</summary>
    public static AccessRule OfEnvelope() =>
        Rules.WholeRequest<EnvelopeRequest>(
            (request, context) =>
                ActivityRequest.Envelope.Matches(request) || HistoryMessages.Envelope.Matches(request)
                    ? ErrorCode.None
                    : context.Check(RequiredOperation(request), ResourceType.Cluster)
        );

    private static Operation RequiredOperation(EnvelopeRequest request)
    {
        var isCommand =
            ServiceEnvelope.Import.Matches(request)
            || MirrorClient.CommandEnvelope.Matches(request)
            || ScrubService.Envelope.Matches(request)
            || StopTicket.Envelope.Matches(request);
        if (isCommand)
            return Operation.Alter;

        var isQuery = MirrorClient.QueryEnvelope.Matches(request) || ClientReport.Envelope.Matches(request);
        return isQuery ? Operation.Describe : Operation.ClusterAction;
    }
}
