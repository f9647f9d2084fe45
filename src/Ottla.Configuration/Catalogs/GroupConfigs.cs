using Ottla.Configuration.Definitions;

namespace Ottla.Configuration.Catalogs;

/// <summary>The configs of a group (KIP-848, KIP-932, KIP-1071).</summary>
public static class GroupConfigs
{
    private static ConfigCatalog? _catalog;

    public static ConfigCatalog Catalog => _catalog ??= new("group", Table);

    /// <summary>The broker config that provides the default for a group config, or null if there is none.</summary>
    public static string? BrokerSynonymOf(string name) =>
        name switch
        {
            "streams.assignor.name" => "group.streams.assignors",
            _ => BrokerConfigs.Catalog.Knows("group." + name) ? "group." + name : null,
        };

    /// <summary>
    /// The broker configs `group.KIND.min...` and `group.KIND.max...` that bound a group config. Each is null if it
    /// does not exist.
    /// </summary>
    public static (string? Least, string? Most) BoundsOf(string name)
    {
        var dot = name.IndexOf('.');
        var (kind, rest) = (name[..dot], name[(dot + 1)..]);
        // The bounds drop "num.": streams.num.standby.replicas is limited by group.streams.max.standby.replicas.
        var suffix = rest.StartsWith("num.", StringComparison.Ordinal) ? rest["num.".Length..] : rest;
        return (NameIfKnown($"group.{kind}.min.{suffix}"), NameIfKnown($"group.{kind}.max.{suffix}"));

        static string? NameIfKnown(string name) => BrokerConfigs.Catalog.Knows(name) ? name : null;
    }

    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation. The flag
    /// `internal` marks a config that is described only if it is set. <see cref="Definitions.CatalogTable"/> has the
    /// notation for valid values, such as `1..` for a minimum and `{a|b}` for a choice.
    /// </remarks>
    private const string Table = """
        # consumer groups (KIP-848)
        consumer.assignment.interval.ms  int  1000  0.. medium
        consumer.assignor.offload.enable bool true  any medium internal
        consumer.heartbeat.interval.ms   int  5000  1.. medium
        consumer.session.timeout.ms      int  45000 1.. medium

        # share groups (KIP-932)
        errors.deadletterqueue.copy.record.enable bool   false            any    medium
        errors.deadletterqueue.topic.name         string ""               any    medium
        share.assignment.interval.ms              int    1000             0..    medium
        share.assignor.offload.enable             bool   true             any    medium internal
        share.auto.offset.reset                   string latest           reset{latest|earliest} medium
        share.delivery.count.limit                int    5                2..    medium
        share.heartbeat.interval.ms               int    5000             1..    medium
        share.isolation.level                     string read_uncommitted {read_committed|read_uncommitted} medium
        share.partition.max.record.locks          int    2000             100..  medium
        share.record.lock.duration.ms             int    30000            1000.. medium
        share.renew.acknowledge.enable            bool   true             any    medium
        share.session.timeout.ms                  int    45000            1..    medium

        # share groups, Ottla only; internal, so that DescribeConfigs lists them only where they are set
        ottla.errors.deadletterqueue.copy.headers.enable bool false  any medium internal
        ottla.share.retry.backoff.max.ms                 int  300000 0.. medium internal
        ottla.share.retry.backoff.ms                     int  0      0.. medium internal
        # streams groups (KIP-1071)
        streams.acceptable.recovery.lag    long   10000 0.. medium internal
        streams.assignment.interval.ms     int    1000  0.. medium
        streams.assignor.name              string null  any medium
        streams.assignor.offload.enable    bool   true  any medium internal
        streams.heartbeat.interval.ms      int    5000  1.. medium
        streams.initial.rebalance.delay.ms int    3000  0.. medium
        streams.num.standby.replicas       int    0     0.. medium
        streams.num.warmup.replicas        int    2     0.. medium internal
        streams.rack.aware.assignment.tags list   ""    any low
        streams.session.timeout.ms         int    45000 1.. medium
        streams.task.offset.interval.ms    int    60000 1.. medium internal
        """;
}
