using Ottla.Log.Appending;
using Ottla.Log.Compaction;
using Ottla.Log.State;

namespace Ottla.Log.Directories;

/// <summary>
/// Rolls an active segment that is older than max.compaction.lag.ms, so that a log without appends is compacted in
/// time.
/// </summary>
/// <remarks>The caller must hold the writer lock. Each replica rolls independently.</remarks>
internal static class LagRolling
{
    /// <summary>
    /// Whether the log is compacted and has a max.compaction.lag.ms. Callers check this first, so that they open no
    /// file of an idle log that has no such limit. Thread-safe.
    /// </summary>
    public static bool AppliesTo(LogState log) =>
        log.Settings is { Compact: true, MaxCompactionLagMs: < long.MaxValue };

    /// <exception cref="IOException">
    /// An I/O error occurred. The segment stays active, and the next call retries.
    /// </exception>
    public static void RollIfOverdue(LogState log)
    {
        var active = log.ActiveSegment;
        var lagMs = log.Settings.MaxCompactionLagMs;
        // The reserve is disk space set aside for emergencies. While it is short, the disk is full, and a roll would
        // need space for new files.
        if (active.Bytes == 0 || log.Context.Reserve?.IsBelowFullSize == true)
            return;

        // Roll at most once per lag period. Records with old timestamps are overdue on arrival, and each would
        // otherwise get its own segment and compaction.
        if (log.Context.ElapsedMs - log.LastLagRollMs < lagMs)
            return;
        if (CompactionRules.OverdueMs([active], log.Context.NowMs - lagMs) == 0)
            return;
        SegmentRolling.Roll(log, log.LogEndOffset);
        log.LastLagRollMs = log.Context.ElapsedMs;
    }
}
