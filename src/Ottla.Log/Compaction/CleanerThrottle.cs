namespace Ottla.Log.Compaction;

/// <summary>Limits the combined read and write rate of all cleaners.</summary>
/// <remarks>Bytes above the rate form a debt, which is repaid at the current rate. Thread-safe.</remarks>
internal sealed class CleanerThrottle(long nowMs)
{
    private const double MsPerSecond = 1000;

    private readonly Lock _lock = new();
    private double _debtBytes;
    private long _lastChargeMs = nowMs;
    private long _totalBytes;

    public long TotalBytes
    {
        get
        {
            lock (_lock)
                return _totalBytes;
        }
    }

    /// <summary>
    /// Records bytes that were read or written. Returns how many milliseconds to wait before the next I/O.
    /// </summary>
    public long Charge(long bytes, double bytesPerSecondMax, long nowMs)
    {
        // The default rate is so high that no disk reaches it.
        var bytesPerMs = Math.Max(bytesPerSecondMax, 1) / MsPerSecond;
        lock (_lock)
        {
            var elapsedMs = Math.Max(0, nowMs - _lastChargeMs);
            var remainingDebtBytes = Math.Max(0, _debtBytes - elapsedMs * bytesPerMs);
            _debtBytes = remainingDebtBytes + bytes;
            _lastChargeMs = nowMs;
            _totalBytes += bytes;
            var waitMs = _debtBytes / bytesPerMs;
            return waitMs >= long.MaxValue ? long.MaxValue : (long)waitMs;
        }
    }
}
