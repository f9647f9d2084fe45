namespace Ottla.Broker.Monitoring;

/// <summary>
/// Samples a partition's end offset over time, to estimate when a record was appended without reading the disk. For
/// example, if the end offset was 100 at 12:00:00 and 200 at 12:00:10, offset 150 was appended at about 12:00:05.
/// </summary>
/// <remarks>
/// Not thread-safe. Beyond <see cref="PointsMax"/> points, every second point is dropped, so older history is coarser.
/// </remarks>
internal sealed class EndOffsetHistory
{
    /// <summary>
    /// Eight minutes of samples every 15 s, then 16 minutes every 30 s, and so on. About 500 bytes per partition.
    /// </summary>
    public const int PointsMax = 32;

    /// <summary>The distinct end offsets that were sampled, oldest first.</summary>
    private readonly List<(long Offset, long FirstSeenMs, long LastSeenMs)> _points = [];

    /// <summary>The most recently sampled end offset.</summary>
    public long LatestOffset => _points[^1].Offset;

    /// <summary>The oldest sampled end offset. The append times of the records before it are unknown.</summary>
    public long FirstOffset => _points[0].Offset;

    /// <summary>When the newest end was read.</summary>
    public long LastSampleMs => _points[^1].LastSeenMs;

    public void Add(long offset, long nowMs)
    {
        // The topic was recreated, or truncated after an unclean election, so the history no longer applies.
        if (_points.Count > 0 && offset < LatestOffset)
            _points.Clear();
        if (_points.Count > 0 && offset == LatestOffset)
            _points[^1] = _points[^1] with { LastSeenMs = nowMs };
        else
            _points.Add((offset, nowMs, nowMs));
        if (_points.Count <= PointsMax)
            return;
        // Drop the points with odd indexes, which keeps the oldest and the newest.
        for (var i = PointsMax - 1; i > 0; i -= 2)
            _points.RemoveAt(i);
    }

    /// <summary>
    /// Estimates the age of the record at an offset, or returns 0 if it does not exist yet. For a record older than the
    /// history, the result is a lower bound.
    /// </summary>
    public long AgeOfMs(long offset)
    {
        if (offset >= LatestOffset)
            return 0;
        var next = _points.FindIndex(point => point.Offset > offset);
        if (next == 0)
            return LastSampleMs - _points[0].FirstSeenMs;

        // Interpolate between the last time that the earlier end was seen and the first time that the later one was.
        var (before, after) = (_points[next - 1], _points[next]);
        var fraction = (offset - before.Offset) / (double)(after.Offset - before.Offset);
        var appendedAtMs = before.LastSeenMs + (long)((after.FirstSeenMs - before.LastSeenMs) * fraction);
        return LastSampleMs - appendedAtMs;
    }
}
