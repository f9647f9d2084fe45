using Ottla.Broker.Cluster;
using Ottla.Configuration.Changes;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Image;
using ConfigResource = Ottla.Metadata.Image.ConfigResource;

namespace Ottla.Broker.Configs;

/// <summary>What a broker says of changes of its own configs and of the cluster's defaults, before the controller is asked.</summary>
/// <remarks>Only the broker knows what its properties file says: its directories, its threads, what stands beside the change.</remarks>
internal sealed class OwnConfigs(PublishedMetadata cluster, DynamicSettings settings)
{
    /// <summary>Null where the controller may be asked.</summary>
    /// <param name="name">Of the broker resource: this broker's id, or empty for the defaults.</param>
    /// <param name="changesOf">The changes, as they are in an image of the metadata.</param>
    public ConfigRefusal? Refuse(string name, Func<MetadataImage, ConfigResource, IReadOnlyList<ConfigChange>> changesOf)
    {
        if (ResourceNames.RefuseAlterAt(ConfigResourceType.Broker, name, cluster.Self) is { } refusal) return refusal;
        var image = cluster.Image;
        var resource = new ConfigResource(ConfigResourceType.Broker, name);
        var outcome = BrokerChanges.Apply(
            settings.Current.Config, name.Length == 0, image.Configs.Of(resource), changesOf(image, resource), image.Features.IsElrEnabled);
        return outcome.IsRefused ? new(outcome.Error, outcome.Message ?? "") : null;
    }
}
