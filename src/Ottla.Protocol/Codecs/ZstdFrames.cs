namespace Ottla.Protocol.Codecs;

/// <summary>Checks the framing of zstd data (RFC 8878) without decompressing it.</summary>
/// <remarks>
/// <para>
/// A frame is a header followed by blocks. The header declares the window, which is how much earlier output a decoder
/// must keep.
/// </para>
/// <para>
/// Kafka's consumers decode as a stream, which limits the size of the window and of each block. Decoding in one call
/// applies neither limit, so without this check a broker would store batches that those consumers cannot read.
/// </para>
/// </remarks>
internal static class ZstdFrames
{
    private const uint Magic = 0xfd2fb528;
    private const uint SkippableMagic = 0x184d2a50;

    /// <summary>The default limit of libzstd's streaming decoder.</summary>
    private const long WindowBytesMax = 1 << 27;

    /// <summary>
    /// Kafka's Java consumer decompresses 16 KiB at a time. If the first frame declares a content size that fits into
    /// that first read, libzstd decodes it without a window, so the window limit does not apply.
    /// </summary>
    private const int FirstReadBytes = 16 << 10;

    private const int BlockBytesMax = 128 << 10;
    private const int RunLengthBlock = 1;
    private const int CompressedBlock = 2;

    /// <summary>
    /// Returns an upper bound of the decompressed size, or -1 if a frame is malformed or exceeds the limits.
    /// </summary>
    public static long DecompressedBytesMax(ReadOnlySpan<byte> source)
    {
        long total = 0;
        do
        {
            if (!TryReadLittleEndian(ref source, sizeof(uint), out var magic))
                return -1;
            // A skippable frame may have any value in the low four bits of its magic.
            if ((magic & ~0xfUL) == SkippableMagic)
            {
                if (!TryReadLittleEndian(ref source, sizeof(uint), out var length) || !TrySkip(ref source, length))
                    return -1;
            }
            else
            {
                if (magic != Magic)
                    return -1;

                var bound = ReadFrame(ref source, isFirst: total == 0);
                if (bound < 0)
                    return -1;
                total += bound;
            }
        } while (!source.IsEmpty);
        return total;
    }

    /// <summary>
    /// Consumes a frame after its magic number. Returns an upper bound of its decompressed size, or -1 if it is
    /// invalid.
    /// </summary>
    private static long ReadFrame(ref ReadOnlySpan<byte> source, bool isFirst)
    {
        if (!TryReadLittleEndian(ref source, 1, out var flags))
            return -1;
        var isSingleSegment = (flags & 0x20) != 0;

        // The dictionary ID has 0, 1, 2 or 4 bytes, and the content size 0, 1, 2, 4 or 8.
        var dictionaryIdFlag = (int)(flags & 3);
        var dictionaryIdBytes = dictionaryIdFlag == 3 ? 4 : dictionaryIdFlag;
        var contentSizeFlag = (int)(flags >> 6);
        var hasContentSize = contentSizeFlag != 0 || isSingleSegment;
        var contentSizeBytes = hasContentSize ? 1 << contentSizeFlag : 0;
        // A single-segment frame has no window descriptor. An absent field is read as 0 bytes, which yields 0.
        if (!TryReadLittleEndian(ref source, isSingleSegment ? 0 : 1, out var windowDescriptor))
            return -1;
        if (!TryReadLittleEndian(ref source, dictionaryIdBytes, out _))
            return -1;
        if (!TryReadLittleEndian(ref source, contentSizeBytes, out var contentSize))
            return -1;

        // A 2-byte content size is stored minus 256.
        if (contentSizeBytes == 2)
            contentSize += 256;

        // The window size is 2^(10 + exponent) * (1 + mantissa / 8).
        var exponent = (int)(windowDescriptor >> 3);
        var mantissa = windowDescriptor & 7;
        var windowBytes = isSingleSegment ? contentSize : (8 + mantissa) << (7 + exponent);
        var fitsIntoFirstRead = isFirst && hasContentSize && contentSize <= FirstReadBytes;
        if (!fitsIntoFirstRead && windowBytes > WindowBytesMax)
            return -1;

        if (!TrySkipBlocks(ref source, windowBytes, isSingleSegment, out var bound))
            return -1;

        var hasChecksum = (flags & 4) != 0;
        var checksumBytes = hasChecksum ? 4UL : 0UL;
        if (!TrySkip(ref source, checksumBytes))
            return -1;

        return (long)(hasContentSize ? Math.Min(bound, contentSize) : bound);
    }

    /// <summary>Consumes the blocks of a frame. Returns false if a block is truncated or too large.</summary>
    /// <param name="bound">An upper bound of the blocks' decompressed size.</param>
    private static bool TrySkipBlocks(
        ref ReadOnlySpan<byte> source,
        ulong windowBytes,
        bool isSingleSegment,
        out ulong bound
    )
    {
        var decompressedBlockBytesMax = Math.Min(windowBytes, BlockBytesMax);

        // A block must not exceed the window. A single-segment frame declares no window and uses its content size
        // instead. A compressed block may be longer than a tiny content, so only the fixed maximum applies there.
        var sizeMax = isSingleSegment ? BlockBytesMax : decompressedBlockBytesMax;

        bound = 0;
        while (true)
        {
            // A block header has 1 bit that marks the last block, 2 bits of type and 21 bits of size.
            if (!TryReadLittleEndian(ref source, 3, out var blockHeader))
                return false;
            var isLast = (blockHeader & 1) != 0;
            var type = (blockHeader >> 1) & 3;
            var size = blockHeader >> 3;

            var encodedBytes = type == RunLengthBlock ? 1 : size;
            if (size > sizeMax || !TrySkip(ref source, encodedBytes))
                return false;

            // Only raw and run-length blocks declare their decompressed size.
            bound += type == CompressedBlock ? decompressedBlockBytesMax : size;
            if (isLast)
                return true;
        }
    }

    /// <summary>Reads a little-endian number of up to eight bytes.</summary>
    private static bool TryReadLittleEndian(ref ReadOnlySpan<byte> source, int bytes, out ulong value)
    {
        value = 0;
        if (source.Length < bytes)
            return false;
        for (var i = bytes - 1; i >= 0; i--)
            value = (value << 8) | source[i];
        source = source[bytes..];
        return true;
    }

    private static bool TrySkip(ref ReadOnlySpan<byte> source, ulong bytes)
    {
        if (bytes > (ulong)source.Length)
            return false;
        source = source[(int)bytes..];
        return true;
    }
}
