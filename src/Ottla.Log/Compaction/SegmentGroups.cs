using Ottla.Log.Segments;

namespace Ottla.Log.Compaction;

/// <summary>The sizes by which a segment is grouped for compaction.</summary>
/// <param name="BaseOffset">Its first offset.</param>
/// <param name="NextBase">The first offset of the next one.</param>
internal readonly record struct SegmentSize(
    long BaseOffset,
    long NextBase,
    long Bytes,
    long OffsetIndexBytes,
    long TimeIndexBytes
);

/// <summary>
/// Groups adjacent segments to be compacted into one. A group must fit into one segment even if compaction removes
/// nothing.
/// </summary>
internal static class SegmentGroups
{
    /// <summary>
    /// Returns the number of segments in the group that starts at <paramref name="first"/>, at least 1.
    /// </summary>
    public static int CountSegmentsInGroup(
        ReadOnlySpan<SegmentSize> segments,
        int first,
        int segmentBytesMax,
        int indexBytesMax
    )
    {
        long bytes = 0,
            offsetIndexBytes = 0,
            timeIndexBytes = 0;
        var count = 0;
        foreach (ref readonly var segment in segments[first..])
        {
            bytes += segment.Bytes;
            offsetIndexBytes += segment.OffsetIndexBytes;
            timeIndexBytes += segment.TimeIndexBytes;
            var exceedsLimits =
                bytes > segmentBytesMax
                || offsetIndexBytes > indexBytesMax
                || timeIndexBytes > indexBytesMax
                || !RelativeOffset.Fits(segment.NextBase - 1, segments[first].BaseOffset);
            if (count > 0 && exceedsLimits)
                break;
            count++;
        }

        return count;
    }

    public static SegmentSize SizeOf(Segment segment, long nextBase)
    {
        if (segment.Bytes == 0)
            return new SegmentSize(segment.BaseOffset, nextBase, Bytes: 0, OffsetIndexBytes: 0, TimeIndexBytes: 0);
        var indexes = segment.GetOrLoadIndexes();
        return new(
            segment.BaseOffset,
            nextBase,
            segment.Bytes,
            (long)indexes.Offsets.Count * OffsetIndex.EntryBytes,
            (long)indexes.Times.Count * TimeIndex.EntryBytes
        );
    }
}
