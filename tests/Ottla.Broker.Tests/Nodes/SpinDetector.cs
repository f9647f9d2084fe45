namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// The system's clock, which notices a node that keeps setting a timer to a deadline in the past. Tasks that run once a
/// second run much more often, so that a test can wait for several rounds of them.
/// </summary>
internal sealed class SpinDetector : TimeProvider
{
    private const int Rounds = 10;

    /// <summary>An idle node sets a timer this short only if one has fired slightly early.</summary>
    private const int ImmediateTimersMax = 20;

    private static readonly TimeSpan Immediate = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan RoundPeriod = TimeSpan.FromMilliseconds(20);

    private volatile ObservedTimer? _latestPeriodicTimer;
    private int _immediateTimerCount;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ObservedTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Waits for several rounds of periodic work, during which the nodes must be idle.</summary>
    public async Task AssertIdle()
    {
        var countBefore = Volatile.Read(ref _immediateTimerCount);
        var periodic = _latestPeriodicTimer!;
        var lastRound = periodic.FiredCount + Rounds;
        await TestWait.Until(() => periodic.FiredCount >= lastRound);
        Assert.InRange(Volatile.Read(ref _immediateTimerCount) - countBefore, 0, ImmediateTimersMax);
    }

    private sealed class ObservedTimer : ITimer
    {
        private readonly SpinDetector _detector;
        private readonly ITimer _timer;
        private int _firedCount;

        public ObservedTimer(SpinDetector detector, Action callback)
        {
            _detector = detector;
            _timer = System.CreateTimer(Fire, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

            void Fire(object? state)
            {
                callback();
                Interlocked.Increment(ref _firedCount);
            }
        }

        public int FiredCount => Volatile.Read(ref _firedCount);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (period == TimeSpan.FromSeconds(1))
            {
                _detector._latestPeriodicTimer = this;
                return _timer.Change(RoundPeriod, RoundPeriod);
            }

            if (dueTime >= TimeSpan.Zero && dueTime <= Immediate)
                Interlocked.Increment(ref _detector._immediateTimerCount);
            return _timer.Change(dueTime, period);
        }

        public void Dispose() => _timer.Dispose();

        public ValueTask DisposeAsync() => _timer.DisposeAsync();
    }
}
