using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Calls an <see cref="AdminClient"/> for one resource at a time, and throws the errors that it returns in results.
/// </summary>
internal sealed class KafkaAdmin(AdminClient admin) : IKafkaAdmin
{
    private const long LatestTimestamp = -1;
    private const long EarliestTimestamp = -2;
    private const int UseBrokerDefault = -1;

    public Task<ClusterMetadata> DescribeClusterAsync(CancellationToken cancellationToken = default) =>
        admin.DescribeCluster(cancellationToken);

    /// <exception cref="ArgumentException">The name is empty, or a number is out of range.</exception>
    public static NewTopic BuildNewTopic(
        string topic,
        int? partitions,
        int? replicationFactor,
        IReadOnlyDictionary<string, string>? config
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        // Null means the broker's default, so it is checked as a valid 1.
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(partitions ?? 1, nameof(partitions));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(replicationFactor ?? 1, nameof(replicationFactor));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            replicationFactor ?? 1,
            short.MaxValue,
            nameof(replicationFactor)
        );
        return new NewTopic(topic)
        {
            Partitions = partitions ?? UseBrokerDefault,
            ReplicationFactor = (short)(replicationFactor ?? UseBrokerDefault),
            Configs = config?.ToDictionary(entry => entry.Key, string? (entry) => entry.Value) ?? [],
        };
    }

    public async Task CreateTopicAsync(
        string topic,
        int? partitions = null,
        int? replicationFactor = null,
        IReadOnlyDictionary<string, string>? config = null,
        CancellationToken cancellationToken = default
    )
    {
        var newTopic = BuildNewTopic(topic, partitions, replicationFactor, config);
        var results = await admin
            .CreateTopics([newTopic], validateOnly: false, cancellationToken)
            .ConfigureAwait(false);
        ThrowOnError($"create topic {topic}", results);
    }

    public async Task DeleteTopicAsync(string topic, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ThrowOnError(
            $"delete topic {topic}",
            await admin.DeleteTopics([topic], cancellationToken).ConfigureAwait(false)
        );
    }

    public async Task<IReadOnlyList<string>> ListTopicsAsync(CancellationToken cancellationToken = default)
    {
        var topics = await admin.ListTopics(includeInternal: false, cancellationToken).ConfigureAwait(false);
        return [.. topics.Select(topic => topic.Name).Order(StringComparer.Ordinal)];
    }

    public async Task<TopicDescription> DescribeTopicAsync(string topic, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        var description = (
            await admin.DescribeTopics([topic], cancellation: cancellationToken).ConfigureAwait(false)
        ).Single();
        ThrowOnError($"describe topic {topic}", description.Error);
        return description;
    }

    public async Task CreatePartitionsAsync(string topic, int totalCount, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        var result = await admin
            .CreatePartitions(topic, totalCount, assignment: null, cancellationToken)
            .ConfigureAwait(false);
        ThrowOnError($"add partitions to topic {topic}", [result]);
    }

    public async Task<IReadOnlyDictionary<string, string?>> GetTopicConfigAsync(
        string topic,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        var config = (
            await admin
                .DescribeConfigs([new ConfigResource(ConfigResourceType.Topic, topic)], cancellationToken)
                .ConfigureAwait(false)
        ).Single();
        ThrowOnError($"describe the configs of topic {topic}", config.Error, config.Message);
        return config.Entries.ToDictionary(entry => entry.Name, entry => entry.Value);
    }

    public Task SetTopicConfigAsync(
        string topic,
        string name,
        string? value,
        CancellationToken cancellationToken = default
    ) => SetConfig(new ConfigResource(ConfigResourceType.Topic, topic), name, value, cancellationToken);

    public Task SetGroupConfigAsync(
        string groupId,
        string name,
        string? value,
        CancellationToken cancellationToken = default
    ) => SetConfig(new ConfigResource(ConfigResourceType.Group, groupId), name, value, cancellationToken);

    public async Task<KafkaWatermarks> GetWatermarksAsync(
        KafkaPartition partition,
        CancellationToken cancellationToken = default
    )
    {
        var low = await ListOffset(partition.ToProtocol(), EarliestTimestamp, cancellationToken).ConfigureAwait(false);
        var high = await ListOffset(partition.ToProtocol(), LatestTimestamp, cancellationToken).ConfigureAwait(false);
        return new KafkaWatermarks(low, high);
    }

    /// <summary>The offsets up to which a consumer with this isolation level can read now.</summary>
    public async Task<Dictionary<TopicPartition, Offset>> ListEndOffsets(
        IEnumerable<KafkaPartition> partitions,
        IsolationLevel isolation,
        CancellationToken cancellationToken
    )
    {
        var timestamps = partitions.ToDictionary(partition => partition.ToProtocol(), _ => LatestTimestamp);
        var ends = await admin.ListOffsets(timestamps, isolation, cancellationToken).ConfigureAwait(false);
        foreach (var (partition, found) in ends)
            ThrowOnError($"list the offsets of {partition}", found.Error);
        return ends.ToDictionary(end => end.Key, end => end.Value.Offset);
    }

    public async Task DeleteRecordsAsync(
        KafkaPartition partition,
        long beforeOffset,
        CancellationToken cancellationToken = default
    )
    {
        var offsets = KafkaPartition.ToProtocol(new Dictionary<KafkaPartition, long> { [partition] = beforeOffset });
        var results = await admin.DeleteRecords(offsets, cancellationToken).ConfigureAwait(false);
        var error = results.Single().Value.Error;
        // A DeleteRecords response has no error message, so look up whether the topic is protected from deletion.
        var message = await admin.ExplainProtection(partition.Topic, error, cancellationToken).ConfigureAwait(false);
        ThrowOnError($"delete records of {partition}", error, message);
    }

    public Task<IReadOnlyList<GroupListing>> ListGroupsAsync(CancellationToken cancellationToken = default) =>
        admin.Groups.List(states: [], types: [], cancellationToken);

    public Task<GroupDescription> DescribeGroupAsync(string groupId, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        return admin.Groups.Describe(groupId, cancellationToken);
    }

    public async Task DeleteGroupAsync(string groupId, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        var result = await admin.Groups.Delete(groupId, cancellationToken).ConfigureAwait(false);
        ThrowOnError($"delete group {groupId}", [result]);
    }

    public async Task<IReadOnlyDictionary<KafkaPartition, long>> GetCommittedOffsetsAsync(
        string groupId,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        var offsets = await admin.Groups.Offsets(groupId, cancellationToken).ConfigureAwait(false);
        return offsets.ToDictionary(entry => KafkaPartition.From(entry.Key), entry => entry.Value.Offset.Value);
    }

    public Task SetCommittedOffsetsAsync(
        string groupId,
        IReadOnlyDictionary<KafkaPartition, long> offsets,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        return admin.Groups.AlterOffsets(groupId, KafkaPartition.ToProtocol(offsets), cancellationToken);
    }

    private static void ThrowOnError(string action, IReadOnlyList<Result> results)
    {
        foreach (var result in results)
            ThrowOnError(action, result.Error, result.Message);
    }

    private static void ThrowOnError(string action, ErrorCode error, string? message = null)
    {
        if (error != ErrorCode.None)
            throw new BrokerException(
                error,
                $"Cannot {action} ({error.ProtocolName()}). {message ?? error.UsualMessage()}".TrimEnd()
            );
    }

    private async Task SetConfig(
        ConfigResource resource,
        string name,
        string? value,
        CancellationToken cancellationToken
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(resource.Name);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var change = new ConfigChange(name, value is null ? ConfigOperation.Delete : ConfigOperation.Set, value);
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>> { [resource] = [change] };
        var results = await admin.AlterConfigs(changes, validateOnly: false, cancellationToken).ConfigureAwait(false);
        ThrowOnError($"set {name} for {resource.Name}", results);
    }

    private async Task<long> ListOffset(TopicPartition partition, long timestamp, CancellationToken cancellationToken)
    {
        var timestamps = new Dictionary<TopicPartition, long> { [partition] = timestamp };
        var offsets = await admin.ListOffsets(timestamps, cancellation: cancellationToken).ConfigureAwait(false);
        var found = offsets[partition];
        ThrowOnError($"list the offsets of {partition}", found.Error);
        return found.Offset.Value;
    }
}
