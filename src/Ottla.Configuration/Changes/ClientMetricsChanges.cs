using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Patterns;

namespace Ottla.Configuration.Changes;

/// <summary>
/// Validates and merges config changes of a client metrics subscription (KIP-714), without side effects.
/// </summary>
public static class ClientMetricsChanges
{
    public static ChangeOutcome Apply(IReadOnlyDictionary<string, string> current, IReadOnlyList<ConfigChange> changes)
    {
        // APPEND and SUBTRACT are always rejected, so no default list is needed.
        var merged = ChangeMerger.Merge(current, changes, ChangeMerger.NotAListError, _ => null, out var refusal);
        refusal ??= Validate(ChangeMerger.WrittenBy(changes, merged));
        return refusal is null ? ChangeOutcome.Accepted(current, merged) : ChangeOutcome.Refused(current, refusal);
    }

    private static ConfigRefusal? Validate(IReadOnlyDictionary<string, string> configs)
    {
        foreach (var (name, text) in configs)
        {
            if (!ClientMetricsConfigs.Catalog.TryGet(name, out var definition))
                return ConfigRefusal.InvalidRequest($"Unknown client metrics configuration: {Quote.Of(name)}");
            if (!definition.TryParse(text, out var value, out var error))
                return ConfigRefusal.InvalidConfig(error.WireMessage);
            if (name == "interval.ms" && !IsValidInterval(value.AsInt()))
                return ConfigRefusal.InvalidRequest(
                    $"Invalid value {value} for interval.ms, interval must be between {ClientMetricsConfigs.IntervalMsMin} "
                        + $"and {ClientMetricsConfigs.IntervalMsMax} (1 hour)"
                );
            if (name != "match")
                continue;
            foreach (var pattern in value.AsList())
            {
                if (!IsValidMatchItem(pattern))
                    return ConfigRefusal.InvalidConfig($"Illegal client matching pattern: {Quote.Of(pattern)}");
            }
        }

        return null;
    }

    private static bool IsValidInterval(int intervalMs) =>
        intervalMs is >= ClientMetricsConfigs.IntervalMsMin and <= ClientMetricsConfigs.IntervalMsMax;

    /// <summary>Whether an item of `match` has the form SELECTOR=REGEX, such as `client_id=billing-.*`.</summary>
    private static bool IsValidMatchItem(string text)
    {
        var split = text.IndexOf('=');
        if (split < 0 || !IsSelector(text[..split].Trim()))
            return false;
        try
        {
            _ = new JavaPattern(text[(split + 1)..].Trim());
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private static bool IsSelector(string name) =>
        name
            is "client_instance_id"
                or "client_id"
                or "client_software_name"
                or "client_software_version"
                or "client_source_address"
                or "client_source_port";
}
