using System.Diagnostics.CodeAnalysis;
using Ottla.Client.Clusters;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming.Shares;

/// <summary>Acquires records for one member of a share group, through a share session with each leader.</summary>
/// <remarks>
/// <para>
/// A session is idle, then has a fetch in flight, and then holds the completed fetch. It becomes idle again when the
/// fetch's records are collected.
/// </para>
/// <para>
/// The fetcher is not thread-safe, and owns the cluster's connections. It never returns records whose acquisition lock
/// has expired.
/// </para>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Close disposes the fields.")]
internal sealed class ShareFetcher(Cluster cluster, ShareConsumerOptions options)
{
    private const int NoLeader = -1;

    private readonly ShareMembership _membership = new(cluster, options);
    private readonly TopicChangeDetector _topicChanges = new(cluster);
    private readonly MetadataRefresher _metadata = new(cluster, autoCreate: false);
    private readonly Dictionary<int, ShareSession> _sessionsByLeader = [];
    private readonly CancellationTokenSource _closed = new();
    private HashSet<string> _topics = [];
    private List<(Uuid Topic, int Partition)> _assigned = [];

    // The state behind FirstFetch.
    private readonly TaskCompletionSource _firstFetch = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<(Uuid Topic, int Partition)> _fetchedOnce = [];

    /// <summary>A non-retriable fetch error. It is thrown only after the acquired records have been returned.</summary>
    private BrokerException? _deferredFailure;

    public bool IsClosed => _closed.IsCancellationRequested;

    /// <summary>
    /// The sessions that can send acknowledgements now. A share session allows only one request at a time.
    /// </summary>
    public IEnumerable<ShareSession> SessionsWithoutFetchInFlight =>
        _sessionsByLeader.Values.Where(session => session.PendingFetch.IsCompleted);

    /// <summary>Completes when the fetches that are in flight have ended.</summary>
    public Task InFlightFetches => Task.WhenAll(_sessionsByLeader.Values.Select(session => session.PendingFetch));

    /// <summary>
    /// Completes when each assigned partition has been fetched once, which initializes the start offsets of a new
    /// group.
    /// </summary>
    public Task FirstFetch => _firstFetch.Task;

    public void Subscribe(IReadOnlyList<string> topics)
    {
        _topics = [.. topics];
        _metadata.SetTopics(topics);
        _membership.Subscribe(topics);
    }

