using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Cluster;
using Ottla.Broker.Configs;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.ReplicaComparison;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Broker.Shares.State;
using Ottla.Broker.Startup;
using Ottla.Broker.Storage;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Wiring.Features;

/// <summary>The partitions that this broker leads and follows, with their ISRs and fetchers.</summary>
/// <remarks>
/// Each metadata image is applied in two steps on the metadata applier's loop. <see cref="BeforePublish"/> creates
/// partitions and changes their roles before request handlers see the image. <see cref="AfterPublish"/> then removes
/// the deleted ones. A change that a partition cannot apply yet is deferred and retried by a timer, so that it does not
/// hold up the other partitions.
/// </remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "What it owns is disposed by the shutdown steps of BrokerFeature."
)]
internal sealed class ReplicationFeature : BrokerFeature
{
    private readonly NodeParts _node;
    private readonly StorageFeature _storage;
    private readonly MetadataApplier _applier;
    private readonly ControllerLink _controller;
    private readonly BrokerLinks _leaderLinks;
    private readonly TopicPolicies _policies;
    private readonly AlterPartitionManager _alterPartitions;
    private readonly IsrChecks _isrChecks;
    private readonly ReplicaFetchers _fetchers;
    private readonly LogMaintenanceScheduler _logMaintenance;
    private readonly DeferredChanges _deferredChanges;
    private Demotions _demotions = Demotions.None;

    public ReplicationFeature(
        NodeParts node,
        StorageFeature storage,
        MetadataApplier applier,
        ControllerLink controller,
        BrokerLinks leaderLinks,
        Func<Partition, RemoteReplica>? attachTieredStorage
    )
    {
        (_node, _storage, _applier, _controller) = (node, storage, applier, controller);
        _leaderLinks = leaderLinks;
        var (settings, host, dynamicSettings) = (node.Settings, node.Host, node.DynamicSettings);
        _policies = new TopicPolicies(dynamicSettings, host.Memory, node.Logger(nameof(TopicPolicies)));
        _alterPartitions = new AlterPartitionManager(
            AlterPartitionManager.CreateSender(node.ClusterMember.BrokerToControllerChannel, node.Stopping),
            () => (settings.NodeId, node.OwnBrokerEpoch()),
            host.Time,
            host.Fault
        );
        var replicaContext = CreateReplicaContext(attachTieredStorage);
        IsrChangeCounters = replicaContext.IsrChangeCounters;
        var throttles = CreateThrottles(node);
        _fetchers = new ReplicaFetchers(
            FetcherContext.Of(
                settings,
                host,
                node.Memory,
                node.Security.ToBrokers,
                node.OwnBrokerEpoch,
                throttles,
                node.ClusterMember.Health.LeaderResponses
            ),
            settings.Node.InterBrokerListenerName,
            () => dynamicSettings.Current.Replication.NumFetchers
        );
        _deferredChanges = new DeferredChanges(
            _fetchers,
            node.PublishedMetadata,
            host.Time,
            applier.PostIfIdle,
            partition => ServingChanged?.Invoke(partition),
            node.Stopping
        );
        Partitions = new Partitions(
            replicaContext,
            storage.Logs,
            _policies,
            storage.Assignments,
            _fetchers,
            node.Logger(nameof(Partitions))
        );

        // The cleaner keeps tombstones and transaction markers while an out-of-sync replica may still need them.
        storage.Logs.Cleaner.AreAllReplicasInSync = name =>
            Partitions.Find(name)?.TombstoneGuard.AreAllReplicasInSync == true;
        _isrChecks = new IsrChecks(
            Partitions,
            settings.Replication.LagTimeMaxMs,
            host.Time,
            node.Logger(nameof(IsrChecks)),
            host.Fault,
            host.Loops
        );
        Finder = new PartitionFinder(
            Partitions,
            node.PublishedMetadata,
            throttles.Leader,
            settings.Replication.IsRackAware
        );
        // These are the event's first handlers. Other features add theirs later.
        EverySecond = () =>
        {
            RetryMissingLogs();
            if (Partitions.HasDepartingReplicas)
                applier.PostIfIdle(Partitions.RemoveDepartedReplicas);
            _fetchers.AbandonHungFetches();
        };
        // The lambda reads the event at each tick, so handlers that are added later run too.
        _logMaintenance = new LogMaintenanceScheduler(
            storage.Logs,
            () => EverySecond(),
            host.Time,
            host.Fault,
            host.Loops
        );
        StuckRequestInterrupter = new StuckRequestInterrupter(Partitions, host.Time, host.Fault);
        Delays = new LeaderDelays(host.Time);
        LogSummaries = new LogSummaryReader(storage.Logs.Threads);

        // Give the node's failure detection access to the local replicas.
        node.ClusterMember.Health.Replicas = new ReplicaHealth(
            Partitions,
            storage.Logs,
            _isrChecks,
            Delays,
            replicaContext
        );
    }

