using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Changes;

/// <summary>
/// Validates and merges the configs of new and existing topics. It has no side effects; the controller persists the
/// result.
/// </summary>
public static class TopicChanges
{
    /// <param name="config">
    /// The controller's effective config, which supplies the values that the topic does not set.
    /// </param>
    public static ChangeOutcome Apply(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> current,
        IReadOnlyList<ConfigChange> changes
    )
    {
        var merged = ChangeMerger.Merge(
            current,
            changes,
            // APPEND and SUBTRACT need a list config. If the topic does not set it, they start from the inherited
            // value.
            change => IsList(change.Name) ? null : ChangeMerger.NotAListError(change),
            name => config.TopicValueOf(name, EffectiveConfig.None).ToText(),
            out var refusal
        );
        refusal ??= ValidateValues(ChangeMerger.WrittenBy(changes, merged));
        refusal ??= ValidateCombination(config, merged) ?? TieredTopicRules.CheckDisabling(config, current, merged);
        // Check changes to the `ottla.import` configs, which mark a topic that a mirror or a restore is filling.
        refusal ??= ImportRules.Check(current, merged);
        return refusal is null ? ChangeOutcome.Accepted(current, merged) : ChangeOutcome.Refused(current, refusal);
    }

    /// <summary>Validates the configs of a CreateTopics request. If a name is repeated, the last value wins.</summary>
    public static ChangeOutcome ForNewTopic(EffectiveConfig config, IEnumerable<KeyValuePair<string, string?>> given)
    {
        var configs = new Dictionary<string, string>(StringComparer.Ordinal);
        List<string>? withoutValue = null;
        foreach (var (name, value) in given)
        {
            if (value is null)
                (withoutValue ??= []).Add(name);
            else
                configs[name] = value;
        }

        var refusal = withoutValue is null
            ? ChangeMerger.ValidateLengths(configs, EffectiveConfig.None)
                ?? ValidateValues(configs)
                ?? ValidateCombination(config, configs)
                ?? ImportRules.CheckNewTopic(configs)
            : ConfigRefusal.InvalidConfig(
                $"Null value not supported for topic configs: {string.Join(",", withoutValue)}"
            );
        return refusal is null
            ? ChangeOutcome.Accepted(EffectiveConfig.None, configs)
            : ChangeOutcome.Refused(EffectiveConfig.None, refusal);
    }

    private static bool IsList(string name) =>
        TopicConfigs.Catalog.TryGet(name, out var known) && known.Type == ConfigType.List;

    private static ConfigRefusal? ValidateValues(IReadOnlyDictionary<string, string> configs)
    {
        foreach (var name in configs.Keys)
        {
            if (!TopicConfigs.Catalog.Knows(name))
                return ConfigRefusal.InvalidConfig($"Unknown topic config name: {Quote.Of(name)}");
        }

        foreach (var (name, text) in configs)
        {
            var definition = TopicConfigs.Catalog[name];
            if (!definition.TryParse(text, out _, out var error))
                return ConfigRefusal.InvalidConfig(error.WireMessage);
        }

        return null;
    }

    private static ConfigRefusal? ValidateCombination(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> configs
    )
    {
        var minLagMs = config.TopicValueOf("min.compaction.lag.ms", configs).AsLong();
        var maxLagMs = config.TopicValueOf("max.compaction.lag.ms", configs).AsLong();
        if (minLagMs > maxLagMs)
            return ConfigRefusal.InvalidConfig(
                $"conflict topic config setting min.compaction.lag.ms ({minLagMs}) > max.compaction.lag.ms ({maxLagMs})"
            );
        return TieredTopicRules.Check(config, configs);
    }
}
