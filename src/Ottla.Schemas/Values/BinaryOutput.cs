using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Ottla.Schemas.Values;

/// <summary>
/// Builds a value in the binary encoding of Avro or Protobuf, which <see cref="BinaryCursor"/> reads. The Write methods
/// return this object, so that calls can be chained.
/// </summary>
internal sealed class BinaryOutput
{
    /// <summary>Protobuf's wire type for strings, bytes and messages.</summary>
    public const int Delimited = 2;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    public ReadOnlySpan<byte> Written => _bytes.WrittenSpan;

    public byte[] ToArray() => Written.ToArray();

    public BinaryOutput WriteRaw(ReadOnlySpan<byte> bytes)
    {
        _bytes.Write(bytes);
        return this;
    }

    public BinaryOutput WriteVarint(ulong value)
    {
        for (; value >= 0x80; value >>= 7)
            WriteRaw([(byte)(value | 0x80)]);
        return WriteRaw([(byte)value]);
    }

    public BinaryOutput WriteZigZag(long value) => WriteVarint((ulong)((value << 1) ^ (value >> 63)));

    public BinaryOutput WriteFixed32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.GetSpan(sizeof(uint)), value);
        _bytes.Advance(sizeof(uint));
        return this;
    }

    public BinaryOutput WriteFixed64(ulong value) => WriteFixed32((uint)value).WriteFixed32((uint)(value >> 32));

    /// <summary>Writes the tag that starts a Protobuf field: its number, and its wire type in three bits.</summary>
    public BinaryOutput WriteTag(int number, int wireType) => WriteVarint(((ulong)number << 3) | (uint)wireType);

    /// <summary>A Protobuf field of bytes or of a message.</summary>
    public BinaryOutput WriteField(int number, ReadOnlySpan<byte> bytes) =>
        WriteTag(number, Delimited).WriteVarint((ulong)bytes.Length).WriteRaw(bytes);

    /// <summary>A Protobuf string field, unless the text is null.</summary>
    public BinaryOutput WriteField(int number, string? text) =>
        text is null ? this : WriteField(number, Encoding.UTF8.GetBytes(text));

    /// <summary>A Protobuf varint field, unless the value is null.</summary>
    public BinaryOutput WriteField(int number, long? value) =>
        value is null ? this : WriteTag(number, wireType: 0).WriteVarint((ulong)value);
}
