namespace Ottla.Protocol.Codecs;

/// <summary>Checks the framing of zstd data (RFC 8878) without decompressing it.</summary>
/// <remarks>
/// <para>
/// The data is one or more frames. A frame is a header, blocks, and an optional checksum. The header may declare the
/// content size, which is the frame's decompressed size. It also declares the window, which is how much earlier output
/// a decoder must keep. In a "single-segment" frame, the window is the whole content. A "skippable" frame holds only
/// metadata, and yields no output.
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

    // The types of a block. Type 0 is a raw block, which is stored uncompressed. A run-length block stores one byte,
    // which is repeated.
    private const int RunLengthBlock = 1;
    private const int CompressedBlock = 2;

    // Bits of the first byte of a frame header.
    private const ulong SingleSegmentFlag = 0x20;
    private const ulong ChecksumFlag = 0x04;

    private const long Invalid = -1;

    /// <summary>
    /// Returns an upper bound of the decompressed size, or -1 if a frame is malformed or exceeds the limits.
    /// </summary>
    public static long DecompressedBytesMax(ReadOnlySpan<byte> source)
    {
        long total = 0;
        do
        {
            if (!TryReadLittleEndian(ref source, sizeof(uint), out var magic))
                return Invalid;
            // A skippable frame may have any value in the low four bits of its magic.
            var isSkippable = (magic & ~0xfUL) == SkippableMagic;
            if (isSkippable)
            {
                if (!TryReadLittleEndian(ref source, sizeof(uint), out var length) || !TrySkip(ref source, length))
                    return Invalid;
            }
            else
            {
                if (magic != Magic)
                    return Invalid;

                var bound = ReadFrame(ref source, isFirst: total == 0);
                if (bound < 0)
                    return Invalid;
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
        if (!TryReadFrameHeader(ref source, out var header))
            return Invalid;

        var fitsIntoFirstRead = isFirst && header.HasContentSize && header.ContentSize <= FirstReadBytes;
        if (!fitsIntoFirstRead && header.WindowBytes > WindowBytesMax)
            return Invalid;

        if (!TrySkipBlocks(ref source, header.WindowBytes, header.IsSingleSegment, out var bound))
            return Invalid;
        if (header.HasChecksum && !TrySkip(ref source, sizeof(uint)))
            return Invalid;

        return (long)(header.HasContentSize ? Math.Min(bound, header.ContentSize) : bound);
    }

    /// <summary>
    /// Consumes a frame header: a flags byte, then the window descriptor, the dictionary ID and the content size. The
    /// flags give the length of each field. An absent field is read as 0 bytes, which yields 0.
    /// </summary>
    private static bool TryReadFrameHeader(ref ReadOnlySpan<byte> source, out FrameHeader header)
    {
        header = default;
        if (!TryReadLittleEndian(ref source, bytes: 1, out var flags))
            return false;
        header.IsSingleSegment = (flags & SingleSegmentFlag) != 0;
        header.HasChecksum = (flags & ChecksumFlag) != 0;

        var windowDescriptorBytes = header.IsSingleSegment ? 0 : 1;
        if (!TryReadLittleEndian(ref source, windowDescriptorBytes, out var windowDescriptor))
            return false;

        // The two lowest flag bits select a dictionary ID of 0, 1, 2 or 4 bytes.
        var dictionaryIdFlag = (int)(flags & 3);
        var dictionaryIdBytes = dictionaryIdFlag == 3 ? 4 : dictionaryIdFlag;
        if (!TryReadLittleEndian(ref source, dictionaryIdBytes, out _))
            return false;

        // The two highest flag bits select a content size of 1, 2, 4 or 8 bytes. Only a single-segment frame has the
        // 1-byte form; in other frames, that value means that there is no content size.
        var contentSizeFlag = (int)(flags >> 6);
        header.HasContentSize = contentSizeFlag != 0 || header.IsSingleSegment;
        var contentSizeBytes = header.HasContentSize ? 1 << contentSizeFlag : 0;
        if (!TryReadLittleEndian(ref source, contentSizeBytes, out header.ContentSize))
            return false;

        // A 2-byte content size is stored minus 256.
        if (contentSizeBytes == 2)
            header.ContentSize += 256;

        // The window size is 2^(10 + exponent) * (1 + mantissa / 8), which is (8 + mantissa) * 2^(7 + exponent).
        var exponent = (int)(windowDescriptor >> 3);
        var mantissa = windowDescriptor & 7;
        header.WindowBytes = header.IsSingleSegment ? header.ContentSize : (8 + mantissa) << (7 + exponent);
        return true;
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
            if (!TryReadLittleEndian(ref source, bytes: 3, out var blockHeader))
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

    private struct FrameHeader
    {
        public ulong WindowBytes;
        public ulong ContentSize;
        public bool HasContentSize;
        public bool IsSingleSegment;
        public bool HasChecksum;
    }
}
