using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Configuration.Catalogs;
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
            .. facts.BrokerConfigs.Values.SelectMany(broker =>
                broker.Select(c => (c.Key, VisibleValue(c.Key, c.Value)))
            ),
            .. facts.StoredConfigs.Select(config => (config.Name, config.Value)),
        ];
        var configsByExtension = configs.Distinct().ToLookup(config => Extension.OfConfig(config.Name));
        foreach (var extension in Extension.Known)
            Report(extension, [.. configsByExtension[extension]]);
    }

    private void Report(Extension extension, List<(string Name, string? Value)> configs)
    {
        var switches = new FeatureSwitches(configs);
        var signs = configs
            .Where(config => !FeatureSwitches.IsOff(config.Value))
            .Select(config => config.Name)
            .Where(name => extension.BlockingSwitches.Contains(name) || !switches.Disables(name))
            .Where(name => !IsForAbsentReporter(name))
            .Distinct()
            .Order(StringComparer.Ordinal)
            .ToList();
        var isBlocker = signs.Intersect(extension.BlockingSwitches).Any();

        signs.AddRange(facts.Topics.Where(topic => IsTopicOf(extension, topic)).Select(topic => $"topic {topic}"));
        if (extension.ReporterWord is { } word && HasReporter(word))
            signs.Add("metric.reporters");
        if (signs.Count == 0)
            return;

        var summary = $"{extension.Name} will not work ({NameList.Of(signs)})";
        if (isBlocker)
            report.AddBlocker("vendor-feature", summary, extension.Replacement);
        else
            report.AddWarning(FindingKind.Loss, "vendor-feature", summary, extension.Replacement);
    }

    private bool IsForAbsentReporter(string name) =>
        name.Split('.') switch
        {
            ["cruise", "control", "metrics", ..] => !HasReporter("CruiseControl"),
            ["confluent", "metrics", "reporter", ..] => !HasReporter("ConfluentMetricsReporter"),
            _ => false,
        };

    private bool HasReporter(string word) =>
        facts.ValuesOf("metric.reporters").Any(list => list.Contains(word, StringComparison.Ordinal));

    /// <summary>A broker hides the values of its plug-ins' configs, which then look empty.</summary>
    private string? VisibleValue(string name, string value) =>
        value.Length > 0 || BrokerConfigs.Catalog.Knows(name) ? value : facts.Config[name];

    private static bool IsTopicOf(Extension extension, string topic) =>
        Array.Exists(extension.TopicPrefixes, prefix => topic.StartsWith(prefix, StringComparison.Ordinal));
}
