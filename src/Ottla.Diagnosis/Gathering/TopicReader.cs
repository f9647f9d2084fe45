using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// Reads topic configs and log samples into the snapshot of a diagnosis (`ottla doctor`). A log sample describes a
/// topic's largest partition: its oldest and newest timestamp and, if it is compacted, how many of its first records
/// share a key. That shows whether retention and compaction work.
/// </summary>
/// <remarks>The brokers' log directories, offsets and reports of client errors must have been read.</remarks>
internal sealed class TopicReader(ReadScope scope)
{
    /// <summary>
    /// Retention and compaction matter most for the largest topics, and sampling a log reads the disk.
    /// </summary>
    private const int LargestTopicsMax = 1_000;

    private const int TopicsPerRequest = 1_000;
    private const int CompactedSamplesMax = 20;

    /// <summary>
    /// ListOffsets finds the first record for this timestamp. Unlike EARLIEST (-2), it also returns the record's
    /// timestamp.
    /// </summary>
    private const long FirstRecordTimestamp = 0;

    private static readonly string[] _configNames =
    [
        .. TopicPolicyInput.ConfigNames.Union([
            ImportState.OwnerName,
            "cleanup.policy",
            "delete.retention.ms",
            "max.compaction.lag.ms",
            "max.message.bytes",
            "message.timestamp.after.max.ms",
            "message.timestamp.before.max.ms",
            "min.cleanable.dirty.ratio",
            "min.compaction.lag.ms",
            "min.insync.replicas",
            "remote.storage.enable",
            "retention.bytes",
            "retention.ms",
            "segment.bytes",
            "segment.ms",
            "leader.replication.throttled.replicas",
            "follower.replication.throttled.replicas",
        ]),
    ];

    private ClusterSnapshot Cluster => scope.Cluster;

    /// <param name="recentSamples">The samples of a recent run, or null to read the logs again.</param>
    public async Task Read(IReadOnlyDictionary<string, LogSample>? recentSamples)
    {
        var largest = FindLargestPartitions();
        await scope.RunOptionalRead("the configs of topics", RequiredPermission.DescribeTopicConfigs, () =>
            ReadConfigs(largest)
        );
        if (recentSamples is null)
        {
            await scope.RunOptionalRead("retention and compaction", RequiredPermission.ReadTopics, () =>
                SampleLogs(largest)
            );
            return;
        }

        foreach (var (topic, sample) in recentSamples)
            Cluster.LogSamples[topic] = sample;
    }

    /// <summary>Returns the largest partition of each of the largest topics.</summary>
    private List<TopicPartition> FindLargestPartitions()
    {
        var nonEmpty = Cluster
            .Offsets.Partitions.Where(entry => entry.Value.Count > 0 && !ClusterSnapshot.IsInternal(entry.Key.Topic))
            .Select(entry => entry.Key);

        // A topic that the user asked about comes first, whatever its size.
        var ranked = nonEmpty
            .OrderByDescending(partition => partition.Topic == Cluster.Options.Topic)
            .ThenByDescending(Cluster.SizeOf);
        return [.. ranked.DistinctBy(partition => partition.Topic).Take(LargestTopicsMax)];
    }

    /// <summary>
    /// Selects all topics if they fit into one request, or if the brokers have a topic policy against which each must
    /// be checked. Otherwise selects only those that a finding may be about.
    /// </summary>
    private IEnumerable<string> TopicsWhoseConfigsAreNeeded(List<TopicPartition> largest)
    {
        var hasTopicPolicy = TopicRules.Names.Any(name => !string.IsNullOrWhiteSpace(Cluster.BrokerConfigs.Text(name)));
        if (hasTopicPolicy || Cluster.Topics.Count <= TopicsPerRequest)
            return Cluster.Topics.Select(topic => topic.Name);

        HashSet<string?> topicsOfInterest =
        [
            Cluster.Options.Topic,
            .. largest.Select(partition => partition.Topic),
            .. Cluster.Offsets.FailedPartitions.Select(partition => partition.Topic),
            .. Cluster.Incidents.Select(incident => incident.Cause.Resource),
        ];
        return Cluster
            .Topics.Where(topic => topicsOfInterest.Contains(topic.Name) || topic.Partitions.Any(IsUnderReplicated))
            .Select(topic => topic.Name);
    }

