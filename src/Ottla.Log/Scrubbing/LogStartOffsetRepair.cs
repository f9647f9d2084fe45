using Ottla.Log.Directories;
using Ottla.Log.Handles;
using Ottla.Log.Recovery;
using Ottla.Log.Retention;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Log.Truncation;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Scrubbing;

/// <summary>Repairs that change a log's start offset.</summary>
/// <remarks>
/// <para>
/// Damaged (corrupt or missing) records are normally fetched again from another replica. At the beginning of a log, it
/// can start after them instead: if they were deleted anyway (<see cref="DropBelowStart"/>), if no replica has them
/// (<see cref="SkipMissingPrefix"/>), or if remote storage has them (<see cref="TryLeaveToRemoteStorage"/>).
/// </para>
/// <para>
/// The start offset itself can be wrong too. Deleting records also trims the leader epoch checkpoint, so the log and
/// its epochs should begin at the same offset. If startup finds that they do not, the other replicas' start offsets
/// decide: see <see cref="ResolveUnconfirmedStart"/> for a start that may be too high, and
/// <see cref="ResolveSuspectedLaterStart"/> for one that may be too low.
/// </para>
/// <para>Each public method takes the writer lock, and does nothing if the log has changed meanwhile.</para>
/// </remarks>
/// <param name="hosted">
/// The node's entry for the partition, with its writer lock, high watermark and log directory.
/// </param>
public sealed class LogStartOffsetRepair(HostedLog hosted, LogState log)
{
    /// <summary>
    /// Deletes the segments below the local log start offset without waiting for retention, if one of them is damaged.
    /// </summary>
    public void DropBelowStart()
    {
        using var locked = hosted.Writer.EnterScope();
        var segmentsBelowStart = LogState.FloorSegmentIndex(log.Segments, log.LocalLogStartOffset);
        if (log.Folder.IsClosed)
            return;
        var hasDamage = log.Segments.Take(segmentsBelowStart).Any(segment => segment.DamagedRanges.Length > 0);
        if (!hasDamage)
            return;

        LogRetention.DeleteOldest(
            log,
            segmentsBelowStart,
            areInRemoteStorage: log.LogStartOffset < log.LocalLogStartOffset
        );
        DamageStorage.PersistDamage(log);
        log.Integrity.Report(
            DamageEventKind.Repaired,
            $"the damaged offsets are below its log start offset {log.LocalLogStartOffset}, and were dropped"
        );
    }

    /// <summary>Lets the log start after its first offsets, which no replica has.</summary>
    /// <param name="reportAsLoss">False if the other replicas have deleted those offsets on purpose.</param>
    public void SkipMissingPrefix(LostOffsetRange loss, bool reportAsLoss)
    {
        var (from, to) = (loss.From, loss.To);
        using var locked = hosted.Writer.EnterScope();
        if (log.Folder.IsClosed || log.LogStartOffset != from || to > hosted.HighWatermark.Value)
            return;

        log.Owner.DeleteRecords(new Offset(to));
        ScheduleLogStartCheckpoint();
        var segmentsBelowStart = LogState.FloorSegmentIndex(log.Segments, to);
        if (segmentsBelowStart > 0)
            LogRetention.DeleteOldest(log, segmentsBelowStart, areInRemoteStorage: false);
        if (reportAsLoss)
            log.Integrity.Report(DamageEventKind.Lost, $"{loss.Summary}, so it now starts at offset {to}");
        else
            log.Integrity.Report(DamageEventKind.Repaired, $"it starts at offset {to}, as the other replicas do");
    }

