namespace Ottla.Protocol.Batches;

/// <summary>
/// Decides whether a compressed batch can be accepted without decompressing it, which a topic allows with
/// `ottla.compressed.batch.validation=header`. The batch's checksum and header have already been checked.
/// </summary>
/// <remarks>
/// It never rejects a batch. If the header cannot prove a rule of the topic, the batch is validated in full.
/// </remarks>
internal static class HeaderOnlyValidation
{
    private static readonly BatchRules _defaults = new();

    /// <summary>Whether the header alone shows that the batch meets all rules of the topic.</summary>
    public static bool IsSufficient(in BatchHeader header, in BatchRules rules, long nowMs)
    {
        if (!rules.TrustsCompressedBatches)
            return false;

        // The header says nothing about the keys or the decompressed size.
        var limitsDecompressedSize =
            rules.DecompressedBytesMax < _defaults.DecompressedBytesMax
            || rules.RecordBytesMax < _defaults.RecordBytesMax;
        if (rules.KeysRequired || limitsDecompressedSize)
            return false;

        // A batch that is stored with another codec has to be decompressed anyway.
        if (rules.StoredCompression is { } storedCodec && storedCodec != header.Compression)
            return false;

        // A record count above the batch's size in bytes is not trusted. Otherwise a few bytes could claim billions of
        // offsets, and each such batch would need its own segment.
        if (header.RecordCount > header.SizeInBytes)
            return false;

        return ProvesTimestamps(header, rules, nowMs);
    }

    /// <summary>Whether the header shows that every record's timestamp is within the topic's limits.</summary>
    private static bool ProvesTimestamps(in BatchHeader header, in BatchRules rules, long nowMs)
    {
        // The broker replaces the timestamps, so no limit applies.
        if (rules.TimestampType == TimestampType.LogAppendTime)
            return true;

        // A limit on the age needs the oldest timestamp. The header has that of the first record, which may be newer.
        var limitsAge = rules.TimestampBeforeMaxMs < _defaults.TimestampBeforeMaxMs;
        if (limitsAge)
            return false;

        // Some producers leave the maximum at -1 or 0, and rely on the broker to compute it.
        var hasMaxTimestamp =
            header.TimestampType == TimestampType.CreateTime
            && header.MaxTimestamp > 0
            && header.MaxTimestamp >= header.BaseTimestamp;
        return hasMaxTimestamp && header.MaxTimestamp - nowMs <= rules.TimestampAfterMaxMs;
    }
}
