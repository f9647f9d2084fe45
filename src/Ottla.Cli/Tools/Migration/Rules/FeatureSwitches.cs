namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>Finds the configs of vendors' features that are turned off everywhere, and so are no loss.</summary>
/// <param name="configs">The configs of all nodes and topics. A hidden value is null.</param>
internal sealed class FeatureSwitches(IEnumerable<(string Name, string? Value)> configs)
{
    /// <summary>The switches that govern other configs than those with their own prefix.</summary>
    private static readonly Dictionary<string, string[]> _governedPrefixes = new()
    {
        ["confluent.tier.feature"] = ["confluent.tier."],
        // This is only the default for new topics.
        ["confluent.tier.enable"] = [],
        ["confluent.support.metrics.enable"] = ["confluent.support."],
        ["confluent.http.server.listeners"] = ["confluent.http.server."],
        ["elasticstream.enable"] = ["elasticstream.", "s3."],
    };

    private readonly List<string> _disabledPrefixes =
    [
        .. configs
            .GroupBy(config => config.Name, config => config.Value)
            .Where(values => values.All(IsOff))
            .SelectMany(values => PrefixesGovernedBy(values.Key)),
    ];

    public static bool IsOff(string? value) => value?.Trim().ToUpperInvariant() is "" or "FALSE";

    public bool Disables(string name) =>
        _disabledPrefixes.Exists(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    private static string[] PrefixesGovernedBy(string name)
    {
        if (_governedPrefixes.TryGetValue(name, out var prefixes))
            return prefixes;

        var lastWordAt = name.LastIndexOf('.') + 1;
        return lastWordAt > 0 && name[lastWordAt..] is "enable" or "enabled" ? [name[..lastWordAt]] : [];
    }
}
