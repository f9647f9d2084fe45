using Ottla.Client.Consuming;

namespace Ottla.Console.Records;

/// <summary>Orders the records of several partitions by time while keeping each partition in offset order.</summary>
/// <remarks>
/// The web console shows search results in pages, and remembers one offset per partition as the cursor for the next
/// page. Producers may set timestamps in any order, so sorting by the raw timestamp would leave out offsets below the
/// cursor, which no page would ever show. The timestamps 10, 30, 20 therefore get the times 10, 30, 30. The front end
/// (search.ts) sorts in the same way.
/// </remarks>
/// <param name="Time">The record's timestamp, adjusted so that it never decreases within a partition.</param>
internal readonly record struct SortKey(long Time, long Offset, int Partition)
{
    public static readonly Comparer<SortKey> Order = Comparer<SortKey>.Create(
        static (a, b) => (a.Time, a.Offset, a.Partition).CompareTo((b.Time, b.Offset, b.Partition))
    );

    /// <param name="record">The next record of its partition.</param>
    /// <param name="times">The time of each partition's previous record. This method updates it.</param>
    /// <param name="timeMax">
    /// The upper bound for the time. When a partition is searched backward, it is the time of the next higher offset
    /// that has already been read.
    /// </param>
    public static SortKey Next(ConsumedRecord record, Dictionary<int, long> times, long timeMax)
    {
        var previousTime = times.GetValueOrDefault(record.Partition, long.MinValue);
        var nonDecreasingTime = Math.Max(record.TimestampMs, previousTime);
        var time = Math.Min(nonDecreasingTime, timeMax);
        times[record.Partition] = time;
        return new SortKey(time, record.Offset.Value, record.Partition);
    }
}
