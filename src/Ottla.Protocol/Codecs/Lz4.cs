using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using K4os.Compression.LZ4;
using Ottla.Protocol.Batches;

namespace Ottla.Protocol.Codecs;

/// <summary>The LZ4 frame format. Blocks use liblz4 if it is installed, otherwise K4os.Compression.LZ4.</summary>
/// <remarks>
/// <para>
/// A frame is a header, any number of blocks, and an end mark. Each block has a 4-byte length, data, and an optional
/// checksum. Blocks are "independent" if each can be decompressed without the earlier ones.
/// </para>
/// <para>
/// Writes what Kafka's Java producer writes: independent 64 KiB blocks, a header checksum only, and no content size.
/// Accepts only what Kafka's consumers can read, because they receive the batch unchanged: one frame of independent
/// blocks. Block checksums are verified; the content size, the content checksum and trailing bytes are ignored.
/// </para>
/// </remarks>
/// <param name="ignoreHeaderChecksum">
/// For messages of magic 0, whose header checksum was computed over too many bytes (KAFKA-3160).
/// </param>
/// <param name="managed">Use K4os even if liblz4 is installed.</param>
internal sealed class Lz4(bool ignoreHeaderChecksum = false, bool managed = false) : ICodec
{
    /// <summary>
    /// The default level. Kafka uses the fast compressor for this level and LZ4 HC for all others from 1 to 17.
    /// </summary>
    public const int LevelDefault = 9;

    private const uint FrameMagic = 0x184d2204;

    /// <summary>Marks a block that is stored uncompressed.</summary>
    private const uint UncompressedBlockFlag = 0x80000000;

    // The frame header is a 4-byte magic, a flags byte, a block descriptor byte (which holds the block size), an
    // optional content size, and a checksum byte.
    private const int FlagsPosition = 4;
    private const int BlockDescriptorPosition = 5;
    private const int ContentSizePosition = 6;
    private const int ContentSizeBytes = 8;

    // The bits of the frame header's flags byte. The unsupported ones are a reserved bit and the dictionary ID flag.
    private const int IndependentBlocksFlag = 0x20;
    private const int BlockChecksumFlag = 0x10;
    private const int ContentSizeFlag = 0x08;
    private const int ContentChecksumFlag = 0x04;
    private const int UnsupportedFlags = 0x03;

    private const int ReservedBlockDescriptorBits = 0x8f;

    private const int BlockBytes = 64 << 10;
    private const int MalformedLength = -1;
    private const int NoMoreBlocks = -1;

    private readonly bool _usesNativeLibrary = !managed && Lz4Library.IsAvailable;

    /// <summary>
    /// The frame header: the 4-byte magic, the flags (0x60: version 1, independent blocks), the block descriptor (0x40:
    /// 64 KiB blocks), and the checksum of those last two bytes.
    /// </summary>
    private static ReadOnlySpan<byte> Header => [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];

    private static ReadOnlySpan<byte> EndMark => [0, 0, 0, 0];

    public CompressionType Type => CompressionType.Lz4;

    public string? UnavailableBecause => null;

    public CodecOutcome Compress(ReadOnlySpan<byte> source, IBufferWriter<byte> target, int level)
    {
        target.Write(Header);
        while (!source.IsEmpty)
        {
            var part = source[..Math.Min(BlockBytes, source.Length)];
            WriteBlock(part, target, level);
            source = source[part.Length..];
        }

        target.Write(EndMark);
        return CodecOutcome.Done;
    }

    public long DecompressedBytesMax(ReadOnlySpan<byte> source)
    {
        if (!TryReadHeader(source, out var frame))
            return MalformedLength;
        long total = 0;
        while (TryReadBlock(source, ref frame, out var block, out var isUncompressed))
            total += isUncompressed ? block.Length : frame.BlockBytesMax;
        return frame.HasValidEnd ? total : MalformedLength;
    }

