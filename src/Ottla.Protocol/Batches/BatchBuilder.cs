using System.Buffers.Binary;
using System.Text;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Batches;

/// <summary>
/// The header fields and compression settings of a new batch. The defaults suit a non-idempotent producer.
/// </summary>
public readonly record struct BatchOptions()
{
    /// <summary>Offset of the first record; producers send 0, the log sets it.</summary>
    public Offset BaseOffset { get; init; } = Offset.Zero;

    public LeaderEpoch PartitionLeaderEpoch { get; init; } = LeaderEpoch.None;

    public CompressionType Compression { get; init; }

    /// <summary>The compression level, or null for the codec's default.</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>
    /// The append time in Unix milliseconds. If it is set, the batch uses <see cref="TimestampType.LogAppendTime"/>.
    /// </summary>
    public long? LogAppendTimeMs { get; init; }

    public ProducerId ProducerId { get; init; } = ProducerId.None;

    public short ProducerEpoch { get; init; } = BatchHeader.None;

    public int BaseSequence { get; init; } = BatchHeader.None;

    public bool IsTransactional { get; init; }

    public bool IsControl { get; init; }

    /// <summary>
    /// The time in Unix milliseconds from which compaction may remove the batch's tombstones or transaction marker.
    /// Only compaction sets it.
    /// </summary>
    public long? DeleteHorizonMs { get; init; }
}

/// <summary>A reusable builder for record batches of magic 2.</summary>
/// <remarks>
/// Not thread-safe. <see cref="Dispose"/> returns the buffers to the pool, and the result of <see cref="Build"/> is
/// valid until the next <see cref="Reset"/>. Records are encoded on append, after space reserved for the header, so an
/// uncompressed batch is completed in place. All options except the base offset and the delete horizon may change until
/// <see cref="Build"/>, because a producer knows the sequence number only when it sends the batch.
/// </remarks>
public sealed class BatchBuilder : IDisposable
{
    private readonly PooledBytes _uncompressed;
    private PooledBytes? _compressed;
    private long _baseTimestamp;
    private long _maxTimestamp;
    private int _lastOffsetDelta;

    public BatchBuilder(in BatchOptions options, int initialBytes = 1024)
    {
        _uncompressed = new PooledBytes(initialBytes);
        Reset(options);
    }

    public BatchOptions Options { get; set; }

    public int RecordCount { get; private set; }

    /// <summary>Size that the batch would have without compression.</summary>
    public int UncompressedBytes => _uncompressed.Length;

    public Offset LastOffset => Options.BaseOffset + _lastOffsetDelta;

    /// <summary>Starts a new batch and invalidates the previous one.</summary>
    public void Reset(in BatchOptions options)
    {
        Options = options;
        _uncompressed.Clear();
        // Reserve space for the header, which is written last.
        _uncompressed.Take(BatchHeader.Size);
        RecordCount = 0;
        _baseTimestamp = BatchHeader.NoTimestamp;
        _maxTimestamp = BatchHeader.NoTimestamp;
        // The first record then gets offset delta 0.
        _lastOffsetDelta = -1;
    }

    /// <summary>
    /// Adds a record at the next offset. The timestamp is in Unix milliseconds, or -1 if there is none.
    /// </summary>
    public void Append(
        long timestampMs,
        NullableBytes key,
        NullableBytes value,
        ReadOnlySpan<RecordHeader> headers = default
    ) => AppendAt(LastOffset + 1, timestampMs, key, value, headers);

    /// <summary>
    /// Adds a record at an offset above all previous ones. Gaps are allowed, because compaction creates them.
    /// </summary>
    public void AppendAt(
        Offset offset,
        long timestampMs,
        NullableBytes key,
        NullableBytes value,
        ReadOnlySpan<RecordHeader> headers = default
    )
    {
        var headersBytes = 0;
        foreach (var header in headers)
        {
            var keyBytes = Encoding.UTF8.GetByteCount(header.Key);
            headersBytes += Varint.SizeOf(keyBytes) + keyBytes + EncodedFieldSize(header.Value);
        }

        var rest = BeginRecord(offset, timestampMs, key, value, headers.Length, headersBytes);
        foreach (var header in headers)
        {
            rest = rest[Varint.Write(rest, Encoding.UTF8.GetByteCount(header.Key))..];
            rest = rest[Encoding.UTF8.GetBytes(header.Key, rest)..];
            rest = WriteField(rest, header.Value);
        }
    }

