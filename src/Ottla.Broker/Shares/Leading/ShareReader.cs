using System.Runtime.InteropServices;
using Ottla.Broker.Replication;
using Ottla.Broker.Shares.InFlight;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Reading;

namespace Ottla.Broker.Shares.Leading;

/// <summary>The records that a fetch acquired from one partition. The receiver must send or dispose them.</summary>
/// <param name="Error">Why the log could not be read.</param>
/// <param name="Records">Whole batches, from the first acquired record to the last.</param>
/// <param name="Ranges">The offsets in them that the member has acquired.</param>
internal readonly record struct Acquisition(
    ErrorCode Error,
    IRecordsSource? Records = null,
    List<ShareFetchResponse.AcquiredRecords>? Ranges = null
);

/// <summary>Whether an acquisition needs another read of the log.</summary>
internal enum ShareReadOutcome
{
    /// <summary>Records were acquired, none can be acquired now, or the read has failed.</summary>
    Done,

    /// <summary>The read only moved past offsets without deliverable records.</summary>
    ReadAgain,
}

/// <summary>Finds a share partition's next records in the local log or in remote storage, and acquires them.</summary>
/// <remarks>
/// The caller must hold the share partition's lock. Only batch headers are read from the local log, and the response
/// refers to a range of the segment file. A hole is a run of offsets without records, for example after compaction.
/// </remarks>
internal sealed class ShareReader(Partition partition, InFlightRecords records, SharePartitionServices services)
{
    /// <summary>Receives the batch headers of each read. It and the list of their offsets are reused.</summary>
    private readonly BatchListing _headerListing = new();
    private readonly List<BatchOffsets> _batchOffsets = [];

    /// <summary>How many bytes an acquisition would find, up to about <paramref name="enoughBytes"/>.</summary>
    public int AvailableBytes(PartitionLog log, int enoughBytes, ShareGroupSettings settings)
    {
        var readableEnd = ReadableEndOffset(log, settings);
        if (records.NextRangeToRead(1, readableEnd, settings) is not { From: var from })
            return 0;
        try
        {
            var slice = log.Read(
                new Offset(from),
                enoughBytes,
                new HighWatermark(new(readableEnd)),
                atLeastOneBatch: true
            );
            using (slice.Records)
            {
                // After an error, or if the read stopped before the readable end, waiting would not help.
                var shouldNotWait = slice.Error != ErrorCode.None || slice.NextOffset.Value < readableEnd;
                return shouldNotWait ? enoughBytes : slice.Length;
            }
        }
        catch (IOException)
        {
            // The acquisition will hit the same error and report it.
            return enoughBytes;
        }
    }

    public bool HasAcquirable(PartitionLog log, ShareGroupSettings settings) =>
        records.NextRangeToRead(1, ReadableEndOffset(log, settings), settings) is not null;

    private long ReadableEndOffset(PartitionLog log, ShareGroupSettings settings)
    {
        var end = settings.IsReadCommitted ? partition.LastStableOffset(log).Value : partition.HighWatermark.Value;
        return end.Value;
    }

    /// <summary>Reads the batches at the next acquirable offsets, and acquires their records.</summary>
    public ShareReadOutcome ReadAndAcquire(
        PartitionLog log,
        in AcquireRequest request,
        int maxBytes,
        bool atLeastOneBatch,
        ShareGroupSettings settings,
        out Acquisition acquisition
    )
    {
        acquisition = default;
        records.DiscardBefore(log.LogStartOffset.Value);
        var readableEnd = ReadableEndOffset(log, settings);
        if (records.NextRangeToRead(request.MaxRecords, readableEnd, settings) is not { } next)
            return ShareReadOutcome.Done;
        var (from, through) = next;

        // Limit the read: it ends with the batch that contains the last offset of the range to acquire.
        _headerListing.Through = new(through);
        partition.PageCache.NoteRead(new Offset(from));
        var slice = log.ReadBatches(
            new Offset(from),
            maxBytes,
            new(readableEnd),
            atLeastOneBatch,
            _headerListing,
            settings.IsReadCommitted,
            out var aborted
        );
        // The log start has moved meanwhile. The next attempt discards the deleted offsets.
        if (slice.Error == ErrorCode.OffsetOutOfRange && from < log.LogStartOffset.Value)
            return ShareReadOutcome.ReadAgain;
        // The offset is only in remote storage.
        if (slice.Error == ErrorCode.OffsetOutOfRange && from < log.LocalLogStartOffset.Value)
        {
            var remote = partition.Remote!.Read(
                log,
                new(new Offset(from), maxBytes, new Offset(readableEnd), atLeastOneBatch, settings.IsReadCommitted)
            );
            return AcquireRemote(remote, request, from, settings, out acquisition);
        }

        if (slice.Records is not { } file)
        {
            // The offsets below the local log were handled above, so an offset that is out of range means that the log
            // was truncated or closed.
            var isLogGone = slice.Error == ErrorCode.OffsetOutOfRange;
            var error = isLogGone ? partition.ClosedErrorOr(ErrorCode.NotLeaderOrFollower) : slice.Error;
            acquisition = new Acquisition(error);
            return SkipHoleIfAny(slice.Outcome, from, slice.NextOffset);
        }

        if (AcquireFromListedBatches(request, from, aborted, settings) is not { } acquired)
        {
            file.Dispose();
            return ShareReadOutcome.ReadAgain;
        }

        file.Truncate(acquired.Length);
        // The file is read only when the response is sent. The partition then gets any I/O error, and the directory
        // times the read.
        (file.Owner, file.Reads) = (partition, partition.Directory?.Reads);
        acquisition = new Acquisition(ErrorCode.None, file, acquired.Ranges);
        return ShareReadOutcome.Done;
    }

