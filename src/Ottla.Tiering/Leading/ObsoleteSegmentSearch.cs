using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Leading;

/// <summary>Selects the segments that a partition's leader deletes from remote storage. It does no I/O.</summary>
/// <remarks>
/// <para>
/// A segment is finished once its upload is recorded as COPY_SEGMENT_FINISHED. It is fenced if tiering was disabled
/// with `remote.log.delete.on.disable` after its upload began. A broker may delete a fenced segment at any time, so it
/// no longer counts as a safe copy of its records.
/// </para>
/// <para>A segment is obsolete in these cases:</para>
/// <list type="bullet">
/// <item>Its deletion has already started.</item>
/// <item>It ends at or below the log start offset.</item>
/// <item>An unclean election has discarded its records, and it is past retention.</item>
/// <item>It is unfinished or fenced, and other segments have all of its records.</item>
/// </list>
/// </remarks>
/// <param name="epochHistory">
/// The leader's epoch history, with its local log start offset and its log end offset.
/// </param>
/// <param name="hasExpired">Whether a segment is older than `retention.ms`.</param>
internal sealed class ObsoleteSegmentSearch(
    RemoteSegmentList remote,
    EpochHistory epochHistory,
    long logStartOffset,
    LeaderEpoch leaderEpoch,
    Func<RemoteSegment, bool> hasExpired
)
{
    public List<RemoteSegment> Run()
    {
        var finished = remote.Finished;
        var obsolete = new List<RemoteSegment>();
        for (var i = 0; i < finished.Count; i++)
        {
            var segment = finished[i];
            if (IsObsolete(segment))
            {
                obsolete.Add(segment);
            }
            else if (!segment.IsFenced && MatchesLeaderLog(segment))
            {
                // This segment is needed. So is the rest of its run (the adjacent segments with the same leader epoch
                // and flags), up to where that epoch ends in the leader's log. A partition can have very many
                // segments, so these are skipped in one step.
                var epochEndOffset = EndOffsetOfFirstRetainedEpoch(segment);
                i = finished.IndexOfLastInRun(i, epochEndOffset);
            }
        }

        obsolete.AddRange(remote.Unfinished.Where(IsObsolete));
        return obsolete;
    }

    private bool IsObsolete(RemoteSegment segment)
    {
        // A later epoch means that this broker has been replaced as leader.
        if (segment.LastEpoch > leaderEpoch)
            return false;

        var wasDeletionInterrupted = segment.State == SegmentState.DeleteStarted;
        if (wasDeletionInterrupted || segment.NextOffset <= logStartOffset)
            return true;
        if (WasDiscardedByUncleanElection(segment) && IsPastRetention(segment))
            return true;

        // A replica may depend on an unfinished or fenced segment until other segments have its records.
        var isReplaceable = segment.State == SegmentState.CopyStarted || segment.IsFenced;
        return isReplaceable && IsCoveredByOtherSegments(segment);
    }

    private bool WasDiscardedByUncleanElection(RemoteSegment segment)
    {
        if (MatchesLeaderLog(segment))
            return false;

        // A damaged leader epoch checkpoint also causes a mismatch. So require that other records exist for the
        // segment's offsets, either in the local log or in another remote segment.
        var offset = FirstRetainedOffset(segment);
        return offset >= epochHistory.LocalLogStartOffset || remote.Find(offset, epochHistory) is not null;
    }

    /// <summary>
    /// Whether a discarded segment is past retention. Its offsets are not those of the leader's log, so its epoch shows
    /// its position: if that is older than the epoch at the log start offset, it precedes every retained record.
    /// </summary>
    private bool IsPastRetention(RemoteSegment segment)
    {
        var epochAtLogStart = EpochHistory.FindEpochAt(epochHistory.Epochs, logStartOffset).Epoch;
        var precedesRetainedRecords = segment.LastEpoch < epochAtLogStart;
        return precedesRetainedRecords || hasExpired(segment);
    }

    private bool IsCoveredByOtherSegments(RemoteSegment segment)
    {
        // The other segments must normally be safe copies, which could replace local segments and so are not fenced.
        // No replica depends on an upload that was fenced before it finished, so in that case any segment that
        // `__remote_log_metadata` lists is enough.
        var wasFencedDuringUpload = segment.State == SegmentState.CopyStarted && segment.IsFenced;
        var requirement = wasFencedDuringUpload ? CopyRequirement.InMetadataTopic : CopyRequirement.CanReplaceLocal;
        var coveredUpTo = remote.CopiedEnd(FirstRetainedOffset(segment), epochHistory, requirement);
        return coveredUpTo >= segment.NextOffset;
    }

    /// <summary>Whether at least the segment's first retained record has the same epoch in the leader's log.</summary>
    private bool MatchesLeaderLog(RemoteSegment segment)
    {
        var offset = FirstRetainedOffset(segment);
        var epochsAgreeUpTo = epochHistory.MatchingEndOffset(segment, offset);
        return epochsAgreeUpTo > offset;
    }

    /// <summary>Where the epoch of the segment's first retained record ends in the leader's log.</summary>
    private long EndOffsetOfFirstRetainedEpoch(RemoteSegment segment)
    {
        var nextEpochStart = EpochHistory.FindEpochAt(epochHistory.Epochs, FirstRetainedOffset(segment)).Next;
        return Math.Min(epochHistory.LogEndOffset, nextEpochStart);
    }

    /// <summary>The segment's first offset that is not below the log start offset.</summary>
    private long FirstRetainedOffset(RemoteSegment segment) => Math.Max(logStartOffset, segment.FirstOffset);
}
