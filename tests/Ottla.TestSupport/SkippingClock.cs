namespace Ottla.TestSupport;

/// <summary>Real time, whose wall clock can skip to a later full minute, at which brokers take their samples.</summary>
public sealed class SkippingClock : TimeProvider
{
    private const long MinuteMs = TimeSpan.MillisecondsPerMinute;

    /// <summary>A thread can be preempted between reading the clock and starting its timer.</summary>
    private const long ToleranceMs = 250;

    private readonly Lock _gate = new();
    private readonly List<ITimer> _minuteTimers = [];

    /// <summary>The clock starts at a full minute, so that no sample is taken by chance.</summary>
    private long _shiftMs = -(System.GetUtcNow().ToUnixTimeMilliseconds() % MinuteMs);

    private long NowMs => GetUtcNow().ToUnixTimeMilliseconds();

    public override DateTimeOffset GetUtcNow() => System.GetUtcNow().AddMilliseconds(Volatile.Read(ref _shiftMs));

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = System.CreateTimer(callback, state, dueTime, period);
        var pastMinuteMs = (NowMs + (long)dueTime.TotalMilliseconds) % MinuteMs;
        var isRoundTimeout = dueTime.Milliseconds == 0;
        lock (_gate)
        {
            if (dueTime > TimeSpan.Zero && pastMinuteMs < ToleranceMs && (!isRoundTimeout || pastMinuteMs <= 1))
                _minuteTimers.Add(timer);
        }

        return timer;
    }

    /// <summary>Returns once these many brokers have taken their samples, and wait for the following minute.</summary>
    public async Task SkipMinutes(int minutes, int brokers)
    {
        await WaitForTimers(brokers);
        lock (_gate)
        {
            _shiftMs += (minutes * MinuteMs) - (NowMs % MinuteMs);
            _minuteTimers.ForEach(timer => timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan));
            _minuteTimers.Clear();
        }

        await WaitForTimers(brokers);
    }

    private Task WaitForTimers(int count) =>
        TestWait.Until(() =>
        {
            lock (_gate)
                return _minuteTimers.Count >= count;
        });
}
