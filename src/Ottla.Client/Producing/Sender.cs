using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Producing.Transactions;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>
/// The producer's loop that drains batches from the <see cref="RecordAccumulator"/> and sends them to the partition
/// leaders.
/// </summary>
/// <remarks>
/// <para>
/// The loop never waits for a Produce response. Each request runs as its own task, up to
/// <see cref="ProducerOptions.MaxInFlightPerBroker"/>. A batch is "pipelined" if it is sent while earlier batches of
/// its partition are still in flight. To keep the records in order, each task waits twice:
/// </para>
/// <list type="number">
/// <item>Before it sends, until the previous request to the same broker was passed to the connection
/// (<see cref="_lastSendByBroker"/>). Otherwise a request that is compressed faster could overtake it.</item>
/// <item>Before it handles its response, until the responses for the predecessors of its pipelined batches were handled
/// (<see cref="_lastResponseHandlingByPartition"/>). So batches complete, or are requeued, in send order.</item>
/// </list>
/// <para>
/// A retriable error requeues the batch. A leader change also refreshes the metadata, unless the response names the new
/// leader, to which the batch then goes immediately (KIP-951).
/// </para>
/// <para>
/// An unexpected exception fails the affected batches, or all queued ones if it ends the loop, so that no caller waits
/// forever.
/// </para>
/// </remarks>
internal sealed class Sender(
    Cluster cluster,
    ProducerOptions options,
    RecordAccumulator accumulator,
    ProducerMetrics metrics,
    ProducerTransactions? transactions = null
)
{
    private const long NoLogAppendTime = -1;

    /// <summary>The number of requests in flight by broker ID. It is its own lock.</summary>
    private readonly Dictionary<int, int> _inFlightByBroker = [];

    /// <summary>For each partition, the task that handles the response to its latest request.</summary>
    private readonly Dictionary<TopicPartition, Task> _lastResponseHandlingByPartition = [];

    /// <summary>
    /// For each broker, a task that completes when its latest request has been passed to the connection.
    /// </summary>
    private readonly Dictionary<int, Task> _lastSendByBroker = [];
    private readonly NetworkPlatform _platform = cluster.Platform;

    /// <summary>
    /// The errors after which batches were retried, for warnings and for the message of a later timeout.
    /// </summary>
    private readonly RetriedErrors _retriedErrors = new(cluster.Options.Waiting, cluster.Platform.Time);

    /// <summary>Null unless the producer is idempotent and has no transactions.</summary>
    private readonly IdempotentIdentity? _identity = options.Idempotent && transactions is null ? new() : null;
    private BrokerException? _initProducerIdError;

    private volatile BrokerException? _fatalError;

    /// <summary>
    /// The error passed to <see cref="Stop"/>, or null. Unlike <see cref="_fatalError"/>, which only rejects new
    /// records, it also fails the records that are queued or retried.
    /// </summary>
    private volatile BrokerException? _stopReason;

    // Background requests. A new one starts only when the previous one of its kind has completed.
    private volatile Task _metadataRefresh = Task.CompletedTask;
    private Task _addPartitionsTask = Task.CompletedTask;

    /// <summary>The reason why the producer accepts no more records, or null.</summary>
    public BrokerException? FatalError => _fatalError;

    /// <summary>Whether to retry when a partition has too few in-sync replicas or its disk cannot be written.</summary>
    public bool RetriesUnwritablePartitions { get; set; } = true;

    private bool NeedsProducerId => _identity is { NeedsProducerId: true };

    public void FailQueuedBatches(BrokerException error)
    {
        foreach (var batch in accumulator.DrainAll())
            FailBatch(batch, error);
    }

    /// <summary>Fails every record that is queued, now or later.</summary>
    public void Stop(BrokerException error)
    {
        _fatalError = _stopReason = error;
        FailQueuedBatches(error);
    }

    /// <summary>
    /// Fails the queued batches if the sender has stopped. Call it after queuing a record, because a stopped loop would
    /// never drain that record.
    /// </summary>
    public void FailQueuedBatchesIfStopped()
    {
        if (_stopReason is { } error)
            FailQueuedBatches(error);
    }

    public async Task Run(CancellationToken closed)
    {
        try
        {
            await RunLoop(closed).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // The exception fails all queued records.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            Stop(new BrokerException(ErrorCode.UnknownServerError, $"Internal producer error: {fault.Message}", fault));
            throw;
        }
    }

    private async Task RunLoop(CancellationToken closed)
    {
        while (!closed.IsCancellationRequested)
        {
            // Take the signal before draining, so that a wake-up during the iteration is not lost.
            var wake = accumulator.WakeSignal;
            var delay = await RunOnce(closed).ConfigureAwait(false);
            try
            {
                await wake.WaitAsync(delay, _platform.Time, closed).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                // A linger time or retry backoff has ended.
            }
            catch (OperationCanceledException)
            {
                break;
            }
        }
    }

    /// <summary>Sends all ready batches, and returns how long the loop may sleep.</summary>
    private async Task<TimeSpan> RunOnce(CancellationToken closed)
    {
        if (transactions?.Failure is { } failed)
            FailQueuedBatches(failed);
        if (NeedsProducerId && accumulator.HasIncompleteRecords)
            await InitProducerId(closed).ConfigureAwait(false);

        var metadata = cluster.Metadata;
        var bytesByLeader = new Dictionary<int, int>();
        var topicsWithoutLeader = new HashSet<string>();
        var expired = new List<ProducerBatch>();
        var batches = accumulator.Drain(
            () => transactions?.Identity ?? _identity?.Current ?? ProducerIdAndEpoch.None,
            TryReserveRequestSpace,
            expired,
            out var delay
        );
        foreach (var batch in expired)
            Expire(batch);

        if (topicsWithoutLeader.Count > 0)
        {
            if (_metadataRefresh.IsCompleted)
                _metadataRefresh = RefreshMetadata(topicsWithoutLeader, closed);
            delay = MinDelay(delay, TimeSpan.FromMilliseconds(cluster.Options.RetryBackoffMs));
        }

        // InitProducerId is still needed, and nothing else would wake the loop, so run again at once. This is no busy
        // loop, because a failed InitProducerId has already backed off.
        if (NeedsProducerId && accumulator.HasIncompleteRecords)
            delay = TimeSpan.Zero;
        if (transactions is { HasPendingPartitions: true } && _addPartitionsTask.IsCompleted)
            _addPartitionsTask = AddPartitionsToTransaction(transactions, closed);

        foreach (var group in batches.GroupBy(batch => metadata.Partition(batch.Partition)!.Leader))
            StartRequest(leader: group.Key, batches: [.. group], closed);
        return delay;

        // Drain calls this for each ready batch, and leaves the batch queued if the result is false. Otherwise the
        // batch's bytes are counted for its leader's request. Topics that lack a leader are collected for a refresh.
        bool TryReserveRequestSpace(TopicPartition partition, int size)
        {
            if (NeedsProducerId)
                return false;
            // The leader's address can be missing if it has just died, or if this topic's metadata is older than the
            // broker list.
            var partitionMetadata = metadata.Partition(partition);
            if (partitionMetadata is not { HasLeader: true } || !metadata.Brokers.ContainsKey(partitionMetadata.Leader))
            {
                topicsWithoutLeader.Add(partition.Topic);
                return false;
            }

            if (!HasFreeInFlightSlot(partitionMetadata.Leader))
                return false;

            var requestBytes = bytesByLeader.GetValueOrDefault(partitionMetadata.Leader) + size;
            // The first batch of a request may exceed the limit, because it could otherwise never be sent.
            var isFirstBatch = requestBytes == size;
            if (requestBytes > options.MaxRequestSizeBytes && !isFirstBatch)
                return false;
            // Before transaction version 2, a partition that is new in the transaction must wait for
            // AddPartitionsToTxn.
            if (transactions is not null && !transactions.TryAddPartition(partition))
                return false;
            bytesByLeader[partitionMetadata.Leader] = requestBytes;
            return true;
        }
    }

    private void StartRequest(int leader, List<ProducerBatch> batches, CancellationToken closed)
    {
        lock (_inFlightByBroker)
            _inFlightByBroker[leader] = _inFlightByBroker.GetValueOrDefault(leader) + 1;
        var pipelinedBatches = batches.Where(static batch => batch.IsPipelined);
        var earlierResponsesHandled = Task.WhenAll(
            pipelinedBatches.Select(batch => _lastResponseHandlingByPartition[batch.Partition])
        );
        var responseHandled = SendAndHandleResponse(leader, batches, earlierResponsesHandled, closed);
        foreach (var batch in batches)
            _lastResponseHandlingByPartition[batch.Partition] = responseHandled;
    }

    /// <summary>Sends one Produce request, and then completes, retries or fails each of its batches.</summary>
    /// <param name="earlierResponsesHandled">
    /// Completes when the responses for all earlier batches of these partitions have been handled.
    /// </param>
    private async Task SendAndHandleResponse(
        int leader,
        List<ProducerBatch> batches,
        Task earlierResponsesHandled,
        CancellationToken closed
    )
    {
        var metadataAtSend = cluster.Metadata;
        var request = SendProduceRequest(leader, batches, closed);
        await earlierResponsesHandled.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            var outcomes = await request.ConfigureAwait(false);
            if (outcomes is not null)
            {
                HandleOutcomes(batches, outcomes, metadataAtSend);
                return;
            }

            // With acks=0 there are no outcomes, so a batch counts as written once it was sent.
            foreach (var batch in batches)
                CompleteBatch(batch, Offset.None, NoLogAppendTime);
        }
        catch (BrokerException failed)
        {
            foreach (var batch in batches)
                RetryOrFail(batch, failed);
        }
        catch (OperationCanceledException)
        {
            foreach (var batch in batches)
                FailBatch(batch, new BrokerException(ErrorCode.NetworkException, "The producer was closed"));
        }
#pragma warning disable CA1031 // The exception fails the records of these batches.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            var error = new BrokerException(
                ErrorCode.UnknownServerError,
                $"Internal producer error: {fault.Message}",
                fault
            );
            foreach (var batch in batches)
                FailBatch(batch, error);
        }
    }

    /// <summary>
    /// Sends one Produce request and returns its results, or null with acks=0. The in-flight slot is released before
    /// any observer is notified.
    /// </summary>
    private async Task<Dictionary<TopicPartition, ProduceOutcome>?> SendProduceRequest(
        int leader,
        List<ProducerBatch> batches,
        CancellationToken closed
    )
    {
        // These lines run on the sender loop, before the first await, so _lastSendByBroker needs no lock.
        var previousSend = _lastSendByBroker.GetValueOrDefault(leader, Task.CompletedTask);
        var passedToConnection = new TaskCompletionSource();
        _lastSendByBroker[leader] = passedToConnection.Task;
        try
        {
            // Leave the sender loop, so that requests are compressed in parallel. They are still sent in order.
            if (options.Compression != CompressionType.None)
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var connection = await cluster.ConnectToNode(leader, ConnectionPurpose.Data, closed).ConfigureAwait(false);

            // Newer Produce versions imply transaction version 2 (KIP-890), so version 1 must use an older one.
            var api = transactions is { IsTransactionV2: false } ? Apis.ProduceTransactionV1 : Apis.Produce;
            var version = connection.VersionOf(api);

            // Encode the request and parse its response with the same metadata, so that the topic IDs match even if a
            // topic is recreated meanwhile.
            var metadata = cluster.Metadata;
            using var encoded = EncodedProduceRequest.Encode(
                batches,
                metadata,
                options,
                cluster.Options.RequestTimeoutMs
            );
            await previousSend.ConfigureAwait(false);
            metrics.RecordSend(batches);
            if (options.Acks == Acks.None)
            {
                await connection.SendWithoutResponse(api, encoded.Request, closed).ConfigureAwait(false);
                return null;
            }

            var startedAt = _platform.Time.GetTimestamp();
            var pendingResponse = connection.SendRequest(api, encoded.Request, closed);
            passedToConnection.SetResult();
            var response = await pendingResponse.ConfigureAwait(false);
            cluster.Traffic?.ForNode(leader).RecordLatency(_platform.Time.GetElapsedTime(startedAt));
            metrics.RecordThrottleTime(response.ThrottleTimeMs);
            return EncodedProduceRequest.ParseOutcomes(response, metadata, version);
        }
        finally
        {
            passedToConnection.TrySetResult();
            ReleaseInFlightSlot(leader);
        }
    }

    private bool HasFreeInFlightSlot(int leader)
    {
        lock (_inFlightByBroker)
            return _inFlightByBroker.GetValueOrDefault(leader) < options.MaxInFlightPerBroker;
    }

    private void ReleaseInFlightSlot(int leader)
    {
        lock (_inFlightByBroker)
            _inFlightByBroker[leader]--;
    }

    /// <param name="metadataAtSend">The cluster metadata when the batches were sent.</param>
    private void HandleOutcomes(
        List<ProducerBatch> batches,
        Dictionary<TopicPartition, ProduceOutcome> outcomes,
        ClusterMetadata metadataAtSend
    )
    {
        foreach (var batch in batches)
        {
            if (!outcomes.TryGetValue(batch.Partition, out var outcome))
            {
                batch.IsKnownUnwritten = false;
                RetryOrFail(
                    batch,
                    new BrokerException(
                        ErrorCode.UnknownServerError,
                        "The broker's response does not include the partition"
                    )
                );
                continue;
            }

            // A pipelined batch gets OUT_OF_ORDER_SEQUENCE_NUMBER if an earlier batch in flight has failed. Only first
            // attempts are pipelined, so this batch was never written. It can therefore be retried even if the failure
            // leads to a new epoch, under which the broker could not detect a duplicate.
            var followsFailedBatch = batch.IsPipelined && outcome.Error == ErrorCode.OutOfOrderSequenceNumber;
            batch.IsKnownUnwritten = followsFailedBatch;
            if (followsFailedBatch)
                Retry(batch, TimeSpan.Zero);
            else
                HandleOutcome(batch, outcome, metadataAtSend);
        }
    }

    private void HandleOutcome(ProducerBatch batch, ProduceOutcome outcome, ClusterMetadata metadataAtSend)
    {
        switch (outcome.Error)
        {
            case ErrorCode.None:
                CompleteBatch(batch, outcome.BaseOffset, outcome.LogAppendTimeMs);
                break;
            case ErrorCode.DuplicateSequenceNumber:
                // An earlier attempt was written, at an unknown offset.
                CompleteBatch(batch, Offset.None, NoLogAppendTime);
                break;
            case ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge when batch.Records.Count > 1:
                Retry(batch, TimeSpan.Zero, split: true);
                break;
            default:
                var hasNewLeader =
                    outcome.Leader is { } leader && ApplyLeaderHint(leader, batch.Partition, metadataAtSend);
                if (hasNewLeader && MayRetry(batch))
                    Retry(batch, TimeSpan.Zero);
                else
                    RetryOrFail(batch, new BrokerException(outcome.Error, outcome.Message));
                break;
        }
    }

    private void CompleteBatch(ProducerBatch batch, Offset baseOffset, long appendTimeMs)
    {
        _retriedErrors.Clear(batch.Partition);
        for (var i = 0; i < batch.Records.Count; i++)
        {
            var record = batch.Records[i];
            var offset = baseOffset == Offset.None ? baseOffset : baseOffset + i;
            var timestamp = appendTimeMs >= 0 ? appendTimeMs : record.TimestampMs;
            NotifyObserver(
                record,
                new Delivery(batch.Partition.Topic, batch.Partition.Partition, offset, timestamp),
                error: null
            );
        }

        accumulator.CompleteBatch(batch, isWritten: true);
    }

    /// <summary>
    /// Calls a record's observer. If it throws, the other observers are still called, and the producer rejects new
    /// records with that error.
    /// </summary>
    private void NotifyObserver(in PendingRecord record, in Delivery delivery, BrokerException? error)
    {
        try
        {
            if (error is null)
                record.Observer.Delivered(record.Record, delivery);
            else
                record.Observer.Failed(record.Record, error);
        }
#pragma warning disable CA1031 // The next send throws it.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            _fatalError ??= new BrokerException(
                ErrorCode.UnknownServerError,
                $"A delivery callback threw an exception: {fault.Message}",
                fault
            );
        }
    }

    /// <summary>
    /// Applies the new leader from the response (KIP-951). Returns true only if the leader epoch has increased, so
    /// immediate retries cannot loop.
    /// </summary>
    private bool ApplyLeaderHint(NewLeader leader, TopicPartition partition, ClusterMetadata metadataAtSend)
    {
        cluster.UpdateLeader(partition, leader);
        return cluster.Metadata.Partition(partition) is { HasLeader: true } current
            && metadataAtSend.Partition(partition) is { } previous
            && current.LeaderEpoch > previous.LeaderEpoch;
    }

    private bool MayRetry(ProducerBatch batch) =>
        batch.Attempts <= (long)options.Retries
        && _platform.Time.GetElapsedTime(batch.CreatedAt).TotalMilliseconds < options.DeliveryTimeoutMs;

    private void RetryOrFail(ProducerBatch batch, BrokerException error)
    {
        // BROKER_NOT_AVAILABLE means that the leader left the metadata after the batch was drained. A refresh finds the
        // new one.
        var isRetriable = error.Code.IsRetriable() || error.Code == ErrorCode.BrokerNotAvailable;
        var isUnwritable =
            error.Code
            is ErrorCode.NotEnoughReplicas
                or ErrorCode.NotEnoughReplicasAfterAppend
                or ErrorCode.KafkaStorageError;
        var mustFailFast = isUnwritable && !RetriesUnwritablePartitions;
        if (!isRetriable || !MayRetry(batch) || mustFailFast)
        {
            FailBatch(batch, error);
            return;
        }

        _retriedErrors.Record(batch, error);
        if (IndicatesStaleMetadata(error.Code) && _metadataRefresh.IsCompleted)
            _metadataRefresh = RefreshMetadata([batch.Partition.Topic], CancellationToken.None);
        var backoff = Backoff.After(
            batch.Attempts,
            cluster.Options.RetryBackoffMs,
            cluster.Options.RetryBackoffMaxMs,
            _platform.Random
        );
        Retry(batch, backoff);
    }

    private void Retry(ProducerBatch batch, TimeSpan backoff, bool split = false)
    {
        if (split)
            metrics.RecordBatchSplit();
        else
            metrics.RecordRetry(batch);
        accumulator.Requeue(batch, backoff, split);
        FailQueuedBatchesIfStopped();
    }

    /// <summary>
    /// Fails a batch's records permanently. That leaves a gap in the sequence numbers, so it also fails the open
    /// transaction, or raises an idempotent producer's epoch.
    /// </summary>
    private void FailBatch(ProducerBatch batch, BrokerException error)
    {
        transactions?.MarkFailed(error);
        _identity?.OnBatchFailed(batch.Identity);
        metrics.RecordError(batch);
        foreach (var record in batch.Records)
            NotifyObserver(record, delivery: default, error);
        accumulator.CompleteBatch(batch, isWritten: false);
    }

    private void Expire(ProducerBatch batch)
    {
        // If the batch could not be sent for lack of a producer ID, report that cause instead of a timeout.
        var error = _initProducerIdError
            ?? new BrokerException(
                ErrorCode.RequestTimedOut,
                $"Expiring {batch.Records.Count} record(s) for {batch.Partition}: {options.DeliveryTimeoutMs} ms has passed since batch "
                    + $"creation{DescribeExpiryCause(batch)}"
            );
        FailBatch(batch, error);
    }

    /// <summary>Returns the sentence to append to a timeout's message, or nothing if the cause is unknown.</summary>
    private string DescribeExpiryCause(ProducerBatch batch)
    {
        if (cluster.Metadata.Partition(batch.Partition) is { HasLeader: false })
            return ". The partition has no leader.";
        return _retriedErrors.LastErrorOf(batch) is { } error ? $". The last attempt failed with {error}" : "";
    }

    private async Task InitProducerId(CancellationToken closed)
    {
        try
        {
            var connection = await cluster.ConnectToAny(closed).ConfigureAwait(false);
            var response = await connection
                .SendRequest(
                    Apis.InitProducerId,
                    new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = int.MaxValue },
                    closed
                )
                .ConfigureAwait(false);
            BrokerException.ThrowIf(response.ErrorCode);
            _identity!.Assign(new ProducerIdAndEpoch(new ProducerId(response.ProducerId), response.ProducerEpoch));
            _initProducerIdError = null;
        }
        catch (BrokerException failure)
        {
            _initProducerIdError = failure;
            if (!failure.Code.IsRetriable())
            {
                FailQueuedBatches(failure);
                return;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(cluster.Options.RetryBackoffMs), _platform.Time, closed)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        catch (OperationCanceledException)
        {
            // The producer is closing.
        }
    }

    private async Task AddPartitionsToTransaction(ProducerTransactions transactionManager, CancellationToken closed)
    {
        try
        {
            await transactionManager.AddPendingPartitions(closed).ConfigureAwait(false);
        }
        catch (BrokerException failure)
        {
            FailQueuedBatches(failure);
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            // The producer is closing.
        }

        accumulator.WakeSender();
    }

    private async Task RefreshMetadata(IReadOnlyCollection<string> topics, CancellationToken closed)
    {
        try
        {
            await cluster.Refresh(topics, autoCreate: true, closed).ConfigureAwait(false);
        }
        catch (Exception failed)
            when (failed is BrokerException or OperationCanceledException or ObjectDisposedException)
        {
            // The batch stays queued, so a later iteration refreshes again.
        }
    }

    private static TimeSpan MinDelay(TimeSpan delay, TimeSpan other) =>
        delay == Timeout.InfiniteTimeSpan || other < delay ? other : delay;

    private static bool IndicatesStaleMetadata(ErrorCode code) =>
        code
            is ErrorCode.NotLeaderOrFollower
                or ErrorCode.LeaderNotAvailable
                or ErrorCode.UnknownTopicOrPartition
                or ErrorCode.UnknownTopicId
                or ErrorCode.InconsistentTopicId
                or ErrorCode.NetworkException
                or ErrorCode.KafkaStorageError
                or ErrorCode.ReplicaNotAvailable
                or ErrorCode.FencedLeaderEpoch
                or ErrorCode.BrokerNotAvailable;
}
