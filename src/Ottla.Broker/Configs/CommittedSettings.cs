using Ottla.Broker.Cluster;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;

namespace Ottla.Broker.Configs;

/// <summary>
/// Applies committed metadata on a controller-only node: updates its dynamic settings and publishes the image to
/// request handlers.
/// </summary>
/// <remarks>
/// Runs on the metadata loop. On a broker, `MetadataApplier` does this as part of applying an image.
/// </remarks>
internal sealed class CommittedSettings(PublishedMetadata cluster, DynamicSettings settings) : IMetadataSubscriber
{
    public void Publish(MetadataImage old, MetadataImage image, MetadataDelta delta)
    {
        var brokerConfigsChanged =
            delta.ChangedConfigs.Contains(ConfigResource.DefaultBroker)
            || delta.ChangedConfigs.Contains(ConfigResource.Broker(cluster.Self));
        if (brokerConfigsChanged)
            settings.Apply(image);
        cluster.Publish(image);
    }
}
