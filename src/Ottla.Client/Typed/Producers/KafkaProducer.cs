using System.Buffers;
using System.Diagnostics;
using Ottla.Client.Producing;

namespace Ottla.Client;

/// <summary>Serializes messages and hands them to a <see cref="Producer"/>. Thread-safe.</summary>
/// <remarks>
/// A send takes one of two paths. With the built-in serializers and no telemetry, it is serialized at once, and an
/// enqueued record allocates no task and no byte array. Otherwise it first goes through "preparation": the steps that
/// may have to wait, such as a serializer that registers a schema, or a partitioner that needs the partition count.
/// </remarks>
internal sealed class KafkaProducer<TKey, TValue> : IKafkaProducer<TKey, TValue>, IDisposable
{
    /// <summary>The largest serialization buffer that a thread keeps for reuse.</summary>
    private const int ScratchBytesMax = 1 << 20;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? t_scratch;

    private readonly ClientContext _context;
    private readonly Producer _producer;
    private readonly IKafkaSerializer<TKey> _keySerializer;
    private readonly IKafkaSerializer<TValue> _valueSerializer;

    /// <summary>
    /// Returns a value's bytes without serializing it; null unless its built-in serializer supports that.
    /// </summary>
    private readonly Func<TValue, ReadOnlyMemory<byte>>? _getValueBytes;
    private readonly Func<KafkaMessage<TKey, TValue>, int, int>? _partitioner;

    /// <summary>
    /// Whether a custom serializer or partitioner needs an asynchronous step before each record is serialized.
    /// </summary>
    private readonly bool _needsPreparation;

    /// <summary>The failures of records that no caller awaits. The next flush or close throws them.</summary>
    private readonly DeliveryFailures _unawaitedFailures;

    /// <summary>
    /// Holds serialized keys and values until delivery, in reference-counted chunks that several records share.
    /// </summary>
    private readonly SendBuffer _buffer;

    /// <summary>
    /// The sends that still wait for a serializer, a partitioner or buffer space. Later sends to the same topic wait
    /// behind them, which keeps the records in order.
    /// </summary>
    private readonly PendingSendQueue _sendsInPreparation = new();

    /// <summary>
    /// Whether a service container owns the producer, so that closing it is part of the application's shutdown.
    /// </summary>
    private readonly bool _closesAtShutdown;
    private KafkaTransaction? _transaction;
    private bool _areTransactionsInitialized;
    private int _isClosed;
    private readonly TaskCompletionSource _closeEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public KafkaProducer(
        ClientContext context,
        KafkaProducerOptions<TKey, TValue> options,
        ProducerOptions producerOptions
    )
    {
        _context = context;
        _closesAtShutdown = options.ClosesAtShutdown;
        _keySerializer = options.KeySerializer ?? KafkaSerializers.For<TKey>(nameof(options.KeySerializer));
        _valueSerializer = options.ValueSerializer ?? KafkaSerializers.For<TValue>(nameof(options.ValueSerializer));
        _getValueBytes = (_valueSerializer as BuiltInSerde<TValue>)?.AsBytes;
        _partitioner = options.Partitioner;
        _needsPreparation =
            _keySerializer is not BuiltInSerde<TKey>
            || _valueSerializer is not BuiltInSerde<TValue>
            || _partitioner is not null;
        _unawaitedFailures = new DeliveryFailures(context.Log);
        _buffer = new SendBuffer(producerOptions.BufferBytes, _unawaitedFailures);
        _producer = new Producer(context.Options, producerOptions, context.NewPlatform());
    }

    private bool IsClosed => Volatile.Read(ref _isClosed) != 0;

    public async Task<KafkaDelivery> SendAsync(
        KafkaMessage<TKey, TValue> message,
        CancellationToken cancellationToken = default
    )
    {
        var result = new TaskCompletionSource<KafkaDelivery>(TaskCreationOptions.RunContinuationsAsynchronously);
        await Enqueue(message, result, cancellationToken).ConfigureAwait(false);
        return await result.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    public ValueTask EnqueueAsync(KafkaMessage<TKey, TValue> message, CancellationToken cancellationToken = default) =>
        Enqueue(message, result: null, cancellationToken);

    public Task FlushAsync(CancellationToken cancellationToken = default) =>
        _unawaitedFailures.ReportAfter(() =>
        {
            ObjectDisposedException.ThrowIf(IsClosed, this);
            return _producer.Flush(cancellationToken);
        });

    public async Task<IKafkaTransaction> BeginTransactionAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(IsClosed, this);
        cancellationToken.ThrowIfCancellationRequested();
        if (!_areTransactionsInitialized)
            await _producer.InitTransactions(cancellationToken).ConfigureAwait(false);
        _areTransactionsInitialized = true;
        // The previous transaction's commit or abort may still be unfinished, for example after a cancelled wait.
        if (_transaction is { HasStartedCommitOrAbort: true })
            await _transaction.AwaitCommitOrAbort(cancellationToken).ConfigureAwait(false);
        _producer.BeginTransaction();
        _transaction = new KafkaTransaction(_producer, _unawaitedFailures, _context, () => IsClosed);
        return _transaction;
    }

