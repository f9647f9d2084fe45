namespace Ottla.Broker.Metrics.Recording;

/// <summary>
/// The bytes that one connection has written to, or read from, one topic in the last 10 to 20 seconds.
/// </summary>
/// <remarks>
/// Time is divided into fixed windows of 10 seconds, and the bytes of the current and the previous window are kept.
/// Only the connection calls <see cref="Add"/>. There is no lock, so a reader on another thread can get an inexact rate
/// at the moment when the windows shift.
/// </remarks>
internal sealed class TopicUse(string topic, bool writes, long firstMs)
{
    private const int WindowMs = 10_000;
    private const int SpanMsMin = 1_000;

    private long _bytes;
    private long _previousBytes;

    public string Topic => topic;

    public bool Writes => writes;

    public long LastMs { get; private set; }

    public void Add(long bytes, long nowMs)
    {
        (_previousBytes, _bytes) = WindowsAt(nowMs);
        _bytes += bytes;
        LastMs = nowMs;
    }

    public long BytesPerSecond(long nowMs)
    {
        var (previous, current) = WindowsAt(nowMs);
        var coveredMs = WindowMs + (nowMs % WindowMs);
        // If the topic was first used more recently, divide by that shorter time, but by at least one second.
        var spanMs = Math.Clamp(nowMs - firstMs, SpanMsMin, coveredMs);
        return (previous + current) * 1000 / spanMs;
    }

    /// <summary>
    /// Returns the bytes of both windows, shifted by the number of windows that have begun since the last use.
    /// </summary>
    private (long Previous, long Current) WindowsAt(long nowMs)
    {
        var windowsBegun = (nowMs / WindowMs) - (LastMs / WindowMs);
        return windowsBegun switch
        {
            <= 0 => (Previous: _previousBytes, Current: _bytes),
            1 => (Previous: _bytes, Current: 0),
            _ => (Previous: 0, Current: 0),
        };
    }
}
