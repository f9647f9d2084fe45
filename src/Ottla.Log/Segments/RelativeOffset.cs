namespace Ottla.Log.Segments;

/// <summary>The distance of an offset from its segment's base offset, which the indexes store in 32 bits.</summary>
/// <remarks>
/// An append rolls the segment before that distance overflows. Old versions of Apache Kafka could exceed it, so a log
/// may have an overflowed segment. Its batches beyond the limit are valid, but have no index entries, and are found by
/// a scan from the last entry.
/// </remarks>
internal static class RelativeOffset
{
    public static bool Fits(long offset, long baseOffset) => offset - baseOffset <= int.MaxValue;
}
