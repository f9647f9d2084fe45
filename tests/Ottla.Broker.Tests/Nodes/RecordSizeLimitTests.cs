using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>`max.decompressed.message.bytes` limits one record. The sizes and errors are those of Kafka 4.4.</summary>
public sealed class RecordSizeLimitTests
{
    private const string Limit = "max.decompressed.message.bytes";
    private const sbyte TopicResource = 2;

    /// <summary>With the key of <see cref="Batch"/>, this value makes a record of exactly 1,000 bytes.</summary>
    private static readonly string _largest = new('x', 990);
    private static readonly BatchOptions _gzip = new() { Compression = CompressionType.Gzip };

    [Theory]
    [InlineData(CompressionType.Gzip, "producer")]
    [InlineData(CompressionType.Snappy, "gzip")]
    [InlineData(CompressionType.Lz4, "uncompressed")]
    public async Task Produce_limits_each_record_of_a_compressed_batch(CompressionType codec, string storedCodec)
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t", 1, (Limit, "1000"), ("compression.type", storedCodec));
        var options = new BatchOptions { Compression = codec };

        var many = await client.Produce(topic, Batch.Of(options, [.. Enumerable.Repeat(_largest, 50)]));
        var large = await client.Produce(topic, Batch.Of(options, "small", _largest + "x"));
        var uncompressed = await client.Produce(topic, Batch.OfBytes(5_000));

        Assert.Equal(
            (ErrorCode.None, ErrorCode.InvalidRecord, ErrorCode.None),
            (many.ErrorCode, large.ErrorCode, uncompressed.ErrorCode)
        );
    }

    [Fact]
    public async Task Schema_validation_does_not_decompress_a_batch_beyond_the_memory_for_one_batch()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t", 1, ("confluent.value.schema.validation", "true"));
        var batch = Batch.Of(_gzip, [.. Enumerable.Repeat(new string('x', 1 << 20), 65)]);

        var refused = await client.Produce(topic, batch);

        Assert.Equal(ErrorCode.InvalidRecord, refused.ErrorCode);
        Assert.Contains("Send smaller batches", refused.RecordErrors[0].BatchIndexErrorMessage);
    }

    [Fact]
    public async Task A_lookup_by_time_fails_only_if_it_reaches_a_record_above_the_limit()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        await client.Produce(topic, Batch.Of(_gzip, _largest, _largest, _largest + "x", "last"));
        await client.SetConfig(TopicResource, "t", Limit, "1000");

        await TestWait.Until(() => OffsetAt(Batch.TimestampMs + 3), found => found == (ErrorCode.InvalidRecord, -1));
        Assert.Equal((ErrorCode.InvalidRecord, -1), await OffsetAt(-3));
        Assert.Equal((ErrorCode.None, 1), await OffsetAt(Batch.TimestampMs + 1));

        async Task<(ErrorCode, long)> OffsetAt(long timestamp)
        {
            var request = new ListOffsetsRequest
            {
                ReplicaId = -1,
                Topics = [new() { Name = "t", Partitions = [new() { Timestamp = timestamp }] }],
            };
            var found = (await client.Call<ListOffsetsResponse>(request, 8)).Topics[0].Partitions[0];
            return (found.ErrorCode, found.Offset);
        }
    }

    [Fact]
    public async Task Compaction_stops_at_a_record_above_the_limit_until_the_limit_is_raised()
    {
        await using var node = await TestNode.Start(
            ("log.cleaner.backoff.ms", "20"),
            ("log.initial.task.delay.ms", "0")
        );
        using var client = await node.Connect();
        var topic = await client.CreateTopic(
            "t",
            1,
            ("internal.segment.bytes", "1024"),
            ("min.cleanable.dirty.ratio", "0")
        );
        await client.Produce(topic, Batch.Of(_gzip, _largest, _largest, "newest"));
        await client.Produce(topic, Batch.OfBytes(940));
        await client.SetConfig(TopicResource, "t", Limit, "999");
        await client.SetConfig(TopicResource, "t", "cleanup.policy", "compact");
        await TestWait.Until(node.Metrics, metrics =>
            metrics.Any(metric => metric.Key.Contains("uncleanable_partitions") && metric.Value == 1)
        );

        await client.SetConfig(TopicResource, "t", Limit, "1000");

        await TestWait.Until(() => client.Values(topic), values => values[0] == "newest");
    }
}
