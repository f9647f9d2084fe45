using Ottla.Client.Clusters;
using Ottla.Client.Connections;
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
/// Any thread may call. Records wait in queues per partition under one lock; one loop (<see cref="Sender"/>) takes what is ready and sends
/// it, and completes the deliveries. Memory: at most <see cref="ProducerOptions.BufferBytes"/> of records wait; then `Enqueue` does.
/// Order: records of one partition are written in the order in which they were handed over, whether or not the calls were awaited.
/// Failure: a delivery that failed throws <see cref="BrokerException"/> where it is awaited; errors that may pass were retried until
/// <see cref="ProducerOptions.DeliveryTimeoutMs"/> or <see cref="ProducerOptions.Retries"/> ran out.
/// </remarks>
public sealed class Producer : IAsyncDisposable
{
    private readonly Cluster _cluster;
    private readonly ProducerOptions _options;
    private readonly NetworkPlatform _platform;
    private readonly Accumulator _accumulator;
    private readonly ProducerTopics _topics;
    private readonly TopicTurns _turns = new();
    private readonly ProducerTransactions? _transactions;
    private readonly Sender _sender;
    private readonly Task _sending;
    private readonly ProducerFigures _figures;
    private readonly MetricsPush _push;
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Connects with the first call that needs the cluster.</summary>
    /// <exception cref="Settings.SettingException">An option is invalid.</exception>
    public Producer(ClientOptions client, ProducerOptions options, NetworkPlatform platform)
    {
        options.Validate();
        _cluster = new Cluster(client, platform, "producer");
        _options = options;
        _platform = platform;
        _topics = new ProducerTopics(_cluster, options, _closed.Token);
        _accumulator = new Accumulator(options, platform, id => _cluster.Metadata.Brokers.GetValueOrDefault(id)?.Rack);
        _transactions = options.TransactionalId is { } id ? new ProducerTransactions(_cluster, options, id) : null;
        _figures = new ProducerFigures(platform.Time);
        _sender = new Sender(_cluster, options, _accumulator, _figures, _transactions);
        _sending = _sender.Run(_closed.Token);
        _push = new MetricsPush(_cluster, () => Metrics, Labels);
        _push.Start();
    }

    /// <summary>How it goes, by the names of Apache Kafka's producer.</summary>
    public IReadOnlyList<ClientMetric> Metrics
    {
        get
        {
            var list = new MetricList();
            _cluster.Traffic?.Tell(list);
            _figures.Tell(list);
            _accumulator.Tell(list);
            list.Add("producer-metrics", "metadata-age", _cluster.Age.TotalSeconds);
            return list.All;
        }
    }

    /// <summary>Sends a record and waits until it is written.</summary>
    /// <exception cref="BrokerException">It is not, and will not be. (After a time-out it may have been.)</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled. A record that was already queued is still sent.</exception>
    public async Task<Delivery> Send(ProducerRecord record, CancellationToken cancellation = default)
    {
        var delivery = await Enqueue(record, cancellation).ConfigureAwait(false);
        return await delivery.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Hands a record over and goes on: the outer task is done once the record has its place in a batch, the inner one once it is
    /// written.</summary>
    /// <remarks>The outer task waits only for a topic that is not known yet and for room, together at most <see
    /// cref="ProducerOptions.MaxBlockMs"/>.</remarks>
    /// <exception cref="BrokerException">There is no such topic or partition, the record is too large, or no room came in time.</exception>
    public async ValueTask<Task<Delivery>> Enqueue(ProducerRecord record, CancellationToken cancellation = default)
    {
        var delivery = new DeliveryTask();
        await Enqueue(record, delivery, cancellation).ConfigureAwait(false);
        return delivery.Task;
    }

    /// <summary>Hands a record over and goes on, once it has its place in a batch; the observer hears what became of it.</summary>
    /// <exception cref="BrokerException">There is no such topic or partition, the record is too large, or no room came in time.</exception>
    public ValueTask Enqueue(ProducerRecord record, IDeliveryObserver observer, CancellationToken cancellation = default)
    {
        record.Validate();
        var before = _turns.Before(record.Topic);
        var placing = Place(record, observer, before, cancellation);
        return placing.IsCompleted ? placing : _turns.Wait(record.Topic, placing);
    }

    /// <summary>Queues a record if nothing has to be waited for or reported, which is the usual case and needs no state machine.</summary>
    internal bool TryEnqueue(ProducerRecord record, IDeliveryObserver observer)
    {
        if (_transactions is not null || _sender.Broken is not null || _turns.Before(record.Topic) is not null) return false;
        var size = record.SizeBytes;
        if (size > _options.MaxRequestSizeBytes || _topics.Cached(record.Topic) is not { } topic) return false;
        if (record.Partition is { } partition && topic.Partition(partition) is null) return false;
        if (!_accumulator.TryAdd(record, observer, topic, size)) return false;
        _sender.DropIfStopped();
        return true;
    }

    private async ValueTask Place(ProducerRecord record, IDeliveryObserver observer, Task? before, CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, this);
        cancellation.ThrowIfCancellationRequested();
        if (_sender.Broken is { } broken) throw broken;
        _transactions?.CheckOpen();
        var size = record.SizeBytes;
        if (size > _options.MaxRequestSizeBytes)
            throw new BrokerException(ErrorCode.MessageTooLarge,
                $"The message is {size} bytes when serialized which is larger than {_options.MaxRequestSizeBytes}, which is the value of "
                + $"the max.request.size configuration.");
        var deadline = Deadline.In(_platform.Time, _options.MaxBlockMs);
        if (before is not null) await before.WaitAsync(cancellation).ConfigureAwait(false);
        var topic = _topics.Cached(record.Topic);
        // the partition may have been added since the last refresh
        if (topic is null || record.Partition >= topic.Partitions.Count)
            topic = await _topics.Fetch(record.Topic, deadline, cancellation).ConfigureAwait(false);
        if (record.Partition is { } partition && topic.Partition(partition) is null)
            throw new BrokerException(ErrorCode.UnknownTopicOrPartition,
                $"Topic {record.Topic} has no partition {partition}; it has {topic.Partitions.Count}");
        await _accumulator.Add(record, observer, topic, size, deadline, cancellation).ConfigureAwait(false);
        _sender.DropIfStopped();
    }

