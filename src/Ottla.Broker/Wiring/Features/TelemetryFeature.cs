using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Net;
using Ottla.Broker.Telemetry;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Metrics that clients push (KIP-714). Only a node whose metrics can be read has this feature.</summary>
internal sealed class TelemetryFeature : BrokerFeature
{
    private readonly PushedMetrics _pushed;

    public TelemetryFeature(NodeParts node)
    {
        _pushed = new PushedMetrics(node.Host.Time, node.Host.Memory.ClientMetricBytes);
        node.Memory.Count(() => _pushed.UsedBytes);
        Telemetry = new ClientTelemetry(
            node.Settings.Requests.TelemetryMaxBytes,
            _pushed,
            new Random(node.Host.Random.Next()),
            node.Host.Time
        );
    }

    public ClientTelemetry Telemetry { get; }

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, GetTelemetrySubscriptions>(
                new(Telemetry)
            ),
            Serve.With<PushTelemetryRequest, PushTelemetryResponse, PushTelemetry>(new(Telemetry)),
        ];

    public override IEnumerable<IMetricSource> MetricSources() => [_pushed];

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        if (delta.ChangedConfigs.Any(static resource => resource.Type == ConfigResourceType.ClientMetrics))
            Telemetry.Apply(image.Configs);
    }
}
