using System.Diagnostics.CodeAnalysis;
using Ottla.Broker.Cluster;
using Ottla.Broker.Coordination;
using Ottla.Broker.Fetching;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Quotas;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Broker.Telemetry;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Metadata.Quotas;
using Ottla.Metadata.Service;
using Ottla.Network.Connections;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker;

/// <summary>What a node is as a broker: its logs, the partitions that it leads and follows, its groups and transactions, and what it serves to
/// clients.</summary>
/// <remarks>Part of the composition root: made and stopped by <see cref="BrokerServer"/>. A node that is a controller alone has
/// none.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "It ends by StopWork and Close, which wait; what it owns is disposed there.")]
internal sealed partial class BrokerRole
{
    /// <summary>What was not assigned by then is reported anew, with what came meanwhile.</summary>
    private const int AssignMsMax = 10_000;

    private readonly BrokerHost _host;
    private readonly PublishedMetadata _cluster;
    private readonly ClusterMember _member;
    private readonly LogDirectories _logs;
    private readonly Partitions _partitions;
    private readonly DirectoryAssignments _assignments;
    private readonly GroupCoordinator _groups;
    private readonly TransactionRole _transactions;
    private readonly MetadataApplier _applier;
    private readonly ReplicaFetchers _fetchers;
    private readonly IsrChanges _isrChanges;
    private readonly IsrChecks _isrChecks;
    private readonly TopicCreation _creation;
    private readonly Upkeep _upkeep;
    private readonly Cleaners? _cleaners;
    private readonly IsrMoves _isrMoves;
    private readonly PushedMetrics? _pushed;
    private readonly FetchSessions _sessions;
    private readonly BrokerLinks _offsetLinks;
    private readonly int _transactionMsMax;

