using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Metrics;
using Ottla.Client.Producing.Transactions;
using Ottla.Client.Telemetry;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>Sends records to topics in batches.</summary>
/// <remarks>
/// It is thread-safe, and buffers at most <see cref="ProducerOptions.BufferBytes"/>. The records of a partition are
/// written in the order of the calls, whether or not each call is awaited. Retriable errors are retried within
/// <see cref="ProducerOptions.DeliveryTimeoutMs"/> and <see cref="ProducerOptions.Retries"/>.
/// </remarks>
public sealed class Producer : IAsyncDisposable
{
    private readonly Cluster _cluster;
    private readonly ProducerOptions _options;
    private readonly NetworkPlatform _platform;
    private readonly RecordAccumulator _accumulator;
    private readonly ProducerTopics _topics;

    /// <summary>
    /// The sends that still wait for metadata or buffer space. Later sends to the same topic wait behind them, to keep
    /// the order.
    /// </summary>
    private readonly PendingSendQueue _blockedSends = new();
    private readonly ProducerTransactions? _transactions;
    private readonly Sender _sender;
    private readonly Task _senderTask;
    private readonly ProducerMetrics _metrics;
    private readonly TelemetryReporter _telemetryReporter;
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Creates the client, which connects on first use.</summary>
    /// <exception cref="Settings.SettingException">An option is invalid.</exception>
    public Producer(ClientOptions client, ProducerOptions options, NetworkPlatform platform)
    {
        options.Validate();
        _cluster = new Cluster(client, platform, "producer");
        _options = options;
        _platform = platform;
        _topics = new ProducerTopics(_cluster, options, _closed.Token);
        _accumulator = new RecordAccumulator(options, platform, brokerId =>
            _cluster.Metadata.Brokers.GetValueOrDefault(brokerId)?.Rack
        );
        _transactions = options.TransactionalId is { } id ? new ProducerTransactions(_cluster, options, id) : null;
        Admission = new SendAdmission(_accumulator, _transactions);
        _metrics = new ProducerMetrics(platform.Time);
        _sender = new Sender(_cluster, options, _accumulator, _metrics, _transactions);
        _senderTask = _sender.Run(_closed.Token);
        _telemetryReporter = new TelemetryReporter(_cluster, () => Metrics, GetTelemetryLabels);
        _telemetryReporter.Start();
    }

    /// <summary>The producer's metrics, with the names of the Java client.</summary>
    public IReadOnlyList<ClientMetric> Metrics
    {
        get
        {
            var list = new MetricList();
            _cluster.Traffic?.AddTo(list);
            _metrics.AddTo(list);
            _accumulator.AddMetricsTo(list);
            list.Add("producer-metrics", "metadata-age", _cluster.MetadataAge.TotalSeconds);
            return list.All;
        }
    }

    /// <summary>Lets a caller that has steps of its own before a record is queued make them part of the send.</summary>
    internal SendAdmission Admission { get; }

