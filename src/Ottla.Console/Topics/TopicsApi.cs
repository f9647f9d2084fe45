using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Configuration.Settings;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Topics;

/// <param name="Bytes">The size of the leaders' logs, or null if it is unavailable.</param>
/// <param name="Growth">Their growth in bytes per second, or null for the first sample.</param>
internal sealed record TopicRow(
    string Name,
    bool Internal,
    int Partitions,
    int Replicas,
    int OutOfSync,
    int Offline,
    long? Bytes,
    long? Growth
);

/// <param name="Start">The log start offset. Like <paramref name="End"/>, it is null without a leader.</param>
/// <param name="Elr">
/// The eligible leader replicas, which are outside the ISR but have all committed records (KIP-966). Null if they are
/// not reported.
/// </param>
/// <param name="Move">Null unless a reassignment is in progress.</param>
internal sealed record PartitionRow(
    int Index,
    int Leader,
    IReadOnlyList<int> Replicas,
    IReadOnlyList<int> Isr,
    IReadOnlyList<int>? Elr,
    long? Start,
    long? End,
    long? Bytes,
    MoveRow? Move
);

internal sealed record TopicResponse(string Name, string Id, bool Internal, PartitionRow[] Partitions, string? Mirror)
{
    /// <summary>The factor after any reassignment, during which a partition has its old and new replicas.</summary>
    public int ReplicationFactor =>
        Partitions is [var first, ..] ? first.Replicas.Count - (first.Move?.Removing.Count ?? 0) : 0;
}

/// <param name="Partitions">-1 uses the cluster's default, as it does for <paramref name="Replicas"/>.</param>
internal sealed record NewTopicRequest(
    string Name,
    int Partitions,
    short Replicas,
    Dictionary<string, string?>? Configs
);

internal sealed record GrowTopicRequest(string Name, int Partitions);

/// <summary>
/// Serves the web console's requests to list, describe, create, grow and delete topics. A method that changes a
/// topic returns the message to show to the user.
/// </summary>
internal sealed class TopicsApi(ConsoleCluster cluster, LogSizeMonitor logSizes, AddingReplicaReader addingReplicas)
{
    private readonly ReassignmentsApi _reassignments = new(cluster);

