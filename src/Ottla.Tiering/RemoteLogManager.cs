using System.Globalization;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Loops;
using Ottla.Tiering.Leading;
using Ottla.Tiering.Metadata;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Reading;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering;

/// <summary>
/// Tiered storage on one broker (KIP-405): it keeps the segment metadata current, and starts the copies and deletions
/// that are due.
/// </summary>
/// <remarks>
/// One asynchronous loop runs a pass at each task interval. A pass first replays the new records of
/// `__remote_log_metadata` into the catalog, this broker's in-memory list of remote segments. Then, for each partition
/// that this broker leads, it applies retention, and starts a deletion task and a copy task unless they still run.
/// <para>
/// Only that loop uses the task tables. Each partition has at most one task of each kind, which can outlast many
/// intervals. Nothing here holds a log's lock while it waits for the store.
/// </para>
/// </remarks>
public sealed class RemoteLogManager : IAsyncDisposable
{
    private const int DiskThreads = 4;
    private const short ReplicationFactorDefault = 3;

    /// <summary>
    /// The longest pause after a failed pass, so that the first uploads do not wait a whole task interval for
    /// `__remote_log_metadata` to be created or to get leaders.
    /// </summary>
    private const long RetryMsMax = 2_000;

    private readonly TieringHost _host;
    private readonly DeadlineStore _store;
    private readonly RemoteMetadata _metadata;
    private readonly ReadContext _readContext;
    private readonly LeaderContext _leaderContext;
    private readonly DeletedTopicCleaner _deletedTopicCleaner;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<PartitionKey, Task> _copyTasks = [];
    private readonly Dictionary<PartitionKey, Task> _deleteTasks = [];
    private readonly Dictionary<PartitionKey, Task> _checkTasks = [];
    private Task _loopTask = Task.CompletedTask;

    /// <summary>The manager disposes the store.</summary>
    public RemoteLogManager(TieringHost host, IObjectStore store)
    {
        _host = host;
        // This wrapper adds a timeout to each request.
        _store = new DeadlineStore(store, host.Time);
        var disk = new BlockingWork("remote-copy", DiskThreads, host.Loops, host.Fault);
        var readBytesMax = (int)Math.Min(host.Memory.Budget.HeapBytes / 4, Array.MaxLength);
        var objects = new SegmentObjects(_store, host.Settings().Store, readBytesMax);
        Activity = new RemoteActivity(host.Time, host.Log);
        _metadata = new RemoteMetadata(host, disk);
        _readContext = new ReadContext(host, objects, _metadata, Activity, _stopping.Token);
        host.Memory.Count(() => _readContext.Cache.Bytes);
        _leaderContext = new LeaderContext(host, objects, _metadata, Activity, disk, _stopping.Token);
        _deletedTopicCleaner = new DeletedTopicCleaner(_leaderContext);
    }

    /// <summary>Counts the requests, bytes and failures of remote storage for each topic.</summary>
    public RemoteActivity Activity { get; }

    public long CachedBytes => _readContext.Cache.Bytes;

    public int WaitingReads => _readContext.Cache.WaitingCount;

    /// <summary>Creates a replica's access to tiered storage. Call it once for each replica.</summary>
    public TieredPartition Attach(Uuid topicId, TopicPartition name, IReplica replica)
    {
        Activity.Track(name.Topic);
        return new TieredPartition(
            _readContext,
            _leaderContext,
            new PartitionKey(topicId, name.Partition),
            name,
            replica
        );
    }

    /// <summary>Starts the background loop. An unexpected exception in it goes to the broker's fault handler.</summary>
    /// <param name="partitions">Lists the hosted replicas that have, or may still have, remote segments.</param>
    public void Start(Func<IEnumerable<TieredPartition>> partitions)
    {
        _loopTask = Run(partitions);
        Unawaited.Watch(_loopTask, _host.Fault);
    }

