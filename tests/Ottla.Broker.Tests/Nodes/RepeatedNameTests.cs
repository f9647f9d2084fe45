using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>A request that names the same thing twice gets one result for it, as from Kafka.</summary>
public sealed class RepeatedNameTests
{
    [Fact]
    public async Task Metadata_describes_the_topic_once()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        await client.CreateTopic("t");
        var request = new MetadataRequest { Topics = [new() { Name = "t" }, new() { Name = "t" }] };

        Assert.Single((await client.Call<MetadataResponse>(request, 1)).Topics);
    }

    [Fact]
    public async Task Fetch_reads_the_partition_once_from_its_last_offset()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t", partitions: 2);
        await client.Produce(topic, Batch.Of("first"));
        await client.Produce(topic, Batch.Of("second"));
        var request = TopicClient.FetchOf(topic, 0);
        request.Topics.AddRange(TopicClient.FetchOf(topic, 0, partition: 1).Topics);
        request.Topics.AddRange(TopicClient.FetchOf(topic, 1).Topics);

        var partitions = Assert.Single((await client.Call<FetchResponse>(request, 4)).Responses).Partitions;

        Assert.Equal([0, 1], partitions.Select(partition => partition.PartitionIndex));
        Assert.Equal(["second"], Batch.Values(partitions[0].Records));
    }

    [Fact]
    public async Task DeleteRecords_applies_only_the_last_offset()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        await client.Produce(topic, Batch.Of("a", "b", "c"));
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new() { Name = "t", Partitions = [new() { Offset = 3 }] },
                new() { Name = "t", Partitions = [new() { Offset = 1 }] },
            ],
        };

        var result = Assert.Single((await client.Call<DeleteRecordsResponse>(request, 2)).Topics);

        Assert.Equal(1, Assert.Single(result.Partitions).LowWatermark);
    }

    [Fact]
    public async Task DeleteTopics_keeps_a_topic_that_is_listed_by_name_and_by_ID()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        await client.Produce(topic, Batch.Of("kept"));
        var request = new DeleteTopicsRequest { Topics = [new() { TopicId = topic.Id }, new() { Name = "t" }] };

        var result = Assert.Single((await client.Call<DeleteTopicsResponse>(request, 6)).Responses);

        Assert.Equal(ErrorCode.InvalidRequest, result.ErrorCode);
        Assert.Equal(["kept"], await client.Values(topic));
    }
}