    /// <summary>Sends a record and waits until it is written.</summary>
    /// <exception cref="BrokerException">
    /// The record was rejected or timed out. After a timeout it may still have been written.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The call was cancelled. A record that was already queued is still sent.
    /// </exception>
    public async Task<Delivery> Send(ProducerRecord record, CancellationToken cancellation = default)
    {
        var delivery = await Enqueue(record, cancellation).ConfigureAwait(false);
        return await delivery.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Queues a record. The outer task completes when it is queued, and the inner task when it is written.
    /// </summary>
    /// <remarks>
    /// The outer task waits only for metadata and buffer space, for up to <see cref="ProducerOptions.MaxBlockMs"/>.
    /// </remarks>
    /// <exception cref="BrokerException">
    /// There is no such topic or partition, the record is too large, or the buffer stayed full.
    /// </exception>
    public async ValueTask<Task<Delivery>> Enqueue(ProducerRecord record, CancellationToken cancellation = default)
    {
        var delivery = new DeliveryTask();
        await Enqueue(record, delivery, cancellation).ConfigureAwait(false);
        return delivery.Task;
    }

    /// <summary>Queues a record, and reports its result to an observer.</summary>
    /// <exception cref="BrokerException">
    /// There is no such topic or partition, the record is too large, or the buffer stayed full.
    /// </exception>
    public ValueTask Enqueue(
        ProducerRecord record,
        IDeliveryObserver observer,
        CancellationToken cancellation = default
    )
    {
        try
        {
            record.Validate();
        }
        catch (Exception invalid)
        {
            Admission.OnInvalidSend(invalid);
            throw;
        }

        if (!cancellation.IsCancellationRequested && TryEnqueue(record, observer))
            return ValueTask.CompletedTask;
        return AdmitAndEnqueue(record, observer, cancellation);
    }

    /// <summary>Queues the record of a send that <see cref="Admission"/> runs.</summary>
    internal ValueTask EnqueueAdmitted(
        ProducerRecord record,
        IDeliveryObserver observer,
        FlushGeneration generation,
        CancellationToken cancellation
    )
    {
        record.Validate();
        var previousSend = _blockedSends.LastPendingSend(record.Topic);
        var appending = Append(record, observer, generation, previousSend, cancellation);
        return appending.IsCompleted ? appending : _blockedSends.Track(record.Topic, appending);
    }

    /// <summary>A method of its own, so that the fast path does not allocate the closure.</summary>
    private ValueTask AdmitAndEnqueue(
        ProducerRecord record,
        IDeliveryObserver observer,
        CancellationToken cancellation
    ) => Admission.Run(generation => EnqueueAdmitted(record, observer, generation, cancellation));

    /// <summary>
    /// The synchronous fast path. Returns false if the send is transactional, would have to wait or would fail.
    /// </summary>
    private bool TryEnqueue(ProducerRecord record, IDeliveryObserver observer)
    {
        if (_transactions is not null || _sender.FatalError is not null)
            return false;
        var mustWaitForEarlierSend = _blockedSends.LastPendingSend(record.Topic) is not null;
        if (mustWaitForEarlierSend)
            return false;
        var size = record.SizeBytes;
        if (size > _options.MaxRequestSizeBytes)
            return false;
        if (_topics.GetCachedMetadata(record.Topic) is not { } topic)
            return false;
        if (record.Partition is { } partition && topic.Partition(partition) is null)
            return false;
        if (!_accumulator.TryAdd(record, observer, topic, size))
            return false;
        // The sender may have stopped since the check above, and would then never complete this record.
        _sender.FailQueuedBatchesIfStopped();
        return true;
    }

    private async ValueTask Append(
        ProducerRecord record,
        IDeliveryObserver observer,
        FlushGeneration generation,
        Task? previousSend,
        CancellationToken cancellation
    )
    {
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, this);
        cancellation.ThrowIfCancellationRequested();
        if (_sender.FatalError is { } fatalError)
            throw fatalError;
        var size = record.SizeBytes;
        if (size > _options.MaxRequestSizeBytes)
            throw new BrokerException(
                ErrorCode.MessageTooLarge,
                $"The message is {size} bytes when serialized which is larger than {_options.MaxRequestSizeBytes}, which is the value of "
                    + $"the max.request.size configuration."
            );
        var deadline = Deadline.In(_platform.Time, _options.MaxBlockMs);
        if (previousSend is not null)
            await previousSend.WaitAsync(cancellation).ConfigureAwait(false);
        var topic = _topics.GetCachedMetadata(record.Topic);
        // Also refresh if the record names a partition beyond the known ones, which may have been added since.
        if (topic is null || record.Partition >= topic.Partitions.Count)
            topic = await _topics.FetchMetadata(record.Topic, deadline, cancellation).ConfigureAwait(false);
        if (record.Partition is { } partition && topic.Partition(partition) is null)
            throw new BrokerException(
                ErrorCode.UnknownTopicOrPartition,
                $"Topic {record.Topic} has no partition {partition}; it has {topic.Partitions.Count}"
            );
        _transactions?.ThrowIfAborting();
        await _accumulator.Add(record, observer, topic, size, generation, deadline, cancellation).ConfigureAwait(false);
        // The sender may have stopped during the waits above, and would then never complete this record.
        _sender.FailQueuedBatchesIfStopped();
    }

    /// <summary>
    /// Makes records fail at once if their partition has too few in-sync replicas or its disk cannot be written. Leader
    /// changes and network errors are still retried. Call it before the first send.
    /// </summary>
    internal void FailFastOnUnwritablePartitions() => _sender.RetriesUnwritablePartitions = false;

