using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Importing;

/// <summary>
/// Creates gap batches: batches without records that fill a range of offsets whose records are lost on every replica.
/// The log's offsets thereby stay contiguous, so the range is not reported as damage again. Gap batches are replicated,
/// uploaded and read like any other batch.
/// </summary>
public static class GapBatch
{
    /// <summary>Creates a gap batch for a range of offsets.</summary>
    /// <param name="to">Exclusive.</param>
    public static byte[] Create(long from, long to, LeaderEpoch epoch) =>
        Create(from, to, epoch, LeaderEpoch.None, GapHeader.BaseTimestamp);

    /// <summary>
    /// Cuts another replica's gap batch down to an offset range. Returns null if it is not a gap batch, or is entirely
    /// inside or outside the range.
    /// </summary>
    /// <remarks>
    /// A repair copies an offset range that ends at this replica's segment boundaries or log end. Those differ between
    /// replicas, so another replica's gap batch can extend beyond the range, which a batch with records never does.
    /// </remarks>
    public static byte[]? Clip(in BatchHeader header, long from, long to)
    {
        var first = Math.Max(from, header.BaseOffset.Value);
        var next = Math.Min(to, header.NextOffset.Value);
        var fits = first == header.BaseOffset.Value && next == header.NextOffset.Value;
        if (!GapHeader.MatchesEvenIfCompacted(header) || fits || first >= next)
            return null;

        // The base timestamp shows whether the donor has compacted these offsets.
        var sourceEpoch = ImportBatches.SourceEpochOf(header);
        return Create(first, next, header.PartitionLeaderEpoch, sourceEpoch, header.BaseTimestamp);
    }

    private static byte[] Create(long from, long to, LeaderEpoch epoch, LeaderEpoch sourceEpoch, long baseTimestamp)
    {
        var batch = ImportBatches.CreateEmptyBatch(checked((int)(to - from)), baseTimestamp, sourceEpoch);
        BatchHeader.SetBaseOffset(batch, new(from));
        BatchHeader.SetPartitionLeaderEpoch(batch, epoch);
        return batch;
    }
}
