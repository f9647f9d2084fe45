using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Health;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Broker.Producing;
using Ottla.Broker.ReplicaComparison;
using Ottla.Broker.Replication;
using Ottla.Configuration.Limits;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Log.Handles;
using Ottla.Protocol.Primitives;
using Ottla.Races.Scheduling;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Races.Replication;

/// <summary>
/// Broker 1: one partition with its log, its disk threads and its request handlers, all production code.
/// </summary>
internal sealed class RealBroker : IHostedTopics
{
    private static readonly BrokerId _id = new(ClusterModel.Self);

    public RealBroker(ClusterModel cluster)
    {
        var time = Scheduler.Time;
        var policy = CreatePolicy();
        Directories = OpenDirectories(policy);
        Interrupter = new StuckRequestInterrupter(this, time, Fail);
        var context = new ReplicaContext
        {
            Self = _id,
            FollowerHealth = () => ReplicaHealthSnapshot.None,
            Time = time,
            LagTimeMaxMs = Chance.Of(1, 30_000),
            Fault = fault => throw fault,
            AlterPartitions = cluster,
            LogFlusher = Directories.Flushes,
            Threads = Directories.Threads,
            ActiveBrokerEpochOf = broker => new BrokerEpoch(broker),
            OnChangeDeferred = _ => HasDeferredChange = true,
            OnLeadershipAbandoned = Interrupter.OnLeadershipLost,
        };
        Partition = new Partition(new HostedTopic("t", new Uuid(1, 2), policy), new TopicPartition("t", 0), context);
        Partition.Topic.Add(Partition);
        (var hosted, _) = Directories.GetOrCreate(Partition.Name, Partition.Topic.Id, policy.Log, null);
        Hosted = hosted!;
        Partition.Apply(cluster.Current, Hosted);

        var metadata = new PublishedMetadata("cluster", _id);
        var throttle = new ReplicationThrottle(
            new(time, QuotaWindow.Default),
            () => ByteBudget.Unlimited,
            each => each.ThrottledLeaders
        );
        var finder = new PartitionFinder(this, metadata, throttle, isRackAware: false);
        Fetch = new Fetch(finder, new FetchSessionCache(100, time, new Random(1)), time, () => 1 << 20)
        {
            Delays = new(time),
            Waiting = new(MemoryLedger.CreateUnlimited(time)),
            OpenFiles = Hosted.Directory.Context.Handles,
            Pipelining = new(metadata),
            LeadershipProof = new(() => Task.FromResult(true), TimeProvider.System),
        };
        ListOffsets = new ListOffsets(finder, new LogSummaryReader(Directories.Threads));
        var codecs = new CodecAdmission(
            new CodecSlots(MemoryLedger.CreateUnlimited(time), time, processors: 2),
            finder,
            time
        );
        Produce = new Produce(finder, transactionGate: null!, new AppendBackPressure(1 << 20, time), codecs, time)
        {
            ProducerLimit = new StateLimits(heapBytes: 1L << 40, _ => null, time, NullLogger.Instance)[
                StateKind.ProducerIds
            ],
            Expirations = new(),
            Pipelining = new PipeliningSupport(metadata),
        };
        foreach (var follower in cluster.Logs.Keys)
            PipeliningFollowers(Produce.Pipelining)[follower] = true;
    }

    public bool FlushesEveryRecord { get; } = Chance.OneIn(4);

    public bool FlushesBeforeCommit { get; } = !Chance.OneIn(3);

    /// <summary>The highest high watermark that another leader has sent to this broker.</summary>
    public long CommittedByOthers { get; set; }

    /// <summary>While this is set, some writes and flushes stall, are slow or hang.</summary>
    public bool IsDiskSlow { get; set; }

    public bool HasDeferredChange { get; set; }

    public LogDirectories Directories { get; }

    public HostedLog Hosted { get; }

    public Partition Partition { get; }

    public StuckRequestInterrupter Interrupter { get; }

    public Fetch Fetch { get; }

    public ListOffsets ListOffsets { get; }

    public Produce Produce { get; }

    public static RequestContext CreateContext(short version, CancellationToken stopping = default) =>
        new()
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "client",
            Stopping = stopping,
            ApiVersion = version,
        };

    public HostedTopic? Find(string topic) => Partition.Topic;

    public HostedTopic? Find(Uuid topicId) => Partition.Topic;

    private static void Fail(Exception fault) => Scheduler.Fail(fault.ToString());

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_followers")]
    private static extern ref ConcurrentDictionary<int, bool> PipeliningFollowers(PipeliningSupport support);

    private TopicPolicy CreatePolicy()
    {
        var config = StaticConfig.Of([
            ("process.roles", "broker"),
            ("node.id", "1"),
            ("controller.quorum.voters", "9@127.0.0.1:9"),
            ("controller.listener.names", "CONTROLLER"),
            ("log.flush.interval.messages", $"{(FlushesEveryRecord ? 1 : long.MaxValue)}"),
            ("ottla.log.flush.before.commit", $"{FlushesBeforeCommit}"),
            ("min.insync.replicas", Chance.Of("1", "2")),
        ]);
        var settings = BrokerSettings.Load(config).Settings!;
        return new TopicPolicy(settings.TopicDefaults, settings.Log.ProducerIdExpirationMs);
    }

    private LogDirectories OpenDirectories(TopicPolicy policy)
    {
        const string path = "/data";
        var files = new FaultyFileSystem(new MemoryFileSystem(), SometimesStall);
        files.CreateDirectory($"{path}/__cluster_metadata-0");
        var deletions = new FileDeletions(files, Scheduler.Time);
        var context = new LogContext(files, Scheduler.Time, new FileCache(files, 8), FailingLogger.Instance, deletions);
        var directories = new LogDirectories(
            context,
            new() { Loops = PoolScheduler.Shared },
            [(path, ClusterModel.DirectoryId)],
            path,
            new Random(1),
            failure => Scheduler.Fail($"{failure}")
        );
        directories.Load(_ => policy.Log);
        return directories;
    }

    private void SometimesStall(FileCall call)
    {
        if (!IsDiskSlow || call.Operation is not (FileOperation.Write or FileOperation.Flush) || !Chance.OneIn(3))
            return;
        Trace.Add($"stalls in {call}");
        Scheduler.Sleep(Chance.Of(DiskActivity.Stall, DiskActivity.Slow, DiskActivity.Hang) * 1.5);
    }
}