    public CodecOutcome Decompress(ReadOnlySpan<byte> source, Span<byte> target, out int written)
    {
        written = 0;
        if (!TryReadHeader(source, out var frame))
            return CodecOutcome.Malformed;
        while (TryReadBlock(source, ref frame, out var block, out var isUncompressed))
        {
            var output = target.Slice(written, Math.Min(frame.BlockBytesMax, target.Length - written));
            var length = DecompressBlock(block, isUncompressed, output);
            if (length < 0)
                return CodecOutcome.Malformed;
            written += length;
        }

        return frame.HasValidEnd ? CodecOutcome.Done : CodecOutcome.Malformed;
    }

    public unsafe Decompressor Open(byte* source, int sourceBytes) => new Lz4Decompressor(this, source, sourceBytes);

    public Compressor OpenCompressor(IBufferWriter<byte> target, int level)
    {
        target.Write(Header);
        return new Lz4Compressor(this, target, level);
    }

    private void WriteBlock(ReadOnlySpan<byte> part, IBufferWriter<byte> target, int level)
    {
        var output = target.GetSpan(sizeof(uint) + LZ4Codec.MaximumOutputSize(part.Length));
        var written = CompressBlock(part, output[sizeof(uint)..], level);
        var blockHeader = (uint)written;
        // Store the block uncompressed if compression failed or saved nothing.
        if (written <= 0 || written >= part.Length)
        {
            part.CopyTo(output[sizeof(uint)..]);
            written = part.Length;
            blockHeader = UncompressedBlockFlag | (uint)written;
        }

        BinaryPrimitives.WriteUInt32LittleEndian(output, blockHeader);
        target.Advance(sizeof(uint) + written);
    }

    private int CompressBlock(ReadOnlySpan<byte> source, Span<byte> target, int level)
    {
        if (!_usesNativeLibrary)
            return LZ4Codec.Encode(source, target);
        return level == LevelDefault
            ? Lz4Library.Compress(source, target)
            : Lz4Library.CompressHigh(source, target, Math.Clamp(level, 1, 17));
    }

    /// <summary>
    /// Decompresses or copies a block. Returns the number of bytes written, or a negative number if the block is
    /// malformed.
    /// </summary>
    private int DecompressBlock(ReadOnlySpan<byte> block, bool isUncompressed, Span<byte> target)
    {
        if (!isUncompressed)
            return _usesNativeLibrary
                ? Lz4Library.Decompress(block, target)
                : ManagedLz4Block.Decompress(block, target);
        if (block.Length > target.Length)
            return MalformedLength;
        block.CopyTo(target);
        return block.Length;
    }

    private bool TryReadHeader(ReadOnlySpan<byte> source, out Frame frame)
    {
        frame = default;
        if (source.Length < Header.Length || BinaryPrimitives.ReadUInt32LittleEndian(source) != FrameMagic)
            return false;
        int flags = source[FlagsPosition];
        int blockDescriptor = source[BlockDescriptorPosition];
        var isVersion1 = flags >> 6 == 1;
        var isIndependent = (flags & IndependentBlocksFlag) != 0;
        var hasContentSize = (flags & ContentSizeFlag) != 0;
        var hasUnsupportedBits =
            (flags & UnsupportedFlags) != 0 || (blockDescriptor & ReservedBlockDescriptorBits) != 0;

        // The IDs 4 to 7 stand for 64 KiB, 256 KiB, 1 MiB and 4 MiB.
        var blockSizeId = blockDescriptor >> 4;
        if (!isVersion1 || !isIndependent || hasUnsupportedBits || blockSizeId < 4)
            return false;

        var checksumAt = hasContentSize ? ContentSizePosition + ContentSizeBytes : ContentSizePosition;
        if (source.Length <= checksumAt)
            return false;
        if (!ignoreHeaderChecksum)
        {
            // The checksum is the second byte of a hash of everything between the magic and the checksum.
            var descriptorHash = XxHash32.HashToUInt32(source[FlagsPosition..checksumAt]);
            if (source[checksumAt] != (byte)(descriptorHash >> 8))
                return false;
        }
        frame = new Frame
        {
            Position = checksumAt + 1,
            BlockBytesMax = 1 << (8 + 2 * blockSizeId),
            HasBlockChecksums = (flags & BlockChecksumFlag) != 0,
            HasContentChecksum = (flags & ContentChecksumFlag) != 0,
        };
        return true;
    }

