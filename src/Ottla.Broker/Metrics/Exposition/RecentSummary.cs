using Ottla.Runtime.Metering;

namespace Ottla.Broker.Metrics.Exposition;

/// <summary>
/// Computes quantiles over the last one to two minutes from a cumulative histogram. Kafka's quantiles are weighted
/// toward the last five minutes.
/// </summary>
/// <remarks>
/// The histogram counts all values since startup. Each read subtracts a baseline, which is a copy of the histogram from
/// an earlier read. At most once a minute, the next baseline becomes the baseline, and a new copy becomes the next
/// baseline. If nothing new was recorded, the baselines stay, so the last quantiles are reported again, as in Kafka.
/// </remarks>
/// <param name="unit">Recorded units per reported unit: 1,000 for microseconds reported as milliseconds.</param>
internal sealed class RecentSummary(double unit)
{
    private static readonly TimeSpan _window = TimeSpan.FromMinutes(1);

    // The two snapshots are swapped and reused. Otherwise a scrape of 100 series would leave half a megabyte of
    // garbage.
    private Distribution _baseline = new();
    private Distribution _nextBaseline = new();

    /// <summary>When the next baseline was copied, or long.MinValue before the first copy.</summary>
    private long _nextBaselineAt = long.MinValue;

    /// <param name="cumulative">All values recorded so far. On return, it holds only the recent ones.</param>
    /// <param name="time">The clock.</param>
    public Summary Read(Distribution cumulative, TimeProvider time)
    {
        var (sum, count) = (cumulative.Sum, cumulative.Count);
        KeepRecent(cumulative, time);
        return new Summary(
            Array.ConvertAll(QuantileLevels.All, quantile => cumulative.Quantile(quantile.Share) / unit),
            sum / unit,
            count
        );
    }

    /// <summary>Reduces all values recorded so far to the recent ones.</summary>
    public void KeepRecent(Distribution cumulative, TimeProvider time)
    {
        var hasNewValues = cumulative.Count > _nextBaseline.Count;
        if (hasNewValues && HasWindowElapsed(time))
            AdvanceBaselines(cumulative, time);

        cumulative.Subtract(_baseline);
    }

    private bool HasWindowElapsed(TimeProvider time) =>
        _nextBaselineAt == long.MinValue || time.GetElapsedTime(_nextBaselineAt) >= _window;

    private void AdvanceBaselines(Distribution cumulative, TimeProvider time)
    {
        (_baseline, _nextBaseline) = (_nextBaseline, _baseline);
        _nextBaselineAt = time.GetTimestamp();
        _nextBaseline.Clear();
        _nextBaseline.Add(cumulative);
    }
}
