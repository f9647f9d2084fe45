using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Producing.Transactions;

/// <summary>
/// A producer's transaction state and its requests to the transaction coordinator (KIP-98), like Kafka's
/// TransactionManager.
/// </summary>
/// <remarks>
/// <para>It is thread-safe: one lock guards the state, and no request is sent under it. The sender calls
/// <see cref="TryAddPartition"/> before each batch.</para>
/// <para>
/// With <c>transaction.version</c> 2 or higher, Produce adds a partition implicitly, and each EndTxn bumps the epoch so
/// that a late write cannot enter the next transaction (KIP-890). With lower versions,
/// <see cref="AddPendingPartitions"/> adds partitions first.
/// </para>
/// <para>
/// After a record or offset has failed, the transaction can only be aborted. Fencing and authorization errors are fatal
/// to the producer (<see cref="TransactionErrors.IsFatalToProducer"/>, KIP-1050).
/// </para>
/// </remarks>
internal sealed class ProducerTransactions(Cluster cluster, ProducerOptions options, string transactionalId)
{
    private const string TransactionVersionFeature = "transaction.version";
    private const short TransactionV2Level = 2;

    private readonly Lock _lock = new();
    private readonly CoordinatorLocator _coordinator = new(cluster, transactionalId, CoordinatorKind.Transaction);
    private readonly HashSet<TopicPartition> _partitionsInTransaction = [];
    private readonly HashSet<TopicPartition> _pendingPartitions = [];
    private ProducerIdAndEpoch _identity = ProducerIdAndEpoch.None;
    private BrokerException? _failure;
    private bool _isOpen;

    /// <summary>Whether a commit or abort has begun, so that no further send may join the transaction.</summary>
    private bool _isEnding;
    private volatile bool _isAborting;
    private bool _hasOffsets;
    private bool _isTransactionV2;

    public string TransactionalId => transactionalId;

    public ProducerIdAndEpoch Identity
    {
        get
        {
            lock (_lock)
                return _identity;
        }
    }

    /// <summary>
    /// Whether Produce adds partitions implicitly (KIP-890). Otherwise the producer sends AddPartitionsToTxn and uses
    /// older API versions.
    /// </summary>
    public bool IsTransactionV2
    {
        get
        {
            lock (_lock)
                return _isTransactionV2;
        }
    }

