using System.Buffers;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Batches;

/// <summary>Rebuilds a batch from the records that compaction retains.</summary>
/// <remarks>
/// The base offset, last offset, sequence number, producer and leader epoch are preserved, so offset lookups still find
/// the batch and the producer's last sequence number is not lost. The record count, length, maximum timestamp and
/// checksum change. Stateless and thread-safe.
/// </remarks>
public static class FilteredBatch
{
    /// <summary>
    /// Writes a batch of the retained records to <paramref name="target"/>, using the original codec.
    /// </summary>
    /// <param name="original">The header of the original batch, which must have magic 2.</param>
    /// <param name="records">The retained records, encoded with their original deltas and uncompressed.</param>
    /// <param name="count">The number of retained records.</param>
    /// <param name="maxTimestamp">The maximum timestamp of the retained records.</param>
    /// <param name="deleteHorizonMs">
    /// The time from which tombstones or the marker may be removed, or null to keep the header's value. It replaces the
    /// base timestamp, so the records are re-encoded.
    /// </param>
    /// <param name="target">The output buffer.</param>
    /// <returns>Unavailable if the codec's library is missing, in which case the output is unusable.</returns>
    public static CodecOutcome Write(
        in BatchHeader original,
        ReadOnlySpan<byte> records,
        int count,
        long maxTimestamp,
        long? deleteHorizonMs,
        PooledBytes target
    )
    {
        var hasAppendTime = original.TimestampType == TimestampType.LogAppendTime;
        // A new delete horizon replaces the base timestamp, so the timestamp deltas must be recomputed. With
        // LogAppendTime, readers ignore the deltas.
        if (deleteHorizonMs is not { } horizon || hasAppendTime)
            return WriteBatch(original, records, count, maxTimestamp, deleteHorizonMs, target);
        using var rebased = new PooledBytes(records.Length + count * Varint.LongBytesMax);
        foreach (var record in new RecordReader(original, records, count))
            AppendWithNewBaseTimestamp(rebased, record, original.BaseOffset, horizon);
        return WriteBatch(original, rebased.Written, count, maxTimestamp, deleteHorizonMs, target);
    }

    private static CodecOutcome WriteBatch(
        in BatchHeader original,
        ReadOnlySpan<byte> records,
        int count,
        long maxTimestamp,
        long? deleteHorizonMs,
        PooledBytes target
    )
    {
        var start = target.Length;

        // Reserve space for the header, which is written last.
        target.Take(BatchHeader.Size);
        if (original.IsCompressed)
        {
            if (Codec.For(original.Compression) is not { } codec)
                return CodecOutcome.Malformed;
            var outcome = codec.Compress(records, target, Codec.DefaultLevel(original.Compression));
            if (outcome != CodecOutcome.Done)
                return outcome;
        }
        else
        {
            target.Write(records);
        }

        var attributes = BatchHeader.ToAttributes(
            original.Compression,
            original.TimestampType,
            original.IsTransactional,
            original.IsControl,
            deleteHorizonMs is not null || original.HasDeleteHorizon
        );
        BatchBuilder.WriteHeader(
            target.Written[start..],
            original.BaseOffset,
            original.PartitionLeaderEpoch,
            attributes,
            original.LastOffsetDelta,
            deleteHorizonMs ?? original.BaseTimestamp,
            maxTimestamp,
            original.ProducerId,
            original.ProducerEpoch,
            original.BaseSequence,
            count
        );
        return CodecOutcome.Done;
    }

    private static void AppendWithNewBaseTimestamp(
        PooledBytes target,
        in Record record,
        Offset baseOffset,
        long baseTimestamp
    )
    {
        var timestampDelta = record.Timestamp - baseTimestamp;
        var offsetDelta = (int)(record.Offset - baseOffset);
        var length = 1 + Varint.SizeOf(timestampDelta) + Varint.SizeOf(offsetDelta) + record.Fields.Length;
        var rest = target.Take(Varint.SizeOf(length) + length);
        rest = rest[Varint.Write(rest, length)..];
        // The record's attributes byte is unused.
        rest[0] = 0;
        rest = rest[1..];
        rest = rest[Varint.Write(rest, timestampDelta)..];
        rest = rest[Varint.Write(rest, offsetDelta)..];
        record.Fields.CopyTo(rest);
    }
}
