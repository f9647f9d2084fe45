using Ottla.Protocol.Extensions;

namespace Ottla.Broker.History;

/// <summary>Finds the stored sample that describes a point in time.</summary>
internal sealed class SampleIndex
{
    private readonly List<(SampleTier Tier, List<HistoryFrame> Frames)> _tiers;
    private readonly List<HistoryBody.Gap> _outages;

    /// <exception cref="IOException">The directory cannot be listed.</exception>
    public SampleIndex(HistoryStore store, List<HistoryBody.Gap> gaps, long nowMs)
    {
        _tiers = [.. store.Tiers.Select(tier => (tier, FramesOf(tier)))];
        _outages = gaps.FindAll(static gap => gap.Cause is GapCause.Stopped or GapCause.Crashed or GapCause.NotWritten);

        List<HistoryFrame> FramesOf(SampleTier tier) =>
            [.. tier.Series.Scan(nowMs).Frames.OrderBy(static frame => frame.TimeMs)];
    }

    /// <summary>
    /// The finest tier leaves out unchanged samples, so its samples hold until the next tier's. A late sample gets a
    /// minute more.
    /// </summary>
    private long UsualValidityMs => _tiers[1].Tier.IntervalMs + HistoryMessages.SampleIntervalMs;

    /// <summary>
    /// Returns the latest sample that still holds, or null. Of equally old ones, it returns that whose rates cover most
    /// of the step.
    /// </summary>
    public HistoryFrame? Find(long timeMs, long stepMs)
    {
        HistoryFrame? best = null;
        foreach (var (tier, frames) in _tiers)
        {
            if (LastUntil(frames, timeMs) is not { } frame || !Holds(frame, timeMs))
                continue;
            var hasBetterRates = frame.TimeMs == best?.TimeMs && tier.IntervalMs <= stepMs;
            if (best is null || frame.TimeMs > best.Value.TimeMs || hasBetterRates)
                best = frame;
        }

        return best;
    }

    /// <summary>The interval of the finest tier that reaches back to a time.</summary>
    public long IntervalAt(long timeMs) =>
        _tiers
            .FirstOrDefault(entry => entry.Frames is [var first, ..] && first.TimeMs <= timeMs, _tiers[^1])
            .Tier.IntervalMs;

    private bool Holds(HistoryFrame frame, long timeMs)
    {
        var isFresh = timeMs - frame.TimeMs < Math.Max(UsualValidityMs, IntervalAt(timeMs));
        var isInterrupted = timeMs > frame.TimeMs && _outages.Exists(gap => gap.Overlaps(frame.TimeMs, timeMs));
        return isFresh && !isInterrupted;
    }

    private static HistoryFrame? LastUntil(List<HistoryFrame> frames, long timeMs)
    {
        var after = new HistoryFrame { TimeMs = timeMs };
        var index = ~frames.BinarySearch(
            after,
            Comparer<HistoryFrame>.Create(static (frame, key) => frame.TimeMs <= key.TimeMs ? -1 : 1)
        );
        return index > 0 ? frames[index - 1] : null;
    }
}
