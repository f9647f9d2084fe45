using Ottla.Log.Checkpoints;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.State;

/// <summary>
/// Tracks what is durable in one log: its recovery point, its durable end, and its unflushed directory entries.
/// </summary>
/// <remarks>
/// <para>
/// A round of the journal raises only the durable end. A flush of the segments also raises the recovery point.
/// </para>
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
public sealed class LogDurability(long nowMs)
{
    private readonly Lock _lock = new();
    private UnflushedFolder _folder;
    private long _recoveryPoint;
    private long _durableEnd;

    /// <summary>
    /// The highest recovery point that was ever checkpointed. The file may still have it after a truncation has lowered
    /// the real one.
    /// </summary>
    private long _highestCheckpointedPoint;
    private long _lastFlushMs = nowMs;
    private int _truncationGeneration;
    private Action? _afterTruncation;
    private volatile bool _hasFlushFailed;

    /// <summary>All offsets below this one are durable in their segments.</summary>
    public long RecoveryPoint => Volatile.Read(ref _recoveryPoint);

    /// <summary>All offsets below this one survive a power loss, in their segments or in the journal.</summary>
    public long DurableEnd => Volatile.Read(ref _durableEnd);

    /// <summary>
    /// Whether recovery would find the folder and its topic ID, which a journal entry cannot restore.
    /// </summary>
    public bool IsFolderDurable => !_folder.TopicId.IsSet(out _) && !_folder.Name.IsSet(out _);

    /// <summary>Changes with each truncation; odd while one runs.</summary>
    public int TruncationGeneration => Volatile.Read(ref _truncationGeneration);

    /// <summary>The time of the last flush on the monotonic clock.</summary>
    public long LastFlushMs => Volatile.Read(ref _lastFlushMs);

    /// <summary>The caller must hold the lock.</summary>
    private bool IsTruncating => int.IsOddInteger(_truncationGeneration);

    /// <summary>
    /// Records that a file was created or renamed in the log's folder, so that the next flush includes the folder.
    /// </summary>
    public void MarkDirectoryDirty() => _folder.Entries.Set();

    /// <summary>
    /// Records that the log's folder was created or renamed, so that the next flush includes its parent.
    /// </summary>
    public void MarkParentDirectoryDirty() => _folder.Name.Set();

