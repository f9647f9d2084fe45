using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Compaction;

/// <summary>
/// Determines which part of a log may be compacted, and whether it is overdue: uncompacted for longer than
/// `max.compaction.lag.ms`.
/// </summary>
/// <remarks>
/// It has no side effects, but may read segment timestamps from disk if the topic has a minimum or maximum compaction
/// lag.
/// </remarks>
internal static class CompactionRules
{
    /// <summary>
    /// Finds the dirty range that may be compacted now. It ends before the segment that has the last stable offset or a
    /// record within `min.compaction.lag.ms`, and at the latest before the active segment.
    /// </summary>
    /// <param name="segments">The log's segments.</param>
    /// <param name="settings">The topic's configs.</param>
    /// <param name="logStart">The log start offset.</param>
    /// <param name="logEnd">The log end offset.</param>
    /// <param name="cleanedUpTo">The offset in the cleaner checkpoint; null if it has none.</param>
    /// <param name="lastStableOffset">The last stable offset. Later records may still be truncated or aborted.</param>
    /// <param name="nowMs">The current time in Unix milliseconds.</param>
    public static CleanableRange FindCleanableRange(
        Segment[] segments,
        LogSettings settings,
        long logStart,
        long logEnd,
        long? cleanedUpTo,
        long lastStableOffset,
        long nowMs
    )
    {
        // A checkpoint outside the log belongs to another log, or to records that were truncated.
        var firstDirty = cleanedUpTo ?? logStart;
        if (firstDirty < logStart || firstDirty > logEnd)
            firstDirty = logStart;

        var firstUncleanableIndex = FirstUncleanableIndex(segments, settings, lastStableOffset, nowMs);
        var firstUncleanable = segments[firstUncleanableIndex].BaseOffset;
        long cleanBytes = 0,
            dirtyBytes = 0;
        var firstDirtyIndex = LogState.FloorSegmentIndex(segments, firstDirty);
        for (var i = 0; i < firstUncleanableIndex; i++)
        {
            // A segment with the first dirty offset in its middle counts as both clean and dirty.
            if (segments[i].BaseOffset < firstDirty)
                cleanBytes += segments[i].Bytes;
            if (i >= firstDirtyIndex && firstDirty < firstUncleanable)
                dirtyBytes += segments[i].Bytes;
        }

        var overdueMs = 0L;
        var hasMaxCompactionLag = settings.MaxCompactionLagMs < long.MaxValue;
        if (dirtyBytes > 0 && hasMaxCompactionLag)
        {
            var dirtySegments = segments.AsSpan(firstDirtyIndex, firstUncleanableIndex - firstDirtyIndex);
            overdueMs = OverdueMs(dirtySegments, nowMs - settings.MaxCompactionLagMs);
        }
        return new CleanableRange(firstDirty, firstUncleanable, cleanBytes, dirtyBytes, overdueMs);
    }

    /// <summary>The index of the first segment that must not be compacted yet.</summary>
    private static int FirstUncleanableIndex(
        Segment[] segments,
        LogSettings settings,
        long lastStableOffset,
        long nowMs
    )
    {
        var activeSegmentIndex = segments.Length - 1;
        var firstUnstableIndex = LogState.FloorSegmentIndex(segments, lastStableOffset);
        var index = Math.Min(firstUnstableIndex, activeSegmentIndex);
        if (settings.MinCompactionLagMs <= 0)
            return index;

        var firstTooYoungIndex = FirstIndexWithinMinLag(segments, index, nowMs - settings.MinCompactionLagMs);
        return Math.Min(index, firstTooYoungIndex);
    }

    /// <summary>
    /// The index of the first segment with a record that is younger than `min.compaction.lag.ms`, or
    /// <paramref name="count"/> if there is none.
    /// </summary>
    private static int FirstIndexWithinMinLag(Segment[] segments, int count, long cutoffMs)
    {
        for (var i = 0; i < count; i++)
        {
            if (segments[i].Bytes > 0 && segments[i].LatestOrLastWriteMs > cutoffMs)
                return i;
        }

        return count;
    }

    /// <summary>
    /// Returns by how many milliseconds the oldest of these segments predates <paramref name="cutoffMs"/>, or 0 if none
    /// does. A segment is dated by its first timestamp, or by its last write if it has no timestamp.
    /// </summary>
    public static long OverdueMs(ReadOnlySpan<Segment> dirty, long cutoffMs)
    {
        long longest = 0;
        foreach (var segment in dirty)
        {
            if (segment.Bytes == 0)
                continue;
            var firstTimestamp = segment.FirstTimestamp();
            var oldestMs = firstTimestamp > 0 ? firstTimestamp : segment.LastWriteMs;
            longest = Math.Max(longest, cutoffMs - oldestMs);
        }

        return longest;
    }
}
