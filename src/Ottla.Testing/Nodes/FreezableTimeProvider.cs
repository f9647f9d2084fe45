namespace Ottla.Testing;

/// <summary>
/// The clock of an embedded test node. Its timers pause while the test has frozen the node's simulated process, and are
/// disposed when the test kills it.
/// </summary>
/// <param name="onFatalError">Receives what a callback throws, which would otherwise crash the test runner.</param>
internal sealed class FreezableTimeProvider(
    TimeProvider clock,
    SimulatedProcess process,
    Action<Exception> onFatalError
) : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override long GetTimestamp() => clock.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new FreezableTimer(clock, process, onFatalError, callback, state);
        process.DisposeOnKill(timer);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class FreezableTimer : ITimer
    {
        private readonly SimulatedProcess _process;
        private readonly Action<Exception> _onFatalError;
        private readonly TimerCallback _callback;
        private readonly object? _state;
        private readonly ITimer _inner;
        private volatile bool _isDisposed;
        private int _isWaitingForResume;

        public FreezableTimer(
            TimeProvider clock,
            SimulatedProcess process,
            Action<Exception> onFatalError,
            TimerCallback callback,
            object? state
        )
        {
            (_process, _onFatalError, _callback, _state) = (process, onFatalError, callback, state);
            _inner = clock.CreateTimer(
                static timer => ((FreezableTimer)timer!).Fire(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => _inner.Change(dueTime, period);

        public void Dispose()
        {
            _isDisposed = true;
            _inner.Dispose();
            _process.Unregister(this);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private void Fire()
        {
            if (_process.PendingResume is { } resumed)
            {
                // A periodic timer fires only once for all the periods that pass during a freeze.
                if (Interlocked.Exchange(ref _isWaitingForResume, 1) == 0)
                    resumed.ContinueWith(_ => FireAfterResume(), TaskScheduler.Default);
                return;
            }

            if (_isDisposed || !_process.TryBeginCallback())
                return;
            try
            {
                _callback(_state);
            }
            catch (Exception failed)
            {
                _onFatalError(failed);
            }
            finally
            {
                _process.EndCallback();
            }
        }

        private void FireAfterResume()
        {
            Volatile.Write(ref _isWaitingForResume, 0);
            Fire();
        }
    }
}
