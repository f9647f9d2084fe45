using System.Buffers.Binary;
using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;

namespace Ottla.Protocol.Primitives;

/// <summary>128 bits, big-endian on the wire, printed as 22 characters of unpadded URL-safe base64 (KIP-516).</summary>
public readonly record struct Uuid(ulong High, ulong Low)
{
    public const int Size = 16;

    /// <summary>All zero: "none" on the wire.</summary>
    public static readonly Uuid Zero;

    /// <summary>The id of the topic `__cluster_metadata`.</summary>
    public static readonly Uuid MetadataTopic = new(0, 1);

    public bool IsZero => High == 0 && Low == 0;

    /// <summary>
    /// A random id (version 4) that does not start with '-', which would read as an option on a command line.
    /// </summary>
    public static Uuid Random(Random random)
    {
        Span<byte> bytes = stackalloc byte[Size];
        while (true)
        {
            random.NextBytes(bytes);
            // Set the version and variant bits of RFC 4122.
            bytes[6] = (byte)((bytes[6] & 0x0f) | 0x40);
            bytes[8] = (byte)((bytes[8] & 0x3f) | 0x80);
            var id = Read(bytes);
            if (!id.ToString().StartsWith('-'))
                return id;
        }
    }

    public static Uuid Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64BigEndian(bytes, High);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], Low);
    }

    private const int TextLength = 22;
    private const int PaddedTextLength = 24;
    private const string Base64UrlAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    /// <summary>Reads the 22 characters that <see cref="ToString"/> prints.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, out Uuid id)
    {
        id = Zero;
        // 24 base64 characters can decode to 18 bytes.
        Span<byte> bytes = stackalloc byte[Size + 2];
        if (text is null || text.Length is < TextLength or > PaddedTextLength)
            return false;
        if (TryParseCanonical(text, bytes))
        {
            id = Read(bytes);
            return true;
        }

        if (!Base64Url.IsValid(text, out var length) || length != Size)
            return false;
        if (!Base64Url.TryDecodeFromChars(text, bytes, out var written) || written != Size)
            return false;
        id = Read(bytes);
        return true;
    }

    /// <summary>
    /// The fast path for the canonical 22-character form. Padding and whitespace are left to Base64Url.
    /// </summary>
    private static bool TryParseCanonical(string text, Span<byte> bytes)
    {
        if (text.Length != TextLength)
            return false;

        // Each character adds six bits to `bits`. Whenever eight are pending, they become the next byte.
        uint bits = 0;
        int bitCount = 0,
            at = 0;
        foreach (var letter in text)
        {
            var digit = letter switch
            {
                >= 'A' and <= 'Z' => letter - 'A',
                >= 'a' and <= 'z' => letter - 'a' + 26,
                >= '0' and <= '9' => letter - '0' + 52,
                '-' => 62,
                '_' => 63,
                _ => -1,
            };
            if (digit < 0)
                return false;
            bits = bits << 6 | (uint)digit;
            bitCount += 6;
            if (bitCount >= 8)
            {
                bitCount -= 8;
                bytes[at++] = (byte)(bits >> bitCount);
            }
        }

        // 22 characters hold 132 bits, of which the last four must be zero.
        return (bits & 0xf) == 0;
    }

    // Encoded manually because .NET's vectorized encoder would be JIT-compiled at startup for just 16 bytes.
    public override string ToString()
    {
        Span<byte> bytes = stackalloc byte[Size];
        Write(bytes);
        Span<char> text = stackalloc char[TextLength];

        // Each byte adds eight bits to `bits`. Whenever six are pending, they become the next character.
        uint bits = 0;
        int bitCount = 0,
            at = 0;
        foreach (var value in bytes)
        {
            bits = bits << 8 | value;
            bitCount += 8;
            while (bitCount >= 6)
            {
                bitCount -= 6;
                text[at++] = Base64UrlAlphabet[(int)(bits >> bitCount) & 0x3f];
            }
        }

        // Two bits are left over, which are padded with zeros.
        text[at] = Base64UrlAlphabet[(int)(bits << (6 - bitCount)) & 0x3f];
        return new string(text);
    }
}
