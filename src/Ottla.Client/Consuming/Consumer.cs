using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Metrics;
using Ottla.Client.Telemetry;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>Reads records from assigned partitions, or from subscribed topics as a member of a group.</summary>
/// <remarks>
/// <para>
/// It is not thread-safe. Its requests run in the background, and <see cref="Poll"/> applies their results and retries
/// retriable errors. It buffers at most two responses for each partition.
/// </para>
/// <para>A poll first moves back to any records of the previous poll that were not read. It then repeats:</para>
/// <list type="number">
/// <item>Take part in a rebalance, and start the metadata refresh, commit and offset lookups that are due.</item>
/// <item>Buffer the completed fetch responses, and take records from the buffer.</item>
/// <item>Send new fetches.</item>
/// <item>Return if there are records or the timeout has passed. Otherwise, wait for a response or a rebalance.</item>
/// </list>
/// </remarks>
public sealed class Consumer : IAsyncDisposable
{
    private readonly Cluster _cluster;
    private readonly ConsumerOptions _options;
    private readonly NetworkPlatform _platform;
    private readonly Fetcher _fetcher;
    private readonly ConsumerMetrics _metrics;
    private readonly TelemetryReporter _telemetryReporter;
    private readonly RetryNotifier _joinRetryNotifier;
    private readonly MetadataRefresher _metadata;
    private readonly TopicChangeDetector _topicChanges;
    private readonly Dictionary<TopicPartition, PartitionState> _assigned = [];
    private readonly FetchBuffer _fetchBuffer;
    private readonly PartitionPositions _positions;
    private readonly CancellationTokenSource _closed = new();

    // These are null without a group ID.
    private readonly CoordinatorLocator? _coordinator;
    private readonly CommitQueue? _commits;
    private readonly PositionCommitter? _committer;

    // The partitions for which the application has called Seek or Commit since the last poll. Moving back to unread
    // records must undo neither.
    private readonly HashSet<TopicPartition> _seekedSincePoll = [];
    private readonly HashSet<TopicPartition> _committedSincePoll = [];

    /// <summary>
    /// The result of the last poll, which counts the records that the application has read. If a <c>foreach</c> over
    /// five records is left at the third, an explicit commit covers three (<c>CountForCommit</c>), and the next poll
    /// continues after those three (<c>CountForNextPoll</c>). Closing commits only two (<c>CountForClose</c>), because
    /// the third may have failed.
    /// </summary>
    private PolledRecords _lastPoll = new([]);

    /// <summary>Joins the group and sends heartbeats. Null until the consumer subscribes.</summary>
    private volatile IMembership? _membership;
    private IRebalanceListener? _listener;
    private Subscription? _subscription;

    /// <summary>The join in progress, whose result is the new assignment. Null outside a rebalance.</summary>
    private Task<IReadOnlyCollection<TopicPartition>>? _pendingJoin;
    private long _joinStartedAt;

    /// <summary>
    /// Whether the current rebalance has revoked partitions, after which a cooperative member must join again. It is a
    /// field, so that it survives a failed attempt to apply the assignment.
    /// </summary>
    private bool _hasRevokedPartitions;

    /// <summary>The end of the retry backoff after a step of a rebalance has failed.</summary>
    private Deadline? _joinBackoff;

