using Ottla.Log.Importing;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Log.Truncation;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Recovery;

/// <summary>
/// Recovers a log after an unclean shutdown: scans the segments from the recovery point on, and truncates at the first
/// invalid batch.
/// </summary>
/// <remarks>
/// <para>It differs from Kafka's recovery in two ways.</para>
/// <para>
/// A crash cannot tear a batch that was already flushed. So an invalid batch in the flushed part of the log counts as
/// disk damage. It is marked for repair from another replica, and the batches after it are kept.
/// </para>
/// <para>
/// A power failure can lose the end of one segment but keep the next. For example, segment 0 ends at offset 80, and the
/// next segment begins at 100. Unless compaction explains that gap, the log is truncated at 80.
/// </para>
/// </remarks>
internal static class CrashRecovery
{
    /// <summary>Recovers the log, and returns how much was scanned and truncated.</summary>
    /// <param name="recoveryPoint">
    /// The checkpointed recovery point. It may predate a truncation, so it does not prove what was flushed.
    /// </param>
    /// <param name="cleanedUpTo">
    /// The cleaner checkpoint. Offset gaps below it come from compaction and are not losses.
    /// </param>
    /// <param name="segmentListEnd">
    /// The end offset of the last segment in the log's segment list, a file that names its closed and flushed segments.
    /// The scan begins here or at the recovery point, whichever is later.
    /// </param>
    /// <param name="flushedEnd">
    /// The part of the recovery point that can be trusted: the log is known to have been on disk up to here. Invalid
    /// batches below it are disk damage, and are marked for repair instead of being truncated.
    /// </param>
    public static LogRecovery Run(
        LogState log,
        long recoveryPoint,
        long cleanedUpTo,
        long segmentListEnd,
        long flushedEnd
    )
    {
        log.LoadEpochFile();

        // Invalid batches below repairableEnd are marked for repair, so 0 means that any invalid batch truncates the
        // log. A log without a damage monitor, such as the metadata log, is never repaired.
        var canRepairDamage = flushedEnd > log.LocalLogStartOffset && log.Context.DamageMonitor is not null;
        var repairableEnd = canRepairDamage ? flushedEnd : 0;
        var scanFrom = Math.Max(recoveryPoint, segmentListEnd);
        var recovery = RecoverSegmentsFrom(log, scanFrom, cleanedUpTo, repairableEnd);

        // A recovery point beyond the recovered end predates a truncation. For example, the checkpoint says 900, but
        // the log was then truncated to 500 and has grown to 700. The records from 500 on may be unflushed, so scan
        // again without trusting the recovery point.
        var isRecoveryPointStale = recoveryPoint > log.LogEndOffset && recoveryPoint > log.Segments[0].BaseOffset;
        if (isRecoveryPointStale)
        {
            recovery = RecoverSegmentsFrom(log, scanFrom: segmentListEnd, cleanedUpTo, repairableEnd);
            // Flush the rebuilt indexes: these segments stay below the recovery point, so the next recovery would not
            // check them.
            foreach (var segment in log.Segments.AsSpan(..^1))
                segment.Flush(isSealed: true);
        }

        log.Producers.UpdateNodeProducerCount(log);
        TruncateEpochsToLog(log, recoveryPoint);
        return recovery;
    }

    /// <summary>Removes the leader epochs that are outside the recovered log.</summary>
    private static void TruncateEpochsToLog(LogState log, long recoveryPoint)
    {
        log.Epochs.TruncateFromEnd(new Offset(log.LogEndOffset));
        log.Epochs.TruncateFromStart(new Offset(log.ConfirmedLogStartOffset));

        if (log.Epochs.HasStaleFileEntries)
        {
            // The removal must be durable. After another crash, the epochs of lost records would otherwise apply to the
            // new records that reuse their offsets.
            log.Epochs.Save(log.Context, log.Folder, durable: true);
        }
        else if (log.HasEpochFile && log.LogEndOffset != recoveryPoint)
        {
            // The log has changed since its last flush, so the epoch file may be only in the page cache. The next flush
            // must write it.
            log.Epochs.MarkUnflushed();
        }
    }

