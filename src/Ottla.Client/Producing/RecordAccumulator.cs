using System.Runtime.InteropServices;
using Ottla.Client.Clusters;
using Ottla.Client.Metrics;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>
/// Buffers records in per-partition batches until the sender loop drains them, like Kafka's RecordAccumulator.
/// </summary>
/// <remarks>
/// One lock guards the queues, the flushes, the available buffer space and its waiters. Deliveries are completed
/// outside the lock, and their continuations run asynchronously.
/// </remarks>
internal sealed class RecordAccumulator
{
    /// <summary>
    /// The memory that a queued record needs besides its data: its object, its batch entry and array headers. It
    /// dominates for small records.
    /// </summary>
    private const int RecordOverheadBytes = 200;

    /// <summary>The timestamp of a check that is never due.</summary>
    private const long Never = long.MaxValue;

    private readonly ProducerOptions _options;
    private readonly NetworkPlatform _platform;
    private readonly Partitioner _partitioner;
    private readonly Lock _lock = new();
    private readonly Dictionary<TopicPartition, PartitionQueue> _queues = [];

    /// <summary>
    /// The same queues by topic and partition index. Each record is looked up here, because a string hashes faster than
    /// a pair.
    /// </summary>
    private readonly Dictionary<string, PartitionQueue?[]> _queuesByTopic = [];

    /// <summary>
    /// The same queues, least recently sent first. A request has a size limit, so in a fixed order, busy partitions
    /// could fill every request and starve those behind them.
    /// </summary>
    private readonly LinkedList<PartitionQueue> _drainOrder = [];
    private readonly Queue<(int Bytes, TaskCompletionSource Reservation)> _bufferWaiters = new();
    private readonly FlushTracker _flushes = new();
    private readonly long _lingerTicks;
    private readonly long _deliveryTimeoutTicks;

    /// <summary>From <c>partitioner.availability.timeout.ms</c>. 0 disables the check.</summary>
    private readonly long _availabilityTimeoutTicks;
    private TaskCompletionSource _senderWakeUp = NewSignal();

    /// <summary>Non-null while a caller waits for <see cref="WhenEmpty"/>.</summary>
    private TaskCompletionSource? _emptied;
    private int _availableBytes;
    private int _incompleteRecords;
    private volatile bool _isClosing;

    /// <param name="rackOf">Returns the rack of a broker.</param>
    public RecordAccumulator(ProducerOptions options, NetworkPlatform platform, Func<int, string?> rackOf)
    {
        (_options, _platform, _availableBytes) = (options, platform, options.BufferBytes);
        _partitioner = new Partitioner(options, platform.Random, GetPartitionLoads, rackOf);
        _lingerTicks = ToTimestampTicks(options.LingerMs);
        _deliveryTimeoutTicks = ToTimestampTicks(options.DeliveryTimeoutMs);
        _availabilityTimeoutTicks = ToTimestampTicks(options.AvailabilityTimeoutMs);
    }

    /// <summary>Completes when the sender should check the queues again. <see cref="Drain"/> resets it.</summary>
    public Task WakeSignal
    {
        get
        {
            lock (_lock)
                return _senderWakeUp.Task;
        }
    }

    public bool IsClosing => _isClosing;

    /// <summary>Whether any record is queued or in flight.</summary>
    public bool HasIncompleteRecords
    {
        get
        {
            lock (_lock)
                return _incompleteRecords > 0;
        }
    }

    /// <summary>Makes later flushes wait for a send that is not queued yet, until <see cref="EndSend"/>.</summary>
    public FlushGeneration BeginSend()
    {
        lock (_lock)
        {
            _flushes.Current.PendingCount++;
            return _flushes.Current;
        }
    }

    public void EndSend(FlushGeneration generation)
    {
        lock (_lock)
            _flushes.Release(generation);
    }