    public async Task<TopicRow[]> List(HttpRequest request, CancellationToken cancellation)
    {
        var metadata = await cluster.GetMetadata(cancellation).ConfigureAwait(false);
        var sizes = await logSizes.SizesByTopic(metadata, cancellation).ConfigureAwait(false);
        var growth = sizes is null ? null : logSizes.UpdateRates(sizes);
        var adding = await addingReplicas.Read(metadata, cancellation).ConfigureAwait(false);
        var topics = metadata.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal);
        var rows = topics.Select(topic =>
        {
            var partitions = topic.Partitions;
            var replicationFactor = partitions.Count == 0 ? 0 : partitions[0].Replicas.Count;
            var underReplicated = partitions.Count(partition => adding.BrokersOutOfSync(topic.Name, partition).Any());
            var offline = partitions.Count(partition => !partition.HasLeader);
            long? size = sizes is not null && sizes.TryGetValue(topic.Name, out var bytes) ? bytes : null;
            return new TopicRow(
                topic.Name,
                InternalTopic.Is(topic.Name, topic.IsInternal),
                partitions.Count,
                replicationFactor,
                underReplicated,
                offline,
                size,
                growth?.GetValueOrDefault(topic.Name)
            );
        });
        return [.. rows];
    }

    public async Task<TopicResponse> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var name = request.RequiredQueryText("name");
        var found = await cluster.Admin.DescribeTopics([name], cancellation: cancellation).ConfigureAwait(false);
        if (
            found is not [var described, ..]
            || described.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException
        )
            throw new RefusedException($"Topic {name} does not exist.");
        BrokerException.ThrowIf(described.Error);
        var partitionsByLeader = described
            .Partitions.Where(partition => partition.Leader >= 0)
            .ToLookup(partition => partition.Leader, partition => new TopicPartition(name, partition.Index));
        var readingStarts = cluster.ListOffsetsByLeader(
            partitionsByLeader,
            ListOffsetsTimestamp.Earliest,
            cancellation
        );
        var readingEnds = cluster.ListOffsetsByLeader(partitionsByLeader, ListOffsetsTimestamp.Latest, cancellation);
        var readingMirror = ReadMirrorName(name, cancellation);
        var sizes = await logSizes.SizesByPartition(partitionsByLeader).ConfigureAwait(false);
        var moves = await _reassignments.ListInProgress(name, cancellation).ConfigureAwait(false);
        var startOffsets = await readingStarts.ConfigureAwait(false);
        var endOffsets = await readingEnds.ConfigureAwait(false);

        var mirror = await readingMirror.ConfigureAwait(false);

        var rows = described
            .Partitions.OrderBy(partition => partition.Index)
            .Select(partition =>
            {
                var key = new TopicPartition(name, partition.Index);
                long? size = sizes is not null && sizes.TryGetValue(key, out var bytes) ? bytes : null;
                return new PartitionRow(
                    partition.Index,
                    partition.Leader,
                    partition.Replicas,
                    partition.InSyncReplicas,
                    partition.EligibleLeaders,
                    OffsetOrNull(startOffsets, key),
                    OffsetOrNull(endOffsets, key),
                    size,
                    moves.GetValueOrDefault(partition.Index)
                );
            });
        return new TopicResponse(
            name,
            described.Id.ToString(),
            InternalTopic.Is(name, described.IsInternal),
            [.. rows],
            mirror
        );
    }

    public async Task<string> Create(NewTopicRequest topic, CancellationToken cancellation)
    {
        var newTopic = new NewTopic(topic.Name)
        {
            Partitions = topic.Partitions,
            ReplicationFactor = topic.Replicas,
            Configs = (topic.Configs ?? []).ToDictionary(
                config => config.Key,
                config => ConfigUnits.ToPlain(config.Key, config.Value)
            ),
        };
        var results = await cluster.Admin.CreateTopics([newTopic], cancellation: cancellation).ConfigureAwait(false);
        foreach (var result in results)
            result.ThrowIfFailed();
        return $"Created topic {topic.Name}.";
    }

    public async Task<string> AddPartitions(GrowTopicRequest topic, CancellationToken cancellation)
    {
        var result = await cluster
            .Admin.CreatePartitions(topic.Name, topic.Partitions, assignment: null, cancellation)
            .ConfigureAwait(false);
        result.ThrowIfFailed();
        return $"Topic {topic.Name} now has {topic.Partitions} partitions. Keys may map to different partitions than before.";
    }

    public async Task<string> Delete(NameRequest topic, CancellationToken cancellation)
    {
        foreach (var result in await cluster.Admin.DeleteTopics([topic.Name], cancellation).ConfigureAwait(false))
            result.ThrowIfFailed();
        return topic.Name == InternalTopic.Schemas
            ? $"Deleted topic {topic.Name}, which stored the schemas of the schema registry."
            : $"Deleted topic {topic.Name}.";
    }

    /// <summary>
    /// Returns the name of the mirror that copies this topic from another cluster, or null. Such a topic has the config
    /// `ottla.import=mirror:NAME`.
    /// </summary>
    private async Task<string?> ReadMirrorName(string topic, CancellationToken cancellation)
    {
        var describing = cluster.Admin.DescribeConfigs(
            [new(ConfigResourceType.Topic, topic)],
            [ImportState.OwnerName],
            cancellation
        );
        var described = await cluster.AwaitOptionalData(describing).ConfigureAwait(false);
        var owner = described?.SelectMany(resource => resource.Entries).FirstOrDefault()?.Value;

        // ImportState is used only to parse the mirror's name from the config's value.
        return new ImportState(owner, IsSealed: false).Mirror;
    }

    private static long? OffsetOrNull(Dictionary<TopicPartition, Offset> offsets, TopicPartition partition) =>
        offsets.TryGetValue(partition, out var offset) ? offset.Value : null;
}
