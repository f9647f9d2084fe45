using System.Buffers.Binary;
using Ottla.Log;
using Ottla.Log.Reading;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Reading;

/// <summary>Looks up offsets by time in the remote and local segments of one partition.</summary>
/// <remarks>
/// A part is the offset range of a remote segment that matches this replica's leader epoch history. A lookup throws
/// <see cref="RemoteStorageException"/> if an index cannot be read, and passes on the local lookup's exceptions.
/// </remarks>
internal sealed class RemoteTimeLookup(ReadContext context, PartitionKey key, RemoteReader reader)
{
    /// <summary>The first record whose timestamp is at least the given one.</summary>
    public async Task<TimestampedOffset?> FirstAtOrAfter(
        PartitionLog log,
        long timestampMs,
        CancellationToken cancellation
    )
    {
        var searchedUpTo = 0L;
        while (true)
        {
            var localStart = log.LocalLogStartOffset.Value;
            var remoteParts = await FindRemoteParts(log, searchedUpTo, localStart, cancellation).ConfigureAwait(false);
            foreach (var part in remoteParts)
            {
                if (part.Segment.MaxTimestampMs < timestampMs)
                    continue;
                if (await FindInPart(log, part, timestampMs, cancellation).ConfigureAwait(false) is { } found)
                    return found;
            }

            var local = await WithMemory(log, () => log.OffsetForTimestamp(timestampMs), cancellation)
                .ConfigureAwait(false);

            // If local retention deleted segments during the search, their remote copies are searched next.
            if (log.LocalLogStartOffset.Value == localStart)
                return local;
            searchedUpTo = localStart;
        }
    }

    /// <summary>The first record with the largest timestamp.</summary>
    public async Task<TimestampedOffset?> WithMaxTimestamp(PartitionLog log, CancellationToken cancellation)
    {
        var best = await WithMemory(log, log.MaxTimestampOffset, cancellation).ConfigureAwait(false);
        var parts = await FindRemoteParts(log, 0, log.LocalLogStartOffset.Value, cancellation).ConfigureAwait(false);

        // A segment's maximum timestamp may belong to no remaining record, because it came from a deleted record or
        // from the file's modification time. The segment with the next highest maximum is tried then.
        foreach (var part in parts.OrderByDescending(static part => part.Segment.MaxTimestampMs))
        {
            if (!IsBetter(part.Segment.MaxTimestampMs, part.From))
                break;
            var found = await FindMaxInPart(log, part, cancellation).ConfigureAwait(false);
            if (found is { } candidate && IsBetter(candidate.TimestampMs, candidate.Offset.Value))
                best = candidate;
        }

        return best;

        bool IsBetter(long timestampMs, long offset) =>
            best is not { } current
            || timestampMs > current.TimestampMs
            || (timestampMs == current.TimestampMs && offset < current.Offset.Value);
    }

    /// <summary>The part is read in full only if its segment's largest timestamp belongs to a deleted record.</summary>
    private async Task<TimestampedOffset?> FindMaxInPart(
        PartitionLog log,
        SegmentPart part,
        CancellationToken cancellation
    )
    {
        var found = await FindInPart(log, part, part.Segment.MaxTimestampMs, cancellation).ConfigureAwait(false);
        if (found is not null || part.From <= part.Segment.BaseOffset)
            return found;

        var search = new MaxTimestampSearch(part.From, log.Settings.DecompressionLimits);
        await SearchPart(log, part, part.From, AddToSearch, cancellation).ConfigureAwait(false);
        return search.Result is { } max
            ? await FindInPart(log, part, max.Timestamp, cancellation).ConfigureAwait(false)
            : null;

        TimestampedOffset? AddToSearch(ReadOnlySpan<byte> batches)
        {
            var batch = new BatchReader(batches);
            while (batch.Next())
                search.Add(batch.Header, batch.Current);
            return null;
        }
    }

    /// <summary>The offset at which to start searching, from the time index.</summary>
    private static long OffsetBefore(ReadOnlySpan<byte> index, long baseOffset, long timestampMs)
    {
        var offset = baseOffset;
        for (; index.Length >= TimeIndex.EntryBytes; index = index[TimeIndex.EntryBytes..])
        {
            var entryTimestampMs = BinaryPrimitives.ReadInt64BigEndian(index);
            if (entryTimestampMs > timestampMs)
                break;

            var relativeOffset = BinaryPrimitives.ReadInt32BigEndian(index[sizeof(long)..]);
            offset = Math.Max(offset, baseOffset + relativeOffset);
        }

        return offset;
    }

    private static TimestampedOffset? FindInBatches(
        ReadOnlySpan<byte> batches,
        long timestampMs,
        long from,
        DecompressionLimits limits
    )
    {
        var batch = new BatchReader(batches);
        while (batch.Next())
        {
            if (batch.Header.MaxTimestamp < timestampMs)
                continue;

            var found = TimeLookup.FirstRecord(batch.Header, batch.Current, timestampMs, from, limits);
            if (found is not null)
                return found;
        }

        return null;
    }