    /// <summary>Records the deletion of a topic, given its image from before the deletion.</summary>
    public void TopicDeleted(TopicImage topic)
    {
        // Activity is tracked by name, so it is kept if a new topic has the same name.
        if (_host.Image().Topics.Find(topic.Name) is null)
            Activity.Forget(topic.Name);
        // Without the metadata topic, no remote segments exist that would have to be deleted.
        if (_metadata.Topic is not null)
            _deletedTopicCleaner.RecordDeletion(topic, _host.Time.MonotonicMs());
    }

    /// <summary>The remote segments of each partition that has any, as of the last pass. Any thread.</summary>
    public IEnumerable<(PartitionKey Key, RemoteSegmentList Segments)> ListSegments() =>
        from key in _metadata.Catalog.Partitions
        let segments = _metadata.Catalog.Of(key)
        where segments.Count > 0
        select (key, segments);

    /// <summary>Abandons running reads and copies; the next leader repeats the copies.</summary>
    public Task Stop() => _stopping.CancelAsync();

    /// <summary>Stops, waits for the abandoned tasks, and saves a local snapshot of the segment metadata.</summary>
    public async ValueTask DisposeAsync()
    {
        await Stop().ConfigureAwait(false);
        await _loopTask.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll([.. _copyTasks.Values, .. _deleteTasks.Values, .. _checkTasks.Values])
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _metadata.SaveSnapshot().ConfigureAwait(false);
        _store.Dispose();
    }

    private async Task Run(Func<IEnumerable<TieredPartition>> partitions)
    {
        // Yield, so that the first pass does not run on the thread that starts the broker.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Unawaited.Watch(CheckStore(), _host.Fault);
        var consecutiveFailures = 0;
        while (true)
        {
            var wasAllMetadataRead = await RunPass([.. partitions()], suppressesErrorLog: consecutiveFailures < 2)
                .ConfigureAwait(false);
            consecutiveFailures = wasAllMetadataRead ? 0 : consecutiveFailures + 1;
            var pauseMsMax = consecutiveFailures > 0 ? RetryMsMax : int.MaxValue;
            var pauseMs = Math.Min(_host.Settings().TaskIntervalMs, pauseMsMax);
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), _host.Time, _stopping.Token).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Checks the store at startup. A failure is only logged, because the broker must also start during a store outage.
    /// </summary>
    private async Task CheckStore()
    {
        try
        {
            await _store.Check(_host.Settings().Store.KeyPrefix, _stopping.Token).ConfigureAwait(false);
        }
        catch (RemoteStorageException failure)
        {
            TieringMessages.StoreUnusable(_host.Log, failure.Message);
        }
    }

    /// <summary>
    /// One pass of the loop: reads the new segment metadata, and starts the due work of each partition that this broker
    /// leads.
    /// </summary>
    /// <param name="partitions">The replicas here.</param>
    /// <param name="suppressesErrorLog">
    /// True until two passes in a row have failed, because every leader election and every startup causes transient
    /// metadata errors.
    /// </param>
    /// <returns>Whether all metadata could be read.</returns>
    private async Task<bool> RunPass(TieredPartition[] partitions, bool suppressesErrorLog)
    {
        _readContext.Cache.Trim();
        foreach (var partition in partitions)
            partition.AttachToLogAndTrimReader();

        // Capture the leader epochs and configs before the segment metadata is read, so that the metadata is at least
        // as new as they are. Both arrays are indexed like the partitions.
        var epochsIfLeader = Array.ConvertAll(partitions, static partition => partition.Replica.LeadingEpoch);
        var settings = Array.ConvertAll(partitions, static partition => partition.Replica.Log?.Settings);

        // __remote_log_metadata does not exist yet. It is created once this broker has a tiered partition.
        if (_metadata.Topic is not { } topic)
        {
            var hasTieredPartition = Array.Exists(partitions, static partition =>
                partition.Replica.Log?.Settings.IsTiered == true
            );
            if (!hasTieredPartition)
                return true;
            await CreateMetadataTopic().ConfigureAwait(false);
            return false;
        }

        var wasAllMetadataRead = true;

        // The returned predicate tells whether the catalog has all of a partition's metadata up to this read. It is
        // passed on and tested again later, because it turns false if the metadata topic loses records.
        var isSynced = await _metadata.SyncAll(topic, OnSyncFailure, _stopping.Token).ConfigureAwait(false);
        RemoveCompleted(_copyTasks);
        RemoveCompleted(_deleteTasks);
        RemoveCompleted(_checkTasks);

        for (var i = 0; i < partitions.Length; i++)
        {
            var partition = partitions[i];
            if (!isSynced(partition.Key))
                continue;
            partition.RecordSynced(settings[i], isSynced);
            StartIfIdle(_checkTasks, partition.Key, partition.CheckNewCopies);
            if (epochsIfLeader[i] is { } epoch)
                StartLeaderWork(partition, epoch, isSynced);
        }

        DeleteSegmentsOfDeletedTopics(topic);
        return wasAllMetadataRead;

        void OnSyncFailure(RemoteStorageException failure)
        {
            wasAllMetadataRead = false;
            if (!suppressesErrorLog)
                Activity.LogMetadataFailure("reading", failure.Message);
        }
    }