    /// <summary>
    /// Raised when this broker has lost a leadership while requests for the partition may be stuck in a write.
    /// </summary>
    public event Action<Partition>? LeadershipAbandoned;

    /// <summary>
    /// Raised when this broker starts or stops serving a partition without a new metadata image. For example, a hung
    /// disk write returns, and the leader change that it had blocked is applied.
    /// </summary>
    public event Action<Partition>? ServingChanged;

    /// <inheritdoc cref="ReplicaContext.OnTailWaitBegun"/>
    public event Action<TailWait>? TailWaitBegun;

    /// <summary>Raised by a timer. A handler must return at once.</summary>
    public event Action EverySecond;

    /// <summary>Measures the time for which this leader itself holds up its followers' fetches.</summary>
    public LeaderDelays Delays { get; }

    public LogDirectories Logs => _storage.Logs;

    public LogSummaryReader LogSummaries { get; }

    /// <summary>
    /// Fails the requests that are stuck when this broker loses a leadership, so that their clients move to the new
    /// leader.
    /// </summary>
    public StuckRequestInterrupter StuckRequestInterrupter { get; }

    public Partitions Partitions { get; }

    public PartitionFinder Finder { get; }

    public TopicPolicies Policies => _policies;

    public IsrChangeCounters IsrChangeCounters { get; }

    /// <summary>One of the coordinators' topics, as its coordinator reads and writes it.</summary>
    public CoordinatorLog CoordinatorLogOf(string topic, int loadBytes) =>
        new(number => Partitions.Find(topic)?.Find(number), _node.Host.Time, loadBytes);

    /// <summary>
    /// Lets a coordinator follow the leadership of its topic when a disk write hangs and later returns. The caller
    /// passes the metadata's own leader changes to the result.
    /// </summary>
    public CoordinatorLeadership FollowLeadership(string topic, Func<int, LeaderEpoch, Task> load, Action<int> unload)
    {
        var leadership = new CoordinatorLeadership(
            _node.Settings.NodeId,
            Partitions,
            topic,
            load,
            unload,
            _node.Host.Fault
        );
        LeadershipAbandoned += leadership.UnloadIfNotLeader;
        ServingChanged += leadership.Reload;
        return leadership;
    }

    /// <summary>The segments of a topic's replicas here, by partition.</summary>
    public IEnumerable<(int Partition, SegmentFacts Segment)> Segments(string topic)
    {
        if (Partitions.Find(topic) is not { } hosted)
            yield break;
        // A copy, because an iterator cannot keep a span across its yields.
        foreach (var partition in hosted.Partitions.ToArray())
        {
            if (partition?.Log is not { } log)
                continue;
            foreach (var segment in log.DescribeSegments())
                yield return (partition.Name.Partition, segment);
        }
    }

    /// <inheritdoc cref="DeferredChanges.RetryNow"/>
    public void RetryDeferredChanges() => _deferredChanges.RetryNow();

    public Task<ErrorCode> CheckpointLogStartOffsets() => Logs.StoreLogStarts();

    /// <inheritdoc cref="LogMaintenanceScheduler.ApplyRetention"/>
    public Task ApplyRetention() => _logMaintenance.ApplyRetention();