    /// <summary>
    /// Sends the records of all earlier calls without lingering, and waits until each is written or has failed.
    /// </summary>
    /// <remarks>That includes sends that still wait for metadata or buffer space, but no later ones.</remarks>
    public async Task Flush(CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        await _accumulator.Flush().WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Initializes <see cref="ProducerOptions.TransactionalId"/>. Call it once, before the first transaction. It fences
    /// an older producer with that ID, and aborts its open transaction.
    /// </summary>
    /// <exception cref="BrokerException">
    /// The request was rejected, or timed out after <see cref="ProducerOptions.MaxBlockMs"/>.
    /// </exception>
    public Task InitTransactions(CancellationToken cancellation = default) =>
        RequiredTransactions.Initialize(cancellation);

    /// <summary>Begins a transaction, to which all records belong until it ends.</summary>
    public void BeginTransaction() => RequiredTransactions.Begin();

    /// <summary>Commits a group's offsets as part of the open transaction.</summary>
    /// <param name="offsets">The next record to read of each partition.</param>
    /// <param name="group">The consumer's <c>Group</c>.</param>
    /// <exception cref="BrokerException">The offsets were rejected, and the transaction must be aborted.</exception>
    public Task SendOffsets(
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        GroupMetadata group,
        CancellationToken cancellation = default
    )
    {
        var transactions = RequiredTransactions;
        return Admission.Run(_ => new ValueTask(transactions.SendOffsets(offsets, group, cancellation))).AsTask();
    }

    /// <summary>Waits for all records of the open transaction, and makes them visible together.</summary>
    /// <remarks>
    /// Further sends are refused. If any send of the transaction has failed or was refused, the commit fails.
    /// After a cancellation or a timeout, the commit may have succeeded. Call this method again instead of aborting.
    /// </remarks>
    /// <exception cref="BrokerException">
    /// A record or the commit has failed. <see cref="BrokerException.InTransaction"/> says how to continue.
    /// </exception>
    public async Task CommitTransaction(CancellationToken cancellation = default)
    {
        var transactions = RequiredTransactions;
        var isFirstAttempt = transactions.StopSends();
        try
        {
            await Flush(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (isFirstAttempt)
        {
            transactions.ResumeSends();
            throw;
        }

        await transactions.End(commit: true, cancellation).ConfigureAwait(false);
    }

    /// <summary>Aborts the open transaction, and discards the records that have not been sent.</summary>
    /// <exception cref="BrokerException">The abort timed out, or the producer had a fatal error.</exception>
    public async Task AbortTransaction(CancellationToken cancellation = default)
    {
        // Throws for a non-transactional producer before any record is discarded.
        var transactions = RequiredTransactions;
        cancellation.ThrowIfCancellationRequested();
        transactions.BeginAbort();
        _sender.FailQueuedBatches(ProducerTransactions.AbortedError());
        await Flush(cancellation).ConfigureAwait(false);
        await transactions.End(commit: false, cancellation).ConfigureAwait(false);
    }

    /// <summary>Refuses further sends, flushes the earlier ones, and closes the connections.</summary>
    public ValueTask DisposeAsync() => Close(CancellationToken.None);

    /// <summary>
    /// Flushes until <paramref name="flushCancellation"/> is cancelled, fails the remaining records, and closes the
    /// connections.
    /// </summary>
    internal async ValueTask Close(CancellationToken flushCancellation)
    {
        if (!_accumulator.BeginClose())
            return;
        await Flush(flushCancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _telemetryReporter.DisposeAsync().ConfigureAwait(false);
        _sender.Stop(
            new BrokerException(
                ErrorCode.RequestTimedOut,
                "The producer was closed before the record was acknowledged."
            )
        );
        await _closed.CancelAsync().ConfigureAwait(false);
        try
        {
            await _senderTask.ConfigureAwait(false);
        }
        finally
        {
            _cluster.Dispose();
            _closed.Dispose();
        }

        // Wait until the batches that were still in flight have completed or failed.
        await _accumulator.WhenEmpty().ConfigureAwait(false);
    }

    /// <exception cref="BrokerException">
    /// The topic was not found within <see cref="ProducerOptions.MaxBlockMs"/>.
    /// </exception>
    internal async ValueTask<int> PartitionCount(string topic, CancellationToken cancellation)
    {
        var metadata = _topics.GetCachedMetadata(topic)
            ?? await _topics
                .FetchMetadata(topic, Deadline.In(_platform.Time, _options.MaxBlockMs), cancellation)
                .ConfigureAwait(false);
        return metadata.Partitions.Count;
    }

    private IEnumerable<KeyValuePair<string, string>> GetTelemetryLabels()
    {
        if (_options.TransactionalId is { } id)
            yield return KeyValuePair.Create("transactional_id", id);
        if (_options.RackId.Length > 0)
            yield return KeyValuePair.Create("client_rack", _options.RackId);
    }

    private ProducerTransactions RequiredTransactions =>
        _transactions
        ?? throw new InvalidOperationException("This producer is not transactional: set TransactionalId.");
}
