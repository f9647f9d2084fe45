using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Segments;

namespace Ottla.Tiering.Leading;

/// <summary>Decides what a leader deletes from remote storage. No I/O.</summary>
/// <remarks>Retention only raises the log start offset. Segments are deleted when they are below it, so a consumer never finds a hole.</remarks>
internal static class RemoteRetention
{
    /// <summary>The first offset that is in either tier. A crash can take the log start back to records whose remote segments are deleted.</summary>
    public static long FirstAvailable(SegmentList remote, in Lineage lineage, long logStart, long localStart) =>
        logStart >= localStart ? logStart : Math.Min(localStart, remote.FirstCopied(logStart, lineage) ?? localStart);

    /// <summary>The log start offset after `retention.ms` and `retention.bytes`.</summary>
    /// <param name="remote">The partition's segments.</param>
    /// <param name="lineage">The leader's.</param>
    /// <param name="settings">The topic's.</param>
    /// <param name="logStart">The current one.</param>
    /// <param name="uncopiedBytes">The size of the local segments that have no copy.</param>
    /// <param name="nowMs">Since 1970.</param>
    public static long StartAfterRetention(SegmentList remote, in Lineage lineage, LogSettings settings, long logStart, long uncopiedBytes, long nowMs)
    {
        if (!settings.Delete) return logStart;
        var chain = remote.Chain(logStart, lineage);
        var surplus = settings.RetentionBytes < 0 ? -1 : uncopiedBytes + chain.Sum(static part => (long)part.Segment.Bytes) - settings.RetentionBytes;
        foreach (var (segment, _, end) in chain)
        {
            var newestMs = segment.MaxTimestampMs >= 0 ? segment.MaxTimestampMs : segment.StartedMs;
            if (surplus < segment.Bytes && (settings.RetentionMs < 0 || nowMs - newestMs <= settings.RetentionMs)) break;
            surplus -= segment.Bytes;
            logStart = end;
        }

        return logStart;
    }

    /// <summary>Segments below the log start, interrupted deletions, and copies that were never finished.</summary>
    /// <remarks>
    /// An unfinished copy is deleted only when other copies cover its offsets. Its broker may be finishing it right now, and replicas would
    /// then delete their local segments because of it.
    /// </remarks>
    public static List<RemoteSegment> Obsolete(SegmentList remote, in Lineage lineage, long logStart, LeaderEpoch leaderEpoch)
    {
        var obsolete = new List<RemoteSegment>();
        foreach (var segment in remote.All)
        {
            // A later epoch means that this broker has been replaced as leader.
            if (segment.LastEpoch > leaderEpoch) continue;
            if (segment.State == SegmentState.DeleteStarted || segment.NextOffset <= logStart
                || (segment.State == SegmentState.CopyStarted && remote.CopiedEnd(Math.Max(logStart, segment.FirstOffset), lineage) >= segment.NextOffset))
                obsolete.Add(segment);
        }

        return obsolete;
    }
}
