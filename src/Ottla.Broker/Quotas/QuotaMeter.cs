using Ottla.Log;
using Ottla.Metadata.Quotas;

namespace Ottla.Broker.Quotas;

/// <summary>
/// Tracks the recent usage of the clients that share a quota, and computes their throttle time. Thread-safe.
/// </summary>
internal sealed class QuotaMeter(QuotaWindow window)
{
    private readonly Lock _gate = new();
    private readonly SampledRate _rate = new(window);

    /// <summary>The total time and the number of throttles, for their average. Null until the first throttle.</summary>
    private (SampledRate TotalMs, SampledRate Count)? _throttles;

    /// <summary>Records usage.</summary>
    /// <returns>
    /// The time in ms until the rate falls to the limit without further usage, or 0 if it is within the limit.
    /// </returns>
    public int Record(double amount, double limit, long nowMs, long throttleMsMax = int.MaxValue)
    {
        lock (_gate)
        {
            _rate.Record(amount, nowMs);
            return ComputeAndRecordThrottleMs(limit, nowMs, throttleMsMax);
        }
    }

    /// <summary>Records usage, unless it would exceed the limit.</summary>
    /// <remarks>
    /// A client without recent usage is always allowed, even more than a whole window's quota, because it could
    /// otherwise never make progress. It is throttled afterwards.
    /// </remarks>
    /// <returns>Whether the usage was recorded, and the throttle time as from <see cref="Record"/>.</returns>
    public (bool IsTaken, int ThrottleMs) TryRecord(double amount, double limit, long nowMs)
    {
        lock (_gate)
        {
            var hasNoRecentUsage = _rate.PerSecond(nowMs) <= 0;
            _rate.Record(amount, nowMs);
            var throttleMs = ComputeAndRecordThrottleMs(limit, nowMs);
            if (throttleMs == 0 || hasNoRecentUsage)
                return (true, throttleMs);
            // The usage is refused, so take it back.
            _rate.Record(-amount, nowMs);
            return (false, throttleMs);
        }
    }

    /// <summary>Returns the rate per second and the average throttle time within the window.</summary>
    public (double PerSecond, double ThrottleMs) Read(long nowMs)
    {
        lock (_gate)
        {
            var perSecond = _rate.PerSecond(nowMs);
            if (_throttles is not { } throttles)
                return (perSecond, 0);
            var throttlesPerSecond = throttles.Count.PerSecond(nowMs);
            return (perSecond, throttlesPerSecond > 0 ? throttles.TotalMs.PerSecond(nowMs) / throttlesPerSecond : 0);
        }
    }

    private int ComputeAndRecordThrottleMs(double limit, long nowMs, long throttleMsMax = int.MaxValue)
    {
        var rate = _rate.PerSecond(nowMs, out var elapsedMs);
        if (rate <= limit)
            return 0;
        // The extra time over which the same usage would average out to the limit.
        var throttleMs = (int)Math.Min(throttleMsMax, Math.Round((rate - limit) / limit * elapsedMs));
        _throttles ??= (new(window), new(window));
        var (totalMs, count) = _throttles.Value;
        totalMs.Record(throttleMs, nowMs);
        count.Record(1, nowMs);
        return throttleMs;
    }
}
