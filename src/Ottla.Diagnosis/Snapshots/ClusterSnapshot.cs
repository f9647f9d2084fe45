using System.Collections.Concurrent;
using System.Text.Json;
using Ottla.Balancing.Admin;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.ClusterCopy.Mirroring.Model;
using Ottla.Configuration.Changes;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.History;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime;

namespace Ottla.Diagnosis.Snapshots;

/// <summary>Something that could not be checked, and why.</summary>
/// <param name="IsFailure">
/// Whether a request about the cluster's own health has failed, and was not just denied.
/// </param>
public sealed record SkippedCheck(string CheckName, string Reason, bool IsFailure = false)
{
    public const string GroupProgress = "the progress of groups";
    public const string ReplicaProgress = "the progress of replicas";

    /// <summary>Whether the reason is an operation that an operator has started, and no fault.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>Whether an exception comes from the cluster or the deadline, and not from a bug.</summary>
    public static bool IsFailedRead(Exception failure) =>
        failure is BrokerException or MalformedMessageException or JsonException or OperationCanceledException;

    /// <summary>The reason for a read that has failed.</summary>
    /// <param name="permission">The ACL that the read needs.</param>
    public static string ReasonFor(Exception failure, string permission) =>
        failure switch
        {
            BrokerException denied when denied.Code.IsDenial() => $"this user lacks {permission}",
            BrokerException { MissingFeature: { } feature } => $"it needs {feature.FirstRelease}",
            BrokerException { Code: ErrorCode.UnsupportedVersion } => "the brokers are too old to report it",
            OperationCanceledException => "the cluster did not respond in time",
            _ => $"a request failed: {failure.Message.TrimEnd('.')}",
        };
}

/// <param name="ClockSkewMs">By how much the leader's clock differs from this machine's, at least.</param>
internal sealed record QuorumSnapshot(QuorumDescription Description, long ClockSkewMs);

/// <summary>The transaction that holds back a partition's last stable offset.</summary>
/// <param name="AtCoordinator">Null if no coordinator lists it for this user.</param>
/// <param name="CoordinatorGap">Which coordinators could not be asked, or null.</param>
internal sealed record OpenTransaction(
    TopicPartition Partition,
    ProducerDescription Producer,
    TransactionDescription? AtCoordinator,
    string? CoordinatorGap = null
);

/// <summary>Facts about the largest partition of a topic, which show whether retention and compaction work.</summary>
/// <param name="SampledRecords">How many records at the start of a compacted log were read.</param>
/// <param name="SampledKeys">How many different keys those records have.</param>
internal sealed record LogSample(
    TopicPartition Partition,
    long? OldestTimestampMs,
    long? NewestTimestampMs,
    int SampledRecords = 0,
    int SampledKeys = 0
);

/// <summary>The keys in the newest records of a topic's partitions.</summary>
/// <param name="SplitKeys">How many of them are in more than one partition.</param>
internal sealed record KeySample(string Topic, int Keys, int SplitKeys);

/// <summary>
/// Everything that one run of `ottla doctor` has read from a cluster. The rules, which turn it into findings, send no
/// requests of their own.
/// </summary>
/// <remarks>
/// Several readers fill it concurrently. What they cannot read stays empty, and is listed in
/// <see cref="SkippedChecks"/>.
/// </remarks>
public sealed class ClusterSnapshot(DiagnosisOptions options, ClusterMetadata metadata, long nowMs)
{
    public DiagnosisOptions Options => options;

    /// <summary>Builds the command lines that findings suggest as remedies.</summary>
    public Commands Commands => options.Commands;

    public ClusterMetadata Metadata => metadata;

    /// <summary>The Unix time at which the run began.</summary>
    public long NowMs => nowMs;

    /// <summary>The brokers that the metadata lists, which excludes fenced ones.</summary>
    public SortedDictionary<int, BrokerSnapshot> Brokers { get; } = [];

    public IReadOnlyList<int> FencedBrokers { get; set; } = [];

    internal QuorumSnapshot? Quorum { get; set; }