    /// <summary>
    /// Recovers the segments from the one that contains <paramref name="scanFrom"/>, until the log ends or must be
    /// truncated.
    /// </summary>
    private static LogRecovery RecoverSegmentsFrom(LogState log, long scanFrom, long cleanedUpTo, long repairableEnd)
    {
        var segments = log.Segments;
        var firstToRecover = LogState.FloorSegmentIndex(segments, scanFrom);
        foreach (var segment in segments.AsSpan(firstToRecover))
            CheckForWritebackFailure(log.Context, segment);
        RewindToSegment(log, segments, firstToRecover);
        var recovery = new LogRecovery();
        // Recovery rebuilds the indexes and the producer state, which a clean shutdown must write unless the log is
        // empty.
        log.NeedsSealOnClose = segments[firstToRecover].Bytes > 0 || firstToRecover > 0;

        // A gap in the flushed or the compacted part of the log was not caused by this crash.
        var gapsAllowedUpTo = Math.Max(scanFrom, cleanedUpTo);
        for (var i = firstToRecover; i < segments.Length; i++)
        {
            var originalBytes = segments[i].Bytes;
            var scanStopReason = ScanSegment(log, segments, i, repairableEnd);
            recovery = new LogRecovery(
                recovery.SegmentsRecovered + 1,
                recovery.BytesRecovered + originalBytes,
                BytesCut: 0
            );

            var isIntact = scanStopReason == BatchesEnd.Whole;
            var isLast = i + 1 == segments.Length;
            if (isLast && isIntact)
                break;

            var mustEndHere = !isIntact || HasLostRecordsAfter(log, segments, i, gapsAllowedUpTo);
            if (mustEndHere)
            {
                var truncatedBytes = TruncateAfter(log, segments, i, originalBytes, scanStopReason);
                return recovery with { BytesCut = truncatedBytes };
            }

            SealAndAdvance(log, segments, i);
        }

        return recovery;
    }

    /// <summary>
    /// Replays the valid batches of segment <paramref name="i"/>, and extends the log to their end. Returns
    /// <see cref="BatchesEnd.Whole"/> if nothing was cut from the segment, and otherwise the reason for the cut.
    /// </summary>
    private static BatchesEnd ScanSegment(LogState log, Segment[] segments, int i, long repairableEnd)
    {
        var nextBaseOffset = segments.ElementAtOrDefault(i + 1)?.BaseOffset;
        var scanStopReason = SegmentRecovery.Run(log, segments[i], nextBaseOffset, repairableEnd, scanner =>
            ReplayBatch(log, scanner)
        );
        log.SetRecoveredEnd(log.Segments, segments[i].End.NextOffset);
        return scanStopReason;
    }

    /// <summary>
    /// Sets the log's end and its producer state back to the start of a segment. The scan then extends them again,
    /// segment by segment. Missing leader epochs of the earlier segments are rebuilt.
    /// </summary>
    private static void RewindToSegment(LogState log, Segment[] segments, int segmentIndex)
    {
        var scanStartOffset = segments[segmentIndex].BaseOffset;
        log.SetRecoveredEnd(segments[..(segmentIndex + 1)], scanStartOffset);
        log.Producers.RebuildState(log, scanStartOffset);

        // Delete the later producer snapshots. One at a segment's base offset stays until SealAndAdvance rewrites it,
        // because it shows which producers had been evicted to save memory.
        var baseOffsets = segments.Select(segment => segment.BaseOffset).ToHashSet();
        log.Producers.DeleteSnapshots(log, offset => offset > scanStartOffset && !baseOffsets.Contains(offset));

        var lacksEarlierEpochs =
            segmentIndex > 0 && log.Epochs.EpochAt(new Offset(log.LocalLogStartOffset)) == LeaderEpoch.None;
        if (lacksEarlierEpochs)
            log.Epochs.RebuildFrom(segments.AsSpan(0, segmentIndex), log.LocalLogStartOffset);
    }

    /// <summary>
    /// Checks for an unreported writeback failure before the scan. The page cache outlives the process, and can hold
    /// records that never reached the disk. Once the check has reported a failure, reads return what is really on the
    /// disk.
    /// </summary>
    private static void CheckForWritebackFailure(LogContext context, Segment segment)
    {
        if (segment.Bytes == 0)
            return;

        // A handle that has reported a failure cannot be flushed any more, so the segment's own is not used.
        using var file = context.Files.Open(segment.Path, OpenFor.Reading);
        try
        {
            file.TryCheckWriteback();
        }
        catch (FlushFailedException fault)
        {
            LogMessages.WriteFailedEarlier(context.Logger, segment.Path, fault.GetBaseException().Message);
        }
    }

    /// <summary>Seals an intact segment and moves on to the next.</summary>
    private static void SealAndAdvance(LogState log, Segment[] segments, int i)
    {
        var segment = segments[i];
        var nextBaseOffset = segments[i + 1].BaseOffset;
        segment.Seal();

        // A length marker is a file that records a rolled segment's size until the segment is flushed.
        segment.FlushIfHasLengthMarker();
        segment.PublishEnd(segment.End with { NextOffset = nextBaseOffset });
        log.Producers.RewriteSnapshotAfterRecovery(log, nextBaseOffset);

        // The log now includes the next segment, and ends at its base offset until that segment has been scanned.
        log.SetRecoveredEnd(segments[..(i + 2)], nextBaseOffset);
    }

