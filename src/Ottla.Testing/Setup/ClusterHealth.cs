using System.Diagnostics.CodeAnalysis;
using Ottla.Broker;
using Ottla.Client;
using Ottla.Runtime;

namespace Ottla.Testing;

/// <summary>
/// Keeps a test from waiting forever on its embedded cluster. An operation that runs through this class is cancelled
/// when the timeout expires, the cluster has a fatal error, or the cluster is disposed. Thread-safe.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "The source has no timer, and waits may use its token after the end."
)]
internal sealed class ClusterHealth(TimeSpan timeout)
{
    private const int PauseMsMax = 50;

    private readonly CancellationTokenSource _ended = new();
    private Tuple<string, Exception>? _fatalError;

    public TimeSpan Timeout => timeout;

    /// <summary>Records the first fatal error and ends all waits. False if there was one before.</summary>
    public bool TryRecordFatalError(string what, Exception cause)
    {
        if (Interlocked.CompareExchange(ref _fatalError, new(what, cause), null) is not null)
            return false;
        CancelAllOperations();
        return true;
    }

    public void CancelAllOperations() => _ = _ended.CancelAsync();

    public void ThrowIfFailed()
    {
        if (_fatalError is var (what, cause))
            throw new EmbeddedKafkaException($"{what}, so the embedded cluster was shut down: {cause.Message}", cause);
    }

    public void ThrowIfFailedOrDisposed()
    {
        ThrowIfFailed();
        if (_ended.IsCancellationRequested)
            throw new ObjectDisposedException("EmbeddedKafka", "The embedded cluster has been disposed.");
    }

    /// <summary>Runs an operation within the timeout.</summary>
    /// <param name="goal">A verb phrase that completes "waiting to ..." in error messages.</param>
    public async Task RunWithTimeout(string goal, Func<HelperCall, Task> operation, CancellationToken cancellationToken)
    {
        ThrowIfFailedOrDisposed();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _ended.Token);
        limit.CancelAfter(timeout);
        var call = new HelperCall(limit.Token);
        try
        {
            await operation(call).ConfigureAwait(false);
        }
        catch (Exception failed) when (limit.IsCancellationRequested)
        {
            ThrowIfFailedOrDisposed();
            cancellationToken.ThrowIfCancellationRequested();
            throw new TimeoutException(
                $"Timed out after {timeout.TotalSeconds:0.###} s waiting to {goal}. Last seen: {call.DescribeLastState()}.",
                failed
            );
        }
        catch (Exception rejected) when (rejected is BrokerException or BrokerStartException)
        {
            ThrowIfFailed();
            throw new EmbeddedKafkaException($"Cannot {goal}: {rejected.Message}", rejected);
        }
    }

    /// <inheritdoc cref="RunWithTimeout"/>
    public async Task<T> GetWithTimeout<T>(
        string goal,
        Func<HelperCall, Task<T>> operation,
        CancellationToken cancellationToken
    )
    {
        Task<T>? result = null;
        await RunWithTimeout(goal, call => result = operation(call), cancellationToken).ConfigureAwait(false);
        return await result!.ConfigureAwait(false);
    }

    /// <summary>
    /// The context of one call to <see cref="RunWithTimeout"/>: its cancellation token, and the state to report if it
    /// times out.
    /// </summary>
    internal sealed class HelperCall(CancellationToken token)
    {
        public CancellationToken Token => token;

        /// <summary>Describes the state for the message of a timeout.</summary>
        public Func<string> DescribeLastState { get; set; } = static () => "no response from the cluster";

        /// <summary>
        /// Repeats a check until it returns null. Any other result describes the current state, for the timeout
        /// message.
        /// </summary>
        public async Task Until(Func<ValueTask<string?>> check)
        {
            for (var failures = 1; await check().ConfigureAwait(false) is { } state; failures++)
            {
                DescribeLastState = () => state;
                var pauseMs = ExponentialDelay.After(failures, 1, PauseMsMax);
                await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), token).ConfigureAwait(false);
            }
        }

        public Task Until(Func<string?> check) => Until(() => new ValueTask<string?>(check()));
    }
}
