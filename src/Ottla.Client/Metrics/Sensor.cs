namespace Ottla.Client.Metrics;

/// <summary>A snapshot of a <see cref="Sensor"/>.</summary>
/// <param name="Sum">The sum of all samples so far.</param>
/// <param name="SampleCount">The number of all samples so far.</param>
/// <param name="SumRate">The sum of the recent samples per second.</param>
/// <param name="SampleRate">The number of recent samples per second.</param>
/// <param name="Average">The average of the recent samples, or NaN without any.</param>
/// <param name="Max">The maximum of the recent samples, or NaN without any.</param>
internal readonly record struct SensorReading(
    double Sum,
    long SampleCount,
    double SumRate,
    double SampleRate,
    double Average,
    double Max
);

/// <summary>
/// Aggregates samples into totals and into statistics over the last 30 to 60 seconds, as Kafka's clients do.
/// </summary>
/// <remarks>It is thread-safe. Samples are added per request or batch, never per record.</remarks>
internal sealed class Sensor(TimeProvider time)
{
    private static readonly TimeSpan _windowLength = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private Window _previous = EmptyWindow(time.GetTimestamp());
    private Window _current = EmptyWindow(time.GetTimestamp());
    private double _sum;
    private long _sampleCount;

    public void Add(double value)
    {
        lock (_lock)
        {
            RotateWindows();
            _sampleCount++;
            _sum += value;
            _current = new(
                _current.StartedAt,
                _current.Count + 1,
                _current.Sum + value,
                double.MaxNumber(_current.Max, value)
            );
        }
    }

    public SensorReading Read()
    {
        lock (_lock)
        {
            RotateWindows();
            var (recentCount, recentSum) = (_previous.Count + _current.Count, _previous.Sum + _current.Sum);
            // Use at least one second, because a rate over a shorter time is meaningless.
            var seconds = Math.Max(1, time.GetElapsedTime(_previous.StartedAt).TotalSeconds);
            return new(
                _sum,
                _sampleCount,
                recentSum / seconds,
                recentCount / seconds,
                recentCount == 0 ? double.NaN : recentSum / recentCount,
                double.MaxNumber(_previous.Max, _current.Max)
            );
        }
    }

    private void RotateWindows()
    {
        var elapsed = time.GetElapsedTime(_current.StartedAt);
        if (elapsed < _windowLength)
            return;
        var now = time.GetTimestamp();
        // After a long pause, even the current window is too old to count as recent.
        _previous = elapsed < 2 * _windowLength ? _current : EmptyWindow(now);
        _current = EmptyWindow(now);
    }

    private static Window EmptyWindow(long startedAt) => new(startedAt, Count: 0, Sum: 0, Max: double.NaN);

    private readonly record struct Window(long StartedAt, long Count, double Sum, double Max);
}
