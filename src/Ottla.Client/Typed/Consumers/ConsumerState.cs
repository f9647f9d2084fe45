using System.Diagnostics.CodeAnalysis;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Holds a <see cref="Consumer"/> and a queue of the polled records that the application has not finished processing,
/// and serializes access to both.
/// </summary>
/// <remarks>
/// <para>
/// If a poll has returned offsets 10 to 19 and the application is processing 12 (the current record), the queue holds
/// 12 to 19. The offset to commit is then 12, although the consumer's position is 20. A loop over batches has a current
/// batch instead. The application "holds" the current record or batch, which stays queued until it is finished.
/// </para>
/// <para>
/// The consumer is not thread-safe, so asynchronous operations such as a poll run between <see cref="EnterExclusive"/>
/// and <see cref="ExitExclusive"/>. A synchronous change, such as a pause or seek, cannot wait for that access. If an
/// operation is running, the change is deferred until it exits, which is before the application gets another record.
/// </para>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class ConsumerState(Func<Consumer> createConsumer)
{
    /// <summary>
    /// Guards the queue and the other fields. Exclusive access spans awaits, so it uses the semaphore below instead.
    /// </summary>
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _exclusiveAccess = new(1, 1);
    private readonly Queue<ConsumedRecord> _unfinishedRecords = new();
    private readonly HashSet<TopicPartition> _paused = [];
    private readonly List<Action> _deferredChanges = [];

    /// <summary>Tests whether a topic is subscribed. Null if there is no subscription.</summary>
    private Func<string, bool>? _subscribedTopicFilter;
    private ConsumedRecord? _currentRecord;
    private ConsumedRecord[] _currentBatch = [];
    private bool _isHeldExclusively;

    /// <summary>
    /// The underlying consumer. Use it only between <see cref="EnterExclusive"/> and <see cref="ExitExclusive"/>.
    /// </summary>
    public Consumer Consumer { get; private set; } = createConsumer();

    public IReadOnlyList<KafkaPartition> Assignment { get; private set; } = [];

    public bool IsAssignedManually { get; private set; }

    public bool HasSubscriptionOrAssignment => _subscribedTopicFilter is not null || IsAssignedManually;

    /// <summary>
    /// Runs the application's handlers concurrently during <c>ProcessAsync</c>, and is null at other times. Records
    /// move from the queue to these handlers, so a partition's first unfinished offset is looked up there first.
    /// </summary>
    public ParallelHandlers? ParallelHandlers { get; private set; }

    public CommitsAhead CommitsAhead { get; private set; } = new();

    /// <summary>How many partitions have started over because their topic was created again.</summary>
    public int RecreatedPartitionCount { get; private set; }

    /// <summary>The number of records in the queue.</summary>
    public int UnfinishedCount
    {
        get
        {
            lock (_lock)
                return _unfinishedRecords.Count;
        }
    }

    public async Task EnterExclusive(CancellationToken cancellationToken)
    {
        await _exclusiveAccess.WaitAsync(cancellationToken).ConfigureAwait(false);
        lock (_lock)
            _isHeldExclusively = true;
    }

    public void ExitExclusive()
    {
        lock (_lock)
        {
            _isHeldExclusively = false;
            foreach (var change in _deferredChanges)
                change();
            _deferredChanges.Clear();
            ApplyReadySeeks();
        }

        _exclusiveAccess.Release();
    }

    /// <summary>
    /// Makes the oldest unfinished record the current one. Returns null if there is none, or if a deferred change may
    /// still drop it.
    /// </summary>
    public ConsumedRecord? BeginNextRecord()
    {
        lock (_lock)
            return BeginOldestRecord();
    }

    /// <summary>Does <see cref="MarkFinished"/> and <see cref="BeginNextRecord"/>, but takes the lock once.</summary>
    public ConsumedRecord? FinishAndBeginNextRecord(ConsumedRecord finished)
    {
        lock (_lock)
        {
            if (IsOldestUnfinished(finished))
                _unfinishedRecords.Dequeue();
            return BeginOldestRecord();
        }
    }

    /// <summary>Makes the oldest unfinished records the current batch, and returns them.</summary>
    public ConsumedRecord[] BeginNextBatch(int countMax)
    {
        lock (_lock)
        {
            // A deferred change may still drop any of the records.
            _currentBatch = _deferredChanges.Count == 0 ? [.. _unfinishedRecords.Take(countMax)] : [];
            return _currentBatch;
        }
    }

    /// <summary>
    /// Whether these records are still the oldest, and no pause, seek or rebalance has affected them.
    /// </summary>
    public bool MayDeliver(params ReadOnlySpan<ConsumedRecord> records)
    {
        lock (_lock)
        {
            var queued = _unfinishedRecords.GetEnumerator();
            foreach (var record in records)
            {
                var isNextInQueue = queued.MoveNext() && ReferenceEquals(queued.Current, record);
                if (!isNextInQueue || _paused.Contains(PartitionOf(record)))
                    return false;
            }

            return _deferredChanges.Count == 0;
        }
    }

    public bool IsUnfinished(ConsumedRecord record)
    {
        lock (_lock)
            return _unfinishedRecords.Contains(record, ReferenceEqualityComparer.Instance);
    }

    public void BeginParallel(ParallelHandlers handlers)
    {
        lock (_lock)
        {
            ParallelHandlers = handlers;
            handlers.SetPaused(_paused);
        }
    }

    /// <summary>
    /// Moves the current record to the parallel handlers, unless a seek or a rebalance has dropped it.
    /// </summary>
    public void Dispatch(ConsumedRecord record, Func<Task> run)
    {
        lock (_lock)
        {
            if (IsOldestUnfinished(record))
                ParallelHandlers!.Add(_unfinishedRecords.Dequeue(), run);
        }
    }

    /// <summary>Moves each partition back to the first record that the parallel handlers have not finished.</summary>
    public async Task EndParallel()
    {
        await EnterExclusive(CancellationToken.None).ConfigureAwait(false);
        lock (_lock)
        {
            ApplyReadySeeks();
            var unfinished = ParallelHandlers!.FirstUnfinishedOffsets();
            DropRecordsOf([.. unfinished.Keys]);
            foreach (var partition in Consumer.Assignment.Where(unfinished.ContainsKey))
                Consumer.Seek(partition, StartAt.At(unfinished[partition]));
            ParallelHandlers = null;
        }

        ExitExclusive();
    }

    /// <summary>Drops the records of a deleted topic, whose offsets must not be committed for its successor.</summary>
    public void OnTopicRecreated(TopicPartition partition)
    {
        lock (_lock)
            ForgetProgress([partition]);
        RecreatedPartitionCount++;
    }

    /// <summary>
    /// Removes a processed record from the queue, so that it may be committed. It has no effect if the record was
    /// finished before, or dropped by a seek or a rebalance.
    /// </summary>
    public void MarkFinished(ConsumedRecord record)
    {
        lock (_lock)
        {
            if (IsOldestUnfinished(record))
                _unfinishedRecords.Dequeue();
        }
    }

    /// <summary>
    /// Finishes the current record, or the records of the current batch, that precede the offsets of an explicit
    /// commit. Otherwise the end of the loop would deliver them again.
    /// </summary>
    public void FinishHeldRecordsBefore(Dictionary<TopicPartition, Offset> offsets)
    {
        lock (_lock)
        {
            // With parallel handlers, the current record is one that the application has not received yet.
            var held = _currentRecord is { } current && ParallelHandlers is null ? [current] : _currentBatch;
            var covered = held.Where(record =>
                record.Offset < offsets.GetValueOrDefault(PartitionOf(record), Offset.None)
            );
            var finished = new HashSet<ConsumedRecord>(covered, ReferenceEqualityComparer.Instance);
            if (finished.Count > 0)
                RemoveUnfinishedWhere(finished.Contains);
        }
    }

    /// <summary>
    /// Notes that the application no longer holds the current record or batch. A pause leaves held records in the
    /// queue, so the pauses are applied again to drop them now.
    /// </summary>
    public void ClearCurrent() =>
        RunOrDefer(() =>
        {
            _currentRecord = null;
            _currentBatch = [];
            ApplyPauses();
        });

    public void EnqueueRecords(List<ConsumedRecord> records)
    {
        lock (_lock)
        {
            foreach (var record in records)
                _unfinishedRecords.Enqueue(record);
        }
    }

    /// <summary>
    /// Returns the first unfinished offset of each assigned partition. Call <see cref="EnterExclusive"/> first.
    /// </summary>
    public Dictionary<TopicPartition, Offset> CollectPositions()
    {
        Dictionary<TopicPartition, Offset> positions;
        lock (_lock)
        {
            positions = ParallelHandlers?.FirstUnfinishedOffsets() ?? [];
            foreach (var record in _unfinishedRecords)
                positions.TryAdd(PartitionOf(record), record.Offset);
        }

        foreach (var partition in Consumer.Assignment)
        {
            if (Consumer.Position(partition) is { } position)
                positions.TryAdd(partition, position);
        }

        return positions;
    }

    /// <summary>Calls <see cref="CollectPositions"/>, and omits those that would undo an explicit commit.</summary>
    public Dictionary<TopicPartition, Offset> CollectPositionsToCommit()
    {
        var positions = CollectPositions();
        CommitsAhead.ExcludeFrom(positions);
        return positions;
    }

    /// <summary>Calls <see cref="CollectPositions"/> with exclusive access.</summary>
    public async Task<Dictionary<TopicPartition, Offset>> CollectPositionsExclusively(
        CancellationToken cancellationToken
    )
    {
        await EnterExclusive(cancellationToken).ConfigureAwait(false);
        var positions = CollectPositions();
        ExitExclusive();
        return positions;
    }

    /// <param name="isSubscribed">Tests whether a topic belongs to the new subscription.</param>
    /// <param name="subscribe">Changes the subscription of the underlying consumer. The call may be deferred.</param>
    public void Subscribe(Func<string, bool> isSubscribed, Action<Consumer> subscribe)
    {
        lock (_lock)
        {
            if (IsAssignedManually)
                throw new InvalidOperationException(
                    "The consumer has assigned partitions: call UnsubscribeAsync first."
                );
            _subscribedTopicFilter = isSubscribed;
            RunOrDefer(() =>
            {
                subscribe(Consumer);
                ApplyPauses();
            });
        }
    }

    public void Assign(List<TopicPartition> partitions)
    {
        lock (_lock)
        {
            if (_subscribedTopicFilter is not null)
                throw new InvalidOperationException("The consumer has a subscription: call UnsubscribeAsync first.");
            IsAssignedManually = true;
            Assignment = partitions.ConvertAll(KafkaPartition.From);
            RunOrDefer(() =>
            {
                ForgetProgress([.. Consumer.Assignment.Except(partitions)]);
                Consumer.Reassign(partitions);
                ApplyPauses();
            });
        }
    }

    public void SetPaused(List<TopicPartition> partitions, bool isPaused)
    {
        lock (_lock)
        {
            if (isPaused)
                _paused.UnionWith(partitions);
            else
                _paused.ExceptWith(partitions);
            ParallelHandlers?.SetPaused(_paused);
            RunOrDefer(ApplyPauses);
        }
    }

    public void Seek(KafkaPartition partition, StartAt start)
    {
        if (!Assignment.Contains(partition))
        {
            throw new InvalidOperationException(
                $"{partition} is not assigned to this consumer. With a subscription, seek in OnPartitionsAssigned or inside the loop."
            );
        }

        var target = partition.ToProtocol();
        lock (_lock)
        {
            if (ParallelHandlers is null)
            {
                RunOrDefer(() => ApplySeek(target, start));
                return;
            }

            // With parallel handlers, the seek is ready only after the partition's running handlers have finished.
            // If some are still running, a later ExitExclusive applies the seek.
            ParallelHandlers.RequestSeek(target, start);
            RunOrDefer(ApplyReadySeeks);
        }
    }

    /// <summary>Applies a change of the group's assignment. Call <see cref="EnterExclusive"/> first.</summary>
    public void OnAssignmentChanged(IReadOnlyCollection<TopicPartition> revoked)
    {
        lock (_lock)
        {
            var revokedSet = revoked.ToHashSet();
            ForgetProgress(revokedSet);
            Assignment = [.. Consumer.Assignment.Except(revokedSet).Select(KafkaPartition.From)];
            ApplyPauses();
        }
    }

    /// <summary>
    /// Clears the subscription after its consumer was closed. Call <see cref="EnterExclusive"/> first.
    /// </summary>
    public void Reset(bool createsNewConsumer)
    {
        lock (_lock)
        {
            _unfinishedRecords.Clear();
            ParallelHandlers?.Drop(ParallelHandlers.Partitions());
            CommitsAhead = new();
            _deferredChanges.Clear();
            _subscribedTopicFilter = null;
            IsAssignedManually = false;
            Assignment = [];
            if (createsNewConsumer)
                Consumer = createConsumer();
        }
    }

    private static TopicPartition PartitionOf(ConsumedRecord record) => new(record.Topic, record.Partition);

    private ConsumedRecord? BeginOldestRecord()
    {
        var mayBegin = _deferredChanges.Count == 0 && _unfinishedRecords.Count > 0;
        _currentRecord = mayBegin ? _unfinishedRecords.Peek() : null;
        return _currentRecord;
    }

    private bool IsOldestUnfinished(ConsumedRecord record) =>
        _unfinishedRecords.TryPeek(out var oldest) && ReferenceEquals(oldest, record);

    private bool IsUnsubscribed(string topic) => _subscribedTopicFilter is { } isSubscribed && !isSubscribed(topic);

    private void RunOrDefer(Action change)
    {
        lock (_lock)
        {
            if (_isHeldExclusively)
                _deferredChanges.Add(change);
            else
                change();
        }
    }

    /// <summary>Applies the seeks that were waiting for parallel handlers which have finished by now.</summary>
    private void ApplyReadySeeks()
    {
        if (ParallelHandlers is null)
            return;
        foreach (var (partition, start) in ParallelHandlers.TakeReadySeeks())
            ApplySeek(partition, start);
    }

    private void ApplySeek(TopicPartition partition, StartAt start)
    {
        if (!Consumer.Assignment.Contains(partition))
            return;
        ForgetProgress([partition]);
        Consumer.Seek(partition, start);
    }

    /// <summary>
    /// Applies the requested pauses to the consumer and the queue. Partitions of topics that are no longer subscribed
    /// count as paused until the group revokes them.
    /// </summary>
    private void ApplyPauses()
    {
        var paused = Consumer
            .Assignment.Where(partition => _paused.Contains(partition) || IsUnsubscribed(partition.Topic))
            .ToHashSet();
        foreach (var partition in Consumer.Assignment)
            Consumer.Pause(partition, paused.Contains(partition));
        if (paused.Count > 0)
            DropQueuedRecordsAndSeekBack(paused);
    }

    /// <summary>
    /// Drops the queued records of paused partitions, except those that the application holds. The consumer seeks back
    /// to the first dropped record, so that it fetches them again when the partition is resumed.
    /// </summary>
    private void DropQueuedRecordsAndSeekBack(HashSet<TopicPartition> paused)
    {
        var heldByApplication = new HashSet<ConsumedRecord?>(_currentBatch, ReferenceEqualityComparer.Instance)
        {
            _currentRecord,
        };
        var dropped = RemoveUnfinishedWhere(record =>
            !heldByApplication.Contains(record) && paused.Contains(PartitionOf(record))
        );
        foreach (var firstOfPartition in dropped.DistinctBy(PartitionOf))
            Consumer.Seek(PartitionOf(firstOfPartition), StartAt.At(firstOfPartition.Offset));
    }

    private void DropRecordsOf(HashSet<TopicPartition> partitions)
    {
        RemoveUnfinishedWhere(record => partitions.Contains(PartitionOf(record)));
        ParallelHandlers?.Drop(partitions);
    }

    /// <summary>Forgets all progress in partitions that are given up or continue elsewhere.</summary>
    private void ForgetProgress(HashSet<TopicPartition> partitions)
    {
        DropRecordsOf(partitions);
        CommitsAhead.Remove(partitions);
    }

    private List<ConsumedRecord> RemoveUnfinishedWhere(Func<ConsumedRecord, bool> isRemoved)
    {
        var removed = new List<ConsumedRecord>();

        // Rotate through the queue once, so that the remaining records keep their order.
        for (var left = _unfinishedRecords.Count; left > 0; left--)
        {
            var record = _unfinishedRecords.Dequeue();
            if (isRemoved(record))
                removed.Add(record);
            else
                _unfinishedRecords.Enqueue(record);
        }

        return removed;
    }
}