    /// <param name="settings">The node's.</param>
    /// <param name="host">The world.</param>
    /// <param name="directories">Its directories, locked.</param>
    /// <param name="cluster">Published to clients by this role.</param>
    /// <param name="dynamic">The settings as of now, replaced by this role.</param>
    /// <param name="loggers">What it logs.</param>
    /// <param name="controller">This node's replica of the metadata, whether it may lead or not.</param>
    /// <param name="member">Its place among other nodes.</param>
    /// <param name="stopping">Cancelled when the node stops.</param>
    public BrokerRole(
        BrokerSettings settings, BrokerHost host, NodeDirectories directories, PublishedMetadata cluster, DynamicSettings dynamic, BrokerLoggers loggers,
        ControllerService controller, ClusterMember member, CancellationToken stopping)
    {
        (_host, _cluster, _member, _transactionMsMax) = (host, cluster, member, settings.Transactions.MaxTimeoutMs);
        Quotas = new ClientQuotas(host.Time, QuotaWindow.Of(settings.Network.QuotaWindowNum, settings.Network.QuotaWindowSizeSeconds));
        var policies = new TopicPolicies(dynamic, host.Memory);
        _logs = directories.OpenLogs(settings, host, DirectoryFailed);
        _assignments = new DirectoryAssignments(AssignDirectories, () => (_cluster.Self, OwnEpoch()), host.Time, host.Fault);
        _logs.OnMoved = moved =>
        {
            _assignments.Report(moved.TopicId, moved.Partition.Partition, moved.Directory.Id);
            _assignments.Send();
        };
        _logs.Cordon(settings.Log.CordonedLogDirs);
        _isrChanges = new IsrChanges(IsrChanges.Through(member.Own, stopping), () => (_cluster.Self, OwnEpoch()), host.Time, host.Fault);
        var replicas = new ReplicaContext
        {
            Self = settings.NodeId,
            Time = host.Time,
            LagTimeMaxMs = settings.Replication.LagTimeMaxMs,
            RegisteredEpoch = RegisteredEpoch,
            Changes = _isrChanges,
            Flushes = _logs.Flushes,
        };
        _isrMoves = replicas.IsrMoves;
        var window = QuotaWindow.Of(settings.Replication.QuotaWindowNum, settings.Replication.QuotaWindowSizeSeconds);
        var throttles = new ReplicationThrottles(
            new(new(host.Time, window), () => dynamic.Current.Replication.LeaderThrottledRate, policy => policy.ThrottledLeaders),
            new(new(host.Time, window), () => dynamic.Current.Replication.FollowerThrottledRate, policy => policy.ThrottledFollowers));
        _fetchers = new ReplicaFetchers(
            FetcherContext.Of(settings, host, OwnEpoch, throttles), settings.Node.InterBrokerListenerName,
            () => dynamic.Current.Replication.NumFetchers);
        _partitions = new Partitions(replicas, _logs, policies, _assignments, _fetchers, host.Logs.CreateLogger(nameof(Partitions)));
        _isrChecks = new IsrChecks(
            _partitions, settings.Replication.LagTimeMaxMs, host.Time, host.Logs.CreateLogger(nameof(IsrChecks)), host.Fault, host.Loops);
        var topics = new TopicCatalog(_cluster);
        var offsetsLog = LogOf(TopicNames.ConsumerOffsets, settings.Offsets.LoadBufferBytes);
        _groups = new GroupCoordinator(
            CoordinatorSettings.Of(settings, dynamic, _cluster), offsetsLog, topics, host.Time, host.Random,
            host.Logs.CreateLogger(nameof(GroupCoordinator)), host.Fault, host.Loops);
        if (settings.Log.CleanerEnable)
        {
            _logs.Cleaner.Options = DynamicSettings.OfCleaner(settings, host.Memory);
            _cleaners = new Cleaners(_logs, host.Time, host.Fault, host.Loops);
        }

        var caughtUp = () => _applier!.CaughtUp();
        var link = new ControllerLink(controller, caughtUp, member.Remote);
        var finder = new PartitionFinder(_partitions, _cluster, throttles.Leader, settings.Replication.IsRackAware);
        _transactions = new TransactionRole(
            settings, dynamic, host, _cluster, finder, new ProducerIdBlocks(link, _cluster), _groups, offsetsLog,
            LogOf(TopicNames.TransactionState, settings.Transactions.StateLogLoadBufferBytes), topics);
        _pushed = host.IsMeasured ? new PushedMetrics(host.Time, host.Memory.ClientMetricBytes) : null;
        var telemetry = _pushed is null ? null
            : new ClientTelemetry(settings.Requests.TelemetryMaxBytes, _pushed, new Random(host.Random.Next()), host.Time);
        _applier = new MetadataApplier(
            _cluster, dynamic, _logs, policies, _partitions, _assignments, _groups, _transactions.Coordinator, Quotas, host.Fault, host.Loops)
        {
            Applied = image =>
            {
                _transactions.MetadataChanged();
                _member.Applied(image);
            },
            BrokersChanged = _isrChecks.Wake,
            ClientMetricsChanged = telemetry is null ? null : image => telemetry.Obey(image.Configs),
            SettingsChanged = current =>
            {
                _cleaners?.Obey(DynamicSettings.OfCleaner(current, host.Memory));
                if (_logs.Cordon(current.Log.CordonedLogDirs)) _member.Broker?.Cordoned(CordonedDirectories);
            },
        };
        _upkeep = new Upkeep(_logs, _applier, host.Time, host.Fault, host.Loops);
        _creation = new TopicCreation(link, dynamic, _cluster, host.Time, host.Logs.CreateLogger(nameof(TopicCreation)), host.Fault);
        _sessions = new FetchSessions(settings.Requests.FetchSessionCacheSlots, host.Time, host.Random);
        _offsetLinks = new BrokerLinks(
            new LinkOptions { ClientId = $"broker-{settings.NodeId}-offsets", PoolsAnswers = false },
            new NetworkPlatform(host.Transport, host.Time, host.Random, host.Fault), settings.Node.InterBrokerListenerName, () => _cluster.Image.Cluster);
        Served = new ServedApis(_cluster, controller, link, dynamic, _logs, finder, _groups, _transactions, _creation,
            _sessions, loggers, host.Time, member.Forwarder, telemetry, new NewLeaders(_cluster, _offsetLinks, host.Time));
    }

