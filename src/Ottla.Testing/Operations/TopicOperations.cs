using Ottla.Client.Admin;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using HelperCall = Ottla.Testing.ClusterHealth.HelperCall;

namespace Ottla.Testing;

/// <summary>
/// Creates topics and moves their leaders. Each operation ends when all reachable brokers serve its result.
/// </summary>
/// <remarks>
/// A broker is reachable unless the test has stopped it, frozen it or cut it off from the controller.
/// A <see cref="HelperCall"/> carries the timeout of one call from a test. Its <c>Until</c> and the cluster's
/// <c>WaitForMetadata</c> repeat a condition, which returns null when it is met, and otherwise a description of the
/// state for the timeout message.
/// </remarks>
internal sealed class TopicOperations(EmbeddedCluster cluster, HelperClients clients)
{
    /// <summary>The newest metadata of a reachable broker.</summary>
    public async Task<MetadataImage> NewestImage(HelperCall call)
    {
        MetadataImage? image = null;
        await call.Until(() =>
            {
                image = cluster
                    .ReachableBrokers.Select(broker => broker.Server.Image)
                    .MaxBy(candidate => candidate.Provenance);
                return image is null ? cluster.DescribeNodes() : null;
            })
            .ConfigureAwait(false);
        return image!;
    }

    /// <exception cref="EmbeddedKafkaException">The topic does not exist.</exception>
    public async Task<TopicImage> RequireTopic(HelperCall call, string topic)
    {
        var topics = (await NewestImage(call).ConfigureAwait(false)).Topics;
        return topics.Find(topic)
            ?? throw new EmbeddedKafkaException($"Topic {topic} does not exist. {Describe(topics)}.");
    }

    public static string Describe(TopicsImage topics) =>
        $"The topics are [{string.Join(", ", topics.ByName.Keys.Order(StringComparer.Ordinal))}]";

    public async Task Create(HelperCall call, NewTopic topic, bool mayExist)
    {
        call.DescribeLastState = cluster.DescribeNodes;
        var results = await clients.Admin.CreateTopics([topic], validateOnly: false, call.Token).ConfigureAwait(false);
        var result = results[0];
        if (!mayExist || result.Error != ErrorCode.TopicAlreadyExists)
            result.ThrowIfFailed();
        await cluster
            .WaitForMetadata(call, image => image.Topics.Find(topic.Name) is null ? "the topic is unknown" : null)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Creates a missing topic with the brokers' defaults, which is faster than waiting for automatic creation.
    /// </summary>
    public async Task CreateIfMissing(HelperCall call, string topic)
    {
        if ((await NewestImage(call).ConfigureAwait(false)).Topics.Find(topic) is null)
            await Create(call, new NewTopic(topic), mayExist: true).ConfigureAwait(false);
    }

    /// <summary>Waits for a leader that is reachable, and that all reachable brokers agree on.</summary>
    public async Task<int> WaitForLeader(HelperCall call, TopicPartition partition)
    {
        // This throws if the partition does not exist.
        await RequirePartition(call, partition).ConfigureAwait(false);
        var leader = -1;
        await call.Until(() =>
            {
                // The leader as each reachable broker sees it, by the ID of that broker. -1 means no leader.
                var leaderSeenByBroker = cluster.ReachableBrokers.ToDictionary(
                    broker => broker.Id,
                    broker => broker.Server.Image.Topics.Find(partition)?.Leader ?? -1
                );
                leader = leaderSeenByBroker.Values.FirstOrDefault(-1);
                var isLeaderReachable = leaderSeenByBroker.ContainsKey(leader);
                var isAgreed = isLeaderReachable && leaderSeenByBroker.Values.All(other => other == leader);
                return isAgreed ? null : $"the leader is {leader}, and {cluster.DescribeNodes()}";
            })
            .ConfigureAwait(false);
        return leader;
    }

    /// <summary>
    /// Makes a broker the preferred replica and elects it. If it is not a replica yet, it replaces the first one.
    /// </summary>
    public async Task MoveLeader(HelperCall call, TopicPartition partition, int brokerId)
    {
        var replicas = (await RequirePartition(call, partition).ConfigureAwait(false)).Replicas;
        var otherReplicas = replicas.Contains(brokerId) ? replicas.Where(id => id != brokerId) : replicas.Skip(1);
        int[] target = [brokerId, .. otherReplicas];
        var move = new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = target };
        var reassigned = await clients
            .Admin.Replicas.Reassign(move, mayChangeFactor: true, call.Token)
            .ConfigureAwait(false);
        reassigned[partition].ThrowIfFailed();
        bool IsReassigned(PartitionRegistration state) =>
            state.Replicas.SequenceEqual(target) && state.Isr.Contains(brokerId);
        await WaitForPartitionState(call, partition, IsReassigned).ConfigureAwait(false);

        var elected = await clients
            .Admin.Replicas.ElectLeaders(ElectionType.Preferred, [partition], call.Token)
            .ConfigureAwait(false);
        if (elected.TryGetValue(partition, out var result) && result.Error != ErrorCode.ElectionNotNeeded)
            result.ThrowIfFailed();
        await WaitForPartitionState(call, partition, state => state.Leader == brokerId).ConfigureAwait(false);
    }

    public Task WaitForReplication(HelperCall call) =>
        cluster.WaitForMetadata(call, image => DescribeUnhealthyPartitions(image).FirstOrDefault());

    private static IEnumerable<string> DescribeUnhealthyPartitions(MetadataImage image) =>
        from topic in image.Topics.ByName.Values
        from number in Enumerable.Range(0, topic.PartitionCount)
        let state = topic.Partition(number)!
        where !state.HasLeader || state.Isr.Length < state.Replicas.Length
        select $"{topic.Name}-{number} has {Describe(state)}";

    private static string Describe(PartitionRegistration state) =>
        $"leader {state.Leader}, replicas [{string.Join(", ", state.Replicas)}] and in-sync replicas [{string.Join(", ", state.Isr)}]";

    private async Task<PartitionRegistration> RequirePartition(HelperCall call, TopicPartition partition)
    {
        var topic = await RequireTopic(call, partition.Topic).ConfigureAwait(false);
        return topic.Partition(partition.Partition)
            ?? throw new EmbeddedKafkaException(
                $"Topic {topic.Name} has no partition {partition.Partition}; it has {topic.PartitionCount}."
            );
    }

    private Task WaitForPartitionState(
        HelperCall call,
        TopicPartition partition,
        Func<PartitionRegistration, bool> condition
    )
    {
        return cluster.WaitForMetadata(call, DescribeIfUnmet);

        string? DescribeIfUnmet(MetadataImage image)
        {
            if (image.Topics.Find(partition) is not { } state)
                return "the partition is unknown";
            return condition(state) ? null : $"the partition has {Describe(state)}";
        }
    }
}