    public override IEnumerable<Endpoint> Endpoints() =>
        [Serve.With<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderEpoch>(new(Finder))];

    public override IEnumerable<IMetricSource> MetricSources()
    {
        var partitionsMax = _node.Settings.Node.Metrics.PartitionsMax;
        var lookups = new PartitionLookups(Finder, _node.PublishedMetadata, _leaderLinks);
        var leaderEnds = new EndOffsetCollector(lookups, _node.PublishedMetadata, _node.Host.Time);
        return
        [
            new FetcherMetrics(_fetchers, leaderEnds, partitionsMax, _node.Host.Time),
            new PartitionMetrics(Partitions, partitionsMax),
            new RemovalMetrics(FindBlockedTombstoneRemovals, partitionsMax),
            .. ExporterMetrics.IfEnabled(_node.PublishedMetadata, Partitions, _node.Settings.Node.Metrics),
        ];
    }

    public override void SettingsChanged(BrokerSettings settings, MetadataImage image) =>
        Partitions.ApplyDefaults(image);

    public override Task Prepare(MetadataImage image)
    {
        OpenLogs(image);
        if (MetadataRollbackDetector.Find(Logs, image) is not { } rollback)
            return Task.CompletedTask;

        var recovery = new MetadataRollbackRecovery(
            _node.Settings.NodeId,
            _node.Host,
            _node.Controller,
            _controller,
            _node.Stopping
        );
        return recovery.Run(rollback);
    }

    public override void BeforePublish(MetadataImage image, MetadataDelta delta)
    {
        // The logs were opened for the first image. A topic may have been deleted or moved since.
        var isFirstImage = !_applier.FirstImageApplied.IsCompleted;
        if (isFirstImage)
            _storage.Logs.RemoveStrays((partition, topicId) => IsAssignedHere(image, partition, topicId));
        Partitions.Apply(delta, image);
        IsrChangeCounters.RecordChanges(_node.Settings.NodeId, delta, image.Cluster);
    }

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        Partitions.RemoveDeletedTopics(delta);
        // Stop waiting for followers that have just been fenced.
        if (delta.ClusterChanged)
            _isrChecks.ScheduleCheck();

