using System.Buffers;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Wire;

namespace Ottla.Log.Compaction;

/// <summary>Compacts messages with magic 0 and 1, from before Kafka 0.11.</summary>
/// <remarks>
/// A message that is fully retained and has no tombstones stays unchanged. Others are rewritten with magic 2, because
/// only that format can store a delete horizon (the time after which tombstones may be removed). All current clients
/// read magic 2. The filter copies the records, which is acceptable because such messages are rare.
/// </remarks>
internal static class LegacyFilter
{
    public delegate bool RetainPredicate(long offset, NullableBytes key, bool isTombstone, bool isPastDeleteHorizon);

    public static BatchFilterResult Filter(
        in BatchHeader header,
        ReadOnlySpan<byte> message,
        RetainPredicate shouldRetain,
        long horizonMs,
        int decompressedBytesMax,
        PooledBytes target
    )
    {
        var records = LegacyMessages.Read(message, decompressedBytesMax);
        var retained = records
            .Where(record =>
                shouldRetain(record.Offset.Value, record.Key, record.Value is null, isPastDeleteHorizon: false)
            )
            .ToList();
        if (retained.Count == 0)
            return BatchFilterResult.Removed;
        var maxTimestamp = retained.Max(record => record.Timestamp);
        var hasTombstones = retained.Exists(record => record.Value is null);
        if (retained.Count == records.Count && !hasTombstones)
        {
            target.Write(message);
            return new BatchFilterResult(IsKept: true, header.MaxTimestamp, Aborted: null);
        }

        var hasAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        using var builder = new BatchBuilder(
            new BatchOptions
            {
                BaseOffset = retained[0].Offset,
                Compression = header.Compression,
                LogAppendTimeMs = hasAppendTime ? maxTimestamp : null,
                DeleteHorizonMs = hasTombstones ? horizonMs : null,
            }
        );
        foreach (var record in retained)
            builder.AppendAt(record.Offset, record.Timestamp, record.Key, record.Value);
        if (!builder.TryBuild(out var batch))
            throw new MalformedMessageException(
                $"Cannot recompress the message at offset {header.LastOffset}: {Codec.For(header.Compression)?.UnavailableBecause}"
            );
        target.Write(batch.Span);
        return new BatchFilterResult(IsKept: true, maxTimestamp, Aborted: null);
    }
}
