using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Recovery;

/// <summary>
/// Reads a whole segment, rebuilds its indexes, and truncates it at the first invalid batch that a crash can explain.
/// </summary>
/// <remarks>
/// A crash can tear only unflushed data. If the log was flushed up to offset 100, an invalid batch at 120 is a torn
/// write, and the segment is cut there. An invalid batch at 80 is damage to the disk: its range is recorded for repair
/// from another replica, and the scan continues after it.
/// </remarks>
internal static class SegmentRecovery
{
    /// <summary>
    /// Recovers one segment. Returns <see cref="BatchesEnd.Whole"/> if nothing was cut, and otherwise the reason for
    /// the cut.
    /// </summary>
    /// <param name="nextBaseOffset">The base offset of the next segment, if there is one.</param>
    /// <param name="replayBatch">
    /// Applies a valid batch to the log's state, and returns the transaction that the batch completes, if any.
    /// </param>
    /// <param name="flushedEnd">
    /// Invalid batches below this offset are marked as damage, and the valid batches after them are kept.
    /// </param>
    public static BatchesEnd Run(
        LogState log,
        Segment segment,
        long? nextBaseOffset,
        long flushedEnd,
        Func<BatchScanner, CompletedTransaction?> replayBatch
    )
    {
        ClearIndexes(segment);

        using var lease = segment.LeaseLogFile();
        var isLastSegment = nextBaseOffset is null;
        var end = new SegmentEnd(nextBaseOffset ?? VerifyingScanner.UnknownEndOffset, segment.Bytes);
        using var scan = new VerifyingScanner(lease.File, segment.BaseOffset, end)
        {
            LogStart = log.LocalLogStartOffset,
            ExpectsNoGaps = isLastSegment && !log.Integrity.MayHaveOffsetGaps,
        };
        do
        {
            while (scan.NextUntilDamage())
            {
                IndexCurrentBatch(log, segment, scan.Batch);
                var completedTransaction = replayBatch(scan.Batch);
                if (completedTransaction is { IsAborted: true } aborted)
                    segment.AppendAborted(aborted);
            }
        } while (TrySkipFlushedDamage(scan, flushedEnd));

        segment.PublishEnd(new SegmentEnd(scan.NextOffset, scan.Position));
        RecordDamage(log, segment, scan);
        if (scan.IsAtEnd)
            return BatchesEnd.Whole;
        lease.File.SetLength(scan.Position);
        return scan.Problem;
    }

    private static void ClearIndexes(Segment segment)
    {
        segment.ResetIndexes();

        // The file remains a part of the segment even if it stays empty, so that it is flushed and deleted with it.
        if (segment.HasTransactionIndexFile)
            segment.AbortedTransactionIndex.Truncate();
    }

    private static void IndexCurrentBatch(LogState log, Segment segment, BatchScanner batch)
    {
        ref readonly var header = ref batch.Header;
        var position = batch.Position;
        segment.IndexBatch(
            header.LastOffset.Value,
            header.MaxTimestamp,
            position,
            header.SizeInBytes,
            log.Settings.IndexIntervalBytes
        );
    }

    private static void RecordDamage(LogState log, Segment segment, VerifyingScanner scan)
    {
        if (scan.DamagedRanges.Count > 0)
            log.Integrity.SetDamage(segment, scan.DamagedRanges);
        // The skipped batches may include markers, so all later transaction indexes are unreliable. This blocks
        // read_committed fetches from here on until the log is repaired.
        if (log.Integrity.AwaitsRepair(segment))
            log.Integrity.MarkUnindexedAbortRange(segment, long.MaxValue);
    }

    /// <summary>
    /// Moves the scan past invalid batches that lie entirely in the flushed part of the log, which a crash cannot
    /// explain. Returns false if the scan is at the end, or if the segment must be cut here.
    /// </summary>
    private static bool TrySkipFlushedDamage(VerifyingScanner scan, long flushedEnd)
    {
        if (scan.IsAtEnd || scan.NextOffset >= flushedEnd)
            return false;
        var range = scan.MeasureDamage();
        if (range.To > flushedEnd)
            return false;
        scan.Skip(range);
        return true;
    }
}
