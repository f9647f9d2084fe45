using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.TestSupport.Nodes;

/// <summary>A topic as one client sees it.</summary>
/// <param name="Id">Zero where the topic was not made by this client.</param>
internal sealed record Topic(string Name, Uuid Id);

/// <summary>Helpers for the topic, produce and fetch requests that most tests send.</summary>
internal static class TopicClient
{
    public static async Task<Topic> CreateTopic(
        this WireClient client,
        string name,
        int partitions = 1,
        params (string Name, string Value)[] configs
    )
    {
        var request = new CreateTopicsRequest();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = 1,
        };
        foreach (var (config, value) in configs)
            topic.Configs.Add(new() { Name = config, Value = value });
        request.Topics.Add(topic);
        var response = await client.Call<CreateTopicsResponse>(request, 7);
        var created = Assert.Single(response.Topics);
        Assert.Equal(ErrorCode.None, created.ErrorCode);
        return new Topic(name, created.TopicId);
    }

    public static async Task<Topic> CreateTopicOn(this WireClient client, string name, List<int> replicas)
    {
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = -1,
                    ReplicationFactor = -1,
                    Assignments = [new() { BrokerIds = replicas }],
                },
            ],
            TimeoutMs = 20_000,
        };
        return new(name, (await client.Call<CreateTopicsResponse>(request, 7)).Topics[0].TopicId);
    }

    public static async Task<MetadataResponse.MetadataResponsePartition> FirstPartitionOf(
        this WireClient client,
        string topic
    ) =>
        (await client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic }] }, 12))
            .Topics[0]
            .Partitions[0];

    public static async Task DeleteTopic(this WireClient client, Topic topic)
    {
        var response = await client.Call<DeleteTopicsResponse>(
            new DeleteTopicsRequest { Topics = [new() { Name = topic.Name }] },
            6
        );
        Assert.Equal(ErrorCode.None, Assert.Single(response.Responses).ErrorCode);
    }

    /// <summary>Deletes records of the first partition, and returns its new low watermark.</summary>
    public static async Task<long> DeleteRecords(this WireClient client, Topic topic, long upTo)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = 30_000,
            Topics = [new() { Name = topic.Name, Partitions = [new() { Offset = upTo }] }],
        };
        return (await client.Call<DeleteRecordsResponse>(request, 2)).Topics[0].Partitions[0].LowWatermark;
    }

    public static ProduceRequest ProduceTo(Topic topic, Records records, short acks = -1, int partition = 0) =>
        new()
        {
            Acks = acks,
            TimeoutMs = 30_000,
            TopicData =
            [
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    PartitionData = [new() { Index = partition, Records = records }],
                },
            ],
        };

    public static async Task<ProduceResponse.PartitionProduceResponse> Produce(
        this WireClient client,
        Topic topic,
        Records records,
        short acks = -1,
        int partition = 0,
        short version = 13
    )
    {
        var response = await client.Call<ProduceResponse>(ProduceTo(topic, records, acks, partition), version);
        var result = Assert.Single(Assert.Single(response.Responses).PartitionResponses);
        Assert.Equal(partition, result.Index);
        return result;
    }

    public static FetchRequest FetchOf(
        Topic topic,
        long offset,
        int partition = 0,
        int partitionBytesMax = 1 << 20,
        int bytesMax = 10 << 20,
        int waitMs = 0
    ) =>
        new()
        {
            MaxWaitMs = waitMs,
            MinBytes = 1,
            MaxBytes = bytesMax,
            Topics =
            [
                new()
                {
                    Topic = topic.Name,
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            PartitionMaxBytes = partitionBytesMax,
                        },
                    ],
                },
            ],
        };

    public static async Task<FetchResponse.PartitionData> Fetch(
        this WireClient client,
        Topic topic,
        long offset,
        int partition = 0,
        short version = 18
    )
    {
        var response = await client.Call<FetchResponse>(FetchOf(topic, offset, partition), version);
        return SinglePartition(response);
    }

    public static FetchResponse.PartitionData SinglePartition(FetchResponse response)
    {
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return Assert.Single(Assert.Single(response.Responses).Partitions);
    }

    public static async Task<string[]> Values(this WireClient client, Topic topic, long offset = 0, int partition = 0)
    {
        var result = await client.Fetch(topic, offset, partition);
        Assert.Equal(ErrorCode.None, result.ErrorCode);
        return Batch.Values(result.Records);
    }

    public static async Task SetConfig(this WireClient client, sbyte type, string resource, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = resource,
                    Configs =
                    [
                        new()
                        {
                            Name = name,
                            ConfigOperation = 0,
                            Value = value,
                        },
                    ],
                },
            ],
        };
        var response = await client.Call<IncrementalAlterConfigsResponse>(request, 1);
        Assert.Equal(ErrorCode.None, Assert.Single(response.Responses).ErrorCode);
    }

    /// <summary>Makes the broker advertise the telemetry APIs.</summary>
    public static Task SubscribeToClientMetrics(this WireClient client) => client.SetConfig(16, "all", "metrics", "*");
}
