using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

internal static class TopicRequests
{
    public const int TimeoutMs = 30_000;

    public static CreateTopicsRequest.CreatableTopic NewTopic(
        string name,
        int partitions = 1,
        short replicas = 1,
        params (string Name, string? Value)[] configs
    ) =>
        new()
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = replicas,
            Configs =
            [
                .. configs.Select(config => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = config.Name,
                    Value = config.Value,
                }),
            ],
        };

    /// <summary>A topic with one partition on these brokers.</summary>
    public static CreateTopicsRequest.CreatableTopic NewTopicOn(
        string name,
        List<int> brokers,
        params (string Name, string? Value)[] configs
    )
    {
        var topic = NewTopic(name, partitions: -1, replicas: -1, configs);
        topic.Assignments = [new() { BrokerIds = brokers }];
        return topic;
    }

    public static CreateTopicsRequest Create(params CreateTopicsRequest.CreatableTopic[] topics) =>
        new() { Topics = [.. topics], TimeoutMs = TimeoutMs };

    public static DeleteTopicsRequest Delete(params string[] names) =>
        new()
        {
            TopicNames = [.. names],
            Topics = [.. names.Select(name => new DeleteTopicsRequest.DeleteTopicState { Name = name })],
            TimeoutMs = TimeoutMs,
        };

    public static CreatePartitionsRequest Grow(string name, int count) =>
        new()
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    Count = count,
                    Assignments = null,
                },
            ],
            TimeoutMs = TimeoutMs,
        };

    /// <summary>Versions below 4 always allow automatic creation.</summary>
    public static MetadataRequest MetadataOf(params string[] names) =>
        new()
        {
            Topics = [.. names.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            AllowAutoTopicCreation = false,
            IncludeClusterAuthorizedOperations = true,
            IncludeTopicAuthorizedOperations = true,
        };

    public static DescribeTopicPartitionsRequest DescribePartitions(params string[] names) =>
        new() { Topics = [.. names.Select(name => new DescribeTopicPartitionsRequest.TopicRequest { Name = name })] };

    public static ElectLeadersRequest Elect(Topic topic, sbyte type = 0, int partition = 0) =>
        new() { ElectionType = type, TopicPartitions = [new() { Topic = topic.Name, Partitions = [partition] }] };

    /// <param name="replicas">Null cancels the reassignment.</param>
    public static AlterPartitionReassignmentsRequest Reassign(Topic topic, List<int>? replicas, int partition = 0) =>
        new()
        {
            Topics =
            [
                new() { Name = topic.Name, Partitions = [new() { PartitionIndex = partition, Replicas = replicas }] },
            ],
        };

    public static AlterReplicaLogDirsRequest MoveTo(string path, Topic topic, int partition = 0) =>
        new() { Dirs = [new() { Path = path, Topics = [new() { Name = topic.Name, Partitions = [partition] }] }] };

    public static DescribeLogDirsRequest LogDirs(Topic topic, int partition = 0) =>
        new() { Topics = [new() { Topic = topic.Name, Partitions = [partition] }] };

    /// <summary>Appends the list's elements to it again, and returns the request that has the list.</summary>
    public static TRequest Twice<TRequest, TElement>(this TRequest request, Func<TRequest, List<TElement>?> listOf)
    {
        var list = listOf(request)!;
        list.AddRange([.. list]);
        return request;
    }

    public static TRequest With<TRequest>(this TRequest request, Action<TRequest> change)
    {
        change(request);
        return request;
    }
}
