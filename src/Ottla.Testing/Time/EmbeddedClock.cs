namespace Ottla.Testing;

/// <summary>The brokers' clock: real time plus an offset that a test can increase. It cannot be paused.</summary>
/// <remarks>
/// It drives retention, compaction, and the timeouts of group sessions and transactions. Advancing it does not fence
/// brokers. Clients keep their own time, so their records look older by the offset unless they take their timestamps
/// from this clock.
/// </remarks>
public sealed class EmbeddedClock : TimeProvider
{
    /// <summary>Timestamps count nanoseconds in 64 bits, which last 292 years.</summary>
    private static readonly TimeSpan OffsetMax = TimeSpan.FromDays(36_500);

    private readonly Lock _lock = new();
    private readonly HashSet<ShiftedTimer> _armedTimers = [];
    private readonly Func<CancellationToken, Task> _applyRetention;
    private long _offsetTicks;
    private long _offsetTimestamp;

    internal EmbeddedClock(Func<CancellationToken, Task> applyRetention) => _applyRetention = applyRetention;

    /// <summary>How far the clock is ahead of real time.</summary>
    public TimeSpan Offset => new(Volatile.Read(ref _offsetTicks));

    /// <summary>Moves the clock forward, and waits until the brokers have deleted the expired segments.</summary>
    /// <remarks>
    /// Timers that have become due fire in the background, so sessions and transactions expire a moment later.
    /// </remarks>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The duration is negative, or the offset would exceed 100 years.
    /// </exception>
    public Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        ShiftedTimer[] timers;
        lock (_lock)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(duration, OffsetMax - Offset);
            Volatile.Write(ref _offsetTicks, _offsetTicks + duration.Ticks);
            Volatile.Write(ref _offsetTimestamp, ToTimestamp(Offset));
            timers = [.. _armedTimers];
        }

        foreach (var timer in timers)
            timer.Rearm();
        return _applyRetention(cancellationToken);
    }

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + Offset;

    /// <inheritdoc/>
    public override long GetTimestamp() => System.GetTimestamp() + Volatile.Read(ref _offsetTimestamp);

    /// <summary>
    /// Creates a timer that follows this clock. A periodic timer fires once for all periods that an advance skips.
    /// </summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(callback);
        var timer = new ShiftedTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private long ToTimestamp(TimeSpan duration) =>
        (long)((Int128)duration.Ticks * TimestampFrequency / TimeSpan.TicksPerSecond);

    private void SetArmed(ShiftedTimer timer, bool isArmed)
    {
        lock (_lock)
        {
            if (isArmed)
                _armedTimers.Add(timer);
            else
                _armedTimers.Remove(timer);
        }
    }

    /// <summary>
    /// A system timer that is set again whenever the clock jumps. Its lock is taken before the clock's.
    /// </summary>
    private sealed class ShiftedTimer : ITimer
    {
        private readonly Lock _lock = new();
        private readonly EmbeddedClock _clock;
        private readonly TimerCallback _callback;
        private readonly object? _state;
        private readonly ITimer _systemTimer;
        private long? _dueTimestamp;
        private TimeSpan _period;
        private bool _isDisposed;

        public ShiftedTimer(EmbeddedClock clock, TimerCallback callback, object? state)
        {
            (_clock, _callback, _state) = (clock, callback, state);
            _systemTimer = System.CreateTimer(
                static timer => ((ShiftedTimer)timer!).Fire(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_lock)
            {
                if (_isDisposed)
                    return false;
                _period = period;
                _dueTimestamp =
                    dueTime == Timeout.InfiniteTimeSpan ? null : _clock.GetTimestamp() + _clock.ToTimestamp(dueTime);
                _clock.SetArmed(this, _dueTimestamp is not null);
                Rearm();
                return true;
            }
        }

        public void Rearm()
        {
            lock (_lock)
            {
                if (_isDisposed)
                    return;
                var wait = Timeout.InfiniteTimeSpan;
                if (_dueTimestamp is { } due)
                {
                    var remainingMs = -_clock.GetElapsedTime(due).TotalMilliseconds;
                    wait = TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(remainingMs)));
                }

                _systemTimer.Change(wait, Timeout.InfiniteTimeSpan);
            }
        }

        public void Dispose()
        {
            lock (_lock)
            {
                (_isDisposed, _dueTimestamp) = (true, null);
                _clock.SetArmed(this, false);
                _systemTimer.Dispose();
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private void Fire()
        {
            lock (_lock)
            {
                // The system timer may fire slightly early, or this timer may have been changed or stopped (null)
                // meanwhile.
                var isDue = _dueTimestamp <= _clock.GetTimestamp();
                if (!isDue)
                {
                    Rearm();
                    return;
                }

                Change(_period > TimeSpan.Zero ? _period : Timeout.InfiniteTimeSpan, _period);
            }

            _callback(_state);
        }
    }
}
