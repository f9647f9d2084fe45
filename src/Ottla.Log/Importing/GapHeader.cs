using Ottla.Protocol.Batches;

namespace Ottla.Log.Importing;

/// <summary>
/// Recognizes a gap batch: a batch without records that only fills offsets, so that the log stays contiguous. Ottla
/// writes one where a mirror or a restore has no records for some offsets, and where records are lost on every replica.
/// </summary>
internal static class GapHeader
{
    /// <summary>Distinguishes a gap from a batch that compaction has emptied, whose base timestamp is -1.</summary>
    public const long BaseTimestamp = 0;

    public static bool Matches(in BatchHeader header) => header is { RecordCount: 0, BaseTimestamp: BaseTimestamp };

    /// <summary>
    /// Also recognizes a gap batch that compaction has kept, and has rewritten like a batch that it has emptied.
    /// </summary>
    public static bool MatchesEvenIfCompacted(in BatchHeader header) =>
        Matches(header) || header is { RecordCount: 0, MaxTimestamp: BatchHeader.NoTimestamp, HasProducerId: false };
}
