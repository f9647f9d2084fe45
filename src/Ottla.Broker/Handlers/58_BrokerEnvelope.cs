using System.Text;
using System.Text.Json;
using Ottla.Broker.Cluster.Restarts;
using Ottla.Broker.History;
using Ottla.Broker.Importing;
using Ottla.Broker.Net;
using Ottla.Broker.Repairing;
using Ottla.ClusterCopy.Mirroring;
using Ottla.Metadata.Image;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Registry;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Handlers;

/// <summary>
/// Envelope, key 58, version 0, on a broker listener: carries Ottla's own requests. These are imports of batches at
/// their original offsets, cluster mirror commands, scrubs (checks of the logs for damage), queries for connected
/// clients and for the history, the tickets of nodes that want to stop, and messages between schema registries.
/// </summary>
/// <remarks>
/// Kafka's brokers do not serve this key, so ApiVersions does not list it, and any other content closes the connection.
/// </remarks>
internal sealed class BrokerEnvelope(
    Func<RegistryService> registry,
    ImportService imports,
    MirrorService mirrors,
    ScrubService scrub,
    ClientRegistry clients,
    ActivityService activity,
    HistoryService history,
    StopQueue stops
) : IHandler<EnvelopeRequest, EnvelopeResponse>
{
    public static VersionRange Versions => new(0, 0);

    public async ValueTask<EnvelopeResponse?> Handle(EnvelopeRequest request, RequestContext context)
    {
        if (ServiceEnvelope.Import.Matches(request))
            return new() { ResponseData = await imports.Serve(request.RequestData, context).ConfigureAwait(false) };
        if (MirrorClient.CommandEnvelope.Matches(request) || MirrorClient.QueryEnvelope.Matches(request))
            return new() { ResponseData = await mirrors.Serve(request, context).ConfigureAwait(false) };
        if (ScrubService.Envelope.Matches(request))
            return new() { ResponseData = await scrub.Serve(request.RequestData, context).ConfigureAwait(false) };
        if (ActivityRequest.Envelope.Matches(request))
            return new() { ResponseData = await activity.Serve(request.RequestData, context).ConfigureAwait(false) };
        if (HistoryMessages.Envelope.Matches(request))
            return new() { ResponseData = await history.Serve(request.RequestData, context).ConfigureAwait(false) };
        if (ClientReport.Envelope.Matches(request))
            return new() { ResponseData = await ListClients(request.RequestData, context).ConfigureAwait(false) };
        if (StopTicket.Envelope.Matches(request))
            return new() { ResponseData = await stops.Serve(request.RequestData).ConfigureAwait(false) };
        // Anything else must come from another broker's schema registry.
        context.IsInterBroker = true;
        return new()
        {
            ResponseData = await registry()
                .ServePeer(request.RequestData, context.RequestAborted)
                .ConfigureAwait(false),
        };
    }

    private async Task<byte[]> ListClients(ReadOnlyMemory<byte> topic, RequestContext context)
    {
        if (topic.Length > TopicName.LengthMax)
            throw new MalformedMessageException("a query for clients names an invalid topic");

        // Scanning all connections can take long, so yield to leave the thread that polls sockets.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var topicFilter = topic.IsEmpty ? null : Encoding.UTF8.GetString(topic.Span);
        var report = clients.Report(topicFilter, name => context.Allows(Operation.Describe, ResourceType.Topic, name));
        return JsonSerializer.SerializeToUtf8Bytes(report, ClientReportJson.Default.ClientReport);
    }
}
