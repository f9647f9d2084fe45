using Ottla.Log;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Reading;

/// <summary>
/// Finds the aborted transactions of a remote segment. Their markers can be in any later segment, remote or local.
/// </summary>
internal static class RemoteAborts
{
    /// <summary>
    /// Returns the aborted transactions with records from the segment's start up to <paramref name="end"/>, in the
    /// order of their markers.
    /// </summary>
    /// <remarks>
    /// An aborted transaction is indexed in the segment of its marker. So the search reads this segment's transaction
    /// index, then those of the following remote segments, and finally the local log's. It stops early once an entry
    /// shows that no transaction from before <paramref name="end"/> is still open.
    /// </remarks>
    public static async Task<AbortedTransaction[]> Collect(
        ReadContext context,
        PartitionLog log,
        RemoteSegment segment,
        long end
    )
    {
        var found = new List<AbortedTransaction>();
        // A part is the offset range of a remote segment that matches this replica's leader epoch history.
        var part = new SegmentPart(segment, segment.FirstOffset, end);
        while (true)
        {
            var hasFoundAll = await CollectFrom(context, part, end, found).ConfigureAwait(false);
            if (hasFoundAll)
                return [.. found];

            var nextOffsetToSearch = part.End;

            if (nextOffsetToSearch >= log.LocalLogStartOffset.Value)
            {
                // These two offsets are not a range. For example, 500 and 200 find the transactions that began before
                // 200 and have their marker at 500 or later.
                var markerAtOrAfter = new Offset(nextOffsetToSearch);
                var beganBefore = new Offset(end);
                var local = log.AbortedTransactions(markerAtOrAfter, beganBefore);

                // Check again: if local retention has deleted an index meanwhile, the search continues in its remote
                // copy.
                if (nextOffsetToSearch >= log.LocalLogStartOffset.Value)
                    return [.. found, .. local];
            }

            part = await FindPart(context, log, segment.Partition, nextOffsetToSearch).ConfigureAwait(false);
        }
    }

    private static async ValueTask<SegmentPart> FindPart(
        ReadContext context,
        PartitionLog log,
        PartitionKey key,
        long offset
    )
    {
        if (context.Metadata.Catalog.Of(key).Find(offset, EpochHistory.Of(log)) is { } part)
            return part;

        // This broker's view of `__remote_log_metadata` may lag, so read that topic to its end and search again.
        var synced = await context.Metadata.Sync(key, context.Stopping).ConfigureAwait(false);
        return synced.Find(offset, EpochHistory.Of(log))
            ?? throw new RemoteStorageException($"no remote segment has offset {offset}");
    }

    /// <summary>
    /// Adds the aborted transactions whose markers are in this part, and that began before <paramref name="end"/>.
    /// </summary>
    /// <returns>
    /// Whether later segments can be skipped, because every transaction that began before <paramref name="end"/> had
    /// ended.
    /// </returns>
    private static async Task<bool> CollectFrom(
        ReadContext context,
        SegmentPart part,
        long end,
        List<AbortedTransaction> found
    )
    {
        if (!part.Segment.MayHaveAborts)
            return false;
        var manifest = await context.Objects.ReadManifest(part.Segment, context.Stopping).ConfigureAwait(false);
        var index = await context
            .Objects.ReadIndex(part.Segment, manifest, IndexKind.Transaction, context.Stopping)
            .ConfigureAwait(false);
        for (var at = 0; at + TransactionIndex.EntryBytes <= index.Length; at += TransactionIndex.EntryBytes)
        {
            var aborted = TransactionIndex.Read(index.AsSpan(at));
            // An entry's last offset is that of its abort marker.
            if (aborted.LastOffset.Value < part.From || aborted.LastOffset.Value >= part.End)
                continue;
            if (aborted.FirstOffset.Value < end)
                found.Add(aborted);
            if (aborted.LastStableOffset.Value >= end)
                return true;
        }

        return false;
    }
}
