using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Health;

/// <summary>What the failure detector knows from the committed metadata.</summary>
internal sealed record HealthView(MetadataImage Image, Demotions Demotions, HealthSettings Settings)
{
    public IEnumerable<BrokerRegistration> Brokers => Image.Cluster.Brokers.Values;

    /// <summary>The unfenced brokers, and those that stay fenced until their peers reach them again.</summary>
    public IEnumerable<BrokerRegistration> Monitored => Brokers.Where(broker => !broker.Fenced || Demotions.IsUnreachable(broker.Id));

    public BrokerRegistration? Broker(BrokerId id) => Image.Cluster.Broker(id);
}
