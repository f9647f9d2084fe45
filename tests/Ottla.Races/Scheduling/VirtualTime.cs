namespace Ottla.Races.Scheduling;

/// <summary>The clock of one run. It advances only while no thread can run. Timers fire once.</summary>
internal sealed class VirtualTime : TimeProvider
{
    private static readonly DateTimeOffset _start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly List<VirtualTimer> _pending = [];

    /// <summary>It starts above zero, because a timestamp of zero often stands for "never".</summary>
    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(1);

    public TimeSpan NextTimer => _pending.Count == 0 ? TimeSpan.MaxValue : _pending.Min(timer => timer.DueAt);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Now.Ticks;

    public override DateTimeOffset GetUtcNow() => _start + Now;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    public Action? TryTakeDueCallback()
    {
        if (_pending.Find(timer => timer.DueAt <= Now) is not { } due)
            return null;
        _pending.Remove(due);
        return due.Callback;
    }

    private sealed class VirtualTimer(VirtualTime time, Action callback) : ITimer
    {
        public Action Callback => callback;

        public TimeSpan DueAt { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            time._pending.Remove(this);
            DueAt = time.Now + dueTime;
            if (dueTime != Timeout.InfiniteTimeSpan)
                time._pending.Add(this);
            return true;
        }

        public void Dispose() => time._pending.Remove(this);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
