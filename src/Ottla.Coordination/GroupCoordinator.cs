using Microsoft.Extensions.Logging;
using Ottla.Configuration.Limits;
using Ottla.Coordination.Groups;
using Ottla.Coordination.Offsets;
using Ottla.Coordination.Shards;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Coordination;

/// <summary>
/// The group coordinator of this node. It has one shard for each partition of `__consumer_offsets` that the node leads.
/// A <see cref="GroupShard"/> holds the partition's groups, and its host runs it on an event loop and writes its
/// records.
/// </summary>
/// <remarks>
/// <para>
/// Thread-safe. A request runs on the loop of its group's shard (<see cref="PartitionOf"/>), and nothing here blocks on
/// a disk. Only the node's metadata loop calls <see cref="OnElected"/> and <see cref="OnResigned"/>, so those calls
/// never overlap.
/// </para>
/// <para>
/// A request fails with NOT_COORDINATOR if this node does not lead the group's partition, and with
/// COORDINATOR_LOAD_IN_PROGRESS while that partition is loading.
/// </para>
/// <para>
/// Properties such as <see cref="Offsets"/> take the requests. They have no state of their own, so it does no harm if
/// two threads create one at once. The broker's request handlers are responsible for authorization and quotas.
/// </para>
/// </remarks>
/// <param name="fault">Ends the process after an unexpected exception on a shard's loop.</param>
public sealed class GroupCoordinator(
    GroupSettings settings,
    ICoordinatorLog log,
    ITopicCatalog topics,
    TimeProvider time,
    Random random,
    ILogger logger,
    Action<Exception> fault,
    ILoopScheduler loops
)
{
    public const string OffsetsTopic = GroupShards.Topic;

    /// <summary>Far longer than a failover of a coordinator takes.</summary>
    private const long GrowthMemoryMs = 60 * 60_000;

    private const int RecentGrowthsMax = 1_000;

    private readonly GroupShards _shards = new(settings, topics);
    private readonly StepFaultLogger _faultLogger = new(OffsetsTopic, time, logger);
    private readonly ShardOptions _options = new(
        OffsetsTopic,
        "groups",
        LoadQueue.For(loops, time),
        settings.OffsetsCommitTimeoutMs,
        settings.AppendLingerMs,
        ShardOptions.CreateGcTrigger(time)
    );

    /// <summary>The latest additions of partitions, the oldest first. Only the node's metadata loop uses it.</summary>
    private readonly Queue<TopicGrowth> _recentGrowths = new();
    private volatile bool _isStopped;

    /// <summary>The counters of commits, deletions and rebalances, shared by all shards.</summary>
    public GroupEvents Events { get; } = new();

    /// <summary>
    /// The groups' recent joins and departures. Created on first use; if threads race, all get the same instance.
    /// </summary>
    public MembershipHistory History =>
        field ?? Interlocked.CompareExchange(ref field, new MembershipHistory(time, logger), null) ?? field;

    /// <summary>
    /// Changes the start offsets and delivery state of share groups. Created on first use. If threads race, all get the
    /// instance that was stored first.
    /// </summary>
    public ShareOffsets ShareOffsets =>
        field ?? Interlocked.CompareExchange(ref field, new ShareOffsets(_shards, fault), null) ?? field;

    public ClassicGroupRequests Classic => field ??= new(_shards, settings);

    public ConsumerGroupRequests Consumer => field ??= new(_shards, settings, time);

    public ShareGroupRequests Share => field ??= new(_shards);

    public StreamsGroupRequests Streams => field ??= new(_shards);

    public OffsetRequests Offsets => field ??= new(_shards, settings, log, topics, time, CatchUpWithController);

    public TransactionalOffsetRequests Transactions => field ??= new(_shards);

    public GroupAdminRequests Admin => field ??= new(_shards, ShareOffsets);

    /// <summary>The node's memory limits for groups, members and offsets.</summary>
    public required StateLimits StateLimits { get; init; }

    /// <summary>Returns whether the broker has applied all metadata that was committed before the call.</summary>
    public required Func<Task<bool>> CatchUpWithController { get; init; }

    /// <summary>The partitions that this node leads but cannot load.</summary>
    public IEnumerable<LoadFailure> LoadFailures => _shards.All.Select(host => host.LoadFailure).OfType<LoadFailure>();

    /// <summary>
    /// Starts loading a partition that this node now leads. The task completes when its groups are served or the
    /// partition is given up. Callers need not await it.
    /// </summary>
    public Task OnElected(int partition, LeaderEpoch epoch)
    {
        if (_isStopped)
            return Task.CompletedTask;
        if (_shards.TryGet(partition, out var existing))
        {
            if (existing.Epoch >= epoch)
                return Task.CompletedTask;
            _ = existing.Resign();
        }
        // Random is not thread-safe, so each shard's loop gets its own.
        var shardRandom = new Random(random.Next());
        var loop = new EventLoop($"{OffsetsTopic}-{partition}", fault, loops);
        var host = new ShardHost<GroupShard>(
            partition,
            epoch,
            loop,
            log,
            () =>
                new GroupShard(
                    settings,
                    topics,
                    shardRandom,
                    Events,
                    ShareOffsets.StartPendingWork,
                    StateLimits,
                    History
                ),
            _options,
            time,
            logger,
            _faultLogger
        );
        _shards.Set(partition, host);
        var loaded = host.Load();

        // The previous coordinator may have failed before it wrote these offsets. Groups that are newer need none.
        ForgetOldGrowths();
        if (_recentGrowths.Count > 0)
            CommitNewPartitions(host, [.. _recentGrowths], growth => growth.UnixMs);
        return loaded;
    }

    /// <summary>
    /// Commits offset 0 for new partitions. Call it before they are published, so that no request for their offsets
    /// comes first.
    /// </summary>
    public void OnTopicsGrown(IReadOnlyList<TopicGrowth> growths)
    {
        foreach (var growth in growths)
            _recentGrowths.Enqueue(growth);
        ForgetOldGrowths();
        foreach (var host in _shards.All)
            CommitNewPartitions(host, growths, static _ => long.MaxValue);
    }

    private static void CommitNewPartitions(
        ShardHost<GroupShard> host,
        IReadOnlyList<TopicGrowth> growths,
        Func<TopicGrowth, long> committedByMs
    ) =>
        host.ForEachKey(
            (group, shard, decision) =>
            {
                foreach (var growth in growths)
                    shard.Offsets.NewPartitions.Commit(group, growth, committedByMs(growth), decision);
            }
        );

    private void ForgetOldGrowths()
    {
        var oldestMs = time.GetUtcNow().ToUnixTimeMilliseconds() - GrowthMemoryMs;
        while (
            _recentGrowths.TryPeek(out var first)
            && (first.UnixMs < oldestMs || _recentGrowths.Count > RecentGrowthsMax)
        )
            _recentGrowths.Dequeue();
    }

    /// <summary>Unloads a partition that this node no longer leads. Its pending requests get NOT_COORDINATOR.</summary>
    public void OnResigned(int partition)
    {
        if (_shards.TryRemove(partition, out var host))
            _ = host.Resign();
    }

    /// <summary>
    /// Fails all pending requests, which could otherwise wait for minutes, with NOT_COORDINATOR so that their clients
    /// move to another node. Completes when all have been failed.
    /// </summary>
    public async Task Stop()
    {
        _isStopped = true;
        await Task.WhenAll(_shards.All.Select(static host => host.Resign())).ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes the committed offsets of deleted topics. A zero topic ID matches any topic with that name.
    /// </summary>
    public void OnTopicsDeleted(IReadOnlyDictionary<string, Uuid> deleted)
    {
        foreach (var host in _shards.All)
        {
            // A shard's keys are its group IDs.
            host.ForEachKey(
                (group, shard, decision) =>
                {
                    shard.Offsets.DropTopics(group, deleted, decision);
                    shard.SharePartitions.DropTopics(group, deleted.Values, decision);
                }
            );
        }
    }

    /// <inheritdoc cref="GroupShards.PartitionCount"/>
    public int PartitionCount => _shards.PartitionCount;

    /// <inheritdoc cref="GroupShards.PartitionOf"/>
    public int PartitionOf(string groupId) => _shards.PartitionOf(groupId);

    /// <summary>Lets a function read each loaded shard on that shard's loop, one shard at a time.</summary>
    public async Task VisitShards(Action<GroupShard> read)
    {
        foreach (var host in _shards.All)
            await host.InspectIfActive(read).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the current metrics. It waits only for the shards' loops, never for a disk or another node.
    /// </summary>
    /// <param name="committedMax">The maximum number of committed offsets to return.</param>
    public async Task<GroupCoordinatorMetrics> Metrics(int committedMax)
    {
        var collector = new GroupMetricsCollector(committedMax);
        var partitions = 0;
        var loading = 0;
        // Visit the shards one at a time. In parallel they would copy all offsets at once, regardless of the limit.
        foreach (var host in _shards.All)
        {
            var isLoaded = await host.InspectIfActive(collector.Add).ConfigureAwait(false);
            if (isLoaded)
                partitions++;
            else
                loading++;
        }

        return collector.ToMetrics(partitions, loading);
    }
}