    /// <summary>Adds a record that was read from another batch, headers and all.</summary>
    public void Append(in Record record)
    {
        var headerSpace = BeginRecord(
            record.Offset,
            record.Timestamp,
            record.Key,
            record.Value,
            record.Headers.Count,
            record.Headers.Encoded.Length
        );
        record.Headers.Encoded.CopyTo(headerSpace);
    }

    /// <summary>
    /// Adds a control record. A batch with <see cref="BatchOptions.IsControl"/> must contain at least one.
    /// </summary>
    public void AppendControl(long timestampMs, ControlRecordType type, NullableBytes value)
    {
        Invariant.That(Options.IsControl);
        Span<byte> key = stackalloc byte[ControlRecord.KeyBytes];
        ControlRecord.WriteKey(key, type);
        Append(timestampMs, key, value);
    }

    /// <summary>
    /// Finishes the batch: compressed, with header and checksum. Fails only if the codec's library is missing
    /// (<see cref="ICodec.UnavailableBecause"/>).
    /// </summary>
    public bool TryBuild(out ReadOnlyMemory<byte> batch)
    {
        Invariant.That(RecordCount > 0);
        batch = default;
        var output = _uncompressed;
        if (Options.Compression != CompressionType.None)
        {
            _compressed ??= new PooledBytes(_uncompressed.Length);
            output = _compressed;
            output.Clear();
            output.Take(BatchHeader.Size);
            var level = Options.CompressionLevel ?? Codec.DefaultLevel(Options.Compression);
            var outcome = Codec
                .For(Options.Compression)!
                .Compress(_uncompressed.Written[BatchHeader.Size..], output, level);
            if (outcome != CodecOutcome.Done)
                return false;
        }

        WriteHeader(output.Written);
        batch = output.WrittenMemory;
        return true;
    }

    /// <summary>Like <see cref="TryBuild"/>, for callers that know that the codec is available.</summary>
    public ReadOnlyMemory<byte> Build()
    {
        var isBuilt = TryBuild(out var batch);
        Invariant.That(isBuilt);
        return batch;
    }

    /// <summary>
    /// Builds a header with a record count of 0. Compaction keeps it when it removes all records of a batch, to
    /// preserve the producer's last sequence number and the log's last offset.
    /// </summary>
    public static byte[] EmptyBatch(in BatchHeader header)
    {
        var batch = new byte[BatchHeader.Size];
        var attributes = BatchHeader.ToAttributes(
            CompressionType.None,
            header.TimestampType,
            header.IsTransactional,
            header.IsControl,
            deleteHorizon: false
        );
        WriteHeader(
            batch,
            header.BaseOffset,
            header.PartitionLeaderEpoch,
            attributes,
            header.LastOffsetDelta,
            BatchHeader.NoTimestamp,
            header.MaxTimestamp,
            header.ProducerId,
            header.ProducerEpoch,
            header.BaseSequence,
            recordCount: 0
        );
        return batch;
    }

    public void Dispose()
    {
        _uncompressed.Dispose();
        _compressed?.Dispose();
    }

