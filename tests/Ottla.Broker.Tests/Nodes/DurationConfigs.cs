using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Finds the duration configs in the catalogs, and gives each the largest value that is accepted.</summary>
/// <param name="limit">No value is larger.</param>
internal sealed class DurationConfigs(long limit)
{
    private static readonly string[] _units = ["ms", "millis", "seconds", "secs", "minutes", "hours", "days"];

    /// <summary>The duration configs of a node, including Ottla's own.</summary>
    public static IReadOnlyList<string> NodeNames { get; } =
    [.. NamesIn(BrokerConfigs.Catalog).Union(OwnConfig.All.Select(config => config.Name).Where(IsDuration))];

    public (string Name, string Value)[] OfTopic => Largest(TopicConfigs.Catalog);

    /// <summary>A group's config has the same limits as its default, which is the node config `group.NAME`.</summary>
    public IEnumerable<(string Name, string Value)> OfGroup((string Name, string Value)[] nodeConfigs)
    {
        var defaults = nodeConfigs.ToDictionary();
        foreach (var (name, largest) in Largest(GroupConfigs.Catalog))
            yield return (name, defaults.GetValueOrDefault($"group.{name}", largest));
    }

    /// <summary>
    /// Raises the named configs of a node. It omits those that cannot be raised without raising another one.
    /// </summary>
    public (string Name, string Value)[] OfNode(IEnumerable<string> names)
    {
        List<(string Name, string Value)> raised = [];
        var remaining = names.ToList();

        // A config may be limited by another one, such as a session timeout by its maximum, so this takes rounds.
        while (remaining.RemoveAll(TryRaise) > 0) { }

        return [.. raised];

        bool TryRaise(string name)
        {
            foreach (var value in CandidatesFor(name))
            {
                if (!IsAccepted([.. raised, (name, $"{value}")]))
                    continue;
                raised.Add((name, $"{value}"));
                return true;
            }

            return false;
        }
    }

    private static bool IsDuration(string name) => name.Split('.').Any(_units.Contains);

    private static IEnumerable<string> NamesIn(ConfigCatalog catalog) =>
        catalog.All.ToArray().Select(definition => definition.Name).Where(IsDuration);

    private static bool IsAccepted((string Name, string Value)[] durations)
    {
        var config = StaticConfig.Of([
            ("process.roles", "broker"),
            ("node.id", "1"),
            ("controller.listener.names", "CONTROLLER"),
            ("controller.quorum.voters", "2@127.0.0.1:9"),
            .. durations,
        ]);
        return BrokerSettings.Load(config).Settings is not null;
    }

    private long[] CandidatesFor(string name)
    {
        // Ottla's own configs declare no type.
        if (!BrokerConfigs.Catalog.TryGet(name, out var definition))
            return [limit, int.MaxValue];

        // A heartbeat interval must be below its session timeout.
        var largest = Largest(definition);
        return [largest, largest - 1];
    }

    private (string Name, string Value)[] Largest(ConfigCatalog catalog) =>
        [.. NamesIn(catalog).Select(name => (name, $"{Largest(catalog[name])}"))];

    /// <summary>Finds the upper end of the valid range by bisection.</summary>
    private long Largest(ConfigDefinition definition)
    {
        var valid = definition.Default.IsNull ? 1 : Math.Clamp(definition.Default.AsLong(), 1, limit);
        var upperBound = limit;
        while (valid < upperBound)
        {
            var middle = upperBound - ((upperBound - valid) / 2);
            if (definition.TryParse($"{middle}", out _, out _))
                valid = middle;
            else
                upperBound = middle - 1;
        }

        return valid;
    }
}
