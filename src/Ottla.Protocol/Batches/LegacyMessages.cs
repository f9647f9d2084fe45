using System.Buffers.Binary;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Protocol.Batches;

/// <summary>A record of a message of magic 0 or 1. Its timestamp is in ms since 1970, -1 for magic 0.</summary>
public sealed record LegacyRecord(Offset Offset, long Timestamp, byte[]? Key, byte[]? Value);

/// <summary>
/// Reads messages of magic 0 and 1, the formats before Kafka 0.11. Produce rejects them since Kafka 4.0, but old
/// segments may contain them.
/// </summary>
/// <remarks>
/// An uncompressed message is one record. A compressed message wraps inner messages in its value. With magic 1 the
/// inner offsets are relative and the wrapper has the offset of the last one, so absolute offsets are known only after
/// all are read. This class copies the data; it is meant for tools and for the recovery of old segments.
/// </remarks>
public static class LegacyMessages
{
    private const uint ReflectedPolynomial = 0xedb88320;

    private static readonly uint[] s_crcTable = BuildCrcTable();
    private static readonly Lz4 s_lz4WithoutHeaderChecksum = new(ignoreHeaderChecksum: true);

    /// <summary>Reads the records of one complete message with magic 0 or 1.</summary>
    /// <exception cref="MalformedMessageException">
    /// The message is malformed, or decompresses to more than <paramref name="decompressedBytesMax"/>.
    /// </exception>
    public static IReadOnlyList<LegacyRecord> Read(
        ReadOnlySpan<byte> message,
        int decompressedBytesMax = BatchRecords.DecompressedBytesMaxDefault
    )
    {
        if (!BatchHeader.TryRead(message, out var header) || header.SizeInBytes > message.Length || header.Magic > 1)
            throw new MalformedMessageException("These bytes are not a whole message of magic 0 or 1.");
        var wrapper = ReadOne(header, message[..header.SizeInBytes]);
        return header.IsCompressed ? ReadInner(header, wrapper.Value, decompressedBytesMax) : [wrapper];
    }

    /// <summary>Offset of the first record of a whole message with magic 0 or 1.</summary>
    /// <exception cref="MalformedMessageException">As <see cref="Read"/>.</exception>
    public static Offset BaseOffset(ReadOnlySpan<byte> message) => Read(message)[0].Offset;

    /// <summary>CRC-32 (the one of gzip) of everything from the magic on.</summary>
    internal static uint ComputeCrc(ReadOnlySpan<byte> message)
    {
        var state = uint.MaxValue;
        foreach (var value in message[BatchHeader.MagicPosition..])
            state = s_crcTable[(byte)(state ^ value)] ^ (state >> 8);
        return ~state;
    }

    private static List<LegacyRecord> ReadInner(in BatchHeader wrapper, byte[]? value, int bytesMax)
    {
        if (value is null)
            throw new MalformedMessageException($"The compressed message at offset {wrapper.LastOffset} is empty.");
        using var inner = new PooledBytes(value.Length);
        var codec = CodecOf(wrapper);
        var outcome = codec is null ? CodecOutcome.Malformed : Codec.Decompress(codec, value, inner, bytesMax);
        if (outcome != CodecOutcome.Done)
        {
            var reason = BatchRecords.DescribeFailure(wrapper, outcome, bytesMax);
            throw new MalformedMessageException(
                $"The message at offset {wrapper.LastOffset} cannot be decompressed: {reason}"
            );
        }

        var records = new List<LegacyRecord>();
        var messages = new BatchReader(inner.Written, checkCrc: true);
        while (messages.Next())
        {
            var header = messages.Header;
            if (header.Magic != wrapper.Magic || header.IsCompressed)
                throw new MalformedMessageException(
                    $"The compressed message at offset {wrapper.LastOffset} contains messages of a different format."
                );
            records.Add(ReadOne(header, messages.Current));
        }

        if (messages.End != BatchesEnd.Whole || records.Count == 0)
            throw new MalformedMessageException(
                $"The compressed message at offset {wrapper.LastOffset} contains an incomplete message."
            );
        return ResolveOffsetsAndTimestamps(wrapper, records);
    }

    /// <summary>Returns null if the wrapper's codec is unknown or is not allowed in a legacy message.</summary>
    private static ICodec? CodecOf(in BatchHeader wrapper)
    {
        // Zstandard requires magic 2.
        if (wrapper.Compression == CompressionType.Zstd)
            return null;

        // With magic 0, LZ4 frames have a wrong header checksum (KAFKA-3160).
        if (wrapper is { Magic: 0, Compression: CompressionType.Lz4 })
            return s_lz4WithoutHeaderChecksum;

        return Codec.For(wrapper.Compression);
    }

    private static List<LegacyRecord> ResolveOffsetsAndTimestamps(in BatchHeader wrapper, List<LegacyRecord> records)
    {
        // With magic 0, the inner offsets are already absolute and there are no timestamps.
        if (wrapper.Magic == 0)
            return records;
        var baseOffset = wrapper.LastOffset - records[^1].Offset;
        for (var i = 0; i < records.Count; i++)
        {
            var timestamp =
                wrapper.TimestampType == TimestampType.LogAppendTime ? wrapper.MaxTimestamp : records[i].Timestamp;
            records[i] = records[i] with { Offset = records[i].Offset + baseOffset, Timestamp = timestamp };
        }

        return records;
    }

    private static LegacyRecord ReadOne(in BatchHeader header, ReadOnlySpan<byte> message)
    {
        // The header size includes the key and value length fields.
        var keyPosition = BatchHeader.HeaderBytes(header.Magic) - 2 * sizeof(int);
        var rest = message[keyPosition..];
        var key = ReadField(header, ref rest);
        var value = ReadField(header, ref rest);
        if (!rest.IsEmpty)
            throw new MalformedMessageException(
                $"The message at offset {header.LastOffset} is longer than its fields."
            );
        return new LegacyRecord(header.LastOffset, header.MaxTimestamp, key, value);
    }

    private static byte[]? ReadField(in BatchHeader header, ref ReadOnlySpan<byte> rest)
    {
        // If even the length field is truncated, int.MaxValue makes the check below fail.
        var length = rest.Length < sizeof(int) ? int.MaxValue : BinaryPrimitives.ReadInt32BigEndian(rest);
        if (length > rest.Length - sizeof(int))
            throw new MalformedMessageException(
                $"The message at offset {header.LastOffset} has a field that does not fit."
            );
        var field = NullableBytes.Slice(rest, sizeof(int), length);
        rest = rest[(sizeof(int) + field.Length)..];
        return field.ToArray();
    }

    /// <summary>The standard lookup table of CRC-32, with one entry for each byte value.</summary>
    private static uint[] BuildCrcTable()
    {
        var table = new uint[256];
        for (var i = 0u; i < table.Length; i++)
        {
            var value = i;
            for (var bit = 0; bit < 8; bit++)
                value = (value & 1) != 0 ? ReflectedPolynomial ^ (value >> 1) : value >> 1;
            table[i] = value;
        }

        return table;
    }
}