    /// <summary>Sends what waits without lingering, and waits until all of it is written or failed.</summary>
    public async Task Flush(CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        await _turns.Placed.WaitAsync(cancellation).ConfigureAwait(false);
        await _accumulator.Flush().WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Takes <see cref="ProducerOptions.TransactionalId"/> over, once, before the first transaction: an older producer with that id is
    /// fenced, and what it left open is aborted.</summary>
    /// <exception cref="BrokerException">It was refused, or no coordinator answered within <see cref="ProducerOptions.MaxBlockMs"/>.</exception>
    public Task InitTransactions(CancellationToken cancellation = default) => Transactions.Initialize(cancellation);

    /// <summary>Begins a transaction; what is sent from now on belongs to it.</summary>
    public void BeginTransaction() => Transactions.Begin();

    /// <summary>Commits a group's offsets with the open transaction: read, process and write become one step.</summary>
    /// <param name="offsets">The next record to read of each partition.</param>
    /// <param name="group">The consumer's `Group`.</param>
    /// <exception cref="BrokerException">They were refused; the transaction can only be aborted.</exception>
    public Task SendOffsets(IReadOnlyDictionary<TopicPartition, Offset> offsets, GroupMetadata group, CancellationToken cancellation = default) =>
        Transactions.SendOffsets(offsets, group, cancellation);

    /// <summary>Waits for all records of the open transaction, and makes them visible together.</summary>
    /// <exception cref="BrokerException">One of them was refused, or the commit: call <see cref="AbortTransaction"/>.</exception>
    public async Task CommitTransaction(CancellationToken cancellation = default)
    {
        await Flush(cancellation).ConfigureAwait(false);
        await Transactions.End(commit: true, cancellation).ConfigureAwait(false);
    }

    /// <summary>Ends the open transaction as if it had never been. Records that are not sent yet are dropped.</summary>
    /// <exception cref="BrokerException">The producer can't go on; make another one.</exception>
    public async Task AbortTransaction(CancellationToken cancellation = default)
    {
        var transactions = Transactions;
        cancellation.ThrowIfCancellationRequested();
        _sender.Drop(new BrokerException(ErrorCode.TransactionAbortable, "The transaction was aborted before the record was sent"));
        await Flush(cancellation).ConfigureAwait(false);
        await transactions.End(commit: false, cancellation).ConfigureAwait(false);
    }

    /// <summary>Sends what waits, then closes the connections.</summary>
    public ValueTask DisposeAsync() => Close(CancellationToken.None);

    /// <summary>Flushes until <paramref name="limit"/> is cancelled, fails the remaining records, and closes the connections.</summary>
    internal async ValueTask Close(CancellationToken limit)
    {
        if (_closed.IsCancellationRequested) return;
        await Flush(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _push.DisposeAsync().ConfigureAwait(false);
        _sender.Stop(new BrokerException(ErrorCode.RequestTimedOut, "The producer was closed before the record was acknowledged."));
        await _closed.CancelAsync().ConfigureAwait(false);
        try
        {
            await _sending.ConfigureAwait(false);
        }
        finally
        {
            _cluster.Dispose();
            _closed.Dispose();
        }

        await _accumulator.Flush().ConfigureAwait(false);
    }

    /// <exception cref="BrokerException">The topic was not found within <see cref="ProducerOptions.MaxBlockMs"/>.</exception>
    internal async ValueTask<int> PartitionCount(string topic, CancellationToken cancellation)
    {
        var metadata = _topics.Cached(topic)
            ?? await _topics.Fetch(topic, Deadline.In(_platform.Time, _options.MaxBlockMs), cancellation).ConfigureAwait(false);
        return metadata.Partitions.Count;
    }

    private IEnumerable<KeyValuePair<string, string>> Labels()
    {
        if (_options.TransactionalId is { } id) yield return KeyValuePair.Create("transactional_id", id);
        if (_options.RackId.Length > 0) yield return KeyValuePair.Create("client_rack", _options.RackId);
    }

    private ProducerTransactions Transactions =>
        _transactions ?? throw new InvalidOperationException("This producer is not transactional: set TransactionalId.");
}
