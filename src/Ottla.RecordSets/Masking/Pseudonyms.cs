using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Ottla.RecordSets.Masking;

/// <summary>
/// Replaces a text with one that depends only on that text and a secret, so that equal values stay equal in every
/// field, topic and run. Without the secret, nobody can test a guess, as a plain hash would allow.
/// </summary>
/// <remarks>
/// An integer stays an integer with its sign, and within 32 bits if it was. Integers are permuted, not hashed, because
/// 100,000 hashed IDs of 31 bits would probably collide, and join the wrong records.
/// </remarks>
public sealed class Pseudonyms(byte[] secret)
{
    private const int HashBytes = 16;
    private const int FeistelRounds = 6;

    /// <summary>Begins the input of a round. No text has it, because it is invalid in UTF-8.</summary>
    private const byte RoundMarker = 0xFF;

    /// <summary>Returns an integer for an integer, a UUID for a UUID, and otherwise 32 hexadecimal digits.</summary>
    public string OfText(string text)
    {
        if (ParseInteger(text) is { } integer)
            return Format(Permute(integer));
        if (Guid.TryParseExact(text, "D", out var uuid))
            return new Guid(Hash(uuid.ToString())).ToString();
        return Convert.ToHexStringLower(Hash(text));
    }

    /// <summary>Replaces a JSON number. One that is not an integer of 64 bits becomes a number below 100.</summary>
    public string OfNumber(string number)
    {
        if (ParseInteger(number) is { } integer)
            return Format(Permute(integer));
        // Two digits after the point and two before it fit most decimal types.
        var hundredths = BinaryPrimitives.ReadUInt32BigEndian(Hash(number)) % 10_000;
        return (hundredths / 100m).ToString("0.00", CultureInfo.InvariantCulture);
    }

    private static string Format(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns null for other spellings, such as 007, which must not get the pseudonym of 7.</summary>
    private static long? ParseInteger(string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
        && Format(number) == text
            ? number
            : null;

    private ReadOnlySpan<byte> Hash(string text) =>
        HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes(text)).AsSpan(0, HashBytes);

    /// <summary>Repeats a permutation of 32 or 64 bits until the result is in the number's own range.</summary>
    private long Permute(long number)
    {
        if (number < 0)
            return ~Permute(~number);
        var isSmall = number <= int.MaxValue;
        var (least, most) = isSmall ? (0UL, (ulong)int.MaxValue) : (int.MaxValue + 1UL, (ulong)long.MaxValue);
        var permuted = (ulong)number;
        do permuted = Feistel(permuted, halfBits: isSmall ? 16 : 32);
        while (permuted < least || permuted > most);
        return (long)permuted;
    }

    private ulong Feistel(ulong number, int halfBits)
    {
        var halfMask = (1UL << halfBits) - 1;
        var (left, right) = (number >> halfBits, number & halfMask);
        Span<byte> input = [RoundMarker, (byte)halfBits, 0, 0, 0, 0, 0];
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        for (byte round = 0; round < FeistelRounds; round++)
        {
            input[2] = round;
            BinaryPrimitives.WriteUInt32BigEndian(input[3..], (uint)right);
            HMACSHA256.HashData(secret, input, hash);
            (left, right) = (right, left ^ (BinaryPrimitives.ReadUInt32BigEndian(hash) & halfMask));
        }

        return (left << halfBits) | right;
    }
}
