using Ottla.Runtime.Files;

namespace Ottla.Broker.Replication;

/// <summary>Measures how long a follower takes to make progress while its leader has records for it.</summary>
/// <remarks>
/// Owned by the leader's <see cref="FollowerState"/> for that follower. The failure detector samples it to find a
/// follower that slows down acks=all writes.
/// </remarks>
internal sealed class FollowerLatencyMeter
{
    private long? _behindSinceMs;
    private long? _longestMs;
    private long _bytes;

    /// <summary>Starts a wait. Called when the leader appends beyond the follower's log end.</summary>
    public void OnFellBehind(long nowMs) => _behindSinceMs = nowMs;

    /// <summary>
    /// Ends the current wait, and starts the next if the follower is still behind. Called when the follower's log end
    /// has moved.
    /// </summary>
    public void OnProgress(bool isStillBehind, long nowMs)
    {
        if (_behindSinceMs is { } since)
            _longestMs = Math.Max(_longestMs ?? 0, nowMs - since);
        _behindSinceMs = isStillBehind ? nowMs : null;
    }

    public void RecordBytesSent(int bytes) => _bytes += bytes;

    /// <summary>
    /// Returns the longest completed wait for progress and the bytes sent since the previous call, and the duration of
    /// the current wait.
    /// </summary>
    public LatencySample TakeSample(long nowMs)
    {
        var pendingMs = _behindSinceMs is { } since ? nowMs - since : 0;
        var sample = new LatencySample(_longestMs, pendingMs, _bytes);
        (_longestMs, _bytes) = (null, 0);
        return sample;
    }
}