    /// <summary>
    /// The consecutive ranges of remote segments that cover the offsets from <paramref name="from"/> (or the log start
    /// offset, if that is higher) up to <paramref name="end"/>. If some are missing, it refreshes the metadata once.
    /// </summary>
    private async Task<List<SegmentPart>> FindRemoteParts(
        PartitionLog log,
        long from,
        long end,
        CancellationToken cancellation
    )
    {
        if (PartsIfComplete(context.Metadata.Catalog.Of(key)) is { } knownParts)
            return knownParts;

        var refreshedSegments = await context.Metadata.Sync(key, cancellation).ConfigureAwait(false);
        return PartsIfComplete(refreshedSegments)
            ?? throw new RemoteStorageException(
                $"{TieringHost.MetadataTopicName} does not list segments for all offsets below {end}"
            );

        List<SegmentPart>? PartsIfComplete(RemoteSegmentList segments)
        {
            var start = Math.Max(from, log.LogStartOffset.Value);
            List<SegmentPart> parts =
            [
                .. segments
                    .ConsecutiveParts(start, EpochHistory.Of(log))
                    .TakeWhile(part => part.From < end)
                    .Select(part => part with { End = Math.Min(part.End, end) }),
            ];
            var isFullyCovered = start >= end || (parts is [.., var last] && last.End == end);
            return isFullyCovered ? parts : null;
        }
    }

    /// <summary>
    /// Finds the part's first record with at least this timestamp. It starts at the offset from the time index.
    /// </summary>
    private async Task<TimestampedOffset?> FindInPart(
        PartitionLog log,
        SegmentPart part,
        long timestampMs,
        CancellationToken cancellation
    )
    {
        var from = await context
            .RunWithIndexReadSlot(
                part.Segment.Topic,
                () => ReadSearchStart(part, timestampMs, cancellation),
                cancellation
            )
            .ConfigureAwait(false);
        return await SearchPart(log, part, from, FindRetained, cancellation).ConfigureAwait(false);

        TimestampedOffset? FindRetained(ReadOnlySpan<byte> batches)
        {
            var firstRetainedOffset = Math.Max(part.From, log.LogStartOffset.Value);
            return FindInBatches(batches, timestampMs, firstRetainedOffset, log.Settings.DecompressionLimits);
        }
    }

    /// <summary>
    /// Passes the part's batches to a search until that has a result. It waits for the reader to load each block.
    /// </summary>
    private async Task<TimestampedOffset?> SearchPart(
        PartitionLog log,
        SegmentPart part,
        long from,
        Func<ReadOnlySpan<byte>, TimestampedOffset?> search,
        CancellationToken cancellation
    )
    {
        while (true)
        {
            // Retention can raise the log start offset during the search.
            from = Math.Max(from, log.LogStartOffset.Value);
            if (from >= part.End)
                return null;
            var request = new RemoteRequest(
                From: new Offset(from),
                MaxBytes: int.MaxValue,
                UpTo: new Offset(part.End),
                AtLeastOneBatch: true,
                IsCommitted: false
            )
            {
                IsLookup = true,
            };
            var slice = await reader.ReadOrAwaitLoad(log, request, cancellation).ConfigureAwait(false);
            if (slice.Records is { } records)
            {
                if (await SearchAndRelease(log, records, search, cancellation).ConfigureAwait(false) is { } found)
                    return found;
            }
            else if (slice.Outcome == ReadOutcome.End)
            {
                return null;
            }

            cancellation.ThrowIfCancellationRequested();
            from = slice.NextOffset.Value;
        }
    }

    /// <summary>Only the search of batches holds memory, and not the wait for the store.</summary>
    private static async Task<TimestampedOffset?> WithMemory(
        PartitionLog log,
        Func<TimestampedOffset?> search,
        CancellationToken cancellation
    )
    {
        using var memory = await log.BorrowForDecompression(
                log.Settings.DecompressedBytesMax,
                MemoryUse.TimeLookups,
                cancellation
            )
            .ConfigureAwait(false);
        return search();
    }

    private static async Task<TimestampedOffset?> SearchAndRelease(
        PartitionLog log,
        RemoteRecords records,
        Func<ReadOnlySpan<byte>, TimestampedOffset?> search,
        CancellationToken cancellation
    )
    {
        using (records)
        {
            // The lookup will not return to these batches, so the cache may evict their block.
            records.MarkConsumed();
            return await WithMemory(log, () => search(records.Span), cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Downloads the segment's time index, and returns the offset at which to start searching the part.
    /// </summary>
    private async Task<long> ReadSearchStart(SegmentPart part, long timestampMs, CancellationToken cancellation)
    {
        var manifest = await context.Objects.ReadManifest(part.Segment, cancellation).ConfigureAwait(false);
        var index = await context
            .Objects.ReadIndex(part.Segment, manifest, IndexKind.Timestamp, cancellation)
            .ConfigureAwait(false);
        return Math.Max(part.From, OffsetBefore(index, part.Segment.BaseOffset, timestampMs));
    }
}
