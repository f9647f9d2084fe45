using System.Threading.Tasks.Sources;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>Tracks whether one direction of a socket is ready, for at most one waiter.</summary>
/// <remarks>
/// Edge-triggered epoll reports each change only once, so no event may be lost. A reader calls <see cref="Reset"/>,
/// then recv, and after EAGAIN <see cref="Wait"/>. If data has arrived between the last two calls, the wait completes
/// at once. It is thread-safe, and the waiter continues inside <see cref="Signal"/>, on the poller's thread.
/// </remarks>
internal sealed class Readiness : IValueTaskSource
{
    private const int NoEventYet = 0;
    private const int Ready = 1;
    private const int WaiterRegistered = 2;

    private readonly Action _complete;
    private ManualResetValueTaskSourceCore<bool> _signal;
    private Action? _waiter;
    private int _state;

    public Readiness() => _complete = () => _signal.SetResult(true);

    /// <summary>Clears the state before a system call, so that only later events count.</summary>
    public void Reset() => Interlocked.Exchange(ref _state, NoEventYet);

    /// <summary>Lets the next call proceed without an event, because the socket may still be ready.</summary>
    public void MarkReady() => Interlocked.Exchange(ref _state, Ready);

    /// <summary>
    /// Returns true if an event has arrived since <see cref="Reset"/>. Otherwise the next event calls the waiter.
    /// </summary>
    public bool IsReadyOrRegister(Action waiter)
    {
        _waiter = waiter;
        var previousState = Interlocked.CompareExchange(ref _state, WaiterRegistered, NoEventYet);
        return previousState != NoEventYet;
    }

    /// <summary>Completes at the next event, or at once if one came since <see cref="Reset"/>.</summary>
    public ValueTask Wait()
    {
        _signal.Reset();
        return IsReadyOrRegister(_complete) ? default : new(this, _signal.Version);
    }

    /// <summary>Reports an epoll event, and runs the waiter if there is one.</summary>
    public void Signal()
    {
        if (Interlocked.Exchange(ref _state, Ready) == WaiterRegistered)
            _waiter!();
    }

    void IValueTaskSource.GetResult(short token) => _signal.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _signal.GetStatus(token);

    void IValueTaskSource.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => _signal.OnCompleted(continuation, state, token, flags);
}
