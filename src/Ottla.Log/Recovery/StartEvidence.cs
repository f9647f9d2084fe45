using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Recovery;

/// <summary>
/// Checks at startup whether a log's start offset may be too high. That happens if `log-start-offset-checkpoint`, which
/// has no checksum, is corrupt, or if the first segments were lost.
/// </summary>
/// <remarks>
/// Followers delete everything below their leader's log start offset, so a wrong value would destroy records on every
/// replica. Retention and DeleteRecords also trim `leader-epoch-checkpoint`, in Kafka too, so that file serves as
/// evidence. If the log starts at 500 but its epochs begin at 100, the start is "unconfirmed": offsets 100 to 499 are
/// not deleted anywhere until the start has been compared with the other replicas.
/// </remarks>
internal static class StartEvidence
{
    /// <summary>
    /// Returns the earliest offset at which the log may really start, or null if its start is confirmed.
    /// </summary>
    public static long? FindEarlierStart(LogState log, Segment[] segments, in LogCheckpointState checkpointed)
    {
        var firstBase = segments[0].BaseOffset;
        // A tiered log can start below its first local segment.
        var start = log.Settings.IsTiered ? checkpointed.LogStart : Math.Max(checkpointed.LogStart, firstBase);

        // If Ottla's own record of the log's segments is current, lost first segments have already been detected.
        // Everything below the first segment was then deleted on purpose.
        var confirmed = checkpointed.IsSegmentListCurrent && !log.Settings.IsTiered ? firstBase : 0;
        if (start <= confirmed)
            return null;

        // Without another replica, there is nothing to compare the start with.
        if (!log.Integrity.HasOtherReplicas)
            return null;
        var isLogEmpty = Array.TrueForAll(segments, segment => segment.Bytes == 0);
        if (isLogEmpty)
            return null;

        // Without an epoch file, the log may start anywhere from offset 0. A file that yields no epoch does not
        // contradict the start.
        var firstEpochOffset = 0L;
        if (log.HasEpochFile)
            firstEpochOffset = log.ReadFirstEpochOffset() ?? start;
        if (firstEpochOffset >= start)
            return null;

        var earlier = Math.Max(firstEpochOffset, confirmed);
        LogMessages.StartUnconfirmed(log.Context.Logger, log.Folder.Path, start, earlier);
        log.Context.DamageMonitor!.RequestRepair();
        return earlier;
    }
}
