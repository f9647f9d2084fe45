using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;

namespace Ottla.Configuration.Effective;

/// <summary>
/// Reads dynamic configs from the metadata, where an older Kafka may have stored what is invalid today.
/// </summary>
internal static class StoredValues
{
    /// <summary>Returns the value that applies for a stored text, or false if the text is ignored.</summary>
    public static bool TryRead(ConfigDefinition definition, string text, out ConfigValue value) =>
        definition.TryParse(text, out value, out _) || TryRaiseToMinimum(definition, text, out value);

    /// <summary>
    /// Whether a broker config can be set only in the properties. As in Kafka, a stored value is ignored.
    /// </summary>
    public static bool IsStaticOnly(string brokerConfig) =>
        BrokerConfigs.Catalog.TryGet(brokerConfig, out var definition) && definition.Update == UpdateMode.ReadOnly;

    public static IReadOnlyDictionary<string, string> WithoutStaticOnly(IReadOnlyDictionary<string, string> stored) =>
        stored.Count > 0 && stored.Keys.Any(IsStaticOnly)
            ? stored.Where(config => !IsStaticOnly(config.Key)).ToDictionary(StringComparer.Ordinal)
            : stored;

    private static bool TryRaiseToMinimum(ConfigDefinition definition, string text, out ConfigValue value)
    {
        value = default;
        if (!IsMinimumSafe(definition.Name) || definition.Allowed is not NumberRange { MinInteger: { } minimum })
            return false;
        if (ConfigText.Parse(definition.Type, text, out var stored) is not null || stored.AsLong() >= minimum)
            return false;
        value = ConfigValue.Of(definition.Type, minimum);
        return true;
    }

    /// <summary>
    /// Whether the minimum has nearly the effect of a smaller value. Every negative retention meant no limit, for
    /// example, so the default would delete records. For other configs, such as a connection limit, the default is
    /// safer.
    /// </summary>
    private static bool IsMinimumSafe(string name) =>
        name
            is "segment.bytes"
                or "log.segment.bytes"
                or "segment.index.bytes"
                or "log.index.size.max.bytes"
                or "segment.ms"
                or "flush.messages"
                or "log.flush.interval.messages"
                or "retention.ms"
                or "log.retention.ms";
}