    /// <summary>Creates the client, which connects on first use.</summary>
    /// <exception cref="Settings.SettingException">An option is invalid.</exception>
    public Consumer(ClientOptions client, ConsumerOptions options, NetworkPlatform platform)
    {
        options.Validate();
        _cluster = new Cluster(client, platform, "consumer");
        _options = options;
        _platform = platform;
        _metrics = new ConsumerMetrics(platform.Time);
        _fetcher = new Fetcher(_cluster, options, _metrics);
        _joinRetryNotifier = new RetryNotifier(client.Waiting, platform.Time);
        _metadata = new MetadataRefresher(_cluster, options.AllowAutoCreateTopics);
        _topicChanges = new TopicChangeDetector(_cluster);
        _telemetryReporter = new TelemetryReporter(_cluster, () => Metrics, TelemetryLabels);
        _telemetryReporter.Start();
        GroupOffsets? groupOffsets = null;
        if (options.GroupId is not null)
        {
            _coordinator = new CoordinatorLocator(_cluster, options.GroupId);
            groupOffsets = new GroupOffsets(_coordinator, options.GroupId) { Purpose = ConnectionPurpose.Offsets };
            _commits = new CommitQueue(_assigned, _cluster, groupOffsets, _metrics, () => _membership);
            _committer = new PositionCommitter(
                _assigned,
                _commits,
                new AutoCommitTimer(options, platform.Time),
                new RetryNotifier(client.Waiting, platform.Time)
            );
        }

        _fetchBuffer = new FetchBuffer(_assigned, options, _metrics, acceptsRecordsOf: partition =>
            Backpressure?.Accepts(partition) ?? true
        );
        _positions = new PartitionPositions(_assigned, options, _cluster, _topicChanges, groupOffsets, platform.Time);
    }

    /// <summary>The consumer's metrics, with the names of the Java client.</summary>
    public IReadOnlyList<ClientMetric> Metrics
    {
        get
        {
            var list = new MetricList();
            _cluster.Traffic?.AddTo(list);
            _metrics.AddTo(list);
            return list.All;
        }
    }

    /// <summary>The partitions that this consumer reads now.</summary>
    public IReadOnlyCollection<TopicPartition> Assignment => _assigned.Keys;

    /// <summary>The consumer's identity in its group, for committing offsets in a transaction.</summary>
    /// <exception cref="InvalidOperationException">The consumer has no group.</exception>
    public GroupMetadata Group
    {
        get
        {
            var identity = _membership?.Identity ?? MemberIdentity.None;
            return new GroupMetadata(
                _options.GroupId ?? throw new InvalidOperationException("This consumer has no group.id."),
                identity.Generation,
                identity.MemberId,
                identity.InstanceId
            );
        }
    }

    /// <summary>Reads topics as a member of the group.</summary>
    /// <param name="listener">Is notified when partitions are assigned or revoked.</param>
    public void Subscribe(IReadOnlyList<string> topics, IRebalanceListener? listener = null) =>
        Subscribe(new Subscription(topics, predicate: null), listener);

    /// <summary>
    /// Subscribes to all topics that a predicate accepts. New topics are found within
    /// <see cref="ClientOptions.MetadataMaxAgeMs"/>.
    /// </summary>
    public void Subscribe(Func<string, bool> rule, IRebalanceListener? listener = null) =>
        Subscribe(new Subscription(names: null, rule), listener);

    /// <summary>
    /// Subscribes to the topics that match an RE2 pattern on the broker. It needs <see cref="GroupProtocol.Consumer"/>.
    /// </summary>
    public void SubscribePattern(string pattern, IRebalanceListener? listener = null)
    {
        if (_options.GroupProtocol != GroupProtocol.Consumer)
            throw new InvalidOperationException(
                "Server-side pattern subscriptions require group.protocol=consumer; otherwise pass a predicate."
            );
        Subscribe(new Subscription(names: null, predicate: null, pattern), listener);
    }

    /// <summary>
    /// Reads exactly these partitions. With a group ID, the consumer commits offsets without joining the group.
    /// </summary>
    public void Assign(IReadOnlyDictionary<TopicPartition, StartAt?> partitions)
    {
        ThrowIfSubscribed();
        _assigned.Clear();
        _lastPoll = new([]);
        foreach (var (partition, start) in partitions)
            _assigned[partition] = new PartitionState(partition, start);
        OnAssignedManually();
    }

    /// <summary>Changes the position in a partition.</summary>
    public void Seek(TopicPartition partition, StartAt to)
    {
        GetAssignedState(partition).Seek(to);
        _seekedSincePoll.Add(partition);
    }

