using K4os.Compression.LZ4;

namespace Ottla.Protocol.Codecs;

/// <summary>Decompresses an LZ4 block where liblz4 is not installed.</summary>
/// <remarks>
/// <para>
/// A block is a list of sequences. Each has literals, which are output as they are, and then a match, which repeats
/// earlier output. The match's offset says how many bytes back that output starts.
/// </para>
/// <para>
/// The format forbids a match with offset 0, but the K4os library accepts it and leaves that part of the target
/// unwritten. Targets are pooled, so the result could contain another client's records. Such blocks are refused before
/// they are decoded. liblz4 writes zeros instead.
/// </para>
/// </remarks>
internal static class ManagedLz4Block
{
    /// <summary>
    /// If a token's 4-bit literal length or match length has this value, further length bytes follow.
    /// </summary>
    private const int LengthContinues = 15;

    /// <inheritdoc cref="Lz4Library.Decompress"/>
    public static int Decompress(ReadOnlySpan<byte> block, Span<byte> target) =>
        HasZeroOffset(block) ? -1 : LZ4Codec.Decode(block, target);

    private static bool HasZeroOffset(ReadOnlySpan<byte> block)
    {
        for (var at = 0; at < block.Length; )
        {
            // A sequence is a token, literals, and a 2-byte match offset. The token's high half is the literal length,
            // and its low half the match length.
            var token = block[at++];
            var literalBytes = token >> 4;
            if (literalBytes == LengthContinues)
                literalBytes += ReadExtraLength(block, ref at);

            // There is no room for an offset, so this is either the last sequence, which has no match, or a truncated
            // sequence, which the decoder rejects.
            if (literalBytes > block.Length - at - sizeof(ushort))
                return false;
            at += literalBytes;

            var isZeroOffset = (block[at] | block[at + 1]) == 0;
            if (isZeroOffset)
                return true;
            at += sizeof(ushort);

            // The match length is not needed here, but its extra bytes must be skipped.
            var matchLength = token & 0x0f;
            if (matchLength == LengthContinues)
                ReadExtraLength(block, ref at);
        }

        return false;
    }

    /// <summary>
    /// Adds up length bytes until one is below 255. A block has at most 4 MiB, so the sum cannot overflow.
    /// </summary>
    private static int ReadExtraLength(ReadOnlySpan<byte> block, ref int at)
    {
        var length = 0;
        while (at < block.Length)
        {
            length += block[at];
            if (block[at++] != byte.MaxValue)
                break;
        }

        return length;
    }
}
