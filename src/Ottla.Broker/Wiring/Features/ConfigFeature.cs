using Ottla.Broker.Cluster;
using Ottla.Broker.Configs;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Describing and altering configs and log levels.</summary>
internal sealed class ConfigFeature(NodeParts node, ControllerLink link) : BrokerFeature
{
    private readonly BrokerConfigValidator _validator = new(
        node.PublishedMetadata,
        node.DynamicSettings,
        node.Security,
        node.Directories.DynamicLimitsOf(node.Settings)
    );

    private readonly RetentionOrderWarnings _retentionOrderWarnings = new(
        node.Settings.Config,
        node.Logger(nameof(DynamicSettings))
    );

    /// <summary>It depends on later features. Must be set before the endpoints are created.</summary>
    public BrokerStatusSource? StatusSource { get; set; }

    public override void SettingsChanged(BrokerSettings settings, MetadataImage image) =>
        _retentionOrderWarnings.LogNew(settings.Config);

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<DescribeConfigsRequest, DescribeConfigsResponse, DescribeConfigs>(
                new(
                    node.PublishedMetadata,
                    node.DynamicSettings,
                    node.Loggers,
                    StatusSource,
                    node.Memory,
                    node.Host.Time
                )
            ),
            Serve.With<AlterConfigsRequest, AlterConfigsResponse, AlterConfigsAtBroker>(new(link, _validator)),
            Serve.With<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, IncrementalAlterConfigsAtNode>(
                new(link, node.Loggers, node.PublishedMetadata.Self, _validator)
            ),
            Serve.With<ListConfigResourcesRequest, ListConfigResourcesResponse, ListConfigResources>(
                new(node.PublishedMetadata)
            ),
        ];
}
