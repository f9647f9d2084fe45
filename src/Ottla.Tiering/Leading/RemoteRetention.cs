using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Leading;

/// <summary>Decides what a partition's leader deletes from remote storage (KIP-405). It does no I/O.</summary>
/// <remarks>
/// <para>
/// Retention has two steps. <see cref="LogStartAfterRetention"/> only computes a new log start offset.
/// <see cref="FindObsoleteSegments"/> later selects the segments below that offset. So a consumer never finds offsets
/// missing in the middle of the log.
/// </para>
/// <para>
/// A "copy" is a segment in remote storage. A <see cref="Lineage"/> is the leader's epoch history, with its local log
/// start offset and its log end offset. A copy belongs to the log only as far as its epochs match that history. For
/// example, a copy has the offsets 100 to 199 in epoch 3. If epoch 4 begins at 150 after an unclean election, only 100
/// to 149 of the copy count.
/// </para>
/// </remarks>
internal static class RemoteRetention
{
    /// <summary>
    /// The log start offset, raised past records that are known to be deleted. A crash or an election can move the log
    /// start offset back to such records.
    /// </summary>
    /// <remarks>
    /// A missing remote segment does not prove that its records were deleted, because only its metadata may be lost.
    /// There are two proofs: `__remote_log_metadata` has a record of the deletion, or the leader epoch cache begins at
    /// a later offset. That cache is truncated whenever the log start offset rises.
    /// </remarks>
    public static long FirstAvailableOffset(SegmentList remote, in Lineage lineage, long logStartOffset)
    {
        var firstEpochStart = lineage.Epochs is [var first, ..] ? first.StartOffset.Value : 0;
        var deletedEnd = Math.Max(remote.DeletedEnd, firstEpochStart);
        var deletedEndBelowLocalLog = Math.Min(deletedEnd, lineage.LocalStart);
        if (logStartOffset >= deletedEndBelowLocalLog)
            return logStartOffset;

        // Never skip an offset that still has a copy.
        return remote.FirstCopiedOffset(logStartOffset, lineage) is { } firstCopied
            ? Math.Min(deletedEndBelowLocalLog, firstCopied)
            : deletedEndBelowLocalLog;
    }

    /// <summary>The log start offset after `retention.ms` and `retention.bytes`.</summary>
    /// <param name="remote">The partition's segments.</param>
    /// <param name="lineage">The leader's epoch history.</param>
    /// <param name="settings">The topic's log settings.</param>
    /// <param name="logStartOffset">The current log start offset.</param>
    /// <param name="uncopiedBytes">The size of the local segments that have no copy.</param>
    /// <param name="nowMs">The current time, in milliseconds since 1970.</param>
    public static long LogStartAfterRetention(
        SegmentList remote,
        in Lineage lineage,
        LogSettings settings,
        long logStartOffset,
        long uncopiedBytes,
        long nowMs
    )
    {
        if (!settings.Delete)
            return logStartOffset;
        // Without a size limit, the value stays negative, so no segment is deleted for its size.
        var bytesOverLimit =
            settings.RetentionBytes < 0
                ? -1
                : uncopiedBytes + remote.CopiedBytes(logStartOffset, lineage) - settings.RetentionBytes;
        // A part is the offset range of one copy that belongs to the leader's log. The oldest comes first.
        foreach (var part in remote.ConsecutiveParts(logStartOffset, lineage))
        {
            var segment = part.Segment;
            // As in Kafka, a segment is deleted for its size only if the log stays at or above the limit without it.
            var breachesSizeLimit = bytesOverLimit >= segment.Bytes;
            if (!breachesSizeLimit && !HasExpired(segment, settings, nowMs))
                break;
            bytesOverLimit -= segment.Bytes;
            logStartOffset = part.End;
        }

        return logStartOffset;
    }