    /// <summary>
    /// Sends InitProducerId, which fences the previous producer with this transactional ID and aborts its open
    /// transaction.
    /// </summary>
    /// <exception cref="BrokerException">The request was rejected or timed out.</exception>
    public async Task Initialize(CancellationToken cancellation)
    {
        // On the first call, both values are -1. Later, the current ones request an epoch bump (KIP-360).
        var current = Identity;
        var request = new InitProducerIdRequest
        {
            TransactionalId = transactionalId,
            TransactionTimeoutMs = options.TransactionTimeoutMs,
            ProducerId = current.Id.Value,
            ProducerEpoch = current.Epoch,
        };
        var response = await SendToCoordinator(
                "initTransactions",
                Apis.InitProducerId,
                request,
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        lock (_lock)
        {
            _identity = new ProducerIdAndEpoch(new ProducerId(response.ProducerId), response.ProducerEpoch);
            _failure = null;
        }
    }

    /// <exception cref="InvalidOperationException">
    /// A transaction is already open, or <see cref="Initialize"/> was not called.
    /// </exception>
    public void Begin()
    {
        lock (_lock)
        {
            if (_identity.IsNone)
                throw new InvalidOperationException("Call InitTransactions first to acquire the transactional id.");
            if (_isOpen)
                throw new InvalidOperationException("A transaction is already open: commit or abort it.");
            if (_failure is { } failure)
                throw failure;
            _isOpen = true;
            _isEnding = _isAborting = false;
        }
    }

    /// <exception cref="InvalidOperationException">No transaction is open, or it is already ending.</exception>
    /// <exception cref="BrokerException">The open transaction has failed.</exception>
    public void ThrowIfNotOpen()
    {
        lock (_lock)
        {
            if (!_isOpen)
                throw new InvalidOperationException(
                    "A transactional producer can only send inside a transaction: call BeginTransaction."
                );
            if (_failure is { } failed)
                throw FailedTransactionError(failed);
            if (_isEnding)
                throw new InvalidOperationException("The transaction is already being committed or aborted.");
        }
    }

    /// <summary>Refuses further sends. Returns false if an earlier commit or abort has done that.</summary>
    public bool StopSends()
    {
        lock (_lock)
        {
            var wasEnding = _isEnding;
            _isEnding = true;
            return !wasEnding;
        }
    }

    /// <summary>Refuses further sends, and also the earlier ones whose records are not queued yet.</summary>
    public void BeginAbort()
    {
        lock (_lock)
            _isEnding = _isAborting = true;
    }

    public void ThrowIfAborting()
    {
        if (_isAborting)
            throw AbortedError();
    }

    public static BrokerException AbortedError() =>
        new(ErrorCode.TransactionAbortable, "The transaction was aborted before the record was sent");

    /// <summary>Accepts sends again, after a commit was cancelled before its request was sent.</summary>
    public void ResumeSends()
    {
        lock (_lock)
            _isEnding = false;
    }

    /// <summary>Fails the transaction because one of its sends has thrown.</summary>
    public void MarkIncomplete(Exception refusal) =>
        MarkFailed(
            refusal as BrokerException
                ?? new BrokerException(ErrorCode.TransactionAbortable, $"A send has failed: {refusal.Message}", refusal)
        );

    public void MarkIncompleteIfAcceptingSends(Exception refusal)
    {
        lock (_lock)
        {
            if (_isOpen && !_isEnding)
                MarkIncomplete(refusal);
        }
    }

    /// <summary>
    /// Returns whether the partition is in the transaction, so that a batch may be sent now. Transaction version 2 adds
    /// it immediately; lower versions queue it for <see cref="AddPendingPartitions"/>. Returns false after a failure.
    /// </summary>
    public bool TryAddPartition(TopicPartition partition)
    {
        lock (_lock)
        {
            if (_failure is not null)
                return false;
            if (_isTransactionV2)
                _partitionsInTransaction.Add(partition);
            else if (!_partitionsInTransaction.Contains(partition))
                _pendingPartitions.Add(partition);
            return _partitionsInTransaction.Contains(partition);
        }
    }

    /// <summary>Whether any partition waits for <see cref="AddPendingPartitions"/>.</summary>
    public bool HasPendingPartitions
    {
        get
        {
            lock (_lock)
                return _pendingPartitions.Count > 0;
        }
    }

    /// <summary>Adds the pending partitions to the transaction with AddPartitionsToTxn.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task AddPendingPartitions(CancellationToken cancellation)
    {
        TopicPartition[] partitionsToAdd;
        lock (_lock)
            partitionsToAdd = [.. _pendingPartitions];
        var identity = Identity;
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = transactionalId,
            V3AndBelowProducerId = identity.Id.Value,
            V3AndBelowProducerEpoch = identity.Epoch,
            V3AndBelowTopics =
            [
                .. partitionsToAdd
                    .GroupBy(p => p.Topic)
                    .Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
                    {
                        Name = topic.Key,
                        Partitions = [.. topic.Select(p => p.Partition)],
                    }),
            ],
        };
        await SendToCoordinator(
                "addPartitionsToTransaction",
                Apis.AddPartitionsToTxn,
                request,
                FirstError,
                cancellation
            )
            .ConfigureAwait(false);
        lock (_lock)
        {
            _partitionsInTransaction.UnionWith(partitionsToAdd);
            _pendingPartitions.ExceptWith(partitionsToAdd);
        }
    }

    /// <summary>The error that prevents the open transaction from being committed, or null.</summary>
    public BrokerException? Failure
    {
        get
        {
            lock (_lock)
                return _failure;
        }
    }

    /// <summary>
    /// Marks the transaction as failed. The first error is kept, unless a fatal one follows an abortable one.
    /// </summary>
    public void MarkFailed(BrokerException error)
    {
        // InTransaction reports to the application whether to abort or to create a new producer.
        error.InTransaction = ClassifyFailure(error);
        lock (_lock)
        {
            var becomesFatal =
                _failure is not null && !_failure.Code.IsFatalToProducer() && error.Code.IsFatalToProducer();
            if (_failure is null || becomesFatal)
                _failure = error;
        }
    }

    /// <summary>Commits a group's offsets as part of the transaction. <see cref="SendAdmission"/> runs it.</summary>
    /// <exception cref="BrokerException">The offsets were rejected.</exception>
    public async Task SendOffsets(
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        GroupMetadata group,
        CancellationToken cancellation
    )
    {
        if (offsets.Count == 0)
            return;
        if (!IsTransactionV2)
        {
            var request = new AddOffsetsToTxnRequest
            {
                TransactionalId = transactionalId,
                ProducerId = Identity.Id.Value,
                ProducerEpoch = Identity.Epoch,
                GroupId = group.GroupId,
            };
            await SendToCoordinator(
                    "addOffsetsToTransaction",
                    Apis.AddOffsetsToTxn,
                    request,
                    reply => reply.ErrorCode,
                    cancellation
                )
                .ConfigureAwait(false);
        }

        lock (_lock)
            _hasOffsets = true;
        var committer = new TransactionOffsets(cluster, this, group);
        await cluster
            .Retry(
                "commitOffsetsInTransaction",
                options.MaxBlockMs,
                token => committer.Commit(offsets, token),
                cancellation
            )
            .ConfigureAwait(false);
    }

    /// <summary>Commits or aborts the open transaction. None of its records may be queued or in flight.</summary>
    /// <exception cref="BrokerException">
    /// The commit failed. Abort the transaction unless the error is fatal.
    /// </exception>
    public async Task End(bool commit, CancellationToken cancellation)
    {
        bool isEmpty;
        BrokerException? failure;
        lock (_lock)
        {
            if (!_isOpen)
                throw new InvalidOperationException("No transaction is open.");
            failure = _failure;
            isEmpty = _partitionsInTransaction.Count == 0 && !_hasOffsets;
        }

        if (failure is not null)
        {
            // A failed transaction cannot be committed. After a fatal error, it cannot be aborted either.
            if (commit || failure.Code.IsFatalToProducer())
                throw FailedTransactionError(failure);
        }

        // The coordinator does not know of a transaction without partitions or offsets, so there is nothing to end.
        if (!isEmpty)
            await SendEndTxn(commit, cancellation).ConfigureAwait(false);
        lock (_lock)
        {
            _isOpen = _hasOffsets = false;
            _partitionsInTransaction.Clear();
            _pendingPartitions.Clear();
        }

        // The failure has left a gap in the sequence numbers. If EndTxn does not bump the epoch, request a new one
        // (KIP-360).
        if (failure is not null && !IsTransactionV2)
            await Initialize(cancellation).ConfigureAwait(false);
        lock (_lock)
            _failure = null;
    }

    private async Task SendEndTxn(bool commit, CancellationToken cancellation)
    {
        var identity = Identity;
        var request = new EndTxnRequest
        {
            TransactionalId = transactionalId,
            ProducerId = identity.Id.Value,
            ProducerEpoch = identity.Epoch,
            Committed = commit,
        };
        try
        {
            var operation = commit ? "commitTransaction" : "abortTransaction";
            var api = IsTransactionV2 ? Apis.EndTxn : Apis.EndTxnTransactionV1;
            var response = await SendToCoordinator(operation, api, request, reply => reply.ErrorCode, cancellation)
                .ConfigureAwait(false);

            // Only with transaction version 2 does the response have the producer ID and its bumped epoch.
            if (response.ProducerId < 0)
                return;
            lock (_lock)
                _identity = new ProducerIdAndEpoch(new ProducerId(response.ProducerId), response.ProducerEpoch);
        }
        catch (BrokerException error) when (!error.Code.IsRetriable())
        {
            // A timeout does not get here: the outcome is unknown then, and the application may repeat the call.
            MarkFailed(error);
            throw;
        }
    }

    /// <summary>
    /// Returns the error that failed the request. OPERATION_NOT_ATTEMPTED comes last, because it only means that
    /// another partition has an error.
    /// </summary>
    private static ErrorCode FirstError(AddPartitionsToTxnResponse response) =>
        response
            .ResultsByTopicV3AndBelow.SelectMany(t => t.ResultsByPartition)
            .Select(p => p.PartitionErrorCode)
            .Where(e => e != ErrorCode.None)
            .OrderBy(e => e == ErrorCode.OperationNotAttempted)
            .FirstOrDefault();

    /// <summary>
    /// Sends a request to the transaction coordinator, and retries retriable errors for up to <c>max.block.ms</c>. Each
    /// success also updates <see cref="IsTransactionV2"/>.
    /// </summary>
    private Task<TResponse> SendToCoordinator<TRequest, TResponse>(
        string operation,
        Api<TRequest, TResponse> api,
        TRequest request,
        Func<TResponse, ErrorCode> errorOf,
        CancellationToken cancellation
    )
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        return cluster.Retry(operation, options.MaxBlockMs, Attempt, cancellation);

        async Task<TResponse> Attempt(CancellationToken token)
        {
            try
            {
                var connection = await _coordinator.Connect(token).ConfigureAwait(false);
                var response = await connection.SendRequest(api, request, token).ConfigureAwait(false);
                BrokerException.ThrowIf(
                    errorOf(response),
                    $"Transactional id {transactionalId}: {errorOf(response).ProtocolName()}"
                );
                // The finalized feature level comes from the coordinator's ApiVersions response.
                lock (_lock)
                    _isTransactionV2 = connection.Versions.LevelOf(TransactionVersionFeature) >= TransactionV2Level;
                return response;
            }
            catch (BrokerException failed)
            {
                _coordinator.InvalidateOnError(failed.Code);
                throw;
            }
        }
    }

    /// <summary>
    /// Returns whether a failure is fatal or abortable. Even a retriable error requires an abort here, because the
    /// failed records are missing from the transaction.
    /// </summary>
    private static TransactionFault ClassifyFailure(BrokerException failure) =>
        failure.Code.IsFatalToProducer() ? TransactionFault.Fatal : TransactionFault.Abortable;

    private static BrokerException FailedTransactionError(BrokerException failure)
    {
        var message = failure.Code.IsFatalToProducer()
            ? $"This producer had a fatal error; create a new one: {failure.Message}"
            : $"The transaction has failed and can only be aborted: {failure.Message}";
        return new BrokerException(failure.Code, message, failure) { InTransaction = ClassifyFailure(failure) };
    }
}
