using System.Buffers;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using SnappyLibrary = IronSnappy.Snappy;

namespace Ottla.Protocol.Tests.Codecs;

public sealed class SnappyTests
{
    private static readonly byte[] s_text =
    [
        .. Enumerable.Range(0, 9000).SelectMany(i => System.Text.Encoding.ASCII.GetBytes($"{i * i % 977} ")),
    ];

    [Fact]
    public void A_raw_block_of_another_library_is_read()
    {
        foreach (
            var sample in (byte[][])
                [
                    [1],
                    s_text[..50],
                    s_text,
                    CodecTests.Random(70_000),
                ]
        )
            CodecTests.AssertDecompressesTo(CodecTests.Named("snappy"), SnappyLibrary.Encode(sample), sample);
    }

    [Fact]
    public void Another_library_reads_our_blocks()
    {
        for (var length = 1; length < 32_768; length = length * 5 / 3 + 1)
        {
            foreach (var sample in (byte[][])[s_text[..length], CodecTests.Random(length), new byte[length]])
            {
                using var stream = new PooledBytes();
                new Protocol.Codecs.Snappy().Compress(sample, stream, level: 0);
                // Skip the stream header and the length of its only block.
                Assert.Equal(sample, SnappyLibrary.Decode(stream.Written[20..]));
            }
        }
    }

    [Theory]
    [InlineData(0x00)]
    [InlineData(0x01)]
    [InlineData(0xf0)]
    public void A_block_that_ends_in_an_incomplete_element_is_refused(byte tag)
    {
        var block = SnappyLibrary.Encode(s_text.AsSpan(0, 600));
        Assert.Equal(CodecOutcome.Done, new Protocol.Codecs.Snappy().Decompress(block, new byte[600], out _));
        Assert.Equal(
            CodecOutcome.Malformed,
            new Protocol.Codecs.Snappy().Decompress([.. block, tag], new byte[600], out _)
        );
    }

    [Fact]
    public void Concatenated_streams_are_read_as_one()
    {
        using var first = CodecTests.Compressed(CodecTests.Named("snappy"), s_text, 0);
        using var second = CodecTests.Compressed(CodecTests.Named("snappy"), "and more"u8, 0);
        CodecTests.AssertDecompressesTo(
            CodecTests.Named("snappy"),
            [.. first.Written, .. second.Written],
            [.. s_text, .. "and more"u8]
        );
    }

    [Fact]
    public void An_impossible_declared_length_is_rejected_without_allocating_it()
    {
        byte[] claim = [0xff, 0xff, 0xff, 0xff, 0x07, 0, 1];
        Assert.Equal(-1, CodecTests.Named("snappy").DecompressedBytesMax(claim));
        var before = GC.GetAllocatedBytesForCurrentThread();
        var outcome = Codec.Decompress(CompressionType.Snappy, claim, new ArrayBufferWriter<byte>(), int.MaxValue);
        Assert.Equal(CodecOutcome.Malformed, outcome);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000 + Allocations.ErrorBytesMax);
    }
}
