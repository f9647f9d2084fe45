using Ottla.Client.Clusters;

namespace Ottla.Client.Consuming.Groups;

/// <summary>Sends a member's heartbeats at the interval that the coordinator sets (KIP-848, KIP-932).</summary>
/// <remarks>
/// One heartbeat is in flight at a time. <see cref="RequestHeartbeat"/> sends the next one early, and a failure delays
/// it by a backoff.
/// </remarks>
/// <param name="sendHeartbeat">Sends one heartbeat and returns the milliseconds until the next.</param>
/// <param name="handleError">Handles a failure and returns whether the loop continues.</param>
internal sealed class HeartbeatLoop(
    Cluster cluster,
    CoordinatorLocator coordinator,
    Func<CancellationToken, Task<int>> sendHeartbeat,
    Func<BrokerException, bool> handleError
) : IDisposable
{
    private readonly CancellationTokenSource _closed = new();
    private readonly RetryNotifier _retryNotifier = new(cluster.Options.Waiting, cluster.Platform.Time);
    private readonly Lock _lock = new();
    private Task _running = Task.CompletedTask;
    private TaskCompletionSource _wakeUp = NewSignal();

    /// <summary>Starts the loop, or restarts it after a failure has stopped it.</summary>
    public void Start()
    {
        if (_running.IsCompleted)
            _running = Run();
    }

    public void RequestHeartbeat()
    {
        lock (_lock)
            _wakeUp.TrySetResult();
    }

    public async Task Stop()
    {
        await _closed.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    public void Dispose() => _closed.Dispose();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task Run()
    {
        var failures = 0;
        while (!_closed.IsCancellationRequested)
        {
            // Reset the signal before sending, so that a RequestHeartbeat call during the request is not lost.
            Task wakeUp;
            lock (_lock)
            {
                _wakeUp = NewSignal();
                wakeUp = _wakeUp.Task;
            }

            TimeSpan wait;
            try
            {
                var intervalMs = await sendHeartbeat(_closed.Token).ConfigureAwait(false);
                wait = TimeSpan.FromMilliseconds(Math.Max(1, intervalMs));
                failures = 0;
                _retryNotifier.OnSuccess();
            }
            catch (BrokerException failed)
            {
                coordinator.InvalidateOnError(failed.Code);
                if (!handleError(failed))
                    return;
                _retryNotifier.OnFailure(failed);
                failures++;
                wait = cluster.RetryBackoff(failures);
                // A request for an early heartbeat must not shorten the backoff.
                wakeUp = Task.Delay(wait, cluster.Platform.Time, _closed.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await wakeUp
                .WaitAsync(wait, cluster.Platform.Time, _closed.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
