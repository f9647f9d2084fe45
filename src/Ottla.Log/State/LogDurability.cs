using Ottla.Log.Checkpoints;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.State;

/// <summary>Tracks what is durable in one log: its recovery point, and its unflushed directory entries.</summary>
/// <remarks>
/// <para>
/// Any thread may flush while the writer appends, rolls and truncates. A truncation lowers the recovery point, and a
/// flush that overlaps the truncation must not raise it again. So a counter, the truncation generation, is incremented
/// before and after each truncation. A flush counts only if it begins and ends in the same even generation.
/// </para>
/// <para>
/// Flushing the active segment does not flush its indexes. Crash recovery rebuilds them, because it begins with the
/// segment that contains the recovery point. A roll could break that: if the log is flushed up to offset 100 and then
/// rolls there, recovery would begin with the new segment. The recovery point is therefore held at 99 until the old
/// segment's indexes are durable. The checkpoint needs the same care, because a roll does not rewrite it: it gets 99
/// even before the roll. If it may already have 100 or more, the indexes are flushed before the roll.
/// </para>
/// <para>
/// A failed fsync may lose everything written since the last successful one, even if the next succeeds. After such a
/// failure, all flushes of this log fail, its directory goes offline, and the next startup recovers from the last good
/// recovery point.
/// </para>
/// </remarks>
internal sealed class LogDurability(long nowMs)
{
    private readonly Lock _lock = new();
    private DirtyMark _directoryDirty;
    private DirtyMark _parentDirectoryDirty;
    private DirtyMark _topicIdDirty;
    private long _recoveryPoint;

    /// <summary>
    /// The highest recovery point that was ever checkpointed. The file may still have it after a truncation has lowered
    /// the real one.
    /// </summary>
    private long _highestCheckpointedPoint;
    private long _lastFlushMs = nowMs;
    private int _truncationGeneration;
    private volatile bool _hasFlushFailed;

    /// <summary>All offsets below this one are durable.</summary>
    public long RecoveryPoint => Volatile.Read(ref _recoveryPoint);

    /// <summary>Changes with each truncation; odd while one runs.</summary>
    public int TruncationGeneration => Volatile.Read(ref _truncationGeneration);

    /// <summary>The time of the last flush on the monotonic clock.</summary>
    public long LastFlushMs => Volatile.Read(ref _lastFlushMs);

    /// <summary>The caller must hold the lock.</summary>
    private bool IsTruncating => int.IsOddInteger(_truncationGeneration);

    /// <summary>
    /// Records that a file was created or renamed in the log's folder, so that the next flush includes the folder.
    /// </summary>
    public void MarkDirectoryDirty() => _directoryDirty.Set();

    /// <summary>
    /// Records that the log's folder was created or renamed, so that the next flush includes its parent.
    /// </summary>
    public void MarkParentDirectoryDirty() => _parentDirectoryDirty.Set();

    /// <summary>Records that `partition.metadata` was written, so that the next flush includes it.</summary>
    public void MarkTopicIdDirty() => _topicIdDirty.Set();

    /// <summary>Records that a flush of the log's files failed elsewhere. All later flushes then fail.</summary>
    public void MarkFlushFailed() => _hasFlushFailed = true;

    /// <summary>
    /// Sets the recovery point while the log is being opened, from the checkpoint or the log's first offset.
    /// </summary>
    public void InitializeRecoveryPoint(long recoveryPoint)
    {
        lock (_lock)
        {
            Invariant.That(recoveryPoint >= 0);
            _recoveryPoint = recoveryPoint;
        }
    }