    /// <summary>The offset of the next record; null while it is not known.</summary>
    public Offset? Position(TopicPartition partition)
    {
        // The stored position is already past all records of the last poll, even those that were not read.
        if (UnreadOffsets(_lastPoll.CountForNextPoll).TryGetValue(partition, out var firstUnread))
            return firstUnread;
        return GetAssignedState(partition).Position;
    }

    /// <summary>
    /// Whether a topic was deleted and created again while this consumer read it, so that its offsets started over.
    /// </summary>
    public bool WasRecreated(string topic) => _topicChanges.WasRecreated(topic);

    /// <summary>Stops or resumes fetching from a partition that stays assigned.</summary>
    public void Pause(TopicPartition partition, bool paused) => GetAssignedState(partition).Paused = paused;

    /// <summary>Returns records as soon as some are available, or an empty list after the timeout.</summary>
    /// <remarks>
    /// If the application stops partway through the result, the next poll returns the rest again, and it is not
    /// committed.
    /// </remarks>
    /// <param name="timeoutMs">
    /// How long to wait. With 0, a consumer that cannot fetch yet still waits for its metadata and start offsets. A
    /// poll without records also waits up to one second longer for the positions of new or moved partitions.
    /// </param>
    /// <exception cref="BrokerException">An error that is not retriable, such as a missing permission.</exception>
    public async ValueTask<IReadOnlyList<ConsumedRecord>> Poll(int timeoutMs, CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, this);
        cancellation.ThrowIfCancellationRequested();
        RewindToUnreadRecords(_lastPoll.CountForNextPoll);
        _metrics.RecordPollStart();

