using System.Buffers.Binary;

namespace Ottla.Schemas.Values;

/// <summary>
/// Reads a binary value sequentially. Reading past its end throws an <see cref="InvalidDataException"/>.
/// </summary>
internal ref struct BinaryCursor(ReadOnlySpan<byte> rest)
{
    private ReadOnlySpan<byte> _rest = rest;

    public readonly bool IsAtEnd => _rest.IsEmpty;

    public readonly ReadOnlySpan<byte> Rest => _rest;

    public ReadOnlySpan<byte> ReadBytes(long count)
    {
        if (count < 0 || count > _rest.Length)
            throw new InvalidDataException("The value ends too early.");
        var taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }

    /// <summary>Reads an unsigned varint: seven bits per byte, least significant first.</summary>
    public ulong ReadVarint()
    {
        var value = 0UL;
        for (var shift = 0; shift < 70; shift += 7)
        {
            var part = ReadBytes(1)[0];
            value |= (ulong)(part & 0x7F) << shift;
            if (part < 0x80)
                return value;
        }

        throw new InvalidDataException("A number has too many bytes.");
    }

    /// <summary>Reads a signed varint, which stores 0, -1, 1, -2 as 0, 1, 2, 3, as in Kafka's records.</summary>
    public long ReadZigZag() => UnZigZag(ReadVarint());

    public static long UnZigZag(ulong value) => (long)(value >> 1) ^ -(long)(value & 1);

    public uint ReadFixed32() => BinaryPrimitives.ReadUInt32LittleEndian(ReadBytes(4));

    public ulong ReadFixed64() => BinaryPrimitives.ReadUInt64LittleEndian(ReadBytes(8));
}