    /// <summary>
    /// Deletes the local records up to the damaged segment's end, or as far as remote storage has them, so that they
    /// are read from there. Returns whether the local log start offset has moved.
    /// </summary>
    public bool TryLeaveToRemoteStorage(Segment segment)
    {
        using var locked = hosted.Writer.EnterScope();
        if (log.Folder.IsClosed || segment.IsDeleted || segment == log.ActiveSegment)
            return false;
        if (!log.Settings.IsTiered || log.RemoteCopies is null)
            return false;

        // The local log may start no later than the end of the committed records in remote storage.
        var remoteEndOffset = log.RemoteCopies.CopiedEnd(log.Owner, new Offset(log.LocalLogStartOffset));
        var committedRemoteEnd = Offset.Min(remoteEndOffset, hosted.HighWatermark).Value;
        var newLocalStart = Math.Min(committedRemoteEnd, segment.End.NextOffset);
        if (newLocalStart <= log.LocalLogStartOffset)
            return false;

        // The local log must start at a segment's base offset.
        var isInsideSegment = newLocalStart < segment.End.NextOffset;
        if (isInsideSegment && !TrySplitOffMissingTail(segment, newLocalStart))
            return false;

        LogRetention.DeleteOldest(
            log,
            LogState.FloorSegmentIndex(log.Segments, newLocalStart),
            areInRemoteStorage: true
        );
        ScheduleLogStartCheckpoint();
        DamageStorage.PersistDamage(log);
        log.Integrity.Report(
            DamageEventKind.Repaired,
            $"the offsets below {newLocalStart} are read from remote storage"
        );
        return true;
    }

    /// <summary>
    /// Resolves a log start offset that may be too high, because the leader epochs begin before it. If another replica
    /// starts earlier, the start is lowered and missing records are marked for repair.
    /// </summary>
    /// <param name="lowestStart">The lowest start of the other replicas.</param>
    /// <remarks>
    /// For example, the log start offset is 500 and the leader epochs begin at 200. Only the deletion of the offsets
    /// below 200 is "confirmed". If the other replicas start at 500, the start stays. If one starts at 300, the start
    /// is lowered to 300.
    /// </remarks>
    public void ResolveUnconfirmedStart(long lowestStart)
    {
        using var locked = hosted.Writer.EnterScope();
        if (log.Folder.IsClosed || !log.IsStartUnconfirmed)
            return;

        var previousStart = log.LogStartOffset;

        // No replica has records below the lowest start, so those were deleted on purpose.
        LogRetention.ConfirmDeletedBelow(log, lowestStart);
        var wasStartCorrect = !log.IsStartUnconfirmed;
        if (wasStartCorrect)
            return;

        var correctedStart = log.ConfirmedLogStartOffset;
        log.Integrity.Report(
            DamageEventKind.Found,
            $"it started at offset {previousStart}, although no records were deleted after {correctedStart}"
        );
        LowerLogStart(correctedStart, segmentStart: correctedStart, DamageKind.Missing);
        log.SetSuspectedEarlierStart(LogState.NoEarlierStart);
        ScheduleLogStartCheckpoint();
        log.Integrity.Report(
            DamageEventKind.Repaired,
            $"it starts at offset {correctedStart} again, as another replica does"
        );
        DamageStorage.PersistDamage(log);
        EpochRepair.ReverifyAllEpochs(log);
    }

    /// <summary>
    /// Lowers the start to an offset that the leader still has, and marks the missing records for repair. It never goes
    /// below a start that a leader has published.
    /// </summary>
    /// <param name="batchStart">The base offset of the leader's batch that contains or follows the new start.</param>
    /// <param name="settings">The settings whose retention keeps these records.</param>
    public void RestorePrefix(Offset start, Offset batchStart, LogSettings settings)
    {
        using var locked = hosted.Writer.EnterScope();
        var previousStart = log.LogStartOffset;
        if (
            log.Folder.IsClosed
            || log.Settings != settings
            || start < hosted.PublishedStart
            || start.Value >= previousStart
        )
            return;

        LogMessages.PrefixMissing(log.Context.Logger, log.Folder.Path, start.Value, previousStart - 1);
        LowerLogStart(start.Value, Math.Min(start.Value, batchStart.Value), DamageKind.DeletedByRetention);
        log.Integrity.SegmentListStore!.UpdateStartFile(log.OffsetForStartFile);
        ScheduleLogStartCheckpoint();
        DamageStorage.PersistDamage(log);
        EpochRepair.ReverifyAllEpochs(log);
    }

