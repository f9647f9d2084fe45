using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Changes;

/// <summary>
/// Validates and merges config changes of a group, without side effects. Values must be within the broker's
/// `group.KIND.min...` and `group.KIND.max...` bounds.
/// </summary>
public static class GroupChanges
{
    public static ChangeOutcome Apply(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> current,
        IReadOnlyList<ConfigChange> changes
    )
    {
        // No group config supports APPEND or SUBTRACT, so no default list is needed.
        var merged = ChangeMerger.Merge(current, changes, ChangeMerger.NotAListError, _ => null, out var refusal);
        refusal ??= Validate(config, ChangeMerger.WrittenBy(changes, merged))
            ?? ValidateSessionTimeouts(config, merged);
        return refusal is null ? ChangeOutcome.Accepted(current, merged) : ChangeOutcome.Refused(current, refusal);
    }

    private static ConfigRefusal? Validate(EffectiveConfig config, IReadOnlyDictionary<string, string> groupConfigs)
    {
        foreach (var name in groupConfigs.Keys)
        {
            if (!GroupConfigs.Catalog.Knows(name))
                return ConfigRefusal.InvalidConfig($"Unknown group config name: {Quote.Of(name)}");
        }

        foreach (var (name, text) in groupConfigs)
        {
            if (!GroupConfigs.Catalog[name].TryParse(text, out _, out var error))
                return ConfigRefusal.InvalidConfig(error.WireMessage);
        }

        foreach (var name in groupConfigs.Keys.Order(StringComparer.Ordinal))
        {
            if (ValidateRange(config, groupConfigs, name) is { } refusal)
                return refusal;
        }

        return ValidateTopicAndAssignorNames(config, groupConfigs);
    }

    private static ConfigRefusal? ValidateRange(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> groupConfigs,
        string name
    )
    {
        var (minName, maxName) = GroupConfigs.BoundsOf(name);
        if (maxName is null)
            return null;
        var value = config.GroupValueOf(name, groupConfigs).AsLong();
        var max = config.ValueOf(maxName).AsLong();
        if (minName is null)
            return value > max ? ConfigRefusal.InvalidConfig($"{name} must be less than or equal to {max}") : null;
        var min = config.ValueOf(minName).AsLong();
        return value < min || value > max
            ? ConfigRefusal.InvalidConfig($"{name} must be in the range {min} to {max} inclusive.")
            : null;
    }

    private static ConfigRefusal? ValidateSessionTimeouts(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> groupConfigs
    )
    {
        foreach (var kind in (string[])["consumer", "share", "streams"])
        {
            var (session, heartbeat) = ($"{kind}.session.timeout.ms", $"{kind}.heartbeat.interval.ms");
            if (!groupConfigs.ContainsKey(session) && !groupConfigs.ContainsKey(heartbeat))
                continue;
            var sessionTimeoutMs = config.BoundedGroupValueOf(session, groupConfigs);
            var heartbeatIntervalMs = config.BoundedGroupValueOf(heartbeat, groupConfigs);
            if (sessionTimeoutMs <= heartbeatIntervalMs)
                return ConfigRefusal.InvalidConfig($"{session} must be greater than {heartbeat}");
        }

        return null;
    }

    private static ConfigRefusal? ValidateTopicAndAssignorNames(
        EffectiveConfig config,
        IReadOnlyDictionary<string, string> groupConfigs
    )
    {
        if (
            groupConfigs.TryGetValue("errors.deadletterqueue.topic.name", out var topic)
            && topic.StartsWith("__", StringComparison.Ordinal)
        )
            return ConfigRefusal.InvalidConfig(
                "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'"
            );
        if (!groupConfigs.TryGetValue("streams.assignor.name", out var assignor))
            return null;
        var known = config.ValueOf("group.streams.assignors").AsList();
        return known.Contains(assignor.Trim())
            ? null
            : ConfigRefusal.InvalidConfig(
                $"streams.assignor.name '{Quote.Of(assignor)}' is not a registered task assignor. "
                    + $"Registered assignors are: [{string.Join(", ", known)}]."
            );
    }
}
