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
/// A "copy" is a segment in remote storage. The `lineage` parameter (<see cref="EpochHistory"/>) has the leader's epoch
/// history, its local log start offset and its log end offset. A copy belongs to the log only as far as its epochs
/// match that history. For example, a copy has the offsets 100 to 199 in epoch 3. If epoch 4 begins at 150 after an
/// unclean election, only 100 to 149 of the copy count.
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
    public static long FirstAvailableOffset(RemoteSegmentList remote, in EpochHistory lineage, long logStartOffset)
    {
        var firstEpochStart = lineage.Epochs is [var first, ..] ? first.StartOffset.Value : 0;
        var deletedEnd = Math.Max(remote.DeletedEnd, firstEpochStart);
        var deletedEndBelowLocalLog = Math.Min(deletedEnd, lineage.LocalLogStartOffset);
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
        RemoteSegmentList remote,
        in EpochHistory lineage,
        LogSettings settings,
        long logStartOffset,
        long uncopiedBytes,
        long nowMs
    )
    {
        var hasDeleteCleanupPolicy = settings.Delete;
        if (!hasDeleteCleanupPolicy)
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
    public static List<RemoteSegment> FindObsoleteSegments(
        RemoteSegmentList remote,
        EpochHistory lineage,
        long logStartOffset,
        LeaderEpoch leaderEpoch,
        LogSettings settings,
        long nowMs
    ) =>
        new ObsoleteSegmentSearch(remote, lineage, logStartOffset, leaderEpoch, segment =>
            HasExpired(segment, settings, nowMs)
        ).Run();

    private static bool HasExpired(RemoteSegment segment, LogSettings settings, long nowMs)
    {
        // If no record has a timestamp, the age counts from the start of the upload.
        var newestMs = segment.MaxTimestampMs >= 0 ? segment.MaxTimestampMs : segment.StartedMs;
        return settings is { Delete: true, RetentionMs: >= 0 } && nowMs - newestMs > settings.RetentionMs;
    }
}