    private async Task ReadConfigs(List<TopicPartition> largest)
    {
        foreach (var chunk in TopicsWhoseConfigsAreNeeded(largest).Chunk(TopicsPerRequest))
        {
            var allowed = await new TopicPermissions(scope).FilterAuthorized(
                chunk,
                AclOperation.DescribeConfigs,
                "the configs"
            );
            if (allowed.Count == 0)
                continue;
            var resources = allowed.Select(name => new ConfigResource(ConfigResourceType.Topic, name)).ToList();
            foreach (var described in await scope.Admin.DescribeConfigs(resources, _configNames, scope.Deadline))
            {
                var (name, error) = (described.Resource.Name, described.Error);
                if (error == ErrorCode.None)
                    Cluster.TopicConfigs[name] = new ConfigValues(described.Entries);
                else if (error != ErrorCode.UnknownTopicOrPartition)
                    scope.SkipCheck($"the configs of topic {name}", $"the broker returned {error.ProtocolName()}");
            }
        }
    }

    private static bool IsUnderReplicated(PartitionMetadata partition) =>
        partition.InSyncReplicas.Count < partition.Replicas.Count;

    private async Task SampleLogs(List<TopicPartition> largest)
    {
        // Tiered topics have other retention rules, and their oldest records are in remote storage.
        var knownUntiered = largest.FindAll(partition =>
            Cluster.ConfigsOf(partition.Topic) is { IsEmpty: false } configs
            && configs.Text("remote.storage.enable") != "true"
        );
        await Task.WhenAll(
            knownUntiered
                .GroupBy(partition => Cluster.LeaderOf(partition)!.Id)
                .Select(ofLeader => ReadTimestamps(ofLeader.Key, [.. ofLeader]))
        );

        var compacted = knownUntiered
            .Where(partition => Cluster.ConfigsOf(partition.Topic).HasCleanupPolicy("compact"))
            .Take(CompactedSamplesMax)
            .ToList();
        await SampleKeys(compacted);
    }

    /// <summary>Adds the record and key counts to the samples that <see cref="ReadTimestamps"/> has created.</summary>
    private async Task SampleKeys(List<TopicPartition> compacted)
    {
        var readable = await new TopicPermissions(scope).FilterAuthorized(
            compacted.Select(partition => partition.Topic),
            AclOperation.Read,
            "the compaction"
        );
        var reader = new RecordReader(scope);
        foreach (var partition in compacted.Where(partition => readable.Contains(partition.Topic)))
        {
            var (records, keys) = await reader.CountKeys(
                new Position(partition, Cluster.Offsets.RangeOf(partition)!.Start)
            );
            Cluster.LogSamples[partition.Topic] = Cluster.LogSamples[partition.Topic] with
            {
                SampledRecords = records,
                SampledKeys = keys,
            };
        }
    }

    private async Task ReadTimestamps(int leader, List<TopicPartition> partitions)
    {
        var offsets = new OffsetReader(scope, leader);
        var oldest = await offsets.ListOffsets(partitions, FirstRecordTimestamp);
        var newest = await offsets.ListOffsets(partitions, OffsetFinder.MaxTimestamp);
        foreach (var partition in partitions)
            Cluster.LogSamples[partition.Topic] = new LogSample(
                partition,
                TimestampOf(oldest.GetValueOrDefault(partition)),
                TimestampOf(newest.GetValueOrDefault(partition))
            );
    }

    /// <summary>
    /// Returns null if the broker found no timestamp (-1), or returned no result for the partition (the default, 0).
    /// </summary>
    private static long? TimestampOf(FoundOffset found) => found.TimestampMs > 0 ? found.TimestampMs : null;
}