    /// <summary>Applies retention, and starts deleting and copying segments unless that is already running.</summary>
    private void StartLeaderWork(TieredPartition partition, LeaderEpoch epoch, Func<PartitionKey, bool> isSynced)
    {
        partition.Expiry.AdvanceLogStart(epoch, isSynced);
        StartIfIdle(_deleteTasks, partition.Key, () => partition.Expiry.Delete(epoch));
        StartIfIdle(_copyTasks, partition.Key, () => partition.Copier.Run(epoch));
    }

    private void DeleteSegmentsOfDeletedTopics(TopicImage metadataTopic)
    {
        var image = _host.Image();
        var catalog = _metadata.Catalog;
        var partitions = catalog.Partitions;
        foreach (var key in partitions.Where(key => image.Topics.Find(key.TopicId) is null))
        {
            catalog.RemoveIfEmpty(key);
            StartIfIdle(_deleteTasks, key, () => _deletedTopicCleaner.Delete(key, metadataTopic));
        }

        _deletedTopicCleaner.ForgetOldDeletions(partitions, _host.Time.MonotonicMs());
    }

    private static void RemoveCompleted(Dictionary<PartitionKey, Task> tasks)
    {
        foreach (var done in tasks.Where(static task => task.Value.IsCompleted).ToArray())
            tasks.Remove(done.Key);
    }

    private void StartIfIdle(Dictionary<PartitionKey, Task> tasks, PartitionKey key, Func<Task> start)
    {
        if (tasks.ContainsKey(key))
            return;

        var task = start();
        tasks[key] = task;
        Unawaited.Watch(task, _host.Fault);
    }

    /// <summary>
    /// Creates the metadata topic. A lost record makes a remote segment unreachable, so every write is flushed and
    /// unclean leader election is off.
    /// </summary>
    private async Task CreateMetadataTopic()
    {
        var settings = _host.Settings().Store;
        var replicas = settings.MetadataReplicationFactor
            ?? (short)Math.Clamp(_host.Image().Cluster.Brokers.Count, 1, ReplicationFactorDefault);
        var minIsr = settings.MetadataMinIsr ?? (replicas >= 3 ? 2 : 1);
        var result = await _host
            .CreateTopic(
                new()
                {
                    Name = TieringHost.MetadataTopicName,
                    NumPartitions = settings.MetadataPartitions,
                    ReplicationFactor = replicas,
                    Configs =
                    [
                        new() { Name = "cleanup.policy", Value = "delete" },
                        new() { Name = "retention.ms", Value = "-1" },
                        new() { Name = "retention.bytes", Value = "-1" },
                        new() { Name = "remote.storage.enable", Value = "false" },
                        new() { Name = "min.insync.replicas", Value = minIsr.ToString(CultureInfo.InvariantCulture) },
                        new() { Name = "unclean.leader.election.enable", Value = "false" },
                        new() { Name = "flush.messages", Value = "1" },
                    ],
                }
            )
            .WaitAsync(_stopping.Token)
            .ConfigureAwait(false);
        if (result.ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
            Activity.LogMetadataFailure("creating the topic", result.ErrorMessage ?? result.ErrorCode.ProtocolName());
    }
}