        // Only the time between polls counts toward max.poll.interval.ms.
        _membership?.SetPolling(true);
        try
        {
            if (timeoutMs == 0)
                await AwaitFirstPosition(cancellation).ConfigureAwait(false);
            var records = await PollUntil(Deadline.In(_platform.Time, timeoutMs), cancellation).ConfigureAwait(false);
            _lastPoll = new PolledRecords(records);
            _seekedSincePoll.Clear();
            _committedSincePoll.Clear();
            return _lastPoll;
        }
        finally
        {
            _membership?.SetPolling(false);
            _metrics.RecordPollEnd();
        }
    }

    /// <summary>
    /// Commits the position of every assigned partition: inside a loop over polled records, up to and including the
    /// current one.
    /// </summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public Task Commit(CancellationToken cancellation = default)
    {
        var offsets = _assigned
            .Values.Where(s => s.Position is not null)
            .ToDictionary(s => s.Partition, s => s.Position!.Value);
        foreach (var (partition, unread) in UnreadOffsets(_lastPoll.CountForCommit))
            offsets[partition] = unread;
        return Commit(offsets, cancellation);
    }

    /// <summary>Commits offsets in the group.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task Commit(
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        CancellationToken cancellation = default
    )
    {
        await StartCommit(offsets, withRetries: true, cancellation).ConfigureAwait(false);
        foreach (var (partition, offset) in offsets)
        {
            if (!_assigned.TryGetValue(partition, out var state))
                continue;
            state.Committed = offset;
            _committedSincePoll.Add(partition);
        }
    }

    /// <summary>Commits if automatic commits are on, leaves the group and closes the connections.</summary>
    /// <remarks>
    /// If a loop over the last poll ended early, for example by an exception, the record at which it ended is not
    /// committed.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        using var timeout = new CancellationTokenSource(
            TimeSpan.FromMilliseconds(_cluster.Options.RequestTimeoutMs),
            _platform.Time
        );
        await Close(timeout.Token).ConfigureAwait(false);
    }

    /// <summary>Called within a poll when a partition starts over because its topic was created again.</summary>
    internal Action<TopicPartition>? OnPartitionRecreated { get; init; }

    /// <summary>
    /// Lets the caller withhold the records of partitions that it cannot accept yet; null if all are returned.
    /// </summary>
    internal IBackpressure? Backpressure { get; set; }

    /// <summary>The membership has ended, and other members may already own the assigned partitions.</summary>
    internal bool HasLostPartitions => _membership?.HasLostPartitions == true;

    /// <summary>Replaces a manual assignment. A partition that stays keeps its position, seek and records.</summary>
    internal void Reassign(IReadOnlyCollection<TopicPartition> partitions)
    {
        ThrowIfSubscribed();
        RewindToUnreadRecords(_lastPoll.CountForNextPoll);
        foreach (var removed in _assigned.Keys.Except(partitions).ToList())
            _assigned.Remove(removed);
        foreach (var partition in partitions)
            _assigned.TryAdd(partition, new PartitionState(partition, start: null));
        OnAssignedManually();
    }

    /// <summary>
    /// Does what a poll does except for returning records: takes part in rebalances and resets
    /// <c>max.poll.interval.ms</c>.
    /// </summary>
    internal async Task KeepAlive(CancellationToken cancellation)
    {
        _membership?.SetPolling(true);
        try
        {
            await PrepareToFetch(Deadline.In(_platform.Time, 0), cancellation).ConfigureAwait(false);
        }
        finally
        {
            _membership?.SetPolling(false);
        }
    }

    /// <summary>
    /// Waits briefly for the positions of partitions that were just assigned or moved, so that a commit includes them.
    /// It does not throw. The next poll repeats a lookup that has failed, and reports its error.
    /// </summary>
    internal async Task AwaitNewPositions(CancellationToken cancellation)
    {
        try
        {
            while (_metadata.HasMetadata && !_positions.AreAllKnown && !cancellation.IsCancellationRequested)
            {
                UpdatePositions();
                if (!_positions.IsNewPositionExpected())
                    return;
                var pause = TimeSpan.FromMilliseconds(MetadataRefresher.BackoffMs);
                Task lookupEnded = Task.WhenAny(_positions.InFlight).WaitAsync(pause, _platform.Time, cancellation);
                await lookupEnded.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (BrokerException)
        {
            // The other partitions can still be committed.
        }
    }

    /// <summary>
    /// Closes the consumer, and stops waiting for the brokers when <paramref name="closeTimeout"/> is cancelled.
    /// </summary>
    internal async ValueTask Close(CancellationToken closeTimeout)
    {
        if (_closed.IsCancellationRequested)
            return;
        RewindToUnreadRecords(_lastPoll.CountForClose);
        try
        {
            await AwaitCommits(closeTimeout).ConfigureAwait(false);
            await RevokePartitions([.. _assigned.Keys], closeTimeout).ConfigureAwait(false);
            if (_membership is not null)
                await _membership.Leave(closeTimeout).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            // Safe to ignore: uncommitted records are consumed again, and the session timeout frees the partitions.
        }

        await _telemetryReporter.DisposeAsync().ConfigureAwait(false);
        await _closed.CancelAsync().ConfigureAwait(false);
        _cluster.Dispose();
        // Wait for the canceled requests, and observe their exceptions.
        var requests = _fetcher.InFlight.Concat(PendingLookups()).Append(_pendingJoin ?? Task.CompletedTask);
        await Task.WhenAll(requests).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _membership?.Dispose();
        _closed.Dispose();
    }

    /// <summary>
    /// Queues a commit behind the earlier ones. The consumer may be used again before the task completes.
    /// </summary>
    internal Task StartCommit(
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        bool withRetries,
        CancellationToken cancellation
    )
    {
        var commits = _commits ?? throw new InvalidOperationException("Committing offsets requires a group.id.");
        return commits.Commit(offsets, withRetries, cancellation);
    }

    /// <summary>Queues a single attempt to commit, which only the end of a close cancels.</summary>
    internal Task StartBackgroundCommit(IReadOnlyDictionary<TopicPartition, Offset> offsets) =>
        StartCommit(offsets, withRetries: false, _closed.Token);

    /// <summary>
    /// Returns the records of the last poll, and counts them all as read. The consumer then no longer keeps them alive,
    /// so the garbage collector need not copy those that the application has finished.
    /// </summary>
    internal List<ConsumedRecord> TakeLastPoll()
    {
        var records = _lastPoll.Untracked;
        _lastPoll = new([]);
        return records;
    }

    /// <inheritdoc cref="CommitQueue.Renew"/>
    internal void RenewOffsets() => _commits?.Renew(_closed.Token);

    /// <summary>
    /// Waits for one attempt to get the metadata, the committed offsets and the start offsets, unless a partition can
    /// be fetched. A poll without a timeout thus resolves a seek, and a loop of such polls does not spin at the start.
    /// </summary>
    private async Task AwaitFirstPosition(CancellationToken cancellation)
    {
        const int Steps = 3;
        for (var step = 0; step < Steps && !_assigned.Values.Any(CanFetch); step++)
        {
            await PrepareToFetch(Deadline.In(_platform.Time, 0), cancellation).ConfigureAwait(false);
            var lookups = PendingLookups().ToList();
            if (lookups.Count == 0)
                return;
            await Task.WhenAny(lookups).WaitAsync(cancellation).ConfigureAwait(false);
        }

        bool CanFetch(PartitionState state) => _metadata.HasMetadata && state.Position is not null;
    }

    private IEnumerable<Task> PendingLookups() =>
        _metadata.InFlight is { } refresh ? _positions.InFlight.Append(refresh) : _positions.InFlight;

    private async ValueTask<List<ConsumedRecord>> PollUntil(Deadline deadline, CancellationToken cancellation)
    {
        while (true)
        {
            await PrepareToFetch(deadline, cancellation).ConfigureAwait(false);
            HandleFetchOutcomes(_fetcher.CollectCompleted());
            // Take the signal before draining, so that capacity which is freed in between still ends the wait.
            var backpressureRelieved = Backpressure?.Relieved;
            var records = _fetchBuffer.Drain();
            var hasUnfetchablePartitions = _fetcher.SendFetches(_assigned.Values, _closed.Token);
            if (hasUnfetchablePartitions)
                _metadata.Request();
            if (records.Count > 0 || (deadline.Passed && !_positions.IsNewPositionExpected()))
                return records;
            var waitsUntil = deadline.Passed ? Deadline.In(_platform.Time, MetadataRefresher.BackoffMs) : deadline;
            await WaitForActivity(waitsUntil, backpressureRelieved, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the offset of each partition's first unread record, assuming that the application has read only the
    /// first <paramref name="readCount"/> records of the last poll. Partitions with a seek since that poll are omitted.
    /// </summary>
    private Dictionary<TopicPartition, Offset> UnreadOffsets(int readCount)
    {
        var offsets = _lastPoll.FirstOffsetsFrom(readCount);
        foreach (var partition in _seekedSincePoll)
            offsets.Remove(partition);
        return offsets;
    }

    /// <summary>
    /// Discards the last poll, and moves each position back to its first unread record, but not below what the
    /// application has committed since.
    /// </summary>
    private void RewindToUnreadRecords(int readCount)
    {
        foreach (var (partition, firstUnread) in UnreadOffsets(readCount))
        {
            var state = _assigned[partition];
            var committedSincePoll = _committedSincePoll.Contains(partition) ? state.Committed : null;
            var resumeOffset = Offset.Max(firstUnread, committedSincePoll ?? firstUnread);
            if (resumeOffset < state.Position)
                state.Seek(StartAt.At(resumeOffset));
        }

        _lastPoll = new([]);
    }

    private IEnumerable<KeyValuePair<string, string>> TelemetryLabels()
    {
        if (_options.RackId.Length > 0)
            yield return KeyValuePair.Create("client_rack", _options.RackId);
        if (_options.GroupId is not { } group)
            yield break;
        yield return KeyValuePair.Create("group_id", group);
        if (_options.GroupInstanceId is { } instance)
            yield return KeyValuePair.Create("group_instance_id", instance);
        if (_membership?.Identity.MemberId is { Length: > 0 } member)
            yield return KeyValuePair.Create("group_member_id", member);
    }

    private void Subscribe(Subscription subscription, IRebalanceListener? listener)
    {
        if (_coordinator is null)
            throw new InvalidOperationException("Subscribing requires a group: set group.id, or assign partitions.");
        // The membership receives its pattern only once, when it is created below.
        var replacesPattern = _subscription?.Pattern is not null;
        var addsPatternToMember = _membership is not null && subscription.Pattern is not null;
        if (replacesPattern || addsPatternToMember)
            throw new InvalidOperationException(
                "A server-side pattern subscription cannot be changed; create a new consumer."
            );
        _subscription = subscription;
        _listener = listener;
        _membership ??=
            _options.GroupProtocol == GroupProtocol.Consumer
                ? new ConsumerMembership(_cluster, _options, _coordinator) { Pattern = subscription.Pattern }
                : new ClassicMembership(_cluster, _options, _coordinator);
        // A predicate or pattern subscription has no names, and null requests all topics.
        _metadata.SetTopics(subscription.Names);
    }

    private void ThrowIfSubscribed()
    {
        if (_subscription is not null)
            throw new InvalidOperationException(
                "This consumer subscribes to topics; its group assigns the partitions."
            );
    }

    private void OnAssignedManually()
    {
        _metrics.UpdateAssignment(_assigned.Keys);
        _metadata.SetTopics([.. _assigned.Keys.Select(partition => partition.Topic).Distinct()]);
    }

    private PartitionState GetAssignedState(TopicPartition partition) =>
        _assigned.TryGetValue(partition, out var state)
            ? state
            : throw new InvalidOperationException($"{partition} is not assigned to this consumer.");

    /// <summary>
    /// Advances the metadata, group membership, automatic commits and positions. Each has its own backoff after a
    /// retriable error, so that none holds up the others or the partitions that can be read.
    /// </summary>
    private async Task PrepareToFetch(Deadline deadline, CancellationToken cancellation)
    {
        if (_metadata.Update(_closed.Token))
        {
            ThrowOnFatalTopicError(_metadata.Topics);
            // Warn the application of topics and partitions that stay missing.
            _topicChanges.WarnAboutMissing(_metadata.Topics ?? [], _assigned.Keys);
        }

        if (_membership is not null && !IsJoinBackingOff)
            await TryRejoin(deadline, cancellation).ConfigureAwait(false);
        _positions.ResetRecreatedPartitions(OnPartitionRecreated);
        _committer?.CommitIfDue(isAssignedManually: _subscription is null, _closed.Token);
        UpdatePositions();
    }

    private void UpdatePositions()
    {
        if (_positions.CollectLookups())
            _metadata.Request();
        if (_metadata.HasMetadata)
            _positions.StartLookups(_closed.Token);
    }

    private bool IsJoinBackingOff => _joinBackoff is { Passed: false };

    private async Task TryRejoin(Deadline deadline, CancellationToken cancellation)
    {
        try
        {
            await RejoinIfNeeded(deadline, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException failed) when (failed.Code.IsRetriableInPoll())
        {
            _joinRetryNotifier.OnFailure(failed);
            _joinBackoff = Deadline.In(_platform.Time, MetadataRefresher.BackoffMs);
            _metadata.Request();
        }
    }

    private void ThrowOnFatalTopicError(IReadOnlyList<string>? names)
    {
        foreach (var name in names ?? [])
        {
            if (!_cluster.Metadata.Topics.TryGetValue(name, out var topic))
                continue;
            if (topic.Error == ErrorCode.InvalidTopicException)
                throw new BrokerException(topic.Error, $"Invalid topics: [{name}]");
            if (topic.Error == ErrorCode.TopicAuthorizationFailed)
                throw new BrokerException(topic.Error, $"Not authorized to access topics: [{name}]");
        }
    }

    /// <summary>
    /// Returns the partition count of each subscribed topic, or 0 for a topic that does not exist yet.
    /// </summary>
    private Dictionary<string, int> SubscribedPartitionCounts()
    {
        var metadata = _cluster.Metadata;
        return _subscription!
            .ResolveTopics(metadata, _options.ExcludeInternalTopics)
            .Distinct()
            .ToDictionary(name => name, name => metadata.Topic(name)?.Partitions.Count ?? 0);
    }

    /// <summary>
    /// Advances a rebalance: starts a join if one is needed, and applies its assignment once it has completed. A join
    /// can span several polls.
    /// </summary>
    private async Task RejoinIfNeeded(Deadline deadline, CancellationToken cancellation)
    {
        if (_pendingJoin is null)
        {
            if (!_metadata.HasMetadata)
                return;
            var topics = SubscribedPartitionCounts();
            if (!_membership!.NeedsAssignment && !_membership.HasSubscriptionChanged(topics))
                return;
            if (_membership.UsesEagerRebalance || _membership.HasLostPartitions)
                await RevokePartitions([.. _assigned.Keys], cancellation).ConfigureAwait(false);
            _pendingJoin = _membership.RequestAssignment(topics, [.. _assigned.Keys], _closed.Token);
            _joinStartedAt = _platform.Time.GetTimestamp();
        }

        // A consumer that keeps its partitions during a rebalance continues to fetch while the join is pending.
        if (_assigned.Count > 0 && !_pendingJoin.IsCompleted)
            return;
        IReadOnlyCollection<TopicPartition> partitions;
        try
        {
            // A join can take as long as the slowest member, so wait only until the poll's deadline.
            partitions = await _pendingJoin
                .WaitAsync(deadline.Left, _platform.Time, cancellation)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The join is still pending. The next poll checks it again.
            return;
        }
        catch (BrokerException)
        {
            _pendingJoin = null;
            throw;
        }

        await ApplyAssignment(partitions, cancellation).ConfigureAwait(false);
    }

    private async Task ApplyAssignment(IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        var revoked = _assigned.Keys.Except(partitions).ToList();
        _hasRevokedPartitions |= revoked.Count > 0;
        await RevokePartitions(revoked, cancellation).ConfigureAwait(false);
        // Clear the join only now: if the revocation fails, the next attempt needs its assignment again.
        _pendingJoin = null;
        _joinRetryNotifier.OnSuccess();
        var added = partitions.Where(p => !_assigned.ContainsKey(p)).ToList();
        foreach (var partition in added)
            _assigned[partition] = new PartitionState(partition, start: null);
        if (added.Any(p => _cluster.Metadata.Partition(p) is null))
            _metadata.Request();
        _metrics.UpdateAssignment(_assigned.Keys);
        _metrics.RecordRebalance(_platform.Time.GetElapsedTime(_joinStartedAt));
        _membership!.OnAssignmentApplied(_assigned.Keys, _hasRevokedPartitions);
        _hasRevokedPartitions = false;
        if (_listener is not null)
            await _listener.Assigned(added).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for the commits in flight, commits if automatic commits are on, notifies the listener and removes the
    /// partitions from the assignment.
    /// </summary>
    private async Task RevokePartitions(List<TopicPartition> partitions, CancellationToken cancellation)
    {
        if (partitions.Count == 0)
            return;
        await AwaitCommits(cancellation).ConfigureAwait(false);
        try
        {
            if (_options.AutoCommit && _committer is not null && !HasLostPartitions)
            {
                await AwaitNewPositions(cancellation).ConfigureAwait(false);
                await _committer.CommitNow(cancellation).ConfigureAwait(false);
            }
        }
        catch (BrokerException refused) when (!refused.Code.IsRetriable())
        {
            // Another member already owns the partitions and continues from the last committed offsets.
        }

        try
        {
            if (_listener is not null)
                await _listener.Revoked(partitions).ConfigureAwait(false);
        }
        finally
        {
            // Remove the partitions even if the listener's commit is rejected, because every retry would be rejected
            // too.
            foreach (var partition in partitions)
                _assigned.Remove(partition);
            _commits?.OnPartitionsRevoked();
        }
    }

    /// <summary>A cancellation only ends the wait, so that the listener still learns of the revocation.</summary>
    private async Task AwaitCommits(CancellationToken cancellation)
    {
        if (_commits is not null)
            await _commits.Idle.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void HandleFetchOutcomes(List<FetchOutcome> outcomes)
    {
        foreach (var outcome in outcomes)
        {
            var (state, fetchOffset, error, data, hasNewLeader, fault, response) = outcome;
            // Ignore a stale response: the partition was revoked, or a seek has changed its position.
            if (!_fetchBuffer.IsAssigned(state) || state.NextFetchOffset != fetchOffset)
                continue;
            // Do not reset the position while earlier records are still buffered. This was a prefetch, and its error
            // occurs again after those records have been returned.
            var wouldResetPosition = error == ErrorCode.OffsetOutOfRange || outcome.IsTruncated;
            var hasBufferedRecords = state.Fetched is not null;
            if (wouldResetPosition && hasBufferedRecords)
                continue;
            switch (error)
            {
                case ErrorCode.None when outcome.IsTruncated:
                    _positions.HandleLogTruncation(state, fetchOffset, data!.DivergingEpoch);
                    break;
                case ErrorCode.None when data is not null:
                    _fetchBuffer.Add(state, fetchOffset, data, response);
                    break;
                case ErrorCode.None:
                    // The response omitted the partition, or the fetcher falls back from a read replica to the leader.
                    break;
                case ErrorCode.OffsetOutOfRange:
                    _positions.HandleOutOfRange(state, fetchOffset);
                    break;
                case ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch when hasNewLeader:
                    // The fetcher has already applied the new leader from the response (KIP-951).
                    break;
                case ErrorCode.BrokerNotAvailable:
                case var retriable when retriable.IsRetriable():
                    _metadata.Request();
                    break;
                default:
                    throw new BrokerException(
                        error,
                        $"Fetching {state.Partition} at offset {fetchOffset}: {fault?.Message ?? error.ProtocolName()}",
                        fault
                    );
            }
        }
    }

    /// <summary>
    /// Waits until a fetch, lookup or join completes, the membership changes, backpressure ends, a retry is due, or the
    /// poll times out.
    /// </summary>
    private async Task WaitForActivity(Deadline deadline, Task? backpressureRelieved, CancellationToken cancellation)
    {
        var events = new List<Task>(_fetcher.InFlight.Concat(PendingLookups()));
        // While an assignment is needed, Changed may already be complete and would end every wait at once.
        if (_membership is { NeedsAssignment: false })
            events.Add(_membership.Changed);
        if (_pendingJoin is not null && !IsJoinBackingOff)
            events.Add(_pendingJoin);
        if (backpressureRelieved is not null)
            events.Add(backpressureRelieved);
        var isRebalancing = _pendingJoin is not null || _membership is { NeedsAssignment: true };
        var shouldRetrySoon =
            _metadata.IsRequested || isRebalancing || !_positions.AreAllKnown || _fetcher.InFlight.Count == 0;
        var pause = shouldRetrySoon ? TimeSpan.FromMilliseconds(MetadataRefresher.BackoffMs) : deadline.Left;
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        events.Add(deadline.Pause(pause, waiting.Token));
        await Task.WhenAny(events).ConfigureAwait(false);
        await waiting.CancelAsync().ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
    }
}
