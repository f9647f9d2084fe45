namespace Ottla.Console.Groups;

/// <summary>The lag of groups over the last hour, sampled while their pages are open.</summary>
/// <remarks>
/// It is thread-safe. The groups and the points per group are bounded, and the least recently viewed group is evicted
/// first.
/// </remarks>
internal sealed class LagHistory(TimeProvider time)
{
    private const int GroupsMax = 100;
    private const int PointsMax = 720;
    private const long SampleIntervalMs = 5_000;

    private readonly Dictionary<string, List<long[]>> _groups = new(StringComparer.Ordinal);

    /// <summary>
    /// Records the current lag and returns the history as pairs of Unix milliseconds and lag, oldest first.
    /// </summary>
    /// <param name="group">The group ID.</param>
    /// <param name="lag">Null if the lag is unknown, in which case no point is added.</param>
    public long[][] Add(string group, long? lag)
    {
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        lock (_groups)
        {
            if (lag is not { } currentLag)
                return _groups.TryGetValue(group, out var known) ? [.. known] : [];
            if (!_groups.TryGetValue(group, out var points))
            {
                if (_groups.Count == GroupsMax)
                    EvictLeastRecent();
                points = [];
                _groups.Add(group, points);
            }

            points.RemoveAll(point => TimestampOf(point) < now - (PointsMax * SampleIntervalMs));

            // Points from a clock that was ahead would stop the sampling until this clock catches up.
            points.RemoveAll(point => TimestampOf(point) > now);

            // A point is stored only once per interval, but the result always ends with the current lag.
            if (points.Count == 0 || now - TimestampOf(points[^1]) >= SampleIntervalMs)
                points.Add([now, currentLag]);
            return [.. points, [now, currentLag]];
        }
    }

    private void EvictLeastRecent()
    {
        var leastRecent = _groups.MinBy(entry => TimestampOf(entry.Value[^1]));
        _groups.Remove(leastRecent.Key);
    }

    private static long TimestampOf(long[] point) => point[0];
}
