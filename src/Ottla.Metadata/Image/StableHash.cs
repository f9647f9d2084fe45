using System.Runtime.InteropServices;

namespace Ottla.Metadata.Image;

/// <summary>Hashes that are the same in every process.</summary>
/// <remarks>
/// They determine the enumeration order of a <see cref="PersistentMap{TKey,TValue}"/>, and so the order of the records
/// that are generated from it. .NET's string hashes and <c>HashCode</c> are seeded randomly in each process.
/// </remarks>
internal static class StableHash
{
    /// <summary>2^64 divided by the golden ratio, a common start value with well-mixed bits.</summary>
    private const ulong Seed = 0x9E3779B97F4A7C15;

    public static int Of(string text) => Fold(Mix(Seed, MemoryMarshal.AsBytes(text.AsSpan())));

    public static int Of(ReadOnlySpan<int> list) => Fold(Mix((ulong)list.Length, MemoryMarshal.AsBytes(list)));

    public static int Of(ulong a, ulong b) => Fold(Step(Step(Seed, a), b));

    private static ulong Mix(ulong hash, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= sizeof(ulong))
        {
            hash = Step(hash, MemoryMarshal.Read<ulong>(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        // Pack the remaining 0 to 7 bytes into one word, with their count in the top byte.
        ulong last = (ulong)bytes.Length << 56;
        for (var i = 0; i < bytes.Length; i++)
            last |= (ulong)bytes[i] << (8 * i);
        return Step(hash, last);
    }

    /// <summary>
    /// Mixes one word into the hash by a multiplication and an xor-shift. The multiplier is from SplitMix64.
    /// </summary>
    private static ulong Step(ulong hash, ulong value)
    {
        var mixed = (hash ^ value) * 0xBF58476D1CE4E5B9;
        return mixed ^ (mixed >> 29);
    }

    private static int Fold(ulong hash) => (int)(hash ^ (hash >> 32));
}
