using Ottla.Log;
using Ottla.Metadata.Quotas;

namespace Ottla.Broker.Quotas;

/// <summary>What those who share one limit have used lately, and for how long that holds them back. Thread-safe.</summary>
internal sealed class QuotaMeter(QuotaWindow window)
{
    private readonly Lock _gate = new();
    private readonly SampledRate _rate = new(window);
    private (SampledRate Ms, SampledRate Times)? _throttles;

    /// <summary>Takes what was used.</summary>
    /// <returns>Ms until the rate is the limit, if nothing more comes; 0 where it is not above.</returns>
    public int Record(double amount, double limit, long nowMs, long throttleMsMax = int.MaxValue)
    {
        lock (_gate)
        {
            _rate.Record(amount, nowMs);
            return Throttle(limit, nowMs, throttleMsMax);
        }
    }

    /// <summary>Takes what is about to be used, or leaves it where that would be too much.</summary>
    /// <remarks>Who has used nothing lately may have anything, be it larger than the limit allows in a whole window: he could never have it
    /// otherwise. He pays for it afterwards.</remarks>
    /// <returns>Whether it was taken, and ms as <see cref="Record"/> gives them.</returns>
    public (bool IsTaken, int ThrottleMs) TryRecord(double amount, double limit, long nowMs)
    {
        lock (_gate)
        {
            var isFirst = _rate.PerSecond(nowMs) <= 0;
            _rate.Record(amount, nowMs);
            var throttleMs = Throttle(limit, nowMs);
            if (throttleMs == 0 || isFirst) return (true, throttleMs);
            _rate.Record(-amount, nowMs);
            return (false, throttleMs);
        }
    }

    /// <summary>Units a second, and the average of the throttle times, within the window.</summary>
    public (double PerSecond, double ThrottleMs) Read(long nowMs)
    {
        lock (_gate)
            return (_rate.PerSecond(nowMs), _throttles is var (ms, times) && times.PerSecond(nowMs) is > 0 and var often ? ms.PerSecond(nowMs) / often : 0);
    }

    private int Throttle(double limit, long nowMs, long throttleMsMax = int.MaxValue)
    {
        var rate = _rate.PerSecond(nowMs, out var elapsedMs);
        if (rate <= limit) return 0;
        var throttleMs = (int)Math.Min(throttleMsMax, Math.Round((rate - limit) / limit * elapsedMs));
        var (ms, times) = _throttles ??= (new(window), new(window));
        ms.Record(throttleMs, nowMs);
        times.Record(1, nowMs);
        return throttleMs;
    }
}
