using Ottla.Log.Handles;
using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Compaction;

/// <summary>Swaps compacted segments in for their originals. The caller must hold the writer lock.</summary>
/// <remarks>
/// Files are renamed as in Apache Kafka, so that either broker can complete the other's swap: the new files from
/// `.cleaned` to `.swap`, which commits the swap; the originals to `.deleted`; the new files to their final names.
/// Renames in one directory reach the disk in order, so a crash leaves either the old or the new segments
/// (<see cref="Recovery.InterruptedSwap"/>). Nothing is flushed here, because appends are blocked.
/// Readers see the new segments before the originals are renamed. A reader that misses a file retries.
/// </remarks>
internal static class SegmentReplacement
{
    /// <summary>
    /// Returns false and changes nothing if the originals are no longer all in the log, as after retention.
    /// </summary>
    /// <exception cref="IOException">The swap failed halfway.</exception>
    public static bool TryReplace(LogState log, ReadOnlySpan<Segment> originals, params Segment[] replacements)
    {
        var segments = log.Segments;
        var first = Array.IndexOf(segments, originals[0]);
        // The originals must be followed by another segment, because the active segment is never replaced.
        var hasAllOriginals =
            first >= 0
            && first + originals.Length < segments.Length
            && segments.AsSpan(first, originals.Length).SequenceEqual(originals);
        if (!hasAllOriginals)
            return false;
        log.Durability.MarkDirectoryDirty();

        // Rename in reverse order. Recovery drops every `.swap` file after the first `.cleaned` one, so renaming the
        // first segment commits them all.
        for (var i = replacements.Length - 1; i >= 0; i--)
            replacements[i].RenameToStage(SegmentFiles.Swap);
        log.ReplaceSegments(first, originals.Length, replacements);
        // Readers' cached file positions refer to the originals.
        log.InvalidatePositionCache();
        foreach (var original in originals)
            original.Delete(log.Settings.FileDeleteDelayMs);
        // An empty suffix gives the files their final names.
        foreach (var replacement in replacements)
            replacement.RenameToStage("");

        if (originals.Length != 1)
        {
            var endOffset = segments[first + originals.Length].BaseOffset;
            DeleteSnapshotsAtFormerBoundaries(log, replacements, endOffset);
        }

        return true;
    }

    /// <summary>
    /// Each segment has a producer snapshot at its base offset. This deletes those inside the replaced range where no
    /// segment begins any more.
    /// </summary>
    private static void DeleteSnapshotsAtFormerBoundaries(LogState log, Segment[] replacements, long endOffset)
    {
        var startOffset = replacements[0].BaseOffset;
        var baseOffsets = replacements.Select(segment => segment.BaseOffset).ToHashSet();
        log.Producers.DeleteSnapshots(log, offset =>
            offset > startOffset && offset < endOffset && !baseOffsets.Contains(offset)
        );
    }
}
