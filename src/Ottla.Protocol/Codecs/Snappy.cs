using System.Buffers;
using System.Buffers.Binary;
using Ottla.Protocol.Batches;

namespace Ottla.Protocol.Codecs;

/// <summary>
/// Snappy in the two framings that clients use: one raw block, and the stream of blocks that snappy-java writes
/// ("xerial").
/// </summary>
/// <remarks>
/// Writes the xerial framing, like Kafka's Java producer: a 16-byte header, then 32 KiB blocks, each prefixed with its
/// compressed length. Concatenated streams have more headers between blocks, which are skipped as in Java's reader.
/// </remarks>
internal sealed class Snappy : ICodec
{
    private const int BlockBytes = 32 << 10;
    private const int HeaderBytes = 16;
    private const int MalformedLength = -1;
    private const int NoMoreBlocks = -1;

    /// <summary>The stream's magic, then its version and the oldest compatible one, both 1.</summary>
    private static ReadOnlySpan<byte> Header =>
        [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1];

    private static ReadOnlySpan<byte> Magic => Header[..8];

    public CompressionType Type => CompressionType.Snappy;

    public string? UnavailableBecause => null;

    public CodecOutcome Compress(ReadOnlySpan<byte> source, IBufferWriter<byte> target, int level)
    {
        target.Write(Header);
        while (!source.IsEmpty)
        {
            var part = source[..Math.Min(BlockBytes, source.Length)];
            WriteBlock(part, target);
            source = source[part.Length..];
        }

        return CodecOutcome.Done;
    }

    public Compressor OpenCompressor(IBufferWriter<byte> target, int level)
    {
        target.Write(Header);
        return new SnappyCompressor(target);
    }

    /// <summary>Returns the sum of the blocks' declared decompressed lengths, or -1 if the data is malformed.</summary>
    public long DecompressedBytesMax(ReadOnlySpan<byte> source)
    {
        var rest = source;
        long total = 0;
        while (TryReadBlock(source, ref rest, out var block))
        {
            if (!SnappyBlock.TryReadLength(block, out var length, out _))
                return MalformedLength;
            total += length;
        }

        return rest.IsEmpty && !source.IsEmpty ? total : MalformedLength;
    }

    public CodecOutcome Decompress(ReadOnlySpan<byte> source, Span<byte> target, out int written)
    {
        written = 0;
        var rest = source;
        while (TryReadBlock(source, ref rest, out var block))
        {
            if (!SnappyBlock.TryReadLength(block, out var length, out var lengthPrefixBytes))
                return CodecOutcome.Malformed;
            if (!SnappyBlock.TryDecompress(block, lengthPrefixBytes, target.Slice(written, length)))
                return CodecOutcome.Malformed;
            written += length;
        }

        return rest.IsEmpty ? CodecOutcome.Done : CodecOutcome.Malformed;
    }

    public unsafe Decompressor Open(byte* source, int sourceBytes) => new SnappyDecompressor(source, sourceBytes);

    /// <summary>
    /// Consumes the next raw block from <paramref name="rest"/>. If this returns false and bytes remain, the data is
    /// malformed.
    /// </summary>
    private static bool TryReadBlock(
        ReadOnlySpan<byte> source,
        ref ReadOnlySpan<byte> rest,
        out ReadOnlySpan<byte> block
    )
    {
        block = default;
        // Without the xerial header, the whole input is one raw block.
        if (!source.StartsWith(Magic))
        {
            block = rest;
            rest = default;
            return !block.IsEmpty;
        }

        while (rest.StartsWith(Magic) && rest.Length >= HeaderBytes)
            rest = rest[HeaderBytes..];
        if (rest.Length < sizeof(int))
            return false;
        var length = BinaryPrimitives.ReadInt32BigEndian(rest);
        if (length <= 0 || length > rest.Length - sizeof(int))
            return false;
        block = rest.Slice(sizeof(int), length);
        rest = rest[(sizeof(int) + length)..];
        return true;
    }

    private static void WriteBlock(ReadOnlySpan<byte> part, IBufferWriter<byte> target)
    {
        var output = target.GetSpan(sizeof(int) + Snappier.Snappy.GetMaxCompressedLength(part.Length));
        var written = Snappier.Snappy.Compress(part, output[sizeof(int)..]);
        BinaryPrimitives.WriteInt32BigEndian(output, written);
        target.Advance(sizeof(int) + written);
    }

    private sealed class SnappyCompressor(IBufferWriter<byte> target) : BlockCompressor(BlockBytes)
    {
        private protected override void WriteBlock(ReadOnlySpan<byte> block) => Snappy.WriteBlock(block, target);

        private protected override void WriteEnd()
        {
            // The format has no end mark.
        }
    }

    private sealed unsafe class SnappyDecompressor(byte* source, int sourceBytes) : BlockDecompressor
    {
        private int _consumedBytes;

        private protected override int NextBlock(ref byte[] block)
        {
            var input = new ReadOnlySpan<byte>(source, sourceBytes);
            var rest = input[_consumedBytes..];
            if (!TryReadBlock(input, ref rest, out var compressed))
            {
                if (!rest.IsEmpty)
                    Fail(CodecOutcome.Malformed);
                return NoMoreBlocks;
            }

            _consumedBytes = sourceBytes - rest.Length;
            if (SnappyBlock.TryReadLength(compressed, out var length, out var lengthPrefixBytes))
            {
                RentOrRelease(ref block, length);
                if (SnappyBlock.TryDecompress(compressed, lengthPrefixBytes, block.AsSpan(0, length)))
                    return length;
            }

            Fail(CodecOutcome.Malformed);
            return NoMoreBlocks;
        }
    }
}
