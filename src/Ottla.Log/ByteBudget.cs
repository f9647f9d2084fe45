namespace Ottla.Log;

/// <summary>A token bucket that throttles bytes (KIP-73).</summary>
/// <remarks>
/// It refills at the rate and holds one sample's worth. A transfer may overdraw it, which delays later transfers until
/// the debt is repaid. The debt is capped at one quota window, because older traffic no longer counts. Nothing is
/// counted without a limit. Thread-safe.
/// </remarks>
/// <param name="time">The clock for refilling.</param>
/// <param name="window">Determines the burst size and the maximum debt.</param>
public sealed class ByteBudget(TimeProvider time, QuotaWindow window)
{
    /// <summary>The rate that disables the throttle.</summary>
    public const long Unlimited = long.MaxValue;

    private readonly Lock _gate = new();
    private double _availableBytes = double.PositiveInfinity;
    private long _filledAt;

    /// <summary>Records transferred bytes against a rate in bytes per second.</summary>
    public void Spend(long bytes, long rate)
    {
        if (rate == Unlimited)
            return;
        lock (_gate)
        {
            Refill(rate);
            var debtBytesMax = (double)rate * window.TotalMs / 1000;
            _availableBytes = Math.Max(_availableBytes - bytes, -debtBytesMax);
        }
    }

    /// <summary>Returns the remaining throttle time in milliseconds; 0 if a transfer may start now.</summary>
    public long HeldForMs(long rate)
    {
        if (rate == Unlimited)
            return 0;
        lock (_gate)
        {
            Refill(rate);
            if (_availableBytes > 0)
                return 0;

            // A transfer may start once the debt is repaid and one byte is available.
            var missingBytes = 1 - _availableBytes;
            var refillMs = missingBytes * 1000 / Math.Max(1, rate);
            return Math.Max(1, (long)Math.Min(int.MaxValue, refillMs));
        }
    }

    private void Refill(long rate)
    {
        var now = time.GetTimestamp();
        var capacityBytes = (double)rate * window.SampleMs / 1000;
        var refilledBytes = time.GetElapsedTime(_filledAt, now).TotalSeconds * rate;
        _availableBytes = Math.Min(capacityBytes, _availableBytes + refilledBytes);
        _filledAt = now;
    }
}
