using System.Buffers.Binary;
using System.Text;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Stores;
using static Ottla.Tiering.Tests.Samples;

namespace Ottla.Tiering.Tests;

public sealed class ObjectTests
{
    private const string Plain = """
        {"version":"1","chunkIndex":{"type":"fixed","originalChunkSize":64,"originalFileSize":100,"transformedChunkSize":64,"finalTransformedChunkSize":36},
        "segmentIndexes":{"offset":{"position":0,"size":8},"timestamp":{"position":8,"size":12},"producerSnapshot":{"position":20,"size":10},
        "leaderEpoch":{"position":30,"size":8},"transaction":null},"compression":false}
        """;

    [Fact]
    public void A_manifest_without_checksums_is_read()
    {
        var manifest = SegmentManifest.Parse(Encoding.UTF8.GetBytes(Plain), Segment(0, 10));
        Assert.Null(manifest.Blocks);
        Assert.Equal(
            [new(0, 8, null), new(8, 12, null), new(20, 10, null), new(30, 8, null), new IndexRange(0, 0, null)],
            manifest.Indexes
        );
    }

    [Theory]
    [InlineData("\"compression\":true", "was compressed (compression.enabled)")]
    [InlineData("\"compression\":false,\"encryption\":{\"aad\":\"AA==\"}", "was encrypted (encryption.enabled)")]
    [InlineData("\"compression\":", "is invalid")]
    public void A_transformed_segment_is_refused_by_name(string fields, string expected)
    {
        var json = Encoding.UTF8.GetBytes(Plain.Replace("\"compression\":false", fields));
        Assert.Contains(
            expected,
            Assert.Throws<RemoteStorageException>(() => SegmentManifest.Parse(json, Segment(0, 10))).Message
        );
    }

    [Fact]
    public void The_prefix_in_a_segments_custom_metadata_overrides_the_configured_one()
    {
        var segment = Segment(12, 20);
        var path = $"events-{Key.TopicId}/0/00000000000000000012-{segment.Id}.log";
        Assert.Equal("new/" + path, ObjectKeys.Of(segment, "new/").Log);

        // Two tagged fields: the remote size and the prefix.
        Assert.Equal(
            "old/" + path,
            ObjectKeys.Of(segment with { CustomMetadata = [2, 0, 1, 9, 1, 5, 5, .. "old/"u8] }, "new/").Log
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_flipped_bit_of_a_block_is_accepted(bool hasChecksum)
    {
        byte[] bytes = [.. Batch(10), .. Batch(12), .. Batch(14)];
        var segment = Segment(10, 16) with { Bytes = bytes.Length };
        var range = new BlockRange(
            0,
            bytes.Length,
            10,
            hasChecksum ? Crc32C.Append(BlockRange.ChecksumSeed(10), bytes) : null
        );
        Assert.True(SegmentBlocks.Validate(segment, range, bytes).IsFullyVerified);
        for (var bit = 0; bit < 8 * bytes.Length; bit++)
        {
            var damaged = bytes.ToArray();
            damaged[bit / 8] ^= (byte)(1 << bit % 8);
            Assert.Throws<RemoteStorageException>(() => SegmentBlocks.Validate(segment, range, damaged));
        }
    }

    [Fact]
    public void Gaps_from_earlier_compaction_need_a_second_read()
    {
        byte[] bytes = [.. Batch(10), .. Batch(15)];
        Assert.False(
            SegmentBlocks
                .Validate(Segment(10, 17) with { Bytes = bytes.Length }, new(0, bytes.Length, 10, null), bytes)
                .IsFullyVerified
        );
    }

    [Fact]
    public void Blocks_from_an_offset_index_cover_the_segment_and_exceed_the_target_only_for_one_large_batch()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var sizes = Enumerable
                .Range(0, random.Next(1, 40))
                .Select(_ => random.Next(61, random.Next(4) == 0 ? 6 << 20 : 1 << 20))
                .ToArray();
            var index = new byte[8 * (sizes.Length - 1)];
            for (var i = 1; i < sizes.Length; i++)
                BinaryPrimitives.WriteInt64BigEndian(index.AsSpan(8 * (i - 1)), (long)i << 32 | (uint)sizes[..i].Sum());
            var blocks = SegmentBlocks.SplitByOffsetIndex(Segment(0, sizes.Length) with { Bytes = sizes.Sum() }, index);
            Assert.Equal(sizes.Sum(), blocks.Sum(block => block.Length));
            Assert.All(blocks, block => Assert.Equal(sizes[..(int)block.Offset].Sum(), block.Position));
            Assert.All(blocks, block =>
                Assert.True(
                    block.Length <= BlockRange.TargetBytes || block.Length == sizes[block.Offset],
                    $"seed {seed}"
                )
            );
        }
    }
}
