using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Compaction;

/// <summary>A log that could be compacted now.</summary>
/// <param name="Log">The log.</param>
/// <param name="Segments">Its segments when it was examined.</param>
/// <param name="TruncationGeneration">
/// The log's truncation counter, read before the log was examined. If the counter changes, the candidate is invalid.
/// </param>
/// <param name="Range">The part to compact.</param>
/// <param name="Settings">The settings by which the range was chosen.</param>
internal sealed record CompactionCandidate(
    LogState Log,
    Segment[] Segments,
    int TruncationGeneration,
    CleanableRange Range,
    LogSettings Settings
)
{
    /// <summary>
    /// Whether tombstones and markers may be removed: every replica was in sync after the range was chosen, so each has
    /// received them.
    /// </summary>
    public bool MayRemoveTombstones { get; init; }

    public bool IsDue => Range.IsDue(Settings) || (CanRemoveKeptRecords && (IsDeferredRemovalDue || IsIdleRemovalDue));

    /// <summary>Kept records are in the part that was compacted before, so that whole part must be cleanable.</summary>
    private bool CanRemoveKeptRecords =>
        MayRemoveTombstones && Range.CleanBytes > 0 && Range.FirstDirty <= Range.FirstUncleanable;

    /// <summary>
    /// Whether the log needs compacting, however little of it is dirty, to remove expired tombstones or markers that an
    /// earlier compaction had to keep, for example because a replica was out of sync.
    /// </summary>
    private bool IsDeferredRemovalDue => Log.TombstoneRemovalsOrNull?.Deferred?.FirstMs <= Log.Context.NowMs;

    /// <summary>
    /// Whether a log with a `max.compaction.lag.ms` may have expired tombstones, and no dirty records that would cause
    /// a compaction within that time.
    /// </summary>
    private bool IsIdleRemovalDue
    {
        get
        {
            if (Settings.MaxCompactionLagMs == long.MaxValue || Range.DirtyBytes > 0)
                return false;

            var next = Log.TombstoneRemovalsOrNull?.NextRemoval;
            return next is null || next.CleanedUpTo != Range.FirstDirty || next.HorizonMs <= Log.Context.NowMs;
        }
    }

    public static CompactionCandidate Of(LogState log, long? cleanedUpTo, long lastStableOffset)
    {
        var generation = log.Durability.TruncationGeneration;
        var segments = log.Segments;
        var settings = log.Settings;
        var range = CompactionRules.FindCleanableRange(
            segments,
            settings,
            log.LocalLogStartOffset,
            log.LogEndOffset,
            cleanedUpTo,
            lastStableOffset,
            log.Context.NowMs
        );
        return new(log, segments, generation, range, settings);
    }
}
