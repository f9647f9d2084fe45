using Ottla.Protocol.Codecs;
using Ottla.Protocol.Wire;

namespace Ottla.Protocol.Batches;

/// <summary>A batch of magic 2 opened for reading: its records, decompressed if need be.</summary>
/// <remarks>
/// Uncompressed records are read in place. Compressed records are decompressed into a pooled buffer, so they are valid
/// only until <see cref="Dispose"/>. Use this type to read keys and values, as coordinators, clients and tools do.
/// <see cref="BatchValidator"/> is cheaper if the batch only needs validation.
/// </remarks>
public ref struct BatchRecords
{
    /// <summary>
    /// The default limit on the decompressed size of a batch: 64 times the default message size limit.
    /// </summary>
    public const int DecompressedBytesMaxDefault = 64 << 20;

    private PooledBytes? _decompressed;

    private BatchRecords(scoped in BatchHeader header, ReadOnlySpan<byte> encoded, PooledBytes? decompressed)
    {
        Header = header;
        Encoded = encoded;
        _decompressed = decompressed;
    }

    public BatchHeader Header { get; }

    /// <summary>The records as they are encoded, decompressed.</summary>
    public ReadOnlySpan<byte> Encoded { get; }

    public readonly RecordReader GetEnumerator() => new(Header, Encoded);

    /// <summary>Opens a complete batch.</summary>
    /// <exception cref="MalformedMessageException">
    /// The batch is incomplete, has magic 0 or 1, uses an unknown or unavailable codec, has invalid compressed data or
    /// exceeds the size limit.
    /// </exception>
    public static BatchRecords Open(ReadOnlySpan<byte> batch, int decompressedBytesMax = DecompressedBytesMaxDefault)
    {
        if (
            !BatchHeader.TryRead(batch, out var header)
            || header.SizeInBytes > batch.Length
            || header.Magic != BatchHeader.MagicLatest
        )
            throw new MalformedMessageException("These bytes are not a whole record batch of magic 2.");
        var records = batch[BatchHeader.Size..header.SizeInBytes];
        if (!header.IsCompressed)
            return new BatchRecords(header, records, decompressed: null);

        var decompressed = new PooledBytes(records.Length);
        var outcome = Codec.Decompress(header.Compression, records, decompressed, decompressedBytesMax);
        if (outcome == CodecOutcome.Done)
            return new BatchRecords(header, decompressed.Written, decompressed);
        decompressed.Dispose();
        var reason = DescribeFailure(header, outcome, decompressedBytesMax);
        throw new MalformedMessageException(
            $"The batch at offset {header.BaseOffset} cannot be decompressed: {reason}"
        );
    }

    public void Dispose()
    {
        _decompressed?.Dispose();
        _decompressed = null;
    }

    /// <summary>
    /// Whether this is a compressed batch with invalid contents, which a faulty producer can store in a topic that
    /// validates only headers. It is false for a batch that is merely too large, or whose codec is unavailable here.
    /// </summary>
    internal static bool IsUndecodable(ReadOnlySpan<byte> batch)
    {
        if (
            !BatchHeader.TryRead(batch, out var header)
            || !header.IsCompressed
            || header.Magic != BatchHeader.MagicLatest
        )
            return false;
        using var decompressed = new PooledBytes(batch.Length);
        var outcome = Codec.Decompress(
            header.Compression,
            batch[BatchHeader.Size..],
            decompressed,
            DecompressedBytesMaxDefault
        );
        if (outcome != CodecOutcome.Done)
            return outcome == CodecOutcome.Malformed;
        try
        {
            var reader = new RecordReader(header, decompressed.Written);

            // Reading a record validates it.
            while (reader.MoveNext()) { }
            return false;
        }
        catch (MalformedMessageException)
        {
            return true;
        }
    }

    internal static string DescribeFailure(in BatchHeader header, CodecOutcome outcome, int bytesMax) =>
        outcome switch
        {
            CodecOutcome.TooLarge => $"it has more than {bytesMax} bytes.",
            CodecOutcome.Unavailable => Codec.For(header.Compression)!.UnavailableBecause!,
            _ when !header.HasKnownCompression => $"codec {(int)header.Compression} is unknown.",
            _ => $"it is not valid {header.Compression.ToString().ToLowerInvariant()}.",
        };
}