    /// <summary>What clients and other brokers are served.</summary>
    public ServedApis Served { get; }

    /// <summary>What they may use of it.</summary>
    public ClientQuotas Quotas { get; }

    public int PartitionCount => _partitions.Count;

    /// <summary>The segments of a topic's replicas here, by partition.</summary>
    public IEnumerable<(int Partition, SegmentFacts Segment)> Segments(string topic)
    {
        foreach (var partition in _partitions.Find(topic) is { } hosted ? hosted.Partitions.ToArray() : [])
        {
            if (partition?.Log is not { } log) continue;
            foreach (var segment in log.DescribeSegments()) yield return (partition.Name.Partition, segment);
        }
    }

    /// <summary>Hears of what is committed and makes it true here.</summary>
    public IMetadataSubscriber Applier => _applier;

    /// <summary>The first image is applied: everything that this broker leads can be served.</summary>
    public Task Ready => _applier.Ready;

    /// <summary>The ids of the log directories that are online.</summary>
    public IReadOnlyList<Uuid> OnlineDirectories => [.. _logs.All.Where(directory => directory.IsOnline).Select(directory => directory.Id)];

    /// <summary>Those of them that take no new replicas.</summary>
    public IReadOnlyList<Uuid> CordonedDirectories =>
        [.. _logs.All.Where(directory => directory is { IsOnline: true, IsCordoned: true }).Select(directory => directory.Id)];

    /// <summary>The epoch that the mark of a clean stop carries.</summary>
    public BrokerEpoch EpochAtCleanStop => _logs.EpochAtCleanStop;

    /// <summary>Clients are about to be let in.</summary>
    public void WarnAtStart() => _creation.WarnAtStart();

    /// <summary>Members that wait for a rebalance wait for minutes, and the listeners for them: they are answered first.</summary>
    public Task StopCoordinators() => Task.WhenAll(_groups.Stop(), _transactions.Stop());

    /// <summary>No request comes any more.</summary>
    public async Task StopWork()
    {
        await _upkeep.Stop().ConfigureAwait(false);
        if (_cleaners is not null) await _cleaners.Stop().ConfigureAwait(false);
        _assignments.Stop();
        _isrChecks.Dispose();
        _isrChanges.Stop();
    }

    /// <summary>Nothing is committed any more: all is put on the disk, the mark of a clean stop last.</summary>
    public async Task Close()
    {
        var epoch = OwnEpoch();
        _offsetLinks.Dispose();
        await _applier.CaughtUp().ConfigureAwait(false);
        await _fetchers.Stop().ConfigureAwait(false);
        _logs.Close(epoch);
        _upkeep.Dispose();
        _cleaners?.Dispose();
    }

    private CoordinatorLog LogOf(string topic, int loadBytes) => new(number => _partitions.Find(topic)?.Find(number), _host.Time, loadBytes);

    /// <summary>Of this run of the node, fenced or not.</summary>
    private BrokerEpoch OwnEpoch() => _member.Broker?.Epoch ?? BrokerEpoch.None;

    /// <summary>The run of a broker that may be in an ISR.</summary>
    private BrokerEpoch RegisteredEpoch(int broker) =>
        _cluster.Image.Cluster.Broker(new(broker)) is { IsActive: true } registration ? registration.Epoch : BrokerEpoch.None;

    private void DirectoryFailed(DirectoryFailure failure)
    {
        if (failure.MustEnd)
        {
            _host.Fault(new IOException($"{failure.Directory.Path} is lost, and this node can't go on without it: {failure.Directory.Cause?.Message}"));
            return;
        }

        _member.Broker?.DirectoryFailed(failure.Directory.Id);
    }

    private async Task<ErrorCode> AssignDirectories(AssignReplicasToDirsRequest request)
    {
        var reply = await _member.Own.Ask(NodeApis.AssignReplicasToDirs, _ => request, answer => answer.ErrorCode, AssignMsMax).ConfigureAwait(false);
        return reply.Response?.ErrorCode ?? reply.Error;
    }
}