    /// <summary>
    /// Writes a record up to its header count, and returns the space that the caller must fill with the headers.
    /// </summary>
    private Span<byte> BeginRecord(
        Offset offset,
        long timestampMs,
        NullableBytes key,
        NullableBytes value,
        int headerCount,
        int headersBytes
    )
    {
        var offsetDelta = checked((int)(offset - Options.BaseOffset));
        Invariant.That(offsetDelta > _lastOffsetDelta);
        // The delete horizon is stored in the base timestamp field (KIP-534).
        if (RecordCount == 0)
            _baseTimestamp = Options.DeleteHorizonMs ?? timestampMs;
        var timestampDelta = timestampMs - _baseTimestamp;
        _maxTimestamp = Math.Max(_maxTimestamp, timestampMs);
        _lastOffsetDelta = offsetDelta;
        RecordCount++;

        const int AttributesBytes = 1;
        var length =
            AttributesBytes
            + Varint.SizeOf(timestampDelta)
            + Varint.SizeOf(offsetDelta)
            + EncodedFieldSize(key)
            + EncodedFieldSize(value)
            + Varint.SizeOf(headerCount)
            + headersBytes;

        // Each Varint.Write returns the number of bytes that it wrote, so `rest` is always the unwritten space.
        var rest = _uncompressed.Take(Varint.SizeOf(length) + length);
        rest = rest[Varint.Write(rest, length)..];
        // The record's attributes byte is unused.
        rest[0] = 0;
        rest = rest[1..];
        rest = rest[Varint.Write(rest, timestampDelta)..];
        rest = rest[Varint.Write(rest, offsetDelta)..];
        rest = WriteField(rest, key);
        rest = WriteField(rest, value);
        return rest[Varint.Write(rest, headerCount)..];
    }

    /// <summary>Null is encoded as a length of -1, which takes one byte.</summary>
    private static int EncodedFieldSize(NullableBytes field) =>
        field.IsNull ? 1 : Varint.SizeOf(field.Length) + field.Length;

    /// <summary>Writes a length-prefixed key or value, and returns the space after it.</summary>
    private static Span<byte> WriteField(Span<byte> rest, NullableBytes field)
    {
        rest = rest[Varint.Write(rest, field.IsNull ? -1 : field.Length)..];
        field.Span.CopyTo(rest);
        return rest[field.Length..];
    }

    private void WriteHeader(Span<byte> batch)
    {
        var timestampType = Options.LogAppendTimeMs is null ? TimestampType.CreateTime : TimestampType.LogAppendTime;
        var attributes = BatchHeader.ToAttributes(
            Options.Compression,
            timestampType,
            Options.IsTransactional,
            Options.IsControl,
            Options.DeleteHorizonMs is not null
        );
        WriteHeader(
            batch,
            Options.BaseOffset,
            Options.PartitionLeaderEpoch,
            attributes,
            _lastOffsetDelta,
            _baseTimestamp,
            Options.LogAppendTimeMs ?? _maxTimestamp,
            Options.ProducerId,
            Options.ProducerEpoch,
            Options.BaseSequence,
            RecordCount
        );
    }

    internal static void WriteHeader(
        Span<byte> batch,
        Offset baseOffset,
        LeaderEpoch leaderEpoch,
        short attributes,
        int lastOffsetDelta,
        long baseTimestamp,
        long maxTimestamp,
        ProducerId producerId,
        short producerEpoch,
        int baseSequence,
        int recordCount
    )
    {
        BatchHeader.SetBaseOffset(batch, baseOffset);
        BinaryPrimitives.WriteInt32BigEndian(
            batch[BatchHeader.LengthPosition..],
            batch.Length - BatchHeader.OverheadBytes
        );
        BatchHeader.SetPartitionLeaderEpoch(batch, leaderEpoch);
        batch[BatchHeader.MagicPosition] = BatchHeader.MagicLatest;
        BinaryPrimitives.WriteInt16BigEndian(batch[BatchHeader.AttributesPosition..], attributes);
        BinaryPrimitives.WriteInt32BigEndian(batch[BatchHeader.LastOffsetDeltaPosition..], lastOffsetDelta);
        BinaryPrimitives.WriteInt64BigEndian(batch[BatchHeader.BaseTimestampPosition..], baseTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(batch[BatchHeader.MaxTimestampPosition..], maxTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(batch[BatchHeader.ProducerIdPosition..], producerId.Value);
        BinaryPrimitives.WriteInt16BigEndian(batch[BatchHeader.ProducerEpochPosition..], producerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(batch[BatchHeader.BaseSequencePosition..], baseSequence);
        BinaryPrimitives.WriteInt32BigEndian(batch[BatchHeader.RecordCountPosition..], recordCount);
        BatchHeader.SetCrc(batch);
    }
}
