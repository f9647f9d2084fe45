using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;

namespace Ottla.TestSupport;

/// <summary>Messages of magic 1.</summary>
internal static class LegacyBatches
{
    private const byte GzipCodec = 1;

    public static byte[] Plain(long offset, string key, string? value) =>
        Message(offset, 5, 0, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value));

    public static byte[] Binary(long offset, byte[] key, byte[] value) => Message(offset, 5, 0, key, value);

    /// <summary>Builds a compressed wrapper message, whose offset is that of its last inner message.</summary>
    public static byte[] Gzip(long lastOffset, params (string Key, string? Value)[] records) =>
        Wrap(lastOffset, [.. records.Select((record, index) => Plain(index, record.Key, record.Value))]);

    public static byte[] Wrap(long lastOffset, params byte[][] messages)
    {
        var inner = new MemoryStream();
        using (var gzip = new GZipStream(inner, CompressionLevel.Optimal))
        {
            foreach (var message in messages)
                gzip.Write(message);
        }

        return Message(lastOffset, 5, GzipCodec, null, inner.ToArray());
    }

    private static byte[] Message(long offset, long timestampMs, byte attributes, byte[]? key, byte[]? value)
    {
        var bytes = new byte[34 + (key?.Length ?? 0) + (value?.Length ?? 0)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, offset);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(8), bytes.Length - 12);
        bytes[16] = 1;
        bytes[17] = attributes;
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(18), timestampMs);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(26), key?.Length ?? -1);
        key?.CopyTo(bytes, 30);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(30 + (key?.Length ?? 0)), value?.Length ?? -1);
        value?.CopyTo(bytes, 34 + (key?.Length ?? 0));
        return WithChecksum(bytes);
    }

    /// <summary>Converts a message to magic 0, which has no timestamp. Its inner messages stay as they are.</summary>
    public static byte[] AsMagic0(byte[] message)
    {
        byte[] bytes = [.. message[..18], .. message[26..]];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(8), bytes.Length - 12);
        bytes[16] = 0;
        return WithChecksum(bytes);
    }

    private static byte[] WithChecksum(byte[] bytes)
    {
        var crc = uint.MaxValue;
        foreach (var one in bytes.AsSpan(16))
        {
            crc ^= one;
            for (var bit = 0; bit < 8; bit++)
                crc = (crc & 1) != 0 ? 0xedb88320 ^ crc >> 1 : crc >> 1;
        }

        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(12), ~crc);
        return bytes;
    }
}
