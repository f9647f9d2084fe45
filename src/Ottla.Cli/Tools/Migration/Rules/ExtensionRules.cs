using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>Reports each vendor feature or add-on once, with the configs and topics that reveal it.</summary>
internal sealed class ExtensionRules(MigrationFacts facts, MigrationReport report)
{
    public void Apply()
    {
        IEnumerable<(string Name, string? Value)> configs =
        [
            .. facts.Config.Values.Select(config => (config.Key, (string?)config.Value.Text)),
            .. facts.BrokerConfigs.Values.SelectMany(broker => broker.Select(c => (c.Key, (string?)c.Value))),
            .. facts.StoredConfigs.Select(config => (config.Name, config.Value)),
        ];
        var configsByExtension = configs.Distinct().ToLookup(config => Extension.OfConfig(config.Name));
        foreach (var extension in Extension.Known)
            Report(extension, [.. configsByExtension[extension]]);
    }

    private void Report(Extension extension, List<(string Name, string? Value)> configs)
    {
        // A config that only turns the feature off is no loss.
        var signs = configs
            .Where(config => config.Value?.Trim().ToUpperInvariant() != "FALSE")
            .Select(config => config.Name)
            .Distinct()
            .Order(StringComparer.Ordinal)
            .ToList();
        var isBlocker = signs.Intersect(extension.BlockingSwitches).Any();

        signs.AddRange(facts.Topics.Where(topic => IsTopicOf(extension, topic)).Select(topic => $"topic {topic}"));
        var reporters = facts.ValuesOf("metric.reporters");
        if (extension.ReporterWord is { } word && reporters.Any(list => list.Contains(word, StringComparison.Ordinal)))
            signs.Add("metric.reporters");
        if (signs.Count == 0)
            return;

        var summary = $"{extension.Name} will not work ({NameList.Of(signs)})";
        if (isBlocker)
            report.AddBlocker("vendor-feature", summary, extension.Replacement);
        else
            report.AddWarning(FindingKind.Loss, "vendor-feature", summary, extension.Replacement);
    }

    private static bool IsTopicOf(Extension extension, string topic) =>
        Array.Exists(extension.TopicPrefixes, prefix => topic.StartsWith(prefix, StringComparison.Ordinal));
}