    /// <summary>Records that `partition.metadata` was written, so that the next flush includes it.</summary>
    public void MarkTopicIdDirty() => _folder.TopicId.Set();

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
            _recoveryPoint = _durableEnd = recoveryPoint;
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
        ThrowIfFlushHasFailed(log);
        var generation = TruncationGeneration;
        upTo = Math.Min(upTo, log.LogEndOffset);
        if (upTo > RecoveryPoint || @sealed)
            FlushAndRaise(log, upTo, generation, @sealed, mayKeepRecoveryPoint: false);
    }

    /// <summary>
    /// Makes all records durable in their segments, also those below a recovery point that predates a truncation. On a
    /// full disk, the recovery point may stay where it is.
    /// </summary>
    /// <exception cref="IOException">As with <see cref="Flush"/>.</exception>
    public void FlushRecords(LogState log)
    {
        if (log.Folder.IsClosed)
            return;
        ThrowIfFlushHasFailed(log);
        var generation = TruncationGeneration;
        FlushAndRaise(log, log.LogEndOffset, generation, @sealed: false, mayKeepRecoveryPoint: true);
    }

    /// <summary>Notes what a flush of the whole volume that begins now will make durable.</summary>
    internal VolumeFlush BeginVolumeFlush(LogState log)
    {
        ThrowIfFlushHasFailed(log);
        var generation = TruncationGeneration;
        var end = log.LogEndOffset;
        var folder = _folder;

        // A rolled segment needs its own flush, which also removes its length marker.
        var raisesRecoveryPoint = RecoveryPoint >= log.ActiveSegment.BaseOffset && TrySaveEpochs(log, durable: false);
        return new VolumeFlush(end, generation, folder, raisesRecoveryPoint);
    }

    internal void CompleteVolumeFlush(LogState log, VolumeFlush flush)
    {
        ThrowIfFlushHasFailed(log);

        // The volume reports a failed write only to the first flush that follows it, which may be another program's.
        var segments = log.Segments;
        foreach (var segment in segments.AsSpan(LogState.FloorSegmentIndex(segments, RecoveryPoint)))
            segment.CheckWriteback();
        _folder.Clear(flush.Folder);
        RaiseDurableEnd(flush.End, flush.TruncationGeneration);
        if (flush.RaisesRecoveryPoint)
            RaiseUnlessTruncated(log, flush.End, flush.TruncationGeneration);
    }

    /// <summary>
    /// The changes of the folder so far. Pass them to <see cref="OnFolderFlushed"/> once they are durable.
    /// </summary>
    internal UnflushedFolder FolderChanges => _folder;

    internal void OnFolderFlushed(UnflushedFolder changes) => _folder.Clear(changes);

    /// <summary>Records that the offsets below this one are durable, unless the log was truncated meanwhile.</summary>
    /// <param name="generationAtStart">The <see cref="TruncationGeneration"/> before the offset was read.</param>
    public void RaiseDurableEnd(long offset, int generationAtStart)
    {
        lock (_lock)
        {
            if (!OverlapsTruncation(generationAtStart) && offset > _durableEnd)
                Volatile.Write(ref _durableEnd, offset);
        }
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
            LowerRecoveryPoint(end);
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
            if (_durableEnd > end)
                Volatile.Write(ref _durableEnd, end);
        }
    }

    /// <summary>Runs an action that does not block: now, or when the truncation in progress ends.</summary>
    public void RunAfterTruncation(Action action)
    {
        lock (_lock)
        {
            if (IsTruncating)
            {
                _afterTruncation += action;
                return;
            }
        }

        action();
    }

    /// <summary>Ends a truncation, whether it succeeded or not.</summary>
    public void EndTruncation(LogState log)
    {
        Action? deferred;
        lock (_lock)
        {
            Invariant.That(IsTruncating);
            Volatile.Write(ref _truncationGeneration, _truncationGeneration + 1);
            Invariant.That(_recoveryPoint <= _durableEnd && _durableEnd <= log.LogEndOffset);
            (deferred, _afterTruncation) = (_afterTruncation, null);
        }

        deferred?.Invoke();
    }

    private void ThrowIfFlushHasFailed(LogState log)
    {
        if (_hasFlushFailed)
            throw new FlushFailedException(log.Folder.Path, "an earlier flush of it failed");
    }

    private void FlushAndRaise(LogState log, long upTo, int generation, bool @sealed, bool mayKeepRecoveryPoint)
    {
        var startTimestamp = log.Context.Time.GetTimestamp();
        try
        {
            FlushSegments(log, RecoveryPoint, upTo, @sealed);
            FlushFolder(log);
            RaiseDurableEnd(upTo, generation);

            // Recovery rebuilds leader epochs only above the recovery point, so they must be durable before it rises.
            // Epochs that were never loaded are unchanged.
            if (!mayKeepRecoveryPoint)
                log.LoadedEpochs?.Save(log.Context, log.Folder, durable: true);
            else if (!TrySaveEpochs(log, durable: true))
                return;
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

    /// <summary>Returns false if the disk is full, or if the folder was renamed or deleted.</summary>
    private static bool TrySaveEpochs(LogState log, bool durable)
    {
        try
        {
            if (!log.Folder.IsClosed)
                log.LoadedEpochs?.Save(log.Context, log.Folder, durable);
            return true;
        }
        catch (IOException fault)
            when (DiskFault.IsFull(fault) || fault is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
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
    private void FlushFolder(LogState log)
    {
        var changes = _folder;
        if (changes.TopicId.IsSet(out _))
            FlushTopicId(log);
        if (changes.Entries.IsSet(out _))
            log.Context.Files.FlushDirectory(log.Folder.Path);
        if (changes.Name.IsSet(out _) && Path.GetDirectoryName(log.Folder.Path) is { Length: > 0 } parent)
            log.Context.Files.FlushDirectory(parent);
        _folder.Clear(changes);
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
            if (OverlapsTruncation(generationAtStart))
                return;
            Invariant.That(offset <= log.LogEndOffset);
            RaiseDurableEnd(offset, generationAtStart);
            offset = LimitToDurableIndexes(log.Segments, offset);
            if (offset > _recoveryPoint)
                Volatile.Write(ref _recoveryPoint, offset);
        }
    }

    /// <summary>The caller must hold the lock.</summary>
    private bool OverlapsTruncation(int generationAtStart) =>
        generationAtStart != _truncationGeneration || int.IsOddInteger(generationAtStart);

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

/// <summary>What a log had when a flush of its volume began.</summary>
internal readonly record struct VolumeFlush(
    long End,
    int TruncationGeneration,
    UnflushedFolder Folder,
    bool RaisesRecoveryPoint
);