    /// <summary>Resolves a log start offset that may be too low, because the leader epochs begin after it.</summary>
    /// <remarks>
    /// For example, the log start offset is 200 and the leader epochs begin at 500. If another replica starts at
    /// exactly 500, the start is raised to 500, so that deleted records stay deleted. Otherwise it stays at 200.
    /// </remarks>
    public void ResolveSuspectedLaterStart(IReadOnlyCollection<long> otherStarts)
    {
        using var locked = hosted.Writer.EnterScope();
        var epochsStart = log.SuspectedLaterStart;
        var previousStart = log.LogStartOffset;
        // Zero clears the suspicion, whatever the outcome.
        log.SuspectedLaterStart = 0;
        if (log.Folder.IsClosed)
            return;

        var isValidNewStart = epochsStart > previousStart && epochsStart <= hosted.HighWatermark.Value;
        if (!isValidNewStart || !otherStarts.Contains(epochsStart))
            return;

        log.Owner.DeleteRecords(new Offset(epochsStart));
        ScheduleLogStartCheckpoint();

        // This is not reported as damage, because a crash just after DeleteRecords leaves the same files.
        LogMessages.StartRaised(log.Context.Logger, log.Folder.Path, previousStart, epochsStart);
    }

    /// <summary>
    /// Lowers the log start offset. Offsets that are neither local nor in remote storage get an empty placeholder
    /// segment that is marked for repair.
    /// </summary>
    /// <param name="segmentStart">The placeholder's base offset, which is at most the start.</param>
    private void LowerLogStart(long start, long segmentStart, DamageKind kind)
    {
        var firstBaseOffset = log.Segments[0].BaseOffset;
        var areRecordsLocalOrRemote = start >= firstBaseOffset || log.Settings.IsTiered;
        if (areRecordsLocalOrRemote)
        {
            if (log.Settings.IsTiered)
                log.SetRemoteLogStartOffset(start);
            log.LowerLocalLogStartOffset(Math.Max(start, firstBaseOffset));
            return;
        }

        var placeholder = CreatePlaceholder(segmentStart, firstBaseOffset, kind);
        log.LowerLocalLogStartOffset(start, placeholder);
        // The missing records may include aborted transactions. Block read_committed fetches until the index is
        // rebuilt.
        log.Integrity.MarkUnindexedAbortRange(placeholder, firstBaseOffset);
    }

    /// <summary>
    /// Ends a segment at an offset, and puts an empty placeholder segment in place of the rest. Returns false unless
    /// the segment has no data for that rest anyway.
    /// </summary>
    private bool TrySplitOffMissingTail(Segment segment, long offset)
    {
        var end = segment.End.NextOffset;
        if (segment.DamagedRanges is not [.., var lastDamage])
            return false;

        var isMissingData = lastDamage.Kind != DamageKind.Corrupt;
        var coversTail = lastDamage.From < offset && lastDamage.To == end;
        if (!isMissingData || !coversTail)
            return false;

        var kind = lastDamage.Kind == DamageKind.Gap ? DamageKind.Missing : lastDamage.Kind;
        log.SplitSegment(segment, CreatePlaceholder(offset, end, kind));
        return true;
    }

    private void ScheduleLogStartCheckpoint() => hosted.Directory.HasNewLogStarts = true;

    /// <summary>
    /// Creates an empty segment whose offsets are marked as missing, so that they are fetched from another replica.
    /// </summary>
    private Segment CreatePlaceholder(long from, long to, DamageKind kind)
    {
        var placeholder = new Segment(
            log.Context,
            log.Folder,
            from,
            new SegmentEnd(NextOffset: to, Bytes: 0),
            SegmentParts.None
        );
        log.Durability.MarkDirectoryDirty();
        placeholder.CreateFiles();
        placeholder.HasDurableIndexes = true;
        placeholder.DamagedRanges = [DamagedRange.Covering(from, placeholder.End, kind)];
        return placeholder;
    }
}