    /// <summary>
    /// Reads the next block. Returns false on malformed data and at the end mark, which sets
    /// <see cref="Frame.HasValidEnd"/>.
    /// </summary>
    private static bool TryReadBlock(
        ReadOnlySpan<byte> source,
        ref Frame frame,
        out ReadOnlySpan<byte> block,
        out bool isUncompressed
    )
    {
        block = default;
        isUncompressed = false;
        var rest = source[frame.Position..];
        if (rest.Length < sizeof(uint))
            return false;

        // The block header's highest bit marks an uncompressed block, and its other bits are the length.
        var blockHeader = BinaryPrimitives.ReadUInt32LittleEndian(rest);
        var length = blockHeader & ~UncompressedBlockFlag;
        if (length == 0)
        {
            // This is the end mark. Kafka's reader accepts it with either value of the highest bit, and fails if a
            // declared content checksum does not follow it.
            const int endMarkAndChecksumBytes = 2 * sizeof(uint);
            frame.HasValidEnd = !frame.HasContentChecksum || rest.Length >= endMarkAndChecksumBytes;
            return false;
        }

        isUncompressed = (blockHeader & UncompressedBlockFlag) != 0;
        var checksumBytes = frame.HasBlockChecksums ? sizeof(uint) : 0;
        if (length > (uint)frame.BlockBytesMax || length + checksumBytes > rest.Length - sizeof(uint))
            return false;
        block = rest.Slice(sizeof(uint), (int)length);
        if (frame.HasBlockChecksums)
        {
            var storedChecksum = BinaryPrimitives.ReadUInt32LittleEndian(rest[(sizeof(uint) + (int)length)..]);
            if (storedChecksum != XxHash32.HashToUInt32(block))
                return false;
        }

        frame.Position += sizeof(uint) + (int)length + checksumBytes;
        return true;
    }

    /// <summary>The options from a frame's header, and the reader's position in the frame.</summary>
    private struct Frame
    {
        public int Position;
        public int BlockBytesMax;
        public bool HasBlockChecksums;
        public bool HasContentChecksum;
        public bool HasValidEnd;
    }

    private sealed class Lz4Compressor(Lz4 codec, IBufferWriter<byte> target, int level) : BlockCompressor(BlockBytes)
    {
        private protected override void WriteBlock(ReadOnlySpan<byte> block) => codec.WriteBlock(block, target, level);

        private protected override void WriteEnd() => target.Write(EndMark);
    }

    private sealed unsafe class Lz4Decompressor(Lz4 codec, byte* source, int sourceBytes) : BlockDecompressor
    {
        private Frame _frame;
        private bool _hasReadHeader;

        private protected override int NextBlock(ref byte[] block)
        {
            var input = new ReadOnlySpan<byte>(source, sourceBytes);
            if (!_hasReadHeader)
            {
                if (!codec.TryReadHeader(input, out _frame))
                    return FailAsMalformed();
                _hasReadHeader = true;
            }

            if (!TryReadBlock(input, ref _frame, out var compressed, out var isUncompressed))
                return _frame.HasValidEnd ? NoMoreBlocks : FailAsMalformed();

            RentOrRelease(ref block, _frame.BlockBytesMax);
            var length = codec.DecompressBlock(compressed, isUncompressed, block.AsSpan(0, _frame.BlockBytesMax));
            return length >= 0 ? length : FailAsMalformed();
        }

        private int FailAsMalformed()
        {
            Fail(CodecOutcome.Malformed);
            return NoMoreBlocks;
        }
    }
}