    /// <summary>Returns acquired records as soon as some are available, or an empty list after the timeout.</summary>
    /// <param name="recordsMax">
    /// The records to acquire from all leaders together. Null uses the configured limit for each.
    /// </param>
    /// <exception cref="BrokerException">An error that is not retriable.</exception>
    public async ValueTask<List<ShareFetchedRecords>> Poll(
        int timeoutMs,
        int? recordsMax,
        CancellationToken cancellation
    )
    {
        var deadline = Deadline.In(cluster.Platform.Time, timeoutMs);
        while (true)
        {
            var records = await CollectCompletedFetches().ConfigureAwait(false);
            if (records.Count > 0)
                return records;
            if (Interlocked.Exchange(ref _deferredFailure, null) is { } failure)
                throw failure;
            SendFetches(recordsMax);
            if (deadline.Passed)
                return records;
            // Wait for a fetch or a refresh to complete. If a partition cannot be fetched, try again after the backoff.
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var wakeEvents = _sessionsByLeader.Values.Where(s => !s.IsIdle).Select(s => (Task)s.PendingFetch).ToList();
            var shouldRetrySoon = wakeEvents.Count == 0 || _metadata.IsRequested;
            var pause = shouldRetrySoon ? TimeSpan.FromMilliseconds(MetadataRefresher.BackoffMs) : deadline.Left;
            if (_metadata.InFlight is { } refresh)
                wakeEvents.Add(refresh);
            wakeEvents.Add(deadline.Pause(pause, waiting.Token));
            await Task.WhenAny(wakeEvents).ConfigureAwait(false);
            await waiting.CancelAsync().ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// Takes the records of the fetches that have completed. A non-retriable error is stored, and thrown by the next
    /// poll that has no records to return.
    /// </summary>
    public async Task<List<ShareFetchedRecords>> CollectCompletedFetches()
    {
        var acquired = new List<ShareFetchedRecords>();
        // A session cannot start another fetch until the records of its completed fetch have been taken.
        foreach (var session in SessionsWithoutFetchInFlight.Where(session => !session.IsIdle))
        {
            try
            {
                var sessionRecords = await session.TakeFetched().ConfigureAwait(false);
                foreach (var fetched in sessionRecords.Where(fetched => fetched.IsStillAcquired))
                {
                    // The fetch may have been sent before the subscription changed.
                    if (_topics.Contains(fetched.Partition.Topic))
                        acquired.Add(fetched);
                    else
                        fetched.ReleaseAll();
                }

                TrackFirstFetch(session);
            }
            catch (BrokerException failed)
            {
                // After a retriable error, the next fetch opens a new session.
                if (!failed.Code.IsRetriable() && failed.Code != ErrorCode.BrokerNotAvailable)
                    _deferredFailure ??= failed;
            }
        }

        return acquired;
    }

    /// <summary>
    /// Sends the acknowledgements and leaves the group. It stops waiting when the token is cancelled.
    /// </summary>
    public async ValueTask Close(CancellationToken closeTimeout)
    {
        foreach (var session in _sessionsByLeader.Values)
        {
            try
            {
                if (!session.PendingFetch.IsCompleted)
                    await session.PendingFetch.WaitAsync(closeTimeout).ConfigureAwait(false);
                await session.CommitAcknowledgements(closesSession: true, closeTimeout).ConfigureAwait(false);
            }
            catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
            {
                // The broker redelivers the records when their acquisition locks expire.
            }
        }

        await _membership.Leave(closeTimeout).ConfigureAwait(false);
        await _closed.CancelAsync().ConfigureAwait(false);
        cluster.Dispose();
        if (_metadata.InFlight is { } refresh)
            await refresh.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _membership.Dispose();
        _closed.Dispose();
    }

    /// <summary>
    /// Refreshes the metadata in the background if necessary, and starts a fetch at every leader whose previous fetch
    /// has been collected.
    /// </summary>
    private void SendFetches(int? recordsMax)
    {
        var metadata = cluster.Metadata;
        // The assignment has the previous subscription's topics until the coordinator has responded.
        _assigned =
        [
            .. _membership
                .Assigned.Where(topic => metadata.Topic(topic.Key) is not { } known || _topics.Contains(known.Name))
                .SelectMany(topic => topic.Value.Select(index => (topic.Key, index))),
        ];
        var partitionsByLeader = GroupAssignedByLeader(metadata);
        if (partitionsByLeader.ContainsKey(NoLeader))
            _metadata.Request();
        foreach (var session in _sessionsByLeader.Values.Where(s => s.IsIdle && s.NeedsMetadataRefresh))
        {
            _metadata.Request();
            session.NeedsMetadataRefresh = false;
        }

        StartFetches(partitionsByLeader, recordsMax);
        if (_metadata.Update(_closed.Token))
        {
            foreach (var topic in _topics)
                _topicChanges.ObserveTopicId(topic);
            _topicChanges.WarnAboutMissing(_topics, []);
        }
    }

    private Dictionary<int, List<(Uuid Topic, int Partition)>> GroupAssignedByLeader(ClusterMetadata metadata) =>
        _assigned
            .GroupBy(assigned => metadata.Topic(assigned.Topic)?.Partition(assigned.Partition)?.Leader ?? NoLeader)
            .ToDictionary(partitions => partitions.Key, partitions => partitions.ToList());

    private void StartFetches(Dictionary<int, List<(Uuid Topic, int Partition)>> partitionsByLeader, int? recordsMax)
    {
        var leaderCount = Math.Max(1, partitionsByLeader.Count);
        var recordsPerLeader = recordsMax is { } total ? Math.Max(1, total / leaderCount) : options.MaxPollRecords;
        foreach (var (leader, partitions) in partitionsByLeader)
        {
            // These partitions have no leader at present.
            if (leader < 0)
                continue;

            if (!_sessionsByLeader.TryGetValue(leader, out var session))
            {
                session = new ShareSession(cluster, options, _membership.MemberId, leader);
                _sessionsByLeader[leader] = session;
            }

            if (session.IsIdle)
                session.StartFetch(partitions, recordsPerLeader, _closed.Token);
        }

        // A leader that has none of the partitions any more must still get the last acknowledgements.
        foreach (var session in _sessionsByLeader.Values.Where(s => s.IsIdle && s.HasPendingAcknowledgements))
            session.StartFetch([], recordsPerLeader, _closed.Token);
    }

    /// <summary>Completes <see cref="FirstFetch"/> once every assigned partition has had a successful fetch.</summary>
    private void TrackFirstFetch(ShareSession session)
    {
        var hadPartitionError = session.NeedsMetadataRefresh;
        if (FirstFetch.IsCompleted || hadPartitionError)
            return;

        _fetchedOnce.UnionWith(session.Partitions);
        if (_fetchedOnce.IsSupersetOf(_assigned))
            _firstFetch.SetResult();
    }
}