    public IReadOnlyDictionary<TopicPartition, Reassignment> Reassignments { get; set; } =
        new Dictionary<TopicPartition, Reassignment>();

    /// <summary>The replicas that have joined the ISR, or have been removed, since the metadata was read.</summary>
    public HashSet<PlacedReplica> EndedCopies { get; } = [];

    /// <summary>The partitions with eligible leader replicas. Only topics that are getting replicas are read.</summary>
    public HashSet<TopicPartition> PartitionsWithElr { get; set; } = [];

    /// <summary>The status of each mirror, which replicates topics from another cluster.</summary>
    public IReadOnlyList<MirrorStatus> Mirrors { get; set; } = [];

    /// <summary>The mirrored topics whose groups get their offsets only when more records have been copied.</summary>
    public IReadOnlySet<string> TopicsAwaitingMirroredOffsets =>
        field ??= Mirrors
            .Where(mirror => mirror.IsCopyingBacklog())
            .SelectMany(mirror => mirror.Partitions, (_, partition) => partition.Topic)
            .ToHashSet();

    /// <summary>One report for each URL of Kafka Connect that the user or a broker has configured.</summary>
    public IReadOnlyList<ConnectReport> ConnectReports { get; set; } = [];

    /// <summary>True only if it is known that ACLs hide no topic from this user.</summary>
    public bool SeesAllTopics { get; set; }

    /// <summary>
    /// The coordinators' topics that are known not to exist, as opposed to being hidden from the user.
    /// </summary>
    public IReadOnlyList<string> MissingInternalTopics { get; set; } = [];

    public IReadOnlyList<LowReplicationFactor> InternalTopicsWithFewReplicas { get; set; } = [];

    public IReadOnlyList<Configuration.Effective.InternalTopicTarget> InternalTopicsWithLowMinIsr { get; set; } = [];

    /// <summary>Only the topics that a rule may need.</summary>
    internal SharedTable<string, ConfigValues> TopicConfigs { get; } = [];

    internal SharedTable<string, LogSample> LogSamples { get; } = [];

    public SharedTable<string, GroupSnapshot> Groups { get; } = [];

    /// <summary>By share group.</summary>
    public SharedTable<string, DeadLetterTopic> DeadLetterTopics { get; } = [];

    internal ConcurrentQueue<OpenTransaction> OpenTransactions { get; } = [];

    /// <summary>The latest reading of the partitions' offset ranges and the groups' committed offsets.</summary>
    public OffsetSample Offsets { get; set; } = new();

    /// <summary>The offsets of some seconds earlier; null if progress was not measured.</summary>
    public OffsetSample? EarlierOffsets { get; set; }

    /// <summary>The first record at or after each position at which a group lags, as far as it was looked up.</summary>
    internal SharedTable<Position, WaitingRecord> WaitingRecords { get; } = [];

    /// <summary>Only for the topic that the user asked about.</summary>
    internal KeySample? KeySample { get; set; }

    /// <summary>The last deletion of the topic that the user asked about, if the history has one.</summary>
    internal ChangeRow? TopicDeletion { get; set; }

    /// <summary>For some users that were denied a lookup, the operations that ACLs allow them on any topic.</summary>
    public SharedTable<string, AclOperation[]> TopicRightsOfDeniedUsers { get; } = [];

    public IReadOnlyList<ClientIncident> Incidents =>
        [.. Brokers.Values.SelectMany(broker => broker.Activity?.Incidents ?? [])];

    public ConcurrentQueue<SkippedCheck> SkippedChecks { get; } = [];

    /// <summary>The user's topics by name, followed by the internal ones.</summary>
    public IReadOnlyList<TopicMetadata> Topics =>
        field ??= [
            .. metadata
                .Topics.Values.OrderBy(topic => IsInternal(topic.Name))
                .ThenBy(topic => topic.Name, StringComparer.Ordinal),
        ];

    public IEnumerable<TopicMetadata> UserTopics => Topics.Where(topic => !IsInternal(topic.Name));

    public IEnumerable<(TopicPartition Name, PartitionMetadata State)> Partitions =>
        from topic in Topics
        from partition in topic.Partitions
        select (new TopicPartition(topic.Name, partition.Index), partition);

