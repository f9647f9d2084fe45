using Microsoft.Extensions.Logging;
using Ottla.Broker.Configs;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Tiering;

namespace Ottla.Broker.Replication;

/// <summary>
/// Builds the <see cref="TopicPolicy"/> of each topic: its effective configs in parsed form. Topics without config
/// overrides share one instance. For internal topics, configs that could destroy their contents are replaced with
/// safe values, and a warning is logged.
/// </summary>
/// <remarks>Used by the loop that applies metadata, and during startup, before that loop runs.</remarks>
internal sealed partial class TopicPolicies(DynamicSettings settings, MemoryBudget memory, ILogger log)
{
    private readonly HashSet<(string Topic, string Config)> _loggedUnsafeConfigs = [];
    private BrokerSettings? _settingsOfDefaultPolicy;
    private TopicPolicy? _defaultPolicy;
    private volatile bool _hasValidatedSchemas;

    /// <summary>Whether any topic has had schema validation since the start. Any thread.</summary>
    public bool HasValidatedSchemas => _hasValidatedSchemas;

    public TopicPolicy For(string topic, MetadataImage image)
    {
        var overrides = image.Configs.Of(ConfigResource.Topic(topic));
        var brokerSettings = settings.Current;
        // The topic's overrides, plus the configs that an internal topic must have.
        var effectiveOverrides = InternalTopicConfigs.Enforce(topic, overrides);
        return effectiveOverrides.Count > 0
            ? CreateOwnPolicy(topic, brokerSettings, overrides, effectiveOverrides)
            : GetDefaultPolicy(brokerSettings);
    }

    private TopicPolicy CreateOwnPolicy(
        string topic,
        BrokerSettings brokerSettings,
        IReadOnlyDictionary<string, string> overrides,
        IReadOnlyDictionary<string, string> effectiveOverrides
    )
    {
        // The configured values that are replaced by safe ones, as "name=value".
        string[] unsafeConfigs = [.. InternalTopicConfigs.Overridden(topic, brokerSettings.Config, overrides)];
        LogUnsafeConfigsOnce(topic, unsafeConfigs);

        // Each log directory reserves some space for when its disk is full. The remote log metadata topic may use that
        // reserve, because tiered topics can free local space only while this topic can be written.
        var policy = CreatePolicy(
            brokerSettings,
            brokerSettings.ForTopic(effectiveOverrides),
            unsafeConfigs,
            usesReserve: topic == TieringHost.MetadataTopicName,
            isInternal: InternalTopicConfigs.IsInternal(topic)
        );
        if (policy.ValidatesSchemas)
            _hasValidatedSchemas = true;
        return policy;
    }

    /// <summary>The policy of all topics without overrides. It is rebuilt when the broker's settings change.</summary>
    private TopicPolicy GetDefaultPolicy(BrokerSettings brokerSettings)
    {
        if (_defaultPolicy is null || !ReferenceEquals(_settingsOfDefaultPolicy, brokerSettings))
        {
            _defaultPolicy = CreateDefaultPolicy(brokerSettings);
            _settingsOfDefaultPolicy = brokerSettings;
        }
        else if (CacheCheck.IsEnabled)
        {
            var fresh = CreateDefaultPolicy(brokerSettings);
            CacheCheck.AssertSame(
                "the default policy",
                (_defaultPolicy.Log, _defaultPolicy.Rules),
                (fresh.Log, fresh.Rules)
            );
        }

        return _defaultPolicy;
    }

    private TopicPolicy CreateDefaultPolicy(BrokerSettings broker) =>
        CreatePolicy(broker, broker.TopicDefaults, unsafeConfigs: [], usesReserve: false, isInternal: false);

    private TopicPolicy CreatePolicy(
        BrokerSettings broker,
        TopicSettings topic,
        string[] unsafeConfigs,
        bool usesReserve,
        bool isInternal
    ) =>
        new(
            topic,
            broker.Log.ProducerIdExpirationMs,
            memory.DecompressedBatchBytes,
            hasRemoteStorage: broker.Tiering is not null,
            usesReserve,
            isInternal
        )
        {
            HasUnsafeCleanupPolicy = Array.Exists(unsafeConfigs, static config =>
                config.StartsWith("cleanup.policy=", StringComparison.Ordinal)
            ),
        };

    private void LogUnsafeConfigsOnce(string topic, string[] unsafeConfigs)
    {
        // Logs are opened on several threads at startup.
        lock (_loggedUnsafeConfigs)
        {
            foreach (var config in unsafeConfigs)
            {
                if (_loggedUnsafeConfigs.Add((topic, config)))
                    LogOverridden(log, config, topic);
            }
        }
    }

    [LoggerMessage(
        EventId = 1290,
        Level = LogLevel.Warning,
        Message = "{Config} has no effect on the internal topic {Topic}, which could lose its contents with it. Apache Kafka would apply it, "
            + "so correct it with ottla configs if Kafka runs in this cluster"
    )]
    private static partial void LogOverridden(ILogger logger, string config, string topic);
}