    /// <summary>
    /// Ends the log after the valid batches of segment <paramref name="i"/>, and deletes the later segments. Returns
    /// the number of bytes removed.
    /// </summary>
    private static long TruncateAfter(
        LogState log,
        Segment[] segments,
        int i,
        int originalBytes,
        BatchesEnd scanStopReason
    )
    {
        log.Producers.DeleteSnapshots(log, offset => offset > segments[i].BaseOffset);
        var truncatedBytes = (long)originalBytes - segments[i].Bytes;
        var logger = log.Context.Logger;
        var path = log.Folder.Path;
        var end = segments[i].End.NextOffset;

        // If all batches were valid, the reason is a gap before the next segment. Otherwise it is a torn or corrupt
        // batch.
        if (scanStopReason == BatchesEnd.Whole)
            LogMessages.HoleCut(logger, path, end, segments[i + 1].BaseOffset);
        else
            LogMessages.TailCut(logger, path, truncatedBytes, end);
        foreach (var later in segments.AsSpan(i + 1))
        {
            LogMessages.SegmentBehindBreakRemoved(logger, path, later.BaseOffset, later.Bytes);
            truncatedBytes += later.Bytes;
            later.Delete(log.Settings.FileDeleteDelayMs);
        }

        LogTruncation.FlushTruncation(log, segments[i]);
        return truncatedBytes;
    }

    /// <summary>
    /// Whether records were lost between this segment and the next. A power failure can keep the next segment's file
    /// but lose this one's last bytes. Readers would skip that hole unnoticed, so the log must end here.
    /// </summary>
    /// <remarks>
    /// A gap is no loss if compaction explains it, even if the cleanup policy has changed since. In a compacted log,
    /// the only evidence of a loss is a segment that is shorter than its <see cref="SegmentLengthMarker"/>, a file that
    /// records its size at the roll.
    /// </remarks>
    private static bool HasLostRecordsAfter(LogState log, Segment[] segments, int i, long gapsAllowedUpTo)
    {
        var segment = segments[i];
        var nextBaseOffset = segments[i + 1].BaseOffset;
        var hasUnflushedGap = nextBaseOffset > gapsAllowedUpTo && segment.End.NextOffset < nextBaseOffset;
        if (!hasUnflushedGap)
            return false;

        var isShorterThanRecorded = segment.Bytes < segment.LengthMarkerBytes;
        if (isShorterThanRecorded)
            return true;

        var canCompactionExplainGap = log.Settings.Compact || HasBeenCompacted(segments);
        return !canCompactionExplainGap;
    }

    /// <summary>
    /// Whether offsets are missing inside a segment or a batch, which a lost write cannot cause. Only batches with a
    /// valid checksum count, because a torn header can show too few records.
    /// </summary>
    private static bool HasBeenCompacted(Segment[] segments)
    {
        foreach (var segment in segments)
        {
            if (segment.Bytes == 0)
                continue;
            using var lease = segment.LeaseLogFile();
            using var scanner = new BatchScanner(lease.File, 0, segment.Bytes);
            var expectedOffset = segment.BaseOffset;
            while (scanner.Next(checkCrc: true))
            {
                if (ShowsCompaction(scanner.Header, expectedOffset))
                    return true;
                expectedOffset = scanner.Header.NextOffset.Value;
            }
        }

        return false;
    }

    private static bool ShowsCompaction(in BatchHeader header, long expectedOffset)
    {
        // Legacy messages have only their last offset in the header.
        if (header.Magic < BatchHeader.MagicLatest)
            return false;

        // Ottla writes an empty batch in place of offsets that were lost, or that the source of a mirror or restore
        // lacked. Such a batch is no sign of compaction.
        if (header.BaseOffset.Value == expectedOffset && GapHeader.Matches(header))
            return false;

        var hasGapBefore = header.BaseOffset.Value > expectedOffset;
        var hasFewerRecordsThanOffsets = header.RecordCount <= header.LastOffsetDelta;
        return hasGapBefore || hasFewerRecordsThanOffsets;
    }

    private static CompletedTransaction? ReplayBatch(LogState log, BatchScanner scanner)
    {
        ref readonly var header = ref scanner.Header;
        if (header.PartitionLeaderEpoch > log.Epochs.Latest)
            log.Epochs.Assign(header.PartitionLeaderEpoch, header.BaseOffset);
        return log.Producers.Replay(log, scanner);
    }
}