    /// <summary>
    /// Flushes the records below <paramref name="upTo"/> and raises the recovery point to it.
    /// </summary>
    /// <param name="sealed">Also flushes the indexes of the active segment, which gets no more appends.</param>
    /// <exception cref="FlushFailedException">
    /// This or an earlier fsync failed. Data written since the last successful flush may be lost.
    /// </exception>
    /// <exception cref="IOException">A write failed. The flush can be retried.</exception>
    public void Flush(LogState log, long upTo, bool @sealed = false)
    {
        if (log.Folder.IsClosed)
            return;
        if (_hasFlushFailed)
            throw new FlushFailedException(log.Folder.Path, "an earlier flush of it failed");
        var generation = Volatile.Read(ref _truncationGeneration);
        var from = RecoveryPoint;
        upTo = Math.Min(upTo, log.LogEndOffset);
        if (upTo <= from && !@sealed)
            return;
        var startTimestamp = log.Context.Time.GetTimestamp();
        try
        {
            FlushSegments(log, from, upTo, @sealed);
            FlushMetadata(log);

            // Recovery rebuilds leader epochs only above the recovery point, so they must be durable before it rises.
            // Epochs that were never loaded are unchanged.
            log.LoadedEpochs?.Save(log.Context, log.Folder, durable: true);
        }
        catch (FlushFailedException)
        {
            _hasFlushFailed = true;
            throw;
        }

        log.Context.FlushTimes.Record((long)log.Context.Time.GetElapsedTime(startTimestamp).TotalMicroseconds);
        RaiseUnlessTruncated(log, upTo, generation);
        Volatile.Write(ref _lastFlushMs, log.Context.ElapsedMs);
    }

    /// <summary>
    /// Raises the recovery point without a flush, because the earlier records were deleted or the whole volume is
    /// flushed separately.
    /// </summary>
    public void RaiseRecoveryPoint(LogState log, long offset) =>
        RaiseUnlessTruncated(log, offset, Volatile.Read(ref _truncationGeneration));

    /// <summary>
    /// Records that the checkpoint on disk may contain this recovery point from now on, even if the log is truncated
    /// later.
    /// </summary>
    /// <returns>The same recovery point.</returns>
    public long RecordCheckpointed(long point)
    {
        lock (_lock)
            _highestCheckpointedPoint = Math.Max(_highestCheckpointedPoint, point);
        return point;
    }

    /// <summary>
    /// Called by the writer before a roll. If the recovery point checkpoint on disk may be at or beyond the new
    /// segment's base offset, crash recovery would skip the segment that is being closed. That segment is therefore
    /// flushed now, unless it is already durable. The case arises after an index rebuild, or after a truncation
    /// followed by new appends.
    /// </summary>
    public void FlushIfCoveredByCheckpoint(LogState log, long nextBaseOffset)
    {
        if (nextBaseOffset > Volatile.Read(ref _highestCheckpointedPoint))
            return;

        var isDurable = RecoveryPoint >= log.LogEndOffset && log.ActiveSegment.HasDurableIndexes;
        if (!isDurable)
            Flush(log, log.LogEndOffset, @sealed: true);
    }

    /// <summary>
    /// Called after a roll. Moves the recovery point back into the previous segment if recovery would otherwise skip
    /// its unflushed indexes.
    /// </summary>
    public void OnSegmentRolled(LogState log)
    {
        lock (_lock)
            Volatile.Write(ref _recoveryPoint, LimitToDurableIndexes(log.Segments, _recoveryPoint));
    }

    /// <summary>
    /// The recovery point to checkpoint. If it is at the end of a segment whose indexes are not durable, it is lowered
    /// by one. Otherwise a roll would make it the next segment's base offset, and recovery would skip those indexes.
    /// </summary>
    public long RecoveryPointForCheckpoint(LogState log)
    {
        var (point, segments) = (RecoveryPoint, log.Segments);
        if (log.Folder.IsClosed || point <= segments[0].BaseOffset)
            return point;
        var lastFlushedSegment = segments[LogState.FloorSegmentIndex(segments, point - 1)];
        var wouldSkipUnflushedIndexes =
            !lastFlushedSegment.HasDurableIndexes && point >= lastFlushedSegment.End.NextOffset;
        return wouldSkipUnflushedIndexes ? point - 1 : point;
    }

