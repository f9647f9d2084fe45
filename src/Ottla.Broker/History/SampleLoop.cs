using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.History;

/// <summary>
/// Takes a broker's sample at each full minute, and writes it to each tier whose interval ends there.
/// </summary>
/// <remarks>
/// The finest tier leaves out a sample that equals the previous one, so an idle broker writes four times an hour.
/// </remarks>
/// <param name="retentionClock">Returns null while the clock is too doubtful to delete anything by it.</param>
internal sealed class SampleLoop(
    HistoryRecorder recorder,
    LagSampler lags,
    Partitions partitions,
    IReadOnlyList<LogDirectory> directories,
    Func<long?> retentionClock,
    TimeProvider time
)
{
    private const long IntervalMs = HistoryMessages.SampleIntervalMs;

    /// <summary>A leader that does not respond must not cost the sizes and rates too.</summary>
    private static readonly TimeSpan _lagTimeout = TimeSpan.FromSeconds(20);

    private readonly Dictionary<long, TrendSampler> _samplersByInterval = [];
    private readonly long _startedAt = time.GetTimestamp();
    private Task<SampledLags>? _pendingLags;
    private uint _lastSampleCrc;
    private long _lastMinuteMs = -1;

    public async Task Run(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var minuteMs = ((recorder.NowMs / IntervalMs) + 1) * IntervalMs;
            var delay = Task.Delay(TimeSpan.FromMilliseconds(Math.Max(1, minuteMs - recorder.NowMs)), time, stopping);
            await delay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // A timer can end a little early, and the clock can have been changed meanwhile.
            var reachedMs = recorder.NowMs / IntervalMs * IntervalMs;
            if (stopping.IsCancellationRequested || reachedMs < minuteMs)
                continue;

            minuteMs = reachedMs;
            var sampled = await SampleLags(stopping).ConfigureAwait(false);
            if (!stopping.IsCancellationRequested)
                await recorder
                    .Use(store => Write(store, minuteMs, sampled), CancellationToken.None)
                    .ConfigureAwait(false);
            _lastMinuteMs = minuteMs;
        }
    }

    /// <summary>A late result is dropped, because it would describe an earlier minute.</summary>
    private async Task<SampledLags> SampleLags(CancellationToken stopping)
    {
        var unknown = new SampledLags([], LacksGroups: true);
        if (_pendingLags is { IsCompleted: false })
            return unknown;
        if (_pendingLags is not null)
            await _pendingLags.ConfigureAwait(false);

        _pendingLags = lags.Sample();
        Task limited = _pendingLags.WaitAsync(_lagTimeout, time, stopping);
        await limited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isUsable = _pendingLags.IsCompleted && !stopping.IsCancellationRequested;
        return isUsable ? await _pendingLags.ConfigureAwait(false) : unknown;
    }

    private void Write(HistoryStore store, long minuteMs, SampledLags sampled)
    {
        sampled.Jumps.ForEach(jump => jump.TimeMs = minuteMs);
        if (sampled.Jumps.Count > 0)
            store.Append(store.Jumps, new() { Jumps = sampled.Jumps }, minuteMs, minuteMs);

        foreach (var tier in store.Tiers.Where(tier => IsDue(tier, minuteMs)))
        {
            var sample = new HistoryBody.Sample
            {
                IntervalMs = tier.IntervalMs,
                LacksGroups = sampled.LacksGroups,
                Lags = sampled.Lags,
                Topics = SamplerOf(tier).SampleTopics(),
            };
            var body = new HistoryBody { Samples = [sample] };
            if (tier.IntervalMs == IntervalMs && IsUnchanged(body))
                continue;

            sample.TimeMs = minuteMs;
            sample.Disks = [.. directories.Select(SpaceOf).OfType<HistoryBody.Disk>()];
            store.Append(tier.Series, body, minuteMs, minuteMs);
        }

        if (IsDue(store.Tiers[^1], minuteMs) && retentionClock() is { } nowMs)
            store.Expire(nowMs);
    }

    /// <summary>A broker that is restarted often, or has missed a minute, still fills its coarse tiers.</summary>
    private bool IsDue(SampleTier tier, long minuteMs) =>
        _lastMinuteMs < 0 || minuteMs / tier.IntervalMs != _lastMinuteMs / tier.IntervalMs;

    private TrendSampler SamplerOf(SampleTier tier)
    {
        if (!_samplersByInterval.TryGetValue(tier.IntervalMs, out var sampler))
            _samplersByInterval[tier.IntervalMs] = sampler = new TrendSampler(partitions, time, _startedAt);
        return sampler;
    }

    private bool IsUnchanged(HistoryBody body)
    {
        var previous = _lastSampleCrc;
        _lastSampleCrc = Crc32C.Compute(HistoryMessages.Encode(body));
        return _lastSampleCrc == previous;
    }

    private static HistoryBody.Disk? SpaceOf(LogDirectory directory)
    {
        var space = directory.Space();
        if (space.TotalBytes <= 0)
            return null;

        return new()
        {
            Path = directory.Path,
            TotalBytes = space.TotalBytes,
            FreeBytes = space.UsableBytes,
        };
    }
}
