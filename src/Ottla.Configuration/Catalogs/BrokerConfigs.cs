using Ottla.Configuration.Definitions;
using Ottla.Runtime.Text;

namespace Ottla.Configuration.Catalogs;

/// <summary>The catalog of node configs, both static (server.properties) and dynamic.</summary>
public static partial class BrokerConfigs
{
    private static ConfigCatalog? _catalog;

    public static ConfigCatalog Catalog =>
        _catalog ??= new("broker", NodeTable, LogTable, ReplicasTable, GroupsTable, SecurityTable, DynamicOnlyTable);

    /// <summary>
    /// Returns a config's synonyms in order of precedence, such as `log.retention.ms`, `log.retention.minutes` and
    /// `log.retention.hours`.
    /// </summary>
    public static ReadOnlySpan<string> SynonymsOf(string name) =>
        name switch
        {
            "log.retention.ms" or "log.retention.minutes" or "log.retention.hours" => RetentionTime,
            "log.roll.ms" or "log.roll.hours" => RollTime,
            "log.roll.jitter.ms" or "log.roll.jitter.hours" => RollJitter,
            "log.flush.interval.ms" => FlushInterval,
            _ => (string[])[name],
        };

    /// <summary>
    /// Whether the config can only be set dynamically. Such a config is not valid in a properties file, and its default
    /// is not described.
    /// </summary>
    internal static bool IsDynamicOnly(string name) =>
        name
            is "leader.replication.throttled.rate"
                or "follower.replication.throttled.rate"
                or "replica.alter.log.dirs.io.max.bytes.per.second";

    private static readonly string[] RetentionTime =
    [
        "log.retention.ms",
        "log.retention.minutes",
        "log.retention.hours",
    ];
    private static readonly string[] RollTime = ["log.roll.ms", "log.roll.hours"];
    private static readonly string[] RollJitter = ["log.roll.jitter.ms", "log.roll.jitter.hours"];
    private static readonly string[] FlushInterval = ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"];

    /// <summary>Can be set on a running broker only; DescribeConfigs shows them when they are set.</summary>
    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation. Optional
    /// flags follow: the dynamic update mode (`per-broker` or `cluster-wide`), and `internal` for a config that is
    /// described only if it is set. <see cref="Definitions.CatalogTable"/> has the notation for valid values, such as
    /// `1..` for a minimum and `{a|b}` for a choice.
    /// </remarks>
    private const string DynamicOnlyTable = """
        # replication throttles
        leader.replication.throttled.rate              long 9223372036854775807 0.. medium cluster-wide internal
        follower.replication.throttled.rate            long 9223372036854775807 0.. medium cluster-wide internal
        replica.alter.log.dirs.io.max.bytes.per.second long 9223372036854775807 0.. medium cluster-wide internal
        """;

    /// <summary>Suggests a config for a mistyped name, or returns null.</summary>
    internal static string? FindSimilarName(string name) =>
        SpellingSuggestion.FindClosest(name, Catalog.All.ToArray().Select(definition => definition.Name), editsMax: 2);
}
