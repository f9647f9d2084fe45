using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Snapshots;
using Ottla.Network;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// Collects a snapshot: all the cluster state from which a diagnosis (`ottla doctor` or the web console) derives its
/// findings. One run at a time; its requests are concurrent, under one deadline.
/// </summary>
/// <remarks>
/// A run has two rounds. The first reads each broker independently, so that a frozen broker does not keep the others
/// from being read. The second reads what depends on those results, such as the records at which groups lag. Whatever
/// cannot be read in time is listed in the snapshot as a skipped check.
/// </remarks>
internal sealed class SnapshotGatherer(ClientOptions connection, NetworkPlatform platform, DiagnosisOptions options)
    : IDisposable
{
    /// <summary>
    /// Chosen so that the whole command, including process startup and the evaluation of the snapshot, takes less than
    /// 10 s, or 15 s for a large cluster.
    /// </summary>
    private const int DefaultTimeoutMs = 9_000;
    private const int LargeClusterTimeoutMs = 13_000;
    private const int LargeClusterPartitions = 20_000;

    /// <summary>The first round leaves this much time for the second, or a quarter of the user's limit.</summary>
    private const int SecondRoundMs = 2_000;

    /// <summary>How often repeated runs sample logs and metrics, which cost the brokers more than the rest.</summary>
    private const int ExpensiveReadIntervalMs = 30_000;

    private readonly AdminClient _admin = new(connection with { ClientId = ActivityRequest.ClientId }, platform);

    /// <summary>
    /// A request that waits for the controller blocks its connection, so such requests have their own client.
    /// </summary>
    private readonly AdminClient _controllerAdmin = new(
        connection with
        {
            ClientId = ActivityRequest.ClientId,
        },
        platform
    );

    private readonly RecentDenials _deniedGroups = new(platform.Time);
    private readonly RecentDenials _brokersWithoutActivity = new(platform.Time);

    /// <summary>
    /// The result of the previous run, whose expensive reads the next run can reuse. Null during the first run.
    /// </summary>
    private ClusterSnapshot? _previous;
    private long _lastExpensiveReadMs;

    private long NowMs => platform.Time.MonotonicMs();

    /// <param name="startedMs">The monotonic time from which the deadline counts.</param>
    /// <exception cref="BrokerException">No broker returned the cluster's metadata.</exception>
    public async Task<ClusterSnapshot> Gather(long startedMs, CancellationToken cancellation)
    {
        var client = _admin.Calls.Cluster;
        var timeLeftMs = (int)Math.Max(1, startedMs + (options.TimeoutMs ?? DefaultTimeoutMs) - NowMs);

        // A null topic list requests the metadata of all topics.
        var metadata = await client.Retry(
            "describeAll",
            timeLeftMs,
            token => client.Refresh(null, autoCreate: false, token),
            cancellation
        );
        var cluster = new ClusterSnapshot(options, metadata, platform.Time.GetUtcNow().ToUnixTimeMilliseconds());
        foreach (var node in metadata.Brokers.Values)
            cluster.Brokers[node.Id] = new BrokerSnapshot(node);

        var deadlineMs = DeadlineOf(cluster, startedMs);
        await ReadWithDeadline(
            deadlineMs - (options.TimeoutMs / 4 ?? SecondRoundMs),
            cluster,
            ReadFirstRound,
            cancellation
        );
        await ReadWithDeadline(deadlineMs, cluster, ReadSecondRound, cancellation);
        _previous = cluster;
        return cluster;
    }

    /// <summary>
    /// Waits until consumers have had time to commit, and reads all offsets again, so that the diagnosis can see which
    /// groups and replicas make progress. If the wait would pass the deadline, the check is skipped.
    /// </summary>
    public async Task SampleAgain(ClusterSnapshot cluster, long startedMs, CancellationToken cancellation)
    {
        var deadlineMs = DeadlineOf(cluster, startedMs);
        var dueMs = Math.Max(NowMs, cluster.Offsets.CompletedAtMs() + OffsetSample.IntervalMs);
        if (dueMs >= deadlineMs)
        {
            const string reason = "too little of --timeout was left";
            cluster.SkippedChecks.Enqueue(new SkippedCheck(SkippedCheck.GroupProgress, reason));
            if (cluster.Offsets.Copies.Count > 0)
                cluster.SkippedChecks.Enqueue(new SkippedCheck(SkippedCheck.ReplicaProgress, reason));
            return;
        }

        await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, dueMs - NowMs)), platform.Time, cancellation);
        await ReadWithDeadline(deadlineMs, cluster, ReadOffsetsAgain, cancellation);
    }

    /// <summary>
    /// Reads the timestamps that show whether the records of seemingly slow consumers wait ever longer.
    /// </summary>
    public async Task ReadWaitingTimeTrends(ClusterSnapshot cluster, long startedMs, CancellationToken cancellation)
    {
        if (cluster.EarlierOffsets is not null)
            await ReadWithDeadline(
                DeadlineOf(cluster, startedMs),
                cluster,
                scope => new LagReader(scope, previous: null).ReadWaitingTimeTrends(),
                cancellation
            );
    }

    public void Dispose()
    {
        _admin.Dispose();
        _controllerAdmin.Dispose();
    }

    private static long DeadlineOf(ClusterSnapshot cluster, long startedMs)
    {
        var isLarge = cluster.Topics.Sum(topic => topic.Partitions.Count) >= LargeClusterPartitions;
        return startedMs + (cluster.Options.TimeoutMs ?? (isLarge ? LargeClusterTimeoutMs : DefaultTimeoutMs));
    }

    private static ILookup<int, TopicPartition> PartitionsByLeader(ClusterSnapshot cluster) =>
        cluster.Partitions.ToLookup(partition => partition.State.Leader, partition => partition.Name);

    private async Task ReadWithDeadline(
        long deadlineMs,
        ClusterSnapshot cluster,
        Func<ReadScope, Task> read,
        CancellationToken cancellation
    )
    {
        using var timeout = new CancellationTokenSource(
            TimeSpan.FromMilliseconds(Math.Max(0, deadlineMs - NowMs)),
            platform.Time
        );
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        await read(new ReadScope(_admin, cluster, linked.Token));
        cancellation.ThrowIfCancellationRequested();
    }

    private Task ReadFirstRound(ReadScope scope)
    {
        var partitions = PartitionsByLeader(scope.Cluster);
        return Task.WhenAll([
            new ClusterReader(scope with { Admin = _controllerAdmin }).ReadFromController(),
            new ClusterReader(scope).ReadFencedBrokersAndHiddenTopics(),
            .. scope.Cluster.Brokers.Values.Select(broker => ReadBroker(scope, broker, partitions[broker.Id])),
        ]);
    }

    private async Task ReadBroker(ReadScope scope, BrokerSnapshot broker, IEnumerable<TopicPartition> ledPartitions)
    {
        var reader = new BrokerReader(scope, broker);
        await reader.Probe();
        if (!broker.IsReachable)
            return;

        // The requests that may wait for a hung disk come last, because they hold up the connection.
        await reader.ReadConfigs();
        var readingGroups = new GroupReader(scope, broker.Id, _deniedGroups).Read();
        await new OffsetReader(scope, broker.Id).ReadRanges(ledPartitions, scope.Cluster.Offsets);
        await Task.WhenAll(readingGroups, reader.ReadDirectories());
    }

    private async Task ReadSecondRound(ReadScope scope)
    {
        new ReplicaCopyReader(scope).Sample();

        // Reuse the previous run's log samples and slow directories while they are fresh. Null means that they are read
        // again.
        var reusableSnapshot = NowMs - _lastExpensiveReadMs < ExpensiveReadIntervalMs ? _previous : null;
        if (reusableSnapshot is null)
            _lastExpensiveReadMs = NowMs;

        var brokers = scope.Cluster.Brokers.Values.Where(broker => broker.IsReachable).ToList();
        var lag = new LagReader(scope, _previous);
        await Task.WhenAll([
            new ClusterReader(scope).ReadInternalTopicsMirrorsAndDeadLetters(),
            lag.ReadOpenTransactions(),
            ReadActivityLagAndTopics(),
            .. brokers.Select(ReadSlowDirectories),
        ]);

        // The brokers' activity reports (client errors and group history) come first, because they decide which records
        // and topic configs are read.
        async Task ReadActivityLagAndTopics()
        {
            await Task.WhenAll(
                brokers.Select(broker => new ActivityReader(scope, broker, _brokersWithoutActivity).Read())
            );
            await Task.WhenAll(
                lag.ReadWaitingRecords(),
                new TopicReader(scope).Read(reusableSnapshot?.LogSamples),
                new DeniedUserReader(scope).Read()
            );
            await Task.WhenAll(
                new CommitLogReader(scope).Read(),
                new KeySampler(scope).Read(),
                new DeletionReader(scope).Read(),
                new ConnectReader(scope).Read(),
                new FailedOffsetReader(scope, scope.Cluster.Offsets).Read()
            );
        }

        async Task ReadSlowDirectories(BrokerSnapshot broker)
        {
            if (reusableSnapshot?.Brokers.GetValueOrDefault(broker.Id) is { } before)
                broker.SlowDirectories = before.SlowDirectories;
            else
                await new BrokerReader(scope, broker).ReadSlowDirectories();
        }
    }

    private async Task ReadOffsetsAgain(ReadScope scope)
    {
        var cluster = scope.Cluster;
        var sample = new OffsetSample();
        var partitions = PartitionsByLeader(cluster);
        var brokers = cluster.Brokers.Values.Where(broker => broker.IsReachable).Select(broker => broker.Id).ToList();
        await Task.WhenAll([
            new LagReader(scope, previous: null).ResampleProducers(sample),
            new ReplicaCopyReader(scope).Resample(sample),
            .. brokers.Select(ResampleGroups),
            .. brokers.Select(broker => new OffsetReader(scope, broker).ReadRanges(partitions[broker], sample)),
        ]);
        await new FailedOffsetReader(scope, sample).Read();

        // An incomplete sample must not replace the first one. The readers have listed what they missed.
        if (scope.Deadline.IsCancellationRequested)
            return;

        cluster.EarlierOffsets = cluster.Offsets;
        cluster.Offsets = sample;

        async Task ResampleGroups(int broker)
        {
            await new GroupReader(scope, broker, _deniedGroups).Resample(sample);
            await new ActivityReader(scope, cluster.Brokers[broker], _brokersWithoutActivity).Resample(sample);
        }
    }
}
