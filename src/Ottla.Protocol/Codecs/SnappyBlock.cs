using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Codecs;

/// <summary>Reads one block of the Snappy format with Snappier, as strictly as Java's consumers do.</summary>
/// <remarks>
/// A block is its uncompressed length as a varint, followed by elements. Each element starts with a tag byte, and is
/// either literal bytes or a copy of earlier output.
/// </remarks>
internal static class SnappyBlock
{
    /// <summary>
    /// A 3-byte copy element yields at most 64 bytes. A declared length above this ratio is rejected before any
    /// allocation.
    /// </summary>
    private const int ExpansionMax = 22;

    // The kind of an element is in the low two bits of its tag. The kinds 2 and 3 are copies with longer offsets.
    private const int KindMask = 3;
    private const int LiteralKind = 0;
    private const int ShortCopyKind = 1;

    /// <summary>In a literal's tag, a larger value means that the length follows in extra bytes.</summary>
    private const int LengthInTagMax = 59;

    /// <summary>
    /// Reads the declared uncompressed length. Returns false if it is impossible for a block of this size.
    /// </summary>
    public static bool TryReadLength(ReadOnlySpan<byte> block, out int length, out int headerBytes)
    {
        length = 0;
        headerBytes = 0;
        if (!Varint.TryReadUnsigned(block, ref headerBytes, out var declaredLength))
            return false;
        var possibleLengthMax = (ulong)(block.Length - headerBytes) * ExpansionMax;
        if (declaredLength > possibleLengthMax)
            return false;
        if (declaredLength > Array.MaxLength)
            return false;
        length = (int)declaredLength;
        return true;
    }

    /// <summary>
    /// Decompresses a whole block into <paramref name="target"/>, which is exactly as long as the block claims to be.
    /// </summary>
    public static bool TryDecompress(ReadOnlySpan<byte> block, int headerBytes, Span<byte> target)
    {
        if (!HasWholeElements(block[headerBytes..], target.Length))
            return false;
        try
        {
            return target.IsEmpty
                || (Snappier.Snappy.TryDecompress(block, target, out var written) && written == target.Length);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether the block consists of complete elements that add up to the declared length. Snappier ignores an
    /// incomplete last element, but every Java consumer would fail at that batch.
    /// </summary>
    private static bool HasWholeElements(ReadOnlySpan<byte> elements, int length)
    {
        var (position, outputBytes) = (0, 0L);
        while (position < elements.Length)
        {
            var tag = elements[position++];
            var kind = tag & KindMask;
            if (kind == LiteralKind)
            {
                if (
                    !TryReadLiteralLength(elements, tag, ref position, out var literalLength)
                    || literalLength > (uint)(elements.Length - position)
                )
                    return false;
                position += (int)literalLength;
                outputBytes += literalLength;
                continue;
            }

            // A copy's tag is followed by its offset, which says how far back the copied output starts. The kinds 1, 2
            // and 3 have an offset of 1, 2 and 4 bytes.
            var offsetBytes = 1 << (kind - 1);

            // Above the kind, a short copy stores its length minus 4 in three bits. The others store their length minus
            // 1 in six bits.
            var lengthBits = tag >> 2;
            var copyLength = kind == ShortCopyKind ? 4 + (lengthBits & 7) : 1 + lengthBits;
            position += offsetBytes;
            outputBytes += copyLength;
        }

        return position == elements.Length && outputBytes == length;
    }

    private static bool TryReadLiteralLength(ReadOnlySpan<byte> elements, byte tag, ref int position, out uint length)
    {
        length = (uint)(tag >> 2);
        if (length > LengthInTagMax)
        {
            // The values 60 to 63 mean that the length follows in 1 to 4 little-endian bytes.
            var bytes = (int)length - LengthInTagMax;
            if (bytes > elements.Length - position)
                return false;
            length = 0;
            for (var i = 0; i < bytes; i++)
                length |= (uint)elements[position++] << (8 * i);
        }

        // The format stores the length minus one, so 0 means an overflow.
        length++;
        return length != 0;
    }
}
