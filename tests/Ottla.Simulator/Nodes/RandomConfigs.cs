namespace Ottla.Simulator.Nodes;

/// <summary>Configs that each seed chooses at random, because one value can hide a bug that another reveals.</summary>
internal static class RandomConfigs
{
    /// <summary>A value that is listed twice is chosen more often.</summary>
    private static readonly (string Name, int[] Values)[] _all =
    [
        // Frequent metadata images and empty fetches wake all waiters, which would hide a missing wake-up.
        ("metadata.max.idle.interval.ms", [500, 5_000, 5_000, 0, 0]),
        ("replica.fetch.wait.max.ms", [500, 1_500, 1_500]),
        ("log.roll.ms", [3_000, 10_000, 30_000, 30_000]),
        ("log.index.interval.bytes", [100, 4_096]),
        ("num.replica.fetchers", [1, 1, 1, 2]),
        ("replica.fetch.max.bytes", [1, 2_000, 1 << 20, 1 << 20]),
        ("offsets.load.buffer.size", [1, 500, 1 << 20]),
        ("transaction.state.log.load.buffer.size", [1, 500, 1 << 20]),
        ("share.coordinator.load.buffer.size", [1, 500, 1 << 20]),
        ("max.incremental.fetch.session.cache.slots", [1, 1_000, 1_000, 1_000]),
    ];

    public static IReadOnlyList<(string Name, string Value)> Draw(Random random) =>
        [.. _all.Select(config => (config.Name, $"{config.Values[random.Next(config.Values.Length)]}"))];
}
