using Ottla.Broker.Configs;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Runtime;

namespace Ottla.Broker.Replication;

/// <summary>Works out what holds for a topic; topics without configs of their own share one policy, so ten thousand of them cost
/// one.</summary>
/// <remarks>Used by the loop that applies metadata, and at the start before it runs.</remarks>
internal sealed class TopicPolicies(DynamicSettings settings, MemoryBudget memory)
{
    private BrokerSettings? _defaultOf;
    private TopicPolicy? _default;
    private volatile bool _hasValidatedSchemas;

    /// <summary>Whether any topic has had schema validation since the start. Any thread.</summary>
    public bool HasValidatedSchemas => _hasValidatedSchemas;

    public TopicPolicy For(string topic, MetadataImage image)
    {
        var own = image.Configs.Of(ConfigResource.Topic(topic));
        var current = settings.Current;
        if (own.Count > 0)
        {
            var policy = Policy(current, current.ForTopic(own));
            if (policy.ValidatesSchemas) _hasValidatedSchemas = true;
            return policy;
        }

        if (_default is null || !ReferenceEquals(_defaultOf, current))
            (_defaultOf, _default) = (current, Policy(current, current.TopicDefaults));
        return _default;
    }

    private TopicPolicy Policy(BrokerSettings broker, TopicSettings topic) =>
        new(topic, broker.Log.ProducerIdExpirationMs, memory.DecompressedBatchBytes, hasRemoteStorage: broker.Tiering is not null);
}
