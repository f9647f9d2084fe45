using Ottla.Broker.Cluster;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Quotas;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Client quotas.</summary>
internal sealed class QuotaFeature(NodeParts node, ControllerLink link) : BrokerFeature
{
    public ClientQuotas Quotas { get; } =
        new(
            node.Host.Time,
            QuotaWindow.Of(node.Settings.Network.QuotaWindowNum, node.Settings.Network.QuotaWindowSizeSeconds)
        );

    /// <summary>Served on the controller's listeners too.</summary>
    public static IEnumerable<Endpoint> ControllerEndpoints(ControllerLink link) =>
        [Serve.ByController<AlterClientQuotasRequest, AlterClientQuotasResponse, AlterClientQuotas>(link)];

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            .. ControllerEndpoints(link),
            Serve.With<DescribeClientQuotasRequest, DescribeClientQuotasResponse, DescribeClientQuotas>(
                new(node.PublishedMetadata)
            ),
        ];

    public override IEnumerable<IMetricSource> MetricSources() => [new QuotaMetrics(Quotas)];

    public override void BeforePublish(MetadataImage image, MetadataDelta delta)
    {
        if (delta.QuotasChanged)
            Quotas.Apply(image.Quotas);
    }
}
