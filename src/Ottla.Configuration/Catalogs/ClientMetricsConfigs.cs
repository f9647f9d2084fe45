using Ottla.Configuration.Definitions;

namespace Ottla.Configuration.Catalogs;

/// <summary>The configs of a subscription to clients' metrics (KIP-714).</summary>
public static class ClientMetricsConfigs
{
    private static ConfigCatalog? _catalog;

    public static ConfigCatalog Catalog => _catalog ??= new("client metrics", Table);

    public const int IntervalMsMin = 100;

    public const int IntervalMsMax = 3_600_000;

    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation.
    /// <see cref="Definitions.CatalogTable"/> has the notation for valid values, such as `1..` for a minimum and
    /// `{a|b}` for a choice.
    /// </remarks>
    private const string Table = """
        interval.ms int  300000 any medium
        match       list ""     any medium
        metrics     list ""     any medium
        """;
}
