using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;

namespace Ottla.Broker.Configs;

/// <summary>A read-only entry of DescribeConfigs in which a broker reports a condition to tools.</summary>
internal static class StatusEntry
{
    /// <summary>The entry is returned only if it is requested by name and has a line.</summary>
    public static IEnumerable<ConfigEntry> Describe(
        string name,
        IEnumerable<string> lines,
        IReadOnlyCollection<string>? requested
    )
    {
        if (requested is null || !requested.Contains(name))
            return [];
        var text = string.Join('\n', lines);
        if (text.Length == 0)
            return [];
        return
        [
            new(name, text, ConfigSource.StaticBroker, IsReadOnly: true, IsSensitive: false, ConfigType.String, []),
        ];
    }
}
