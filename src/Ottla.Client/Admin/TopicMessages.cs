using Ottla.Protocol.Messages;

namespace Ottla.Client.Admin;

/// <summary>Converts between the public topic types and protocol messages.</summary>
internal static class TopicMessages
{
    public static CreateTopicsRequest.CreatableTopic Of(NewTopic topic) =>
        new()
        {
            Name = topic.Name,
            // With an explicit assignment, the protocol requires -1 for the partition count and the replication factor.
            NumPartitions = topic.Assignment is null ? topic.Partitions : -1,
            ReplicationFactor = topic.Assignment is null ? topic.ReplicationFactor : (short)-1,
            Assignments =
            [
                .. (topic.Assignment ?? []).Select(
                    (brokers, i) =>
                        new CreateTopicsRequest.CreatableReplicaAssignment
                        {
                            PartitionIndex = i,
                            BrokerIds = [.. brokers],
                        }
                ),
            ],
            Configs =
            [
                .. topic.Configs.Select(c => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = c.Key,
                    Value = c.Value,
                }),
            ],
        };

    public static TopicDescription ToDescription(MetadataResponse.MetadataResponseTopic topic) =>
        new(
            topic.Name ?? "",
            topic.TopicId,
            topic.ErrorCode,
            topic.IsInternal,
            [
                .. topic
                    .Partitions.OrderBy(p => p.PartitionIndex)
                    .Select(p => new PartitionDescription(
                        p.PartitionIndex,
                        p.LeaderId,
                        p.ReplicaNodes,
                        p.IsrNodes,
                        EligibleLeaders: null,
                        LastKnownEligibleLeaders: null
                    )),
            ]
        );

    /// <summary>Merges one page of a topic's partitions with those from earlier pages.</summary>
    public static void Add(
        Dictionary<string, TopicDescription> described,
        DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic topic
    )
    {
        var name = topic.Name ?? "";
        var partitions = topic.Partitions.Select(p => new PartitionDescription(
            p.PartitionIndex,
            p.LeaderId,
            p.ReplicaNodes,
            p.IsrNodes,
            p.EligibleLeaderReplicas ?? [],
            p.LastKnownElr ?? []
        ));
        if (described.TryGetValue(name, out var earlier))
            described[name] = earlier with { Partitions = [.. earlier.Partitions, .. partitions] };
        else
            described[name] = new TopicDescription(
                name,
                topic.TopicId,
                topic.ErrorCode,
                topic.IsInternal,
                [.. partitions]
            );
    }
}