    /// <summary>Returns the remote segments to delete.</summary>
    /// <remarks>
    /// A copy is obsolete in four cases:
    /// <list type="number">
    /// <item>Its deletion has started, but was interrupted.</item>
    /// <item>It is entirely below the log start offset.</item>
    /// <item>An unclean election has discarded its records, and it has expired or is older than the log's first
    /// epoch.</item>
    /// <item>It is unfinished or "fenced", and other copies cover its offsets. A copy is fenced if tiering was disabled
    /// with `remote.log.delete.on.disable` after its upload began. Until it is replaced, a replica may depend on
    /// it.</item>
    /// </list>
    /// </remarks>
    public static List<RemoteSegment> FindObsoleteSegments(
        SegmentList remote,
        Lineage lineage,
        long logStartOffset,
        LeaderEpoch leaderEpoch,
        LogSettings settings,
        long nowMs
    )
    {
        var epochAtLogStart = Lineage.At(lineage.Epochs, logStartOffset).Epoch;
        var finished = remote.Finished;
        var obsolete = new List<RemoteSegment>();
        // A partition can have very many segments, so the loop skips whole runs. A run is a series of adjacent segments
        // of the same epoch that are all fenced or all unfenced. If a segment is needed, is not fenced and matches the
        // leader's log, the same holds for the rest of its run, up to the end of that epoch.
        for (var i = 0; i < finished.Count; i++)
        {
            if (IsObsolete(finished[i]))
                obsolete.Add(finished[i]);
            else if (!finished[i].IsFenced && MatchesLeaderLog(finished[i]))
                i = finished.IndexOfLastInRun(i, EpochEnd(finished[i]));
        }

        obsolete.AddRange(remote.Unfinished.Where(IsObsolete));
        return obsolete;

        bool IsObsolete(RemoteSegment segment)
        {
            // A later epoch means that this broker has been replaced as leader.
            if (segment.LastEpoch > leaderEpoch)
                return false;

            // Cases 1 and 2: an interrupted deletion, or a copy below the log start offset.
            if (segment.State == SegmentState.DeleteStarted || segment.NextOffset <= logStartOffset)
                return true;

            // Case 3: discarded records that retention would have deleted by now.
            if (
                WasDiscardedByElection(segment)
                && (segment.LastEpoch < epochAtLogStart || HasExpired(segment, settings, nowMs))
            )
                return true;

            // Case 4: an unfinished or fenced copy that other copies have replaced.
            var isReplaceable = segment.State == SegmentState.CopyStarted || segment.IsFenced;

            // The replacements must normally be Reliable: finished, recorded in `__remote_log_metadata` and not fenced.
            // But no replica depends on a copy that was fenced before it finished. Its replacements need only be
            // Listed, which includes fenced copies.
            var requiredReplacementKind = segment is { State: SegmentState.CopyStarted, IsFenced: true }
                ? CopyKind.Listed
                : CopyKind.Reliable;
            return isReplaceable
                && remote.CopiedEnd(FirstRetainedOffset(segment), lineage, requiredReplacementKind)
                    >= segment.NextOffset;
        }

        // A damaged leader epoch checkpoint also makes a copy look divergent, so a copy counts as discarded only if
        // other records exist for its offsets, either in the local log or in another copy.
        bool WasDiscardedByElection(RemoteSegment segment) =>
            !MatchesLeaderLog(segment)
            && (
                FirstRetainedOffset(segment) >= lineage.LocalStart
                || remote.Find(FirstRetainedOffset(segment), lineage) is not null
            );

        // Whether at least the segment's first retained record is in the leader's log. SharedEnd returns the offset up
        // to which the segment's epochs agree with the leader's.
        bool MatchesLeaderLog(RemoteSegment segment) =>
            lineage.SharedEnd(segment, FirstRetainedOffset(segment)) > FirstRetainedOffset(segment);

        // Where the epoch of the segment's first retained record ends in the leader's log.
        long EpochEnd(RemoteSegment segment) =>
            Math.Min(lineage.End, Lineage.At(lineage.Epochs, FirstRetainedOffset(segment)).Next);

        long FirstRetainedOffset(RemoteSegment segment) => Math.Max(logStartOffset, segment.FirstOffset);
    }

    private static bool HasExpired(RemoteSegment segment, LogSettings settings, long nowMs)
    {
        // If no record has a timestamp, the age counts from the start of the upload.
        var newestMs = segment.MaxTimestampMs >= 0 ? segment.MaxTimestampMs : segment.StartedMs;
        return settings is { Delete: true, RetentionMs: >= 0 } && nowMs - newestMs > settings.RetentionMs;
    }
}
