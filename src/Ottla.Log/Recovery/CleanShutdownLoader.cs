using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Recovery;

/// <summary>Determines the end offset of a log after a clean shutdown.</summary>
/// <remarks>
/// A clean shutdown leaves a producer snapshot at the log end offset. That offset is trusted, without opening a
/// segment, if the last segment has the size that was recorded then. If no size was recorded (Apache Kafka closed the
/// log), the end is found by a scan. Both ways detect a lost tail, and the log is then recovered as after a crash,
/// because records appended after torn bytes would be unreadable.
/// </remarks>
internal static class CleanShutdownLoader
{
    /// <summary>
    /// Sets the log end offset and loads the producer state. Returns a report of what had to be recovered, which is
    /// normally empty.
    /// </summary>
    public static LogRecovery Load(LogState log, in LogCheckpointState checkpointed)
    {
        var active = log.ActiveSegment;
        var snapshotEnd = EndOffsetFromSnapshot(log, checkpointed);
        var hasSameSizeAsAtShutdown = checkpointed.ShutdownRecord?.ActiveSegmentBytes == active.Bytes;
        if (hasSameSizeAsAtShutdown && snapshotEnd is { } trustedEnd)
        {
            active.PublishEnd(active.End with { NextOffset = trustedEnd });
            log.SetRecoveredEnd(log.Segments, trustedEnd);
        }
        else
        {
            var endsWithValidBatch = TryScanAndSetEnd(log, active, out var scannedEnd);
            var contradictsSnapshot = snapshotEnd is not null && scannedEnd != snapshotEnd;
            if (!endsWithValidBatch || contradictsSnapshot)
                return RecoverActiveSegment(log, snapshotEnd, flushedEnd: checkpointed.RecoveryPoint);
        }

        log.Producers.RebuildState(log, log.LogEndOffset);
        return default;
    }

    /// <summary>
    /// The log end offset at shutdown, as the latest producer snapshot shows it. Null if the shutdown may not have
    /// written that snapshot.
    /// </summary>
    private static long? EndOffsetFromSnapshot(LogState log, in LogCheckpointState checkpointed)
    {
        var snapshotOffset = log.Producers.LatestSnapshotOffset;

        // A clean shutdown flushes everything, so its snapshot is at the recovery point.
        if (snapshotOffset != checkpointed.RecoveryPoint)
            return null;

        // A snapshot at the active segment's base offset may date from the roll, and so proves nothing about the end.
        return snapshotOffset > log.ActiveSegment.BaseOffset ? snapshotOffset : null;
    }

    private static LogRecovery RecoverActiveSegment(LogState log, long? snapshotEnd, long flushedEnd)
    {
        // These arguments restrict recovery to the active segment. They also declare the whole log as compacted
        // (cleanedUpTo), so that no offset gap counts as a loss.
        var recovery = CrashRecovery.Run(
            log,
            recoveryPoint: log.ActiveSegment.BaseOffset,
            cleanedUpTo: long.MaxValue,
            segmentListEnd: log.ActiveSegment.BaseOffset,
            flushedEnd
        );
        // Recovery has rebuilt the indexes and the producer state, so the next clean shutdown must write them.
        log.NeedsSealOnClose = true;
        if (snapshotEnd is { } expectedEnd && expectedEnd > log.LogEndOffset)
            LogMessages.CleanEndLost(
                log.Context.Logger,
                log.Folder.Path,
                expectedEnd,
                log.LogEndOffset,
                expectedEnd - log.LogEndOffset
            );
        return recovery;
    }

    /// <summary>
    /// Finds the log end offset by scanning from the last index entry to the end of the last segment, and sets it on
    /// the log. Returns false if the valid batches end before the file does.
    /// </summary>
    private static bool TryScanAndSetEnd(LogState log, Segment active, out long nextOffset)
    {
        var end = active.End;
        nextOffset = active.BaseOffset;
        var validBytes = 0;
        if (end.Bytes > 0)
        {
            using var lease = active.LeaseLogFile();
            Span<byte> buffer = stackalloc byte[HeaderScanner.BufferBytes];
            var lastIndexedPosition = active.GetOrLoadIndexes().Offsets.Last()?.Position ?? 0;
            var scanner = new HeaderScanner(lease.File, lastIndexedPosition, end.Bytes, buffer);

            // Scan the whole segment if the last index entry does not point to a batch.
            var scanStart = scanner.Next() ? scanner.Position : 0;
            scanner = new HeaderScanner(lease.File, scanStart, end.Bytes, buffer);
            while (scanner.Next())
            {
                nextOffset = scanner.Header.NextOffset.Value;
                validBytes = scanner.NextPosition;
                active
                    .GetOrLoadIndexes()
                    .UpdateMaxTimestamp(scanner.Header.MaxTimestamp, scanner.Header.LastOffset.Value);
            }
        }

        active.PublishEnd(new SegmentEnd(nextOffset, end.Bytes));
        log.SetRecoveredEnd(log.Segments, nextOffset);
        return validBytes == end.Bytes;
    }
}
