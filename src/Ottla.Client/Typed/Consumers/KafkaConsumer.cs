using System.Runtime.ExceptionServices;
using System.Text.RegularExpressions;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Turns the polls of a <see cref="Consumer"/> into a stream of typed records, and commits the finished records, which
/// are those that the application has processed.
/// </summary>
/// <remarks>
/// <para>Between records it regularly lets the underlying consumer take part in its group. A slow application therefore
/// delays a rebalance by one record, not by a whole poll, and <c>max.poll.interval.ms</c> applies to a single record.
/// </para>
/// <para>The underlying consumer is not thread-safe, so each operation on it takes exclusive access
/// (<see cref="ConsumerState.EnterExclusive"/>). It calls the rebalance listener methods from inside a poll or close,
/// so they begin with that access. They release it while application code runs (a rebalance callback, or the parallel
/// handlers of <see cref="ProcessAsync"/>), because that code may call this consumer.</para>
/// <para>Closing has two levels. <c>_lifetime.IsClosing</c> means that the application has closed this consumer for
/// good. <see cref="_isClosingUnderlyingConsumer"/> lasts only while the underlying consumer leaves its group. That
/// also happens in an unsubscribe, after which a new underlying consumer takes over. Leaving revokes all partitions,
/// and the application's callback for that final revocation may still commit.</para>
/// </remarks>
internal sealed class KafkaConsumer<TKey, TValue> : IKafkaConsumer<TKey, TValue>, IRebalanceListener, IConsumerPoller
{
    /// <summary>
    /// The longest time between polls while a record is being retried. The consumer joins a rebalance only in a poll,
    /// so short retries can finish here before the partition moves to another member.
    /// </summary>
    private const int KeepAliveMsMax = 10_000;

    private readonly ClientContext _context;
    private readonly KafkaAdmin _admin;
    private readonly ConsumerOptions _options;
    private readonly KafkaConsumerOptions<TKey, TValue> _callbacks;
    private readonly string? _groupId;
    private readonly ConsumeLoops<TKey, TValue> _loops;
    private readonly ConsumerState _state;
    private readonly AutoCommitter _committer;
    private readonly ConsumerLifetime _lifetime = new();

    /// <summary>The longest time that the consume loop passes queued records on without polling.</summary>
    private readonly long _pollIntervalTicks;
    private long _lastPolledAt;

    /// <summary>The exception of a rebalance callback, which is rethrown after the poll or close that ran it.</summary>
    private ExceptionDispatchInfo? _callbackFailure;

    /// <summary>
    /// Why the commit for the last revoked partitions failed, or null. A close or unsubscribe reports it.
    /// </summary>
    private BrokerException? _commitFailure;

    /// <summary>True while an unsubscribe or a close is shutting down the underlying consumer.</summary>
    private volatile bool _isClosingUnderlyingConsumer;

    /// <summary>
    /// The token of the poll, unsubscribe or close that has exclusive access. It limits the commit of revoked
    /// partitions.
    /// </summary>
    private CancellationToken _exclusiveOperationToken;

    public KafkaConsumer(
        ClientContext context,
        KafkaAdmin admin,
        KafkaConsumerOptions<TKey, TValue> options,
        ConsumerOptions consumerOptions
    )
    {
        (_context, _admin, _callbacks, _groupId) = (context, admin, options, consumerOptions.GroupId);
        _options = consumerOptions;
        var decoder = new RecordDecoder<TKey, TValue>(options);
        // AutoCommitter commits instead of the underlying consumer. A byte[] value gets its own array, which saves a
        // copy.
        var underlyingOptions = consumerOptions with
        {
            AutoCommit = false,
            UsesOwnArrays = typeof(TValue) == typeof(byte[]),
        };
        _state = new ConsumerState(() =>
            new Consumer(context.Options, underlyingOptions, context.NewPlatform())
            {
                OnPartitionRecreated = OnTopicRecreated,
            }
        );
        _loops = new ConsumeLoops<TKey, TValue>(
            this,
            _state,
            decoder,
            context.Time,
            context.Options.ClientId,
            _groupId
        );
        _committer = new AutoCommitter(_state, consumerOptions, _context.Time, context.Log);
        // Even while records are queued, poll often enough for automatic commits and well within max.poll.interval.ms.
        var pollIntervalMs = Math.Min(
            ConsumerLifetime.PollTimeoutMs,
            Math.Min(consumerOptions.AutoCommitIntervalMs, consumerOptions.MaxPollIntervalMs / 10)
        );
        _pollIntervalTicks = pollIntervalMs * _context.Time.TimestampFrequency / 1000;
    }

