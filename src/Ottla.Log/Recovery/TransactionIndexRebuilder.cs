using Ottla.Log.Handles;
using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Recovery;

/// <summary>
/// Rebuilds transaction indexes that may lack aborted transactions because a file was damaged or lost. The log tracks
/// the affected offsets as <see cref="UnindexedAbortRange"/>, and refuses read_committed fetches there. Once the
/// segments have been repaired from another replica, this class replays their batches to produce new indexes.
/// </summary>
internal static class TransactionIndexRebuilder
{
    /// <summary>
    /// Rebuilds the affected indexes, if there are any. Returns false if records must be repaired first, or if the log
    /// has changed meanwhile.
    /// </summary>
    /// <param name="writerLock">The log's writer lock. Closed segments are read without it.</param>
    public static bool TryRun(LogState log, Lock writerLock)
    {
        Segment[] segments;
        UnindexedAbortRange? unindexedRange;
        int truncationGeneration;
        lock (writerLock)
        {
            segments = log.Segments;
            unindexedRange = log.Integrity.UnindexedAbortRange;
            truncationGeneration = log.Durability.TruncationGeneration;
            if (unindexedRange is null)
                return true;
            // The range includes the active segment, so appends must stay blocked while it is read.
            if (unindexedRange.To > log.ActiveSegment.BaseOffset)
                return BuildAndInstall();
        }

        // Only closed segments are affected, so they are read without the lock.
        return BuildAndInstall();

        bool BuildAndInstall()
        {
            if (BuildIndexes(log, segments, unindexedRange) is not { } indexes)
                return false;
            // The lock is reentrant, so this also works if it is already held. Every truncation increments the
            // generation.
            lock (writerLock)
            {
                var hasLogChanged =
                    log.Folder.IsClosed
                    || truncationGeneration != log.Durability.TruncationGeneration
                    || unindexedRange != log.Integrity.UnindexedAbortRange;
                if (hasLogChanged)
                    return false;
                Install(log, unindexedRange, indexes);
                return true;
            }
        }
    }

    /// <summary>
    /// Returns the new transaction index of each affected segment, or null if records must be repaired first.
    /// </summary>
    private static Dictionary<Segment, byte[]>? BuildIndexes(
        LogState log,
        Segment[] segments,
        UnindexedAbortRange unindexedRange
    )
    {
        // Start at FirstSegmentBaseOffset, the first segment whose index is incomplete. The blocked offsets may begin
        // earlier, because an aborted transaction is indexed in the segment of its marker, but may have records in
        // earlier ones.
        var firstAffected = LogState.FloorSegmentIndex(segments, unindexedRange.FirstSegmentBaseOffset);
        // Replay from the nearest segment that has a producer snapshot.
        var replayStart = firstAffected;
        while (replayStart > 0 && !HasProducerSnapshot(log, segments[replayStart]))
            replayStart--;
        var segmentsToReplay = segments
            .Skip(replayStart)
            .TakeWhile(segment => segment.BaseOffset < unindexedRange.To)
            .ToList();
        if (segmentsToReplay.Exists(log.Integrity.AwaitsRepair))
            return null;
        var producers = TransactionIndexRepair.ProducersBefore(log, segments, replayStart);
        Dictionary<Segment, byte[]> indexes = [];
        foreach (var segment in segmentsToReplay.Where(segment => segment.Bytes > 0))
        {
            var entries = TransactionIndexRepair.BuildIndexEntries(segment, producers, out var isIntact);
            // The replay has found damage that was not known yet. Wait until it is repaired from another replica.
            // Without one, the index is built from the intact batches.
            var hasNewDamage = !isIntact && segment.DamagedRanges.Length == 0;
            if (hasNewDamage && log.Integrity.HasOtherReplicas)
                return null;
            // Earlier segments are replayed only for the producer state.
            if (segment.BaseOffset >= segments[firstAffected].BaseOffset)
                indexes[segment] = entries;
        }

        return indexes;
    }

    private static bool HasProducerSnapshot(LogState log, Segment segment) =>
        log.Context.Files.FileExists(segment.PathOf(SegmentFiles.ProducerSnapshot));

    /// <summary>
    /// Replaces the segments' transaction indexes, and allows read_committed fetches again. The caller must hold the
    /// writer lock.
    /// </summary>
    private static void Install(LogState log, UnindexedAbortRange unindexedRange, Dictionary<Segment, byte[]> indexes)
    {
        foreach (var (segment, entries) in indexes)
        {
            if (!segment.IsDeleted)
                TransactionIndexRepair.ReplaceIndexFile(log, segment, entries);
        }

        // A range without an end means that the current producer state may be wrong too, so it is replayed. A clean
        // shutdown must then write a new snapshot.
        var isProducerStateIncomplete = unindexedRange.To == long.MaxValue;
        if (isProducerStateIncomplete)
        {
            log.Producers.DeleteSnapshots(log, offset => offset > unindexedRange.FirstSegmentBaseOffset);
            log.Producers.RebuildState(log, log.LogEndOffset);
            log.NeedsSealOnClose = true;
        }

        log.Integrity.UnindexedAbortRange = null;
        log.Integrity.SegmentListStore!.ScheduleSave();
        log.Integrity.Report(
            DamageEventKind.Repaired,
            $"the transaction index was rebuilt from offset {unindexedRange.FirstSegmentBaseOffset}"
        );
    }
}
