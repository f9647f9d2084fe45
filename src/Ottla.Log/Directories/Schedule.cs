using Ottla.Runtime.Loops;

namespace Ottla.Log.Directories;

/// <summary>Tracks when a periodic task is due on the monotonic clock. Not thread-safe.</summary>
internal sealed class Schedule(long intervalMs, long firstMs)
{
    private long _nextMs = firstMs;

    /// <summary>Returns a schedule whose first run is one interval from now.</summary>
    public static Schedule AfterOneInterval(long intervalMs, long nowMs) =>
        new(intervalMs, TimerWait.After(nowMs, intervalMs));

    /// <summary>Returns true once per interval. Missed intervals are skipped.</summary>
    public bool IsDue(long nowMs)
    {
        if (nowMs < _nextMs)
            return false;
        _nextMs = TimerWait.After(nowMs, intervalMs);
        return true;
    }
}