    public IReadOnlyList<KafkaPartition> Assignment => _state.Assignment;

    public GroupMetadata GroupMetadata => _state.Consumer.Group;

    /// <summary>The consume loop's current records, for code that must wait while it handles one.</summary>
    public CurrentRecords Current => _loops.Current;

    bool IConsumerPoller.IsPollDue => _context.Time.GetTimestamp() - _lastPolledAt >= _pollIntervalTicks;

    private bool IsKeepAliveDue =>
        _context.Time.GetElapsedTime(_lastPolledAt).TotalMilliseconds
        >= Math.Min(KeepAliveMsMax, _options.MaxPollIntervalMs / 10);

    private string RequiredGroupId =>
        _groupId
        ?? throw new InvalidOperationException("This consumer has no group: create it with a group ID, or use Assign.");

    public IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfNothingToRead();
        return new TracedRecordStream<TKey, TValue>(
            _loops.ReadRecords(cancellationToken),
            _context.Options.ClientId,
            _groupId
        )
        {
            // If the application groups the stream into chunks, the batch loop builds them. Otherwise an automatic
            // commit would cover the records of a chunk that is still filling.
            ReadInBatches =
                _options.AutoCommit && _groupId is not null
                    ? size => _loops.ReadBatches(size, maxWaitMs: int.MaxValue, cancellationToken)
                    : null,
        };
    }

    public IAsyncEnumerable<IReadOnlyList<KafkaRecord<TKey, TValue>>> ConsumeBatchesAsync(
        int maxSize,
        TimeSpan maxWait,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxSize, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxWait, TimeSpan.Zero);
        ThrowIfNothingToRead();
        return _loops.ReadBatches(maxSize, (int)Math.Min(int.MaxValue, maxWait.TotalMilliseconds), cancellationToken);
    }

    public IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeToEndAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfClosing();
        return _state.IsAssignedManually
            ? ReadToEnd(topic: null, cancellationToken)
            : throw new InvalidOperationException("Pass a topic to ConsumeToEndAsync, or call Assign first.");
    }

    public IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeToEndAsync(
        string topic,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ThrowIfClosing();
        return ReadToEnd(topic, cancellationToken);
    }

    public Task ProcessAsync(
        Func<KafkaRecord<TKey, TValue>, CancellationToken, Task> handler,
        KafkaParallelOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(handler);
        options ??= new KafkaParallelOptions();
        options.Validate();
        ThrowIfNothingToRead();
        return _loops.ProcessInParallel(handler, options, cancellationToken);
    }

    public void Subscribe(params IEnumerable<string> topics)
    {
        var names = ConsumerLifetime.ValidTopics(topics);
        Subscribe(names.ToHashSet().Contains, consumer => consumer.Subscribe(names, this));
    }

    public void Subscribe(Regex pattern)
    {
        ArgumentNullException.ThrowIfNull(pattern);
        Subscribe(pattern.IsMatch, consumer => consumer.Subscribe(pattern.IsMatch, this));
    }

    public void Assign(params IEnumerable<KafkaPartition> partitions) => _state.Assign(ValidatePartitions(partitions));

    public void Pause(params IEnumerable<KafkaPartition> partitions) =>
        _state.SetPaused(ValidatePartitions(partitions), isPaused: true);

    public void Resume(params IEnumerable<KafkaPartition> partitions) =>
        _state.SetPaused(ValidatePartitions(partitions), isPaused: false);

    public void Seek(KafkaPartition partition, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        _state.Seek(partition, StartAt.At(new Offset(offset)));
    }

    public void Seek(KafkaPartition partition, DateTimeOffset timestamp) =>
        _state.Seek(partition, StartAt.Time(Math.Max(0, timestamp.ToUnixTimeMilliseconds())));

    public void SeekToBeginning(KafkaPartition partition) => _state.Seek(partition, StartAt.Earliest);

    public void SeekToEnd(KafkaPartition partition) => _state.Seek(partition, StartAt.Latest);

    public Task CommitAsync(CancellationToken cancellationToken = default) =>
        Commit(FindPositionsToCommit, cancellationToken);

    public Task CommitAsync(KafkaRecord<TKey, TValue> record, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(record);
        ThrowIfParallel("commit without a record");
        _state.MarkFinished(record.Source);
        return CommitAsync(
            new Dictionary<KafkaPartition, long> { [record.TopicPartition] = record.Offset + 1 },
            cancellationToken
        );
    }

    public Task CommitAsync(
        IReadOnlyDictionary<KafkaPartition, long> offsets,
        CancellationToken cancellationToken = default
    )
    {
        var protocolOffsets = KafkaPartition.ToProtocol(offsets);
        _state.FinishHeldRecordsBefore(protocolOffsets);
        return Commit(_ => new(protocolOffsets), cancellationToken);
    }

    public async Task<IReadOnlyDictionary<KafkaPartition, long>> GetPositionsAsync(
        CancellationToken cancellationToken = default
    )
    {
        var positions = await _state.CollectPositionsExclusively(cancellationToken).ConfigureAwait(false);
        return positions.ToDictionary(position => KafkaPartition.From(position.Key), position => position.Value.Value);
    }

    public Task<IReadOnlyDictionary<KafkaPartition, long>> GetCommittedOffsetsAsync(
        CancellationToken cancellationToken = default
    ) => _admin.GetCommittedOffsetsAsync(RequiredGroupId, cancellationToken);

    public Task<KafkaWatermarks> GetWatermarksAsync(
        KafkaPartition partition,
        CancellationToken cancellationToken = default
    ) => _admin.GetWatermarksAsync(partition, cancellationToken);

    public async Task UnsubscribeAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfClosing();
        using var cancellation = _context.CreateTimeoutSource(_context.CloseTimeout, cancellationToken);
        await _state.EnterExclusive(cancellationToken).ConfigureAwait(false);
        var commitFailure = await CloseUnderlyingAndExitExclusive(cancellation.Token).ConfigureAwait(false);
        if (commitFailure is not null)
            throw commitFailure;
    }

    public Task CloseAsync(CancellationToken cancellationToken = default) =>
        CloseAsync(_context.CloseTimeLeft, cancellationToken);

    public async Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var commitFailure = await Close(timeout, cancellationToken).ConfigureAwait(false);
        if (commitFailure is not null)
            throw commitFailure;
    }

    public async ValueTask DisposeAsync() =>
        await Close(_context.CloseTimeLeft, CancellationToken.None).ConfigureAwait(false);

    /// <summary>
    /// Throws while parallel handlers run, because committing a single record would then also commit the unfinished
    /// records before it.
    /// </summary>
    public void ThrowIfParallel(string advice)
    {
        if (_state.ParallelHandlers is not null)
            throw new InvalidOperationException(
                $"Earlier records may still be running. During ProcessAsync, {advice}."
            );
    }

    async ValueTask IRebalanceListener.Assigned(IReadOnlyCollection<TopicPartition> partitions)
    {
        _state.OnAssignmentChanged(revoked: []);
        await InvokeRebalanceCallback("assigned", _callbacks.OnPartitionsAssigned, partitions).ConfigureAwait(false);
    }

    /// <summary>
    /// Gives up partitions in four steps: waits for their parallel handlers, runs the application's callback, commits
    /// the finished records, and drops the unfinished ones.
    /// </summary>
    async ValueTask IRebalanceListener.Revoked(IReadOnlyCollection<TopicPartition> partitions)
    {
        var isLost = _state.Consumer.HasLostPartitions;
        var operationToken = _exclusiveOperationToken;
        if (isLost)
            ClientLog.MembershipLost(_context.Log, _groupId);
        await DrainParallelHandlers(partitions, isLost).ConfigureAwait(false);

        // The commit below is limited by the operation that this revocation is part of:
        // - In an unsubscribe or close, the operation's token is its timeout, which applies directly.
        // - In a poll, the token stops the consume loop. The commit may then continue for a grace period, unless the
        //   loop was stopped because the consumer is closing.
        using var gracePeriod = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _context.Time);
        using var startsGracePeriod = operationToken.Register(() =>
            gracePeriod.CancelAfter(_lifetime.IsClosing ? TimeSpan.Zero : _context.LoopCommitTimeLeft)
        );
        var commitToken = _isClosingUnderlyingConsumer ? operationToken : gracePeriod.Token;

        // Lost partitions go to OnPartitionsRevoked too, unless the application has set OnPartitionsLost.
        var callback = _callbacks.OnPartitionsRevoked;
        if (isLost && _callbacks.OnPartitionsLost is { } onLost)
            callback = onLost;
        var callbackSucceeded = await InvokeRebalanceCallback(isLost ? "lost" : "revoked", callback, partitions)
            .ConfigureAwait(false);

        // Do not commit after a failed callback, which may not have stored the results of the finished records.
        if (callbackSucceeded)
            _commitFailure = await _committer.TryCommitPositions(withRetries: true, commitToken).ConfigureAwait(false);
        _committer.ForgetCommittedOffsets(partitions);
        _state.OnAssignmentChanged(revoked: partitions);
    }

    private void Subscribe(Func<string, bool> isSubscribed, Action<Consumer> subscribe)
    {
        ThrowIfClosing();
        ThrowIfNoGroup();
        _state.Subscribe(isSubscribed, subscribe);
    }

    private TracedRecordStream<TKey, TValue> ReadToEnd(string? topic, CancellationToken cancellationToken)
    {
        return new TracedRecordStream<TKey, TValue>(
            _loops.ReadToEnd(AssignAndListEnds, cancellationToken),
            _context.Options.ClientId,
            _groupId
        );

        async Task<Dictionary<TopicPartition, Offset>> AssignAndListEnds(CancellationToken token)
        {
            if (topic is not null)
            {
                var description = await _admin.DescribeTopicAsync(topic, token).ConfigureAwait(false);
                Assign(
                    Enumerable
                        .Range(0, description.Partitions.Count)
                        .Select(partition => new KafkaPartition(topic, partition))
                );
            }

            return await _admin.ListEndOffsets(Assignment, _options.IsolationLevel, token).ConfigureAwait(false);
        }
    }

    CancellationTokenSource IConsumerPoller.BeginLoop(CancellationToken cancellationToken) =>
        _lifetime.BeginLoop(cancellationToken);

    // A poll for no records resets the poll timer and takes part in a pending rebalance.
    Task IConsumerPoller.KeepAliveIfDue(CancellationToken stop) =>
        IsKeepAliveDue ? TryPoll(minBufferedRecords: 0, timeoutMs: 0, stop) : Task.CompletedTask;

    /// <summary>
    /// Polls once. Returns false if the consume loop must end, because it was stopped or has nothing to read.
    /// </summary>
    public async Task<bool> TryPoll(int minBufferedRecords, int timeoutMs, CancellationToken stop)
    {
        if (stop.IsCancellationRequested || !_state.HasSubscriptionOrAssignment)
            return false;
        try
        {
            // Another thread is unsubscribing, and waits for a callback or for handlers. PollOnce returns immediately
            // meanwhile, so the delay prevents a busy loop.
            if (_isClosingUnderlyingConsumer)
                await Task.Delay(TimeSpan.FromMilliseconds(timeoutMs), _context.Time, stop).ConfigureAwait(false);
            await PollOnce(minBufferedRecords, timeoutMs, stop).ConfigureAwait(false);
            RethrowCallbackFailure();
            _lastPolledAt = _context.Time.GetTimestamp();
        }
        catch (Exception ended)
            when (stop.IsCancellationRequested && ended is (OperationCanceledException or ObjectDisposedException))
        {
            // The caller throws with the application's own token.
        }

        return !stop.IsCancellationRequested;
    }

    /// <summary>
    /// Starts a commit if one is due, and polls for records. If at least <paramref name="minBufferedRecords"/> records
    /// are already queued, it fetches none and only keeps the consumer in its group.
    /// </summary>
    private async Task PollOnce(int minBufferedRecords, int timeoutMs, CancellationToken stop)
    {
        await _state.EnterExclusive(stop).ConfigureAwait(false);
        try
        {
            if (_isClosingUnderlyingConsumer || !_state.HasSubscriptionOrAssignment)
                return;
            _exclusiveOperationToken = stop;
            // The parallel handlers, if any, decide for which partitions they can take more records.
            _state.Consumer.Backpressure = _state.ParallelHandlers;
            _committer.CommitIfDue();
            if (_state.UnfinishedCount >= minBufferedRecords)
            {
                await _state.Consumer.KeepAlive(stop).ConfigureAwait(false);
                return;
            }

            await _state.Consumer.Poll(timeoutMs, stop).ConfigureAwait(false);
            _state.EnqueueRecords(_state.Consumer.TakeLastPoll());
        }
        finally
        {
            _state.ExitExclusive();
        }
    }

    async Task IConsumerPoller.EndLoop()
    {
        _state.ClearCurrent();
        _lifetime.EndLoop();
        if (_lifetime.IsClosing)
            return;
        // Commit the records that the loop has finished. A closing consumer commits them when it leaves instead.
        using var cancellation = _context.CreateTimeoutSource(_context.LoopCommitTimeLeft, _lifetime.Closing);
        using var shutdownTimer = _context.Shutdown.CountWaitTime();
        await _state.EnterExclusive(CancellationToken.None).ConfigureAwait(false);
        try
        {
            if (!_lifetime.IsClosing)
                await _committer.TryCommitPositions(withRetries: false, cancellation.Token).ConfigureAwait(false);
        }
        finally
        {
            _state.ExitExclusive();
        }
    }

    private async Task Commit(
        Func<CancellationToken, ValueTask<Dictionary<TopicPartition, Offset>>> getOffsets,
        CancellationToken cancellationToken
    )
    {
        ThrowIfNoGroup();
        ThrowIfClosingExceptInFinalRevocation();

        // A commit in the final revocation is limited by the timeout of the unsubscribe or close. A close waits for any
        // other commit until that timeout.
        using var cancellation = _isClosingUnderlyingConsumer
            ? CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _exclusiveOperationToken)
            : _lifetime.LinkWithCloseExpiry(cancellationToken);
        CommitsAhead.PendingCommit pending;
        Task commit;
        await _state.EnterExclusive(cancellation.Token).ConfigureAwait(false);
        try
        {
            var offsets = await getOffsets(cancellation.Token).ConfigureAwait(false);
            // This commit replaces the last automatic one, so the next automatic commit must not be skipped as
            // unchanged.
            _committer.ForgetCommittedOffsets(offsets.Keys);
            commit = _state.Consumer.StartCommit(offsets, withRetries: true, cancellation.Token);
            pending = _state.CommitsAhead.Begin(offsets, _state.CollectPositions());
        }
        finally
        {
            _state.ExitExclusive();
        }

        // Wait without exclusive access, so that a commit from another thread does not stop the consume loop.
        try
        {
            await commit.ConfigureAwait(false);
        }
        finally
        {
            pending.End(hasSucceeded: commit.IsCompletedSuccessfully);
        }
    }

    private async ValueTask<Dictionary<TopicPartition, Offset>> FindPositionsToCommit(
        CancellationToken cancellationToken
    )
    {
        await _state.Consumer.AwaitNewPositions(cancellationToken).ConfigureAwait(false);
        return _state.CollectPositionsToCommit();
    }

    /// <summary>
    /// Closes the consumer, and returns the error of the final commit or null. CloseAsync throws that error, and
    /// DisposeAsync does not.
    /// </summary>
    private async Task<BrokerException?> Close(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var cancellation = _context.CreateTimeoutSource(timeout, cancellationToken);
        var isFirstClose = await _lifetime.BeginClose().ConfigureAwait(false);
        if (!isFirstClose)
            return null;
        _context.Unregister(this);

        // The waits of all the client's producers and consumers share one close timeout during shutdown.
        using var shutdownTimer = _context.Shutdown.CountWaitTime();
        using var expiresCommits = cancellation.Token.Register(_lifetime.ExpireClose);
        try
        {
            await _state.EnterExclusive(CancellationToken.None).ConfigureAwait(false);
            return await CloseUnderlyingAndExitExclusive(cancellation.Token).ConfigureAwait(false);
        }
        finally
        {
            _lifetime.ExpireClose();
        }
    }

    /// <summary>
    /// Closes the underlying consumer, and releases the exclusive access that the caller has taken. Returns the error
    /// of the final commit, or null.
    /// </summary>
    private async Task<BrokerException?> CloseUnderlyingAndExitExclusive(CancellationToken cancellation)
    {
        try
        {
            _exclusiveOperationToken = cancellation;
            _commitFailure = null;
            _isClosingUnderlyingConsumer = true;
            // A subscription commits when its partitions are revoked, but a manual assignment must commit here.
            if (_state.IsAssignedManually)
            {
                await DrainParallelHandlers(_state.Consumer.Assignment, isLost: false).ConfigureAwait(false);
                _commitFailure = await _committer
                    .TryCommitPositions(withRetries: true, cancellation)
                    .ConfigureAwait(false);
                _committer.ForgetCommittedOffsets(_state.Consumer.Assignment);
            }

            await _state.Consumer.Close(cancellation).ConfigureAwait(false);
            _state.Reset(createsNewConsumer: !_lifetime.IsClosing);
        }
        finally
        {
            _isClosingUnderlyingConsumer = false;
            _state.ExitExclusive();
        }

        RethrowCallbackFailure();
        return _commitFailure;
    }

    /// <summary>
    /// Waits for the parallel handlers of these partitions. It releases exclusive access meanwhile, so that they can
    /// call the consumer.
    /// </summary>
    private async Task DrainParallelHandlers(IReadOnlyCollection<TopicPartition> partitions, bool isLost)
    {
        if (_state.ParallelHandlers is not { } handlers)
            return;
        // The group removes a member that delays a rebalance for its whole poll interval.
        var timeoutMax = TimeSpan.FromMilliseconds(_options.MaxPollIntervalMs / 2);
        // Handlers finish out of order. If offset 7 has finished and 6 has not started, 6 was "overtaken", and must
        // still run before 7 can be committed. That is pointless for lost partitions, which cannot be committed anyway.
        var draining = handlers
            .Drain([.. partitions], runsOvertaken: !isLost, timeoutMax)
            .WaitAsync(_isClosingUnderlyingConsumer ? _exclusiveOperationToken : CancellationToken.None);
        _state.ExitExclusive();
        await draining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _state.EnterExclusive(CancellationToken.None).ConfigureAwait(false);
    }

    private void OnTopicRecreated(TopicPartition partition)
    {
        _state.OnTopicRecreated(partition);
        _committer.ForgetCommittedOffsets([partition]);
    }

    /// <summary>
    /// Runs a callback without holding exclusive access, so that the callback can call the consumer. Returns false if
    /// it threw.
    /// </summary>
    private async ValueTask<bool> InvokeRebalanceCallback(
        string change,
        Func<IKafkaConsumer<TKey, TValue>, IReadOnlyList<KafkaPartition>, ValueTask>? callback,
        IReadOnlyCollection<TopicPartition> partitions
    )
    {
        if (partitions.Count == 0)
            return true;
        KafkaPartition[] changed = [.. partitions.Select(KafkaPartition.From)];
        ClientLog.Rebalanced(_context.Log, _groupId, change, changed);
        if (callback is null)
            return true;
        _state.ExitExclusive();
        try
        {
            await callback(this, changed).ConfigureAwait(false);
            return true;
        }
        catch (Exception failed) when (failed is not OutOfMemoryException)
        {
            // Rethrow it after the rebalance has completed, so that the consumer stays usable.
            _callbackFailure ??= ExceptionDispatchInfo.Capture(failed);
            return false;
        }
        finally
        {
            await _state.EnterExclusive(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private List<TopicPartition> ValidatePartitions(IEnumerable<KafkaPartition> partitions)
    {
        ArgumentNullException.ThrowIfNull(partitions);
        ThrowIfClosingExceptInFinalRevocation();
        return [.. partitions.Select(partition => partition.ToProtocol()).Distinct()];
    }

    private void RethrowCallbackFailure() => Interlocked.Exchange(ref _callbackFailure, null)?.Throw();

    private void ThrowIfNothingToRead()
    {
        ThrowIfClosing();
        if (!_state.HasSubscriptionOrAssignment)
            throw new InvalidOperationException("Pass a topic, or call Subscribe or Assign first.");
    }

    private void ThrowIfNoGroup() => _ = RequiredGroupId;

    private void ThrowIfClosingExceptInFinalRevocation()
    {
        if (!_isClosingUnderlyingConsumer)
            ThrowIfClosing();
    }

    private void ThrowIfClosing() => ObjectDisposedException.ThrowIf(_lifetime.IsClosing, this);
}
