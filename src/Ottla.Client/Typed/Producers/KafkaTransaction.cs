using Ottla.Client.Consuming.Groups;
using Ottla.Client.Producing;
using Ottla.Client.Producing.Transactions;

namespace Ottla.Client;

/// <summary>One transaction of a <see cref="KafkaProducer{TKey, TValue}"/>. It is not thread-safe.</summary>
/// <remarks>
/// A commit that was sent cannot be revoked, so a cancellation token cancels only the wait for it. After a timeout, the
/// next call sends the commit again. The same holds for an abort. Before the next transaction begins,
/// <see cref="AwaitCommitOrAbort"/> finishes this one.
/// </remarks>
/// <param name="failures">Collects the delivery failures that no caller awaits, for the next flush to throw.</param>
/// <param name="isProducerClosed">
/// Returns whether the producer is closed. It then cannot abort, and the broker does that after the transaction's
/// timeout.
/// </param>
internal sealed class KafkaTransaction(
    Producer producer,
    DeliveryFailures failures,
    ClientContext context,
    Func<bool> isProducerClosed
) : IKafkaTransaction
{
    private volatile Task? _commitTask;
    private volatile Task? _abortTask;
    private bool _hasEnded;
    private bool _isDisposed;

    /// <summary>Whether a commit or an abort was started, so that no more records can join.</summary>
    public bool HasStartedCommitOrAbort => MayHaveCommitted || _abortTask is not null;

    /// <summary>
    /// Whether a commit was sent and has not been refused. A commit that timed out counts, because it may have
    /// succeeded.
    /// </summary>
    private bool MayHaveCommitted
    {
        get
        {
            var commit = _commitTask;
            if (commit is null)
                return false;
            var wasRefused = commit.IsFaulted && !HasUnknownOutcome(commit);
            return !wasRefused;
        }
    }

    public Task SendOffsetsAsync(
        GroupMetadata group,
        IReadOnlyDictionary<KafkaPartition, long> offsets,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(group);
        ThrowIfEnded();
        if (HasStartedCommitOrAbort)
            throw new InvalidOperationException("The transaction is already being committed or aborted.");
        try
        {
            return producer.SendOffsets(KafkaPartition.ToProtocol(offsets), group, cancellationToken);
        }
        catch (ArgumentException invalid)
        {
            producer.Admission.OnInvalidSend(invalid);
            throw;
        }
    }

    public async Task CommitAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfEnded();
        if (_abortTask is not null)
            throw new InvalidOperationException("The transaction is already being aborted.");
        // This wait can be cancelled without any effect. The commit itself waits for the sends that begin meanwhile.
        if (_commitTask is null)
            await producer.Flush(cancellationToken).ConfigureAwait(false);

        try
        {
            await StartOrAwaitCommit(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException cancelled)
        {
            const string Message =
                "The wait was cancelled, but the commit was sent and continues. Call CommitAsync again for its outcome.";
            throw new OperationCanceledException(Message, cancelled, cancellationToken);
        }
    }

    public async Task AbortAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfEnded();
        await AwaitCommitOrAbort(cancellationToken).ConfigureAwait(false);
        if (MayHaveCommitted)
            throw new InvalidOperationException("The transaction was committed by the earlier call of CommitAsync.");
    }

    public async ValueTask DisposeAsync()
    {
        if (_hasEnded || _isDisposed || isProducerClosed())
            return;
        _isDisposed = true;
        using var timeoutSource = context.CreateTimeoutSource(context.CloseTimeLeft, CancellationToken.None);

        // During a shutdown, all consumers and producers share one timeout, and this wait counts toward it.
        using var shutdownTimer = context.Shutdown.CountWaitTime();
        try
        {
            await AwaitCommitOrAbort(timeoutSource.Token).ConfigureAwait(false);
        }
        catch (Exception failed)
            when (failed is BrokerException or OperationCanceledException or ObjectDisposedException)
        {
            // Only log, because throwing would hide the exception that left the transaction open.
            var reason = failed is BrokerException ? failed.Message : "the broker did not respond in time";
            if (MayHaveCommitted)
                ClientLog.CommitUnknown(context.Log, reason);
            else
                ClientLog.AbortFailed(context.Log, reason);
        }
    }

    /// <summary>
    /// Waits for a commit that was sent. If there is none, or if the broker refuses it, aborts the transaction.
    /// </summary>
    public async Task AwaitCommitOrAbort(CancellationToken cancellationToken)
    {
        if (_hasEnded)
            return;
        if (MayHaveCommitted)
        {
            try
            {
                await StartOrAwaitCommit(cancellationToken).ConfigureAwait(false);
                ClientLog.CommittedLate(context.Log);
                return;
            }
            catch (BrokerException) when (!MayHaveCommitted)
            {
                // The commit was refused, so the transaction is aborted below.
            }
        }

        if (_abortTask is null || HasUnknownOutcome(_abortTask))
            _abortTask = SendAbort();
        await _abortTask.WaitAsync(cancellationToken).ConfigureAwait(false);
        _hasEnded = true;
    }

    /// <summary>
    /// Whether a commit or abort has failed with an unknown outcome. That shows as a retriable error, which the
    /// producer throws only after its own retries have timed out.
    /// </summary>
    private static bool HasUnknownOutcome(Task request) =>
        request.Exception?.InnerException is BrokerException { InTransaction: TransactionFault.Retriable };

    private async Task StartOrAwaitCommit(CancellationToken cancellationToken)
    {
        if (_commitTask is null || HasUnknownOutcome(_commitTask))
            _commitTask = producer.CommitTransaction(CancellationToken.None);
        await _commitTask.WaitAsync(cancellationToken).ConfigureAwait(false);
        _hasEnded = true;
    }

    private async Task SendAbort()
    {
        // The abort fails the pending records on purpose, so do not collect those failures. Discard the earlier ones
        // too, because their records are being aborted anyway.
        failures.AreExpected = true;
        _ = failures.Take();
        try
        {
            await producer.AbortTransaction().ConfigureAwait(false);
        }
        finally
        {
            failures.AreExpected = false;
        }
    }

    private void ThrowIfEnded()
    {
        ObjectDisposedException.ThrowIf(isProducerClosed(), producer);
        if (_hasEnded || _isDisposed)
            throw new InvalidOperationException("The transaction has already been committed or aborted.");
    }
}
