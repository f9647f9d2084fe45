namespace Ottla.Broker.Replication.Waiting;

/// <summary>The wait of one fetch: signalled by what happens at its partitions (<see cref="FetchWatch"/>), ended by its time-out or by the stop of the
/// node.</summary>
/// <remarks>Thread-safe. The one who waits goes on on the thread pool, never on the thread of the producer that woke it.</remarks>
internal sealed class FetchWaiter : IDisposable
{
    private readonly ITimer _timer;
    private readonly CancellationTokenRegistration _stop;
    private readonly Lock _gate = new();
    private TaskCompletionSource _signal = New();
    private volatile bool _over;

    public FetchWaiter(TimeProvider time, TimeSpan wait, CancellationToken stopping)
    {
        _timer = time.CreateTimer(static waiter => ((FetchWaiter)waiter!).End(), this, wait, Timeout.InfiniteTimeSpan);
        _stop = stopping.UnsafeRegister(static waiter => ((FetchWaiter)waiter!).End(), this);
    }

    /// <summary>The wait is over, whether or not records came.</summary>
    public bool IsOver => _over;

    /// <summary>Completes with the next signal, or the end.</summary>
    public Task Signalled
    {
        get
        {
            lock (_gate) return _signal.Task;
        }
    }

    public void Signal()
    {
        TaskCompletionSource signal;
        lock (_gate) signal = _signal;
        signal.TrySetResult();
    }

    /// <summary>What happens after this completes <see cref="Signalled"/> anew: look after the call, then wait.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            if (!_over && _signal.Task.IsCompleted) _signal = New();
        }
    }

    public void Dispose()
    {
        _timer.Dispose();
        _stop.Dispose();
    }

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void End()
    {
        TaskCompletionSource signal;
        lock (_gate)
        {
            _over = true;
            signal = _signal;
        }

        signal.TrySetResult();
    }
}