    public Task CloseAsync(CancellationToken cancellationToken = default) =>
        CloseAsync(_context.CloseTimeLeft, cancellationToken);

    public Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default) =>
        _unawaitedFailures.ReportAfterClose(() => Close(timeout, cancellationToken));

    public ValueTask DisposeAsync() => new(CloseAsync());

    /// <summary>For service containers that are disposed synchronously.</summary>
    public void Dispose() => CloseAsync().GetAwaiter().GetResult();

    /// <summary>Returns false if the producer was closed before.</summary>
    private async Task<bool> Close(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var timeoutSource = _context.CreateTimeoutSource(timeout, cancellationToken);
        if (Interlocked.Exchange(ref _isClosed, 1) != 0)
        {
            // The first close reports the failures. This one only must not let the application end before it.
            await _closeEnded
                .Task.WaitAsync(timeoutSource.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }

        // The producers and consumers that close during one shutdown share one timeout, which this wait uses up.
        using var shutdownTimer = _context.Shutdown.CountWaitTime(_closesAtShutdown);
        try
        {
            await _producer.Close(timeoutSource.Token).ConfigureAwait(false);
        }
        finally
        {
            _closeEnded.SetResult();
        }

        _context.Unregister(this);
        return true;
    }

    /// <param name="result">
    /// Receives the delivery for <c>SendAsync</c>. Null for <c>EnqueueAsync</c>, whose caller does not wait for it.
    /// </param>
    private ValueTask Enqueue(
        KafkaMessage<TKey, TValue> message,
        TaskCompletionSource<KafkaDelivery>? result,
        CancellationToken cancellationToken
    )
    {
        ObjectDisposedException.ThrowIf(IsClosed, this);

        // An ended transaction stays in this field until the next one begins, which this send must not fail.
        if (_transaction is { HasStartedCommitOrAbort: true })
            throw new InvalidOperationException(
                "A transactional producer can only send inside a transaction: call BeginTransactionAsync."
            );
        try
        {
            ArgumentNullException.ThrowIfNull(message);
            ArgumentException.ThrowIfNullOrEmpty(message.Topic);
            var caller = result is null ? _unawaitedFailures.Callers.BeginEnqueue() : null;
            var send = new SendCall(message, result, caller, _unawaitedFailures.NextFlushNumber);
            var previousSend = _sendsInPreparation.LastPendingSend(message.Topic);
            // A current span needs the slow path even without listeners, because its context goes into the headers.
            var canSkipPreparation =
                previousSend is null
                && !_needsPreparation
                && !KafkaTelemetry.HasSendListeners
                && Activity.Current is null;
            return canSkipPreparation
                ? SerializeAndEnqueue(send, message.Partition, message.Headers, cancellationToken)
                : AdmitAndPrepare(send, previousSend, cancellationToken);
        }
        catch (Exception invalid)
        {
            _producer.Admission.OnInvalidSend(invalid);
            throw;
        }
    }

    /// <summary>Starts the slow path, for which a flush, commit or close then waits.</summary>
    private ValueTask AdmitAndPrepare(SendCall send, Task? previousSend, CancellationToken cancellationToken)
    {
        var enqueuing = _producer.Admission.Run(generation =>
            PrepareAndEnqueue(send with { Generation = generation }, previousSend, cancellationToken)
        );
        // If the send has to wait, register it, so that the topic's next send waits behind it.
        return enqueuing.IsCompleted ? enqueuing : _sendsInPreparation.Track(send.Message.Topic, enqueuing);
    }

    /// <summary>
    /// The slow path of a send: adds tracing headers, prepares custom serializers, runs the partitioner, and then
    /// enqueues the record.
    /// </summary>
    /// <param name="previousSend">The previous record of the topic, if it is still being prepared.</param>
    private async ValueTask PrepareAndEnqueue(SendCall send, Task? previousSend, CancellationToken cancellationToken)
    {
        var message = send.Message;
        var topic = message.Topic;
        // Copy the headers, because tracing and serializers may add to them.
        var headers = new KafkaHeaders(message.Headers?.ToProtocol() ?? []);
        // A message that already has a trace, as one from an outbox does, keeps it.
        var ownTrace = KafkaTelemetry.ExtractTraceContext(headers);
        var telemetry = KafkaTelemetry.HasSendListeners
            ? new SendTelemetry(topic, _context.Options.ClientId, message.IsTombstone, ownTrace)
            : null;
        if (ownTrace == default && (telemetry?.Span ?? Activity.Current) is { } span)
            KafkaTelemetry.InjectTraceContext(span, headers);
        try
        {
            if (previousSend is not null)
                await previousSend.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (message.HasKey)
                await _keySerializer
                    .PrepareAsync(message.Key!, KeyContext(topic, headers), cancellationToken)
                    .ConfigureAwait(false);
            if (!message.IsTombstone)
                await _valueSerializer
                    .PrepareAsync(message.Value!, ValueContext(topic, headers), cancellationToken)
                    .ConfigureAwait(false);
            var partition = message.Partition;
            if (partition is null && _partitioner is not null)
            {
                var partitionCount = await _producer.PartitionCount(topic, cancellationToken).ConfigureAwait(false);
                partition = _partitioner(message, partitionCount);
            }
            await SerializeAndEnqueue(send with { Telemetry = telemetry }, partition, headers, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception failed)
        {
            telemetry?.Failed(failed);
            throw;
        }
    }

    private ValueTask SerializeAndEnqueue(
        SendCall send,
        int? partition,
        KafkaHeaders? headers,
        CancellationToken cancellationToken
    )
    {
        var message = send.Message;
        var (hasKey, hasValue) = (message.HasKey, !message.IsTombstone);
        var scratch = RentScratch();
        // The headers can be null only with built-in serializers, which ignore the context.
        if (hasKey)
            _keySerializer.Serialize(message.Key!, scratch, KeyContext(message.Topic, headers!));
        var keyLength = scratch.WrittenCount;

        // A value that already is bytes bypasses the scratch buffer. The send buffer stores it right after the key.
        ReadOnlySpan<byte> rawValue = default;
        if (hasValue)
        {
            if (_getValueBytes is not null)
                rawValue = _getValueBytes(message.Value!).Span;
            else
                _valueSerializer.Serialize(message.Value!, scratch, ValueContext(message.Topic, headers!));
        }

        var chunk = _buffer.Add(scratch.WrittenSpan, rawValue, out var keyAndValue);
        ReturnScratch(scratch);

        var record = new ProducerRecord(message.Topic)
        {
            Partition = partition,
            // A plain null would convert to empty memory here, which Kafka treats differently from a null key or value.
            Key = hasKey ? keyAndValue[..keyLength] : default(ReadOnlyMemory<byte>?),
            Value = hasValue ? keyAndValue[keyLength..] : default(ReadOnlyMemory<byte>?),
            Headers = headers?.ToProtocol() ?? [],
            TimestampMs = message.Timestamp?.ToUnixTimeMilliseconds(),
            FlushNumber = send.FlushNumber,
            Caller = send.Caller,
        };
        // The observer releases the record's buffer space after delivery. Without a result or telemetry to report, the
        // buffer chunk itself is the observer, which saves an allocation.
        IDeliveryObserver observer =
            send.Result is null && send.Telemetry is null ? chunk : new PendingSend(chunk, send.Result, send.Telemetry);
        var queuing = send.Generation is { } generation
            ? _producer.EnqueueAdmitted(record, observer, generation, cancellationToken)
            : _producer.Enqueue(record, observer, cancellationToken);
        return queuing.IsCompletedSuccessfully ? queuing : ReleaseIfRejected(queuing, chunk);
    }

    /// <summary>
    /// Takes the thread's serialization buffer. It is detached from the thread while in use, because a serializer may
    /// itself send a record.
    /// </summary>
    private static ArrayBufferWriter<byte> RentScratch()
    {
        var scratch = t_scratch ?? new ArrayBufferWriter<byte>();
        t_scratch = null;
        return scratch;
    }

    private static void ReturnScratch(ArrayBufferWriter<byte> scratch)
    {
        scratch.ResetWrittenCount();
        if (scratch.Capacity <= ScratchBytesMax)
            t_scratch = scratch;
    }

    private static KafkaSerializationContext KeyContext(string topic, KafkaHeaders headers) =>
        new(topic, IsKey: true, headers);

    private static KafkaSerializationContext ValueContext(string topic, KafkaHeaders headers) =>
        new(topic, IsKey: false, headers);

    /// <summary>
    /// Waits until the record is queued. If it is rejected, its observer is never called, so this releases its buffer
    /// space.
    /// </summary>
    private static async ValueTask ReleaseIfRejected(ValueTask queuing, SendBuffer.Chunk chunk)
    {
        try
        {
            await queuing.ConfigureAwait(false);
        }
        catch
        {
            chunk.Release();
            throw;
        }
    }

    /// <summary>One call of <c>SendAsync</c> or <c>EnqueueAsync</c>, until its record is queued.</summary>
    private readonly record struct SendCall(
        KafkaMessage<TKey, TValue> Message,
        TaskCompletionSource<KafkaDelivery>? Result,
        EnqueueCallers.Caller? Caller,
        long FlushNumber
    )
    {
        /// <summary>Set on the slow path, which is admitted before its preparation.</summary>
        public FlushGeneration? Generation { get; init; }

        public SendTelemetry? Telemetry { get; init; }
    }
}