    /// <summary>
    /// Begins a truncation: caps the recovery point at <paramref name="end"/>. No flush raises it before
    /// <see cref="EndTruncation"/>.
    /// </summary>
    public void BeginTruncation(long end)
    {
        lock (_lock)
        {
            Invariant.That(!IsTruncating);
            Volatile.Write(ref _truncationGeneration, _truncationGeneration + 1);
            if (_recoveryPoint > end)
                Volatile.Write(ref _recoveryPoint, end);
        }
    }

    /// <summary>
    /// Lowers the recovery point further, because the truncation in progress removes more than was requested.
    /// </summary>
    public void LowerRecoveryPoint(long end)
    {
        lock (_lock)
        {
            Invariant.That(IsTruncating);
            if (_recoveryPoint > end)
                Volatile.Write(ref _recoveryPoint, end);
        }
    }

    /// <summary>Ends a truncation, whether it succeeded or not.</summary>
    public void EndTruncation(LogState log)
    {
        lock (_lock)
        {
            Invariant.That(IsTruncating);
            Volatile.Write(ref _truncationGeneration, _truncationGeneration + 1);
            Invariant.That(_recoveryPoint <= log.LogEndOffset);
        }
    }

    private static void FlushSegments(LogState log, long from, long upTo, bool @sealed)
    {
        var segments = log.Segments;
        var firstIndex = LogState.FloorSegmentIndex(segments, from);
        for (var i = firstIndex; i < segments.Length && segments[i].BaseOffset < upTo; i++)
        {
            // Indexes are flushed only if their segment gets no more appends.
            var isActive = i == segments.Length - 1;
            segments[i].Flush(isSealed: @sealed || !isActive);
        }
    }

    /// <summary>
    /// Flushes the topic id and the directory entries that are dirty. Each mark is cleared only for the version that
    /// was read, so a concurrent change stays dirty.
    /// </summary>
    private void FlushMetadata(LogState log)
    {
        if (_topicIdDirty.IsSet(out var topicIdVersion))
        {
            FlushTopicId(log);
            _topicIdDirty.Clear(topicIdVersion);
        }

        if (_directoryDirty.IsSet(out var directoryVersion))
        {
            log.Context.Files.FlushDirectory(log.Folder.Path);
            _directoryDirty.Clear(directoryVersion);
        }

        if (
            _parentDirectoryDirty.IsSet(out var parentVersion)
            && Path.GetDirectoryName(log.Folder.Path) is { Length: > 0 } parent
        )
        {
            log.Context.Files.FlushDirectory(parent);
            _parentDirectoryDirty.Clear(parentVersion);
        }
    }

    /// <summary>
    /// Flushes `partition.metadata`, without which durable records cannot be attributed to their topic.
    /// </summary>
    private static void FlushTopicId(LogState log)
    {
        try
        {
            using var file = log.Context.Files.Open(log.Folder.PathOf(PartitionMetadataFile.FileName), OpenFor.Writing);
            file.Flush();
        }
        catch (IOException missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            // The directory was renamed meanwhile: the log is being deleted, or was flushed before it was moved.
        }
    }

    private void RaiseUnlessTruncated(LogState log, long offset, int generationAtStart)
    {
        lock (_lock)
        {
            var overlapsTruncation = generationAtStart != _truncationGeneration || int.IsOddInteger(generationAtStart);
            if (overlapsTruncation)
                return;
            Invariant.That(offset <= log.LogEndOffset);
            offset = LimitToDurableIndexes(log.Segments, offset);
            if (offset > _recoveryPoint)
                Volatile.Write(ref _recoveryPoint, offset);
        }
    }

    /// <summary>
    /// Lowers a recovery point at a segment boundary by one if the previous segment's indexes are not durable, so that
    /// recovery checks it. That happens if it was flushed while it was still active.
    /// </summary>
    private static long LimitToDurableIndexes(Segment[] segments, long offset)
    {
        var index = LogState.FloorSegmentIndex(segments, offset);
        var isAtSegmentBoundary = index > 0 && segments[index].BaseOffset == offset;
        return isAtSegmentBoundary && !segments[index - 1].HasDurableIndexes ? offset - 1 : offset;
    }
}
