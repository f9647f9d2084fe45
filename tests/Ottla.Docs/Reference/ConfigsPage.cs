using System.Text;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;

namespace Ottla.Docs.Reference;

/// <summary>`docs/reference/configs.md`: every config, from the tables that the program reads.</summary>
internal static class ConfigsPage
{
    public static string Write()
    {
        var page = new StringBuilder("""
            # Every config

            Those of Apache Kafka mean here what they mean there. Some are taken and have *no effect*, for the reason that is given; the node
            says the same in its log when they are set.
            *While it runs*: whether `ottla configs --alter` changes it without a restart, for one broker or for all at once.


            """);
        Add(page, "Of a node, in server.properties", BrokerConfigs.Catalog, static config => config.Update switch
        {
            UpdateMode.ReadOnly => "no",
            UpdateMode.PerBroker => "a broker",
            _ => "all",
        }, Obeyed.ByBroker);
        Add(page, "Of a topic", TopicConfigs.Catalog, static _ => "yes", Obeyed.ByTopic);
        Add(page, "Of a group", GroupConfigs.Catalog, static _ => "yes", Obeyed.ByGroup);
        Add(page, "Of clients that push metrics", ClientMetricsConfigs.Catalog, static _ => "yes", static _ => true);
        page.Append("## Ottla's own, in server.properties\n\n| Config | Default | |\n|---|---|---|\n");
        foreach (var own in OwnConfig.All) page.Append($"| `{own.Name}` | {own.Default ?? "none"} | {Cell(own.Documentation)} |\n");
        return page.ToString();
    }

    private static void Add(StringBuilder page, string title, ConfigCatalog catalog, Func<ConfigDefinition, string> whileRunning, Func<string, bool> isObeyed)
    {
        page.Append($"## {title}\n\n| Config | Default | Values | While it runs | |\n|---|---|---|---|---|\n");
        foreach (var config in catalog.All)
        {
            if (config.IsInternal) continue;
            var usual = config.IsRequired ? "needed" : config.DefaultText switch { null => "none", "" => "empty", var text => $"`{text}`" };
            var meaning = Documentation.Of(config.Name) + (isObeyed(config.Name) ? "" : $" *No effect*: {WithoutEffect.Reason(config.Name)}.");
            page.Append($"| `{config.Name}` | {Cell(usual)} | {Cell(config.Allowed.Describe(config))} | {whileRunning(config)} | {Cell(meaning)} |\n");
        }

        page.Append('\n');
    }

    private static string Cell(string text) => text.Replace("|", "\\|", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal).Trim();
}
