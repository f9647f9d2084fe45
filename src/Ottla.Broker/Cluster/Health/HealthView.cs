using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using EffectiveConfig = Ottla.Configuration.Effective.EffectiveConfig;

namespace Ottla.Broker.Cluster.Health;

/// <summary>What the failure detector knows from the committed metadata.</summary>
/// <remarks>
/// The demotions list the brokers that the controller has found unresponsive, or to have a slow or full disk, and has
/// therefore moved leaders away from.
/// </remarks>
internal sealed record HealthView(MetadataImage Image, Demotions Demotions, HealthSettings Settings)
{
    public IEnumerable<BrokerRegistration> Brokers => Image.Cluster.Brokers.Values;

    /// <summary>
    /// The brokers that other nodes ping: the unfenced brokers, and the brokers that were fenced for being unreachable.
    /// The latter stay fenced until pings reach them again.
    /// </summary>
    public IEnumerable<BrokerRegistration> MonitoredBrokers =>
        Brokers.Where(broker => !broker.Fenced || Demotions.IsUnreachable(broker.Id));

    public BrokerRegistration? Broker(BrokerId id) => Image.Cluster.Broker(id);

    /// <summary>Whether a node runs its periodic health checks: they are enabled, and it is not alone.</summary>
    public bool NeedsHealthChecks(BrokerId node) => Settings.IsEnabled && HasNodesOtherThan(node);

    private bool HasNodesOtherThan(BrokerId node) =>
        Brokers.Any(broker => broker.Id != node) || Image.Cluster.Controllers.Count > 1;

    /// <summary>The configs that are in effect on a broker with these properties.</summary>
    public EffectiveConfig ConfigOf(BrokerId broker, StaticConfig staticConfig) =>
        new(
            staticConfig,
            Image.Configs.Of(ConfigResource.DefaultBroker),
            Image.Configs.Of(ConfigResource.Broker(broker))
        );
}