    /// <summary>One broker's configs, for the settings that all brokers should have in common.</summary>
    internal ConfigValues BrokerConfigs =>
        Brokers.Values.Select(broker => broker.Configs).FirstOrDefault(configs => !configs.IsEmpty, ConfigValues.Empty);

    /// <summary>Combines a list of all brokers' reports. Returns null unless every broker has reported it.</summary>
    public IEnumerable<T>? FromAllBrokers<T>(Func<ActivityReport, T[]?> listOf)
    {
        var lists = Brokers.Values.Select(broker => broker.Activity is { } report ? listOf(report) : null).ToList();
        return lists.Contains(null) ? null : lists.SelectMany(list => list!);
    }

    public static bool IsInternal(string topic) => InternalTopics.Names.Contains(topic);

    internal ConfigValues ConfigsOf(string topic) => TopicConfigs.GetValueOrDefault(topic, ConfigValues.Empty);

    /// <summary>Whether newer metadata shows that a topic of this snapshot has been deleted or recreated.</summary>
    public bool IsDeletedIn(ClusterMetadata newer, string topic)
    {
        if (!newer.Topics.TryGetValue(topic, out var current))
            return true;

        return current.Error == ErrorCode.None
            ? current.Id != metadata.Topics[topic].Id
            : current.Error == ErrorCode.UnknownTopicOrPartition;
    }

    /// <summary>How many in-sync replicas the partition needs, or null if its topic's configs are unknown.</summary>
    public int? MinIsrOf(string topic, PartitionMetadata partition) =>
        ConfigsOf(topic).Number(MinInsyncReplicas.Name) is { } configured
            ? MinIsrCapOf(topic, partition).Apply((int)configured)
            : null;

    public MinIsrCap MinIsrCapOf(string topic, PartitionMetadata partition)
    {
        var name = new TopicPartition(topic, partition.Index);
        var adding = Reassignments.TryGetValue(name, out var move) ? partition.Replicas.Count(move.Adding.Contains) : 0;
        return MinIsrCap.Of(partition.Replicas.Count, adding, mayHaveElr: PartitionsWithElr.Contains(name));
    }

    /// <summary>Where a group would continue in the subscribed partitions that no member is assigned.</summary>
    internal IEnumerable<Position> UnassignedPositionsOf(GroupSnapshot consumers)
    {
        var subscribed =
            from topic in consumers.Members.SelectMany(member => member.Topics).Distinct().Order(StringComparer.Ordinal)
            from partition in metadata.Topic(topic)?.Partitions ?? []
            select new TopicPartition(topic, partition.Index);
        var committed = Offsets.Groups.GetValueOrDefault(consumers.Id)?.Committed;
        return from partition in subscribed.Except(consumers.Members.SelectMany(member => member.Assignment))
            let start = Offsets.RangeOf(partition)?.Start ?? 0
            select new Position(partition, Math.Max(start, committed?.GetValueOrDefault(partition) ?? 0));
    }

    public BrokerSnapshot? LeaderOf(TopicPartition partition) =>
        metadata.Partition(partition) is { } state ? Brokers.GetValueOrDefault(state.Leader) : null;

    /// <summary>The size of the leader's replica; 0 if it is unknown.</summary>
    public long SizeOf(TopicPartition partition) => LeaderOf(partition)?.ReplicaBytes.GetValueOrDefault(partition) ?? 0;

    /// <summary>The rate between the two samples, or 0 if there is only one.</summary>
    public double ProducedPerSecond(TopicPartition partition)
    {
        var elapsedMs = Offsets.RangeOf(partition)?.AtMs - EarlierOffsets?.RangeOf(partition)?.AtMs;
        return (1000.0 * GrowthOf(partition) / elapsedMs) ?? 0;
    }

    /// <summary>How many records were appended between the two samples; null without an earlier one.</summary>
    public long? GrowthOf(TopicPartition partition) =>
        Offsets.RangeOf(partition)?.End - EarlierOffsets?.RangeOf(partition)?.End;
}