        // A new leader or a larger ISR may allow an unhealthy follower to be removed from the ISR.
        if (!delta.Topics.IsEmpty && _node.ClusterMember.Health.ReplicaHealth.FaultCount > 0)
            _isrChecks.ScheduleCheck();
        _deferredChanges.ScheduleRetry();
    }

    public override async Task StopBackgroundWork()
    {
        await _logMaintenance.Stop().ConfigureAwait(false);
        _isrChecks.Dispose();
        _alterPartitions.Stop();
    }

    public override async Task Close()
    {
        _deferredChanges.Dispose();
        await _fetchers.Stop().ConfigureAwait(false);
        _logMaintenance.Dispose();
    }

    /// <summary>Creates the settings and callbacks that all partitions share.</summary>
    /// <param name="attachTieredStorage">Connects a partition to tiered storage. Null if this broker has none.</param>
    private ReplicaContext CreateReplicaContext(Func<Partition, RemoteReplica>? attachTieredStorage)
    {
        var settings = _node.Settings;
        return new ReplicaContext
        {
            Self = settings.NodeId,
            Time = _node.Host.Time,
            LagTimeMaxMs = settings.Replication.LagTimeMaxMs,
            Fault = _node.Host.Fault,
            ActiveBrokerEpochOf = ActiveBrokerEpochOf,
            IsDirectoryOffline = IsDirectoryOffline,
            FollowerHealth = () => _node.ClusterMember.Health.ReplicaHealth,
            OnLeadershipAbandoned = OnLeadershipAbandoned,
            IsRunning = IsRunning,
            OnTailWaitBegun = wait => TailWaitBegun!(wait),
            OnChangeDeferred = partition => _deferredChanges.Add(partition),
            OnSuspensionChanged = partition => ServingChanged?.Invoke(partition),
            CachePolicy = CachePolicies.Of(settings.Config.Static)!.Value,
            FollowersServeConsumers = settings.Replication.IsRackAware,
            AlterPartitions = _alterPartitions,
            LogFlusher = _storage.Logs.Flushes,
            Threads = _storage.Logs.Threads,
            AttachRemote = attachTieredStorage,
        };
    }

    private static ReplicationThrottles CreateThrottles(NodeParts node)
    {
        var replication = node.Settings.Replication;
        var window = QuotaWindow.Of(replication.QuotaWindowNum, replication.QuotaWindowSizeSeconds);
        return new ReplicationThrottles(
            Leader: new ReplicationThrottle(
                budget: new(node.Host.Time, window),
                () => node.DynamicSettings.Current.Replication.LeaderThrottledRate,
                policy => policy.ThrottledLeaders
            ),
            Follower: new ReplicationThrottle(
                budget: new(node.Host.Time, window),
                () => node.DynamicSettings.Current.Replication.FollowerThrottledRate,
                policy => policy.ThrottledFollowers
            )
        );
    }

    /// <summary>
    /// It reads the committed metadata, because the image that elects a replica is not published yet.
    /// </summary>
    private bool IsRunning(int broker)
    {
        var image = _node.Controller.Image;
        _demotions = _demotions.UpdatedFor(image);
        return image.Cluster.Broker(new(broker)) is { Fenced: false } && !_demotions.IsUnreachable(new(broker));
    }

    private void OnLeadershipAbandoned(Partition partition)
    {
        // Coordinators resign first, so that no further request gets stuck.
        LeadershipAbandoned?.Invoke(partition);
        StuckRequestInterrupter.OnLeadershipLost(partition);
    }

    /// <summary>
    /// The compacted partitions led here that keep their tombstones and markers because a replica is out of sync.
    /// </summary>
    private IEnumerable<BlockedTombstoneRemoval> FindBlockedTombstoneRemovals() =>
        BlockedTombstoneRemovals
            .Find(_node.PublishedMetadata.Image, _node.DynamicSettings.Current.Config)
            .Where(blocked => blocked.Leader == _node.PublishedMetadata.Self.Value);

    /// <summary>
    /// Opens the logs in the directories, and sets aside those that the first image does not assign to this broker.
    /// </summary>
    private void OpenLogs(MetadataImage image)
    {
        // A directory whose clean shutdown marker is older than its last service was probably restored from a backup.
        if (image.Cluster.Broker(_node.PublishedMetadata.Self) is { } self)
            _storage.Logs.MarkOutdatedDirectories(id => self.LastEpochOf(id, _node.ClusterMember.Incarnation));
        _storage.Logs.Load(partition => _policies.For(partition.Topic, image).Log);
        _storage.Logs.RemoveStrays((partition, topicId) => IsAssignedHere(image, partition, topicId));
    }

    private bool IsAssignedHere(MetadataImage image, TopicPartition partition, Uuid topicId)
    {
        if (image.Topics.Find(partition.Topic) is not { } topic)
            return false;

        // A log without a topic ID is matched by name alone.
        if (!topicId.IsZero && topicId != topic.Id)
            return false;
        return topic.Partition(partition.Partition) is { } registration
            && Array.IndexOf(registration.Replicas, _node.PublishedMetadata.Self.Value) >= 0;
    }

    /// <summary>Retries creating the logs that failed with a disk error. Any thread; returns at once.</summary>
    private void RetryMissingLogs()
    {
        if (!Partitions.HasMissingLogs)
            return;
        _applier.PostIfIdle(() =>
        {
            Partitions.RetryMissingLogs(_node.PublishedMetadata.Image);
            _storage.Assignments.SendQueued();
        });
    }

    /// <summary>The epoch of a broker that is eligible for an ISR; none if the broker is not active.</summary>
    private BrokerEpoch ActiveBrokerEpochOf(int broker) =>
        _node.PublishedMetadata.Image.Cluster.Broker(new(broker)) is { IsActive: true } registration
            ? registration.Epoch
            : BrokerEpoch.None;

    private bool IsDirectoryOffline(int broker, Uuid directory) =>
        _node.PublishedMetadata.Image.Cluster.Broker(new(broker))?.CanServeFrom(directory) == false;
}
