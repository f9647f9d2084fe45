using Ottla.Broker.Replication.Waiting;

namespace Ottla.Broker.Fetching;

/// <summary>Keeps a fetch that names a partition twice from getting its records twice. Any thread.</summary>
internal static class RepeatedPartitions
{
    /// <summary>A thread keeps a table only up to this size, so that one wide fetch holds no memory for good.</summary>
    private const int ReusedEntriesMax = 4_096;

    /// <summary>Reused, because consumers without a fetch session send all their partitions in every request.</summary>
    [ThreadStatic]
    private static Dictionary<FetchKey, int>? _reusedPositions;

    /// <summary>As in Kafka, a partition keeps the position of its first entry and the offset of its last.</summary>
    public static void RemoveFrom(List<FetchEntry> entries)
    {
        var positions = entries.Count <= ReusedEntriesMax ? _reusedPositions ??= [] : [];
        for (var index = 0; index < entries.Count; index++)
        {
            var entry = entries[index];
            var nextPosition = positions.Count;
            var isFirst = positions.TryAdd(entry.Key, nextPosition);
            entries[isFirst ? nextPosition : positions[entry.Key]] = entry;
        }

        entries.RemoveRange(positions.Count, entries.Count - positions.Count);
        positions.Clear();
    }
}
