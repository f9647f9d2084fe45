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

    public bool IsDue => Range.IsDue(Settings) || HasDeferredRemovalDue;

    /// <summary>
    /// Whether the log needs compacting, however little of it is dirty, to remove expired tombstones or markers that an
    /// earlier compaction had to keep, for example because a replica was out of sync.
    /// </summary>
    private bool HasDeferredRemovalDue
    {
        get
        {
            if (!MayRemoveTombstones)
                return false;

            var earliestDeleteHorizonMs = Log.TombstoneRemovalsOrNull?.Deferred?.FirstMs;
            var hasExpiredRecords = earliestDeleteHorizonMs <= Log.Context.NowMs;

            // The kept records are in the part that was compacted before, so that whole part must be cleanable now.
            var canCompactCleanPart = Range.CleanBytes > 0 && Range.FirstDirty <= Range.FirstUncleanable;
            return hasExpiredRecords && canCompactCleanPart;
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