    /// <summary>Appends a record to a batch, and waits for buffer space if necessary.</summary>
    public async ValueTask Add(
        ProducerRecord record,
        IDeliveryObserver observer,
        TopicMetadata topic,
        int size,
        FlushGeneration generation,
        Deadline deadline,
        CancellationToken cancellation
    )
    {
        var reservedBytes = size + RecordOverheadBytes;
        if (ReserveOrEnqueueWaiter(reservedBytes) is { } reservation)
        {
            try
            {
                await reservation.WaitAsync(deadline.Left, _platform.Time, cancellation).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
            {
                // The reservation may still be granted later, and must then be released.
                _ = reservation.ContinueWith(
                    _ => ReleaseBufferSpace(reservedBytes),
                    CancellationToken.None,
                    TaskContinuationOptions.OnlyOnRanToCompletion,
                    TaskScheduler.Default
                );
                if (exception is OperationCanceledException)
                    throw;
                throw new BrokerException(
                    ErrorCode.RequestTimedOut,
                    $"Failed to allocate {size} bytes within the configured max blocking time {_options.MaxBlockMs} ms."
                );
            }
        }

        var isAppended = TryAppendToBatch(record, observer, topic, size, generation);
        Invariant.That(isAppended);
    }

    /// <summary>Appends a record to a batch if buffer space is available now, and no close has begun.</summary>
    public bool TryAdd(ProducerRecord record, IDeliveryObserver observer, TopicMetadata topic, int size)
    {
        lock (_lock)
        {
            if (!TryReserve(size + RecordOverheadBytes))
                return false;
        }

        if (TryAppendToBatch(record, observer, topic, size, generation: null))
            return true;
        ReleaseBufferSpace(size + RecordOverheadBytes);
        return false;
    }

    /// <summary>Makes <see cref="TryAdd"/> refuse records. Returns false if that was done before.</summary>
    public bool BeginClose()
    {
        lock (_lock)
        {
            var wasClosing = _isClosing;
            _isClosing = true;
            return !wasClosing;
        }
    }

    public void WakeSender()
    {
        lock (_lock)
            _senderWakeUp.TrySetResult();
    }

    /// <summary>
    /// Removes and returns each partition's oldest batch, if it is ready and <paramref name="tryAddToRequest"/> accepts
    /// it.
    /// <paramref name="nextCheckDelay"/> receives the time until another batch becomes ready or expires.
    /// </summary>
    /// <param name="expired">
    /// Receives the batches that were removed because they exceeded <c>delivery.timeout.ms</c>.
    /// </param>
    /// <param name="getIdentity">Returns the current producer ID and epoch.</param>
    /// <param name="tryAddToRequest">
    /// Takes a batch's partition and size in bytes, and returns whether the next request to its leader can carry the
    /// batch. It is called under the lock.
    /// </param>
    public List<ProducerBatch> Drain(
        Func<ProducerIdAndEpoch> getIdentity,
        Func<TopicPartition, int, bool> tryAddToRequest,
        List<ProducerBatch> expired,
        out TimeSpan nextCheckDelay
    )
    {
        var taken = new List<ProducerBatch>();
        lock (_lock)
        {
            if (_senderWakeUp.Task.IsCompleted)
                _senderWakeUp = NewSignal();
            var now = _platform.Time.GetTimestamp();
            // Read the identity under the lock. If it were read earlier, records of the next transaction could be added
            // in between, and would be sent with the previous transaction's epoch.
            var identity = getIdentity();
            var nextCheckAt = Never;
            var served = new List<LinkedListNode<PartitionQueue>>();
            for (var node = _drainOrder.First; node is not null; node = node.Next)
            {
                var queue = node.Value;
                if (queue.MustWaitForInFlight(identity))
                    continue;
                var oldest = queue.OldestBatch;
                if (oldest is null)
                    continue;

                var hasExpired = now - oldest.CreatedAt >= _deliveryTimeoutTicks;
                if (hasExpired)
                {
                    queue.Remove(oldest);
                    expired.Add(oldest);
                    // The next batch of this partition may have expired too, or be ready.
                    nextCheckAt = now;
                }
                else if (!queue.IsReady(now, _lingerTicks, isFlushing: MustSendNow(oldest)))
                {
                    // A retried batch does not linger.
                    var lingerEndsAt = oldest.Attempts > 0 ? 0 : oldest.CreatedAt + _lingerTicks;
                    var readyAt = Math.Max(queue.BackoffEndsAt, lingerEndsAt);
                    nextCheckAt = Math.Min(nextCheckAt, readyAt);
                }
                else if (tryAddToRequest(queue.Partition, oldest.SizeBytes))
                {
                    taken.Add(queue.Dequeue(identity));
                    served.Add(node);
                    // A request holds only one batch per partition, so make the sender drain again for the next batch.
                    if (!queue.MustWaitForInFlight(identity))
                        _senderWakeUp.TrySetResult();
                }
                else
                {
                    // The batch is ready, but cannot be sent now. Check again when it expires, at the latest.
                    nextCheckAt = Math.Min(nextCheckAt, oldest.CreatedAt + _deliveryTimeoutTicks);
                }
            }

            foreach (var node in served)
            {
                _drainOrder.Remove(node);
                _drainOrder.AddLast(node);
            }

            nextCheckDelay = DelayUntil(nextCheckAt, now);
        }

        return taken;
    }

    public void AddMetricsTo(MetricList list)
    {
        lock (_lock)
        {
            list.Add("producer-metrics", "buffer-total-bytes", _options.BufferBytes);
            list.Add("producer-metrics", "buffer-available-bytes", _availableBytes);
            list.Add("producer-metrics", "waiting-threads", _bufferWaiters.Count);
        }
    }

    /// <summary>Removes all queued batches, so that the caller can fail them.</summary>
    public List<ProducerBatch> DrainAll()
    {
        var taken = new List<ProducerBatch>();
        lock (_lock)
        {
            foreach (var queue in _queues.Values)
            {
                while (queue.OldestBatch is { } batch)
                {
                    taken.Add(batch);
                    queue.Remove(batch);
                }
            }
        }

        return taken;
    }

    /// <summary>Queues a batch again for a retry.</summary>
    /// <param name="split">Whether to divide the batch, because the broker rejected it as too large.</param>
    public void Requeue(ProducerBatch batch, TimeSpan backoff, bool split)
    {
        lock (_lock)
        {
            var queue = _queues[batch.Partition];
            queue.Requeue(batch, split);
            // A flush must wait for both halves.
            if (split)
                batch.Generation!.PendingCount++;
            var backoffTicks = (long)(backoff.TotalSeconds * _platform.Time.TimestampFrequency);
            queue.BackoffEndsAt = Math.Max(queue.BackoffEndsAt, _platform.Time.GetTimestamp() + backoffTicks);
            _senderWakeUp.TrySetResult();
        }
    }

    /// <summary>
    /// Frees the buffer space of a written or failed batch, and lets its partition send the next one.
    /// </summary>
    public void CompleteBatch(ProducerBatch batch, bool isWritten)
    {
        lock (_lock)
        {
            _queues[batch.Partition].CompleteAttempt(batch, isWritten);
            ReleaseBufferSpace(batch.SizeBytes + (batch.Records.Count * RecordOverheadBytes));
            _incompleteRecords -= batch.Records.Count;
            _flushes.Release(batch.Generation!);
            if (_incompleteRecords == 0)
            {
                _emptied?.TrySetResult();
                _emptied = null;
            }
            _senderWakeUp.TrySetResult();
        }
    }

    /// <summary>
    /// Stops the records of all earlier sends from lingering. The task completes when each of them is written, has
    /// failed or was refused.
    /// </summary>
    public Task Flush()
    {
        lock (_lock)
        {
            var flush = _flushes.Flush();
            if (!flush.IsCompleted)
                _senderWakeUp.TrySetResult();
            return flush;
        }
    }

    /// <summary>Completes when no record is queued or in flight.</summary>
    public Task WhenEmpty()
    {
        lock (_lock)
        {
            if (_incompleteRecords == 0)
                return Task.CompletedTask;
            _emptied ??= NewSignal();
            return _emptied.Task;
        }
    }

    /// <summary>Whether a batch may not linger, because a flush waits for it or a send waits for its memory.</summary>
    private bool MustSendNow(ProducerBatch batch) => batch.Generation!.IsFlushing || _bufferWaiters.Count > 0;

    /// <summary>
    /// Returns each partition's backlog, so that the partitioner can avoid slow brokers (KIP-794). A partition is stuck
    /// if its oldest batch has been ready for longer than the availability timeout.
    /// </summary>
    private PartitionLoad[] GetPartitionLoads(string topic, IReadOnlyList<PartitionMetadata> partitions)
    {
        var loads = new PartitionLoad[partitions.Count];
        lock (_lock)
        {
            var now = _platform.Time.GetTimestamp();
            for (var i = 0; i < loads.Length; i++)
            {
                if (!_queues.TryGetValue(new TopicPartition(topic, partitions[i].Index), out var queue))
                    continue;
                var isStuck =
                    _availabilityTimeoutTicks > 0
                    && queue.OldestBatch is { } oldest
                    && now - oldest.CreatedAt > _lingerTicks + _availabilityTimeoutTicks;
                loads[i] = new PartitionLoad(queue.IncompleteBatchCount, isStuck);
            }
        }

        return loads;
    }

    /// <summary>Returns the time until a timestamp, plus a millisecond so that the timer does not fire early.</summary>
    private TimeSpan DelayUntil(long timestamp, long now)
    {
        if (timestamp == Never)
            return Timeout.InfiniteTimeSpan;

        var seconds = Math.Max(0, timestamp - now) / (double)_platform.Time.TimestampFrequency;
        return TimeSpan.FromSeconds(seconds) + TimeSpan.FromMilliseconds(1);
    }

    private long ToTimestampTicks(int ms) => (long)(ms / 1000.0 * _platform.Time.TimestampFrequency);

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="generation">
    /// The generation in which the send began, or null if it has not waited. No flush knows such a send, so it is
    /// refused once a close has begun.
    /// </param>
    private bool TryAppendToBatch(
        ProducerRecord record,
        IDeliveryObserver observer,
        TopicMetadata topic,
        int size,
        FlushGeneration? generation
    )
    {
        var timestamp = record.TimestampMs ?? _platform.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var partition = _partitioner.ChoosePartition(record, topic);
        lock (_lock)
        {
            if (generation is null && _isClosing)
                return false;
            var queue = GetOrCreateQueue(record.Topic, partition);
            var wasEmpty = queue.IsEmpty;
            var filledBatch = queue.Add(
                new PendingRecord(record, timestamp, size, observer),
                _options.BatchSizeBytes,
                _platform.Time.GetTimestamp()
            );
            _incompleteRecords++;
            _flushes.AddRecord(queue.NewestBatch!, generation ?? _flushes.Current);

            // A first record starts the linger time, and a batch that is full or flushed is ready. Other records change
            // nothing for the sender.
            if (wasEmpty || filledBatch || generation is { IsFlushing: true })
                _senderWakeUp.TrySetResult();
            return true;
        }
    }

    private PartitionQueue GetOrCreateQueue(string topic, int partition)
    {
        ref var queues = ref CollectionsMarshal.GetValueRefOrAddDefault(_queuesByTopic, topic, out _);
        if (queues is null || partition >= queues.Length)
            Array.Resize(ref queues, partition + 1);
        if (queues[partition] is { } existing)
            return existing;

        var created = new PartitionQueue(new TopicPartition(topic, partition));
        _queues[created.Partition] = created;
        queues[partition] = created;
        _drainOrder.AddFirst(created);
        return created;
    }

    /// <summary>
    /// Whether this many bytes can be reserved. An empty buffer accepts any size, so that a record larger than the
    /// buffer can still be sent.
    /// </summary>
    private bool HasSpaceFor(int size) => _availableBytes >= size || _availableBytes == _options.BufferBytes;

    /// <summary>Reserves buffer space without overtaking earlier waiters. The caller must hold the lock.</summary>
    private bool TryReserve(int size)
    {
        if (_bufferWaiters.Count > 0 || !HasSpaceFor(size))
            return false;
        _availableBytes -= size;
        return true;
    }

    /// <summary>
    /// Returns null if the space was reserved immediately, and otherwise a task that completes once it is.
    /// </summary>
    private Task? ReserveOrEnqueueWaiter(int size)
    {
        lock (_lock)
        {
            if (TryReserve(size))
                return null;

            // The number of callers bounds this queue: each waits with one record.
            var reservation = NewSignal();
            _bufferWaiters.Enqueue((size, reservation));
            _senderWakeUp.TrySetResult();
            return reservation.Task;
        }
    }

    private void ReleaseBufferSpace(int size)
    {
        lock (_lock)
        {
            _availableBytes += size;
            while (_bufferWaiters.TryPeek(out var next) && HasSpaceFor(next.Bytes))
            {
                _bufferWaiters.Dequeue();
                _availableBytes -= next.Bytes;
                next.Reservation.TrySetResult();
            }
        }
    }
}
