using System.Text;
using System.Text.RegularExpressions;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;

namespace Ottla.Docs.Reference;

/// <summary>`docs/reference/configs.md`: every config, from the tables that the program reads.</summary>
internal static class ConfigsPage
{
    public static string Write()
    {
        var page = new StringBuilder(
            """
            # Configuration reference

            Apache Kafka's configs have the same meaning in Ottla. Some are accepted but have *no effect*. The tables give the reason, and the node
            logs it when such a config is set. A few others *stop the start* if they are set.
            *Dynamic update* shows whether `ottla configs --alter` can change the config without a restart, per broker or cluster-wide.
            As in Kafka, a `short` is a signed whole number of 16 bits, an `int` has 32 bits, and a `long` has 64.


            """
        );
        Add(
            page,
            "Broker and controller configs (server.properties)",
            BrokerConfigs.Catalog,
            static config =>
                config.Update switch
                {
                    UpdateMode.ReadOnly => "no",
                    UpdateMode.PerBroker => "per broker",
                    _ => "cluster-wide",
                },
            Obeyed.ByBroker
        );
        Add(page, "Topic configs", TopicConfigs.Catalog, static _ => "yes", Obeyed.ByTopic);
        Add(page, "Group configs", GroupConfigs.Catalog, static _ => "yes", Obeyed.ByGroup);
        Add(page, "Client metrics configs", ClientMetricsConfigs.Catalog, static _ => "yes", static _ => true);
        page.Append(
            "## Ottla-specific configs (server.properties)\n\n| Config | Default | Description |\n|---|---|---|\n"
        );
        foreach (var own in OwnConfig.All)
            page.Append($"| `{own.Name}` | {own.Default ?? "none"} | {Cell(own.Documentation)} |\n");
        return page.ToString();
    }

    private static void Add(
        StringBuilder page,
        string title,
        ConfigCatalog catalog,
        Func<ConfigDefinition, string> whileRunning,
        Func<string, bool> isObeyed
    )
    {
        page.Append(
            $"## {title}\n\n| Config | Default | Valid values | Dynamic update | Description |\n|---|---|---|---|---|\n"
        );
        foreach (var config in catalog.All)
        {
            if (config.IsInternal && config.Name.Split('.')[0] is not ("ottla" or "confluent"))
                continue;
            var usual = config.IsRequired
                ? "required"
                : config.DefaultText switch
                {
                    null => "none",
                    "" => "empty",
                    var text => $"`{text}`",
                };
            var meaning = Documentation.Of(config.Name) + (isObeyed(config.Name) ? "" : WhyIgnored(config.Name));
            page.Append(
                $"| `{config.Name}` | {Cell(usual)} | {Cell(ValidValues(config))} | {whileRunning(config)} | {Cell(meaning)} |\n"
            );
        }

        page.Append('\n');
    }

    /// <summary>Names an integer's type instead of that type's bounds, which only error messages need.</summary>
    private static string ValidValues(ConfigDefinition config)
    {
        var description = config.Allowed.Describe(config);
        return config.Type switch
        {
            ConfigType.Short => WithoutTypeBounds(description, "short", short.MinValue, short.MaxValue),
            ConfigType.Int => WithoutTypeBounds(description, "int", int.MinValue, int.MaxValue),
            ConfigType.Long => WithoutTypeBounds(description, "long", long.MinValue, long.MaxValue),
            _ => description,
        };
    }

    private static string WithoutTypeBounds(string description, string type, long min, long max)
    {
        var range = Regex.Match(description, @"^a whole number.* from (.+) to (\d+)(.*)$");
        Assert.True(range.Success, $"This is not the description of an integer: {description}");
        var (low, high, alternative) = (range.Groups[1].Value, range.Groups[2].Value, range.Groups[3].Value);
        var hasMinimum = low != $"{min}";
        var hasMaximum = high != $"{max}";
        var bounds = (hasMinimum, hasMaximum) switch
        {
            (true, true) => $", from {low} to {high}",
            (true, false) => $", at least {low}",
            (false, true) => $", at most {high}",
            (false, false) => "",
        };
        return $"`{type}`{bounds}{alternative}";
    }

    private static string WhyIgnored(string name) =>
        JavaClasses.WhyRefused(name, "com.example.AnyClass") is null
            ? $" *No effect*: {WithoutEffect.Reason(name)}."
            : " *Stops the start*: Ottla cannot load Java classes, and ignoring this one would be unsafe.";

    private static string Cell(string text) =>
        text.Replace("|", "\\|", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal).Trim();
}
