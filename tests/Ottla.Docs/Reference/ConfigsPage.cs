using System.Text;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Settings;

namespace Ottla.Docs.Reference;

/// <summary>
/// Generates `docs/reference/configs.md` from the tables that the program reads. It names every config, and describes
/// those that Kafka lacks or treats differently.
/// </summary>
internal static class ConfigsPage
{
    /// <summary>Kafka's configs whose own description states a difference.</summary>
    private static readonly string[] Differing =
    [
        "default.replication.factor",
        "log.dirs",
        "queued.max.request.bytes",
        "replica.selector.class",
    ];

    public static string Write()
    {
        var page = new StringBuilder(
            """
            # Configuration reference

            This page describes Ottla's own configs, and lists Apache Kafka's with their defaults. Those have the meaning that Kafka's documentation gives,
            unless they [differ](#configs-that-differ), [have no effect](#configs-without-effect) or [stop the start](#configs-that-stop-the-start).


            """
        );
        var broker = Documented(BrokerConfigs.Catalog).ToLookup(config => AppliedConfigs.ByBroker(config.Name));
        var topic = Documented(TopicConfigs.Catalog).ToLookup(config => AppliedConfigs.ByTopic(config.Name));
        var group = Documented(GroupConfigs.Catalog).ToLookup(config => AppliedConfigs.ByGroup(config.Name));

        page.Append("## Ottla-specific configs (server.properties)\n\n");
        AddDescriptions(page, broker[true].Where(IsOwn));
        foreach (var own in OwnConfig.All)
            page.Append($"- `{WithDefault(own.Name, own.Default)}`: {Markdown.Escape(own.Documentation)}\n");
        AddBrokerConfigs(page, [.. broker[true].Where(config => !IsOwn(config))]);
        AddResourceConfigs(page, "Topic configs", topic[true]);
        AddResourceConfigs(page, "Group configs", group[true]);
        page.Append($"\n## Client metrics configs\n\n{List(Documented(ClientMetricsConfigs.Catalog))}.\n");

        page.Append("\n## Configs that differ\n\n");
        AddDescriptions(page, Differing.Select(name => broker[true].Single(config => config.Name == name)));
        page.Append(
            """

            The heap also [limits the size of each buffer](limits.md#buffers), and some [behavior differs](../coming-from-kafka.md#differences-that-you-will-notice) under the same configs.

            """
        );
        AddIgnored(page, [.. broker[false].Concat(topic[false]).Concat(group[false]).Select(config => config.Name)]);
        return page.ToString();
    }

    private static bool IsOwn(ConfigDefinition config) => config.Name.Split('.')[0] is "ottla" or "confluent";

    private static IEnumerable<ConfigDefinition> Documented(ConfigCatalog catalog) =>
        catalog.All.ToArray().Where(config => !config.IsInternal || IsOwn(config));

    private static void AddBrokerConfigs(StringBuilder page, ConfigDefinition[] configs)
    {
        var byMode = configs.ToLookup(config => config.Update);
        page.Append(
            $"""

            ## Broker and controller configs (server.properties)

            `ottla configs --alter` changes these at run time, for one broker or for the cluster: {List(
                byMode[UpdateMode.ClusterWide]
            )}.

            It changes these for one broker: {List(byMode[UpdateMode.PerBroker])}.

            These need a restart: {List(byMode[UpdateMode.ReadOnly])}.

            """
        );
    }

    private static void AddResourceConfigs(StringBuilder page, string title, IEnumerable<ConfigDefinition> configs)
    {
        var byOrigin = configs.ToLookup(IsOwn);
        page.Append($"\n## {title}\n\nThese are Kafka's: {List(byOrigin[false])}.\n\nOttla adds these:\n\n");
        AddDescriptions(page, byOrigin[true]);
    }

    private static void AddDescriptions(StringBuilder page, IEnumerable<ConfigDefinition> configs)
    {
        foreach (var config in configs)
        {
            var description = Markdown.Escape(Documentation.Of(config.Name)!);
            var isDynamic = BrokerConfigs.Catalog.All.Contains(config) && config.Update == UpdateMode.ClusterWide;
            var update = isDynamic ? " It can be set at run time." : "";
            page.Append($"- `{WithDefault(config.Name, config.DefaultText)}`: {description}{update}\n");
        }
    }

    private static void AddIgnored(StringBuilder page, string[] names)
    {
        var refused = names.Where(name => JavaClasses.WhyRefused(name, "com.example.AnyClass") is not null).ToList();
        page.Append(
            """

            ## Configs without effect

            These configs are validated as in Kafka. A node logs the reason when one is set.


            """
        );
        foreach (var sameReason in names.Except(refused).GroupBy(IgnoredConfigReasons.Reason))
            page.Append($"- {Markdown.CodeList(sameReason)}: {Markdown.Escape(sameReason.Key!)}.\n");
        page.Append(
            $"""

            ## Configs that stop the start

            Ottla cannot load Java classes, and ignoring these would be unsafe: {Markdown.CodeList(refused)}.

            """
        );
    }

    private static string List(IEnumerable<ConfigDefinition> configs) =>
        Markdown.CodeList(configs.Select(config => WithDefault(config.Name, config.DefaultText)));

    private static string WithDefault(string name, string? value) =>
        string.IsNullOrEmpty(value) ? name : $"{name}={value}";
}