    /// <summary>
    /// Acquires records that were read from remote storage, with the same result as
    /// <see cref="ReadAndAcquire"/>. If they are still being loaded, it acquires nothing, and their arrival
    /// wakes the waiting fetches.
    /// </summary>
    private ShareReadOutcome AcquireRemote(
        in RemoteSlice slice,
        in AcquireRequest request,
        long from,
        ShareGroupSettings settings,
        out Acquisition acquisition
    )
    {
        acquisition = default;
        if (slice.Records is not { } batches)
            return SkipHoleIfAny(slice.Outcome, from, slice.NextOffset);

        _headerListing.ListFrom(batches.Span);
        if (AcquireFromListedBatches(request, from, slice.Aborted, settings) is not { } acquired)
        {
            batches.Dispose();
            return ShareReadOutcome.ReadAgain;
        }

        batches.Truncate(acquired.Length);
        acquisition = new Acquisition(ErrorCode.None, batches, acquired.Ranges);
        return ShareReadOutcome.Done;
    }

    /// <summary>
    /// Acquires records from the batches whose headers were just read. Returns the acquired ranges, and the number of
    /// bytes to send, which ends with the last batch that has an acquired record. Null if nothing was acquired.
    /// </summary>
    private (List<ShareFetchResponse.AcquiredRecords> Ranges, int Length)? AcquireFromListedBatches(
        in AcquireRequest request,
        long from,
        IReadOnlyList<AbortedTransaction> aborted,
        ShareGroupSettings settings
    )
    {
        _batchOffsets.Clear();
        var nextOffset = from;
        foreach (ref readonly var header in CollectionsMarshal.AsSpan(_headerListing.Headers))
        {
            // The offsets before a compressed message of magic 0 or 1 are not a hole, because it may contain them.
            var first = header.HidesFirstOffset ? nextOffset : header.BaseOffset.Value;
            // A batch without records can span billions of offsets, where it fills a gap in a restored or repaired log.
            var isSkipped = header.RecordCount == 0 || IsAborted(header, aborted);
            _batchOffsets.Add(new BatchOffsets(first, header.LastOffset.Value, isSkipped));
            nextOffset = header.NextOffset.Value;
        }

        var ranges = records.Acquire(
            request,
            from,
            CollectionsMarshal.AsSpan(_batchOffsets),
            settings,
            services.ClockMs
        );
        if (ranges.Count == 0)
            return null;
        return (ranges, BytesUpToBatchWith(ranges[^1].LastOffset));
    }

    /// <summary>
    /// The size of the listed batches up to the one that contains the offset. The first batch always counts, even if
    /// only the hole before it was acquired.
    /// </summary>
    private int BytesUpToBatchWith(long offset)
    {
        var length = 0;
        for (var i = 0; i < _batchOffsets.Count; i++)
        {
            if (i > 0 && _batchOffsets[i].First > offset)
                break;
            length += _headerListing.Headers[i].SizeInBytes;
        }

        return length;
    }

    /// <summary>Handles a read that returned no records. If it has found a hole, its offsets are archived.</summary>
    private ShareReadOutcome SkipHoleIfAny(ReadOutcome outcome, long from, Offset nextOffset)
    {
        if (outcome != ReadOutcome.Gap)
            return ShareReadOutcome.Done;

        records.SkipHole(from, nextOffset.Value - 1);
        return ShareReadOutcome.ReadAgain;
    }

    private static bool IsAborted(in BatchHeader batch, IReadOnlyList<AbortedTransaction> aborted)
    {
        if (!batch.IsTransactional || batch.IsControl)
            return false;
        foreach (var transaction in aborted)
        {
            if (
                transaction.ProducerId == batch.ProducerId
                && transaction.FirstOffset <= batch.LastOffset
                && batch.BaseOffset <= transaction.LastOffset
            )
                return true;
        }

        return false;
    }
}
