using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.RecordSets.Reading;

/// <summary>The offsets that hold a set of records. The ends are fixed, so producers cannot prolong the work.</summary>
/// <remarks>
/// The end of a range of times does not limit the offsets, because producers may write timestamps in any order.
/// </remarks>
/// <param name="Unavailable">The partitions whose offsets are unknown, and which therefore have no range.</param>
/// <param name="Trimmed">The partitions from which records within the bounds may have been deleted.</param>
public sealed record RangeLookup(
    IReadOnlyList<OffsetRange> Ranges,
    IReadOnlyDictionary<TopicPartition, ErrorCode> Unavailable,
    IReadOnlyList<TopicPartition> Trimmed
)
{
    private const long Latest = -1;
    private const long Earliest = -2;

    /// <summary>Waits for missing leaders until the client's API timeout.</summary>
    public static async Task<RangeLookup> Run(
        AdminClient admin,
        IEnumerable<TopicDescription> topics,
        RecordBounds bounds,
        CancellationToken cancellation
    )
    {
        var partitions = topics
            .SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Index)))
            .Where(partition => bounds.HasPartition(partition.Partition))
            .ToList();
        var unavailable = new Dictionary<TopicPartition, ErrorCode>();
        // The ends come first. A later lookup by time then sees every record before them.
        var ends = await List(Latest).ConfigureAwait(false);
        var logStarts = await List(Earliest).ConfigureAwait(false);
        var starts = bounds.FromMs is { } fromMs ? await List(fromMs).ConfigureAwait(false) : logStarts;

        List<OffsetRange> ranges = [];
        List<TopicPartition> trimmed = [];
        foreach (var partition in partitions)
        {
            var logStart = logStarts[partition].Offset.Value;
            var end = Math.Min(ends[partition].Offset.Value, bounds.UntilOffset ?? long.MaxValue);
            // A lookup by time returns -1 if all records are older.
            var start = starts[partition].Offset.Value is >= 0 and var found ? found : end;
            var from = Math.Max(start, bounds.FromOffset ?? 0);
            ranges.Add(new OffsetRange(partition, new Offset(from), new Offset(end)));
            if (start <= logStart && (bounds.FromOffset ?? 0) < logStart)
                trimmed.Add(partition);
        }

        return new RangeLookup(ranges, unavailable, trimmed);

        // Also moves the partitions that fail to the unavailable ones, so that none is waited for twice.
        async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> List(long timestamp)
        {
            var requested = partitions.ToDictionary(partition => partition, _ => timestamp);
            var offsets = await admin.ListOffsets(requested, cancellation: cancellation).ConfigureAwait(false);
            foreach (var (partition, offset) in offsets.Where(entry => entry.Value.Error != ErrorCode.None))
                unavailable[partition] = offset.Error;
            partitions.RemoveAll(unavailable.ContainsKey);
            return offsets;
        }
    }

    /// <exception cref="RecordSetException">A partition is unavailable.</exception>
    public void ThrowIfIncomplete()
    {
        if (Unavailable.Count == 0)
            return;
        var causes = Unavailable
            .GroupBy(entry => entry.Value, entry => entry.Key)
            .Select(partitions => $"{NameList.Of(partitions)} ({partitions.Key.ProtocolName()})");
        throw new RecordSetException($"Cannot read {string.Join(" and ", causes)}.");
    }
}
