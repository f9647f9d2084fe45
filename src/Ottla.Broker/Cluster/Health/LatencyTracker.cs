using Ottla.Runtime.Files;

namespace Ottla.Broker.Cluster.Health;

/// <summary>When an operation counts as slow, and how long that must last.</summary>
/// <param name="BytesPerMs">
/// Operations get extra time for their size at this rate, so that load and large batches are not faults.
/// </param>
/// <param name="SlowTicks">
/// The number of slow samples after which the disk or follower is <see cref="HealthLevel.Sick"/>.
/// </param>
/// <param name="HungMs">
/// A single operation that is overdue by this time counts as hung, which makes the disk or follower Sick after fewer
/// samples.
/// </param>
internal sealed record LatencyLimits(int SlowMs, int BytesPerMs, int SlowTicks, int HungMs)
{
    public static LatencyLimits LogDirectory { get; } =
        new(SlowMs: 100, BytesPerMs: 50_000, SlowTicks: 10, HungMs: 1_100);

    /// <summary>
    /// The metadata log gets more time, because its writes include an fsync, which also waits for the data of other
    /// files.
    /// </summary>
    public static LatencyLimits MetadataLog { get; } =
        new(SlowMs: 250, BytesPerMs: 10_000, SlowTicks: 10, HungMs: 1_250);

    /// <summary>
    /// Higher limits than for a disk, so that a follower's own disk report, which names the cause, takes effect first.
    /// </summary>
    public static LatencyLimits Follower { get; } = new(SlowMs: 200, BytesPerMs: 2_000, SlowTicks: 14, HungMs: 2_000);
}

/// <summary>
/// Rates one disk or follower from a latency sample that is taken in each tick (every 250 ms). Suspect means first
/// signs of a fault, and Sick means enough evidence to act on. Part of the <see cref="FailureDetector"/>.
/// </summary>
/// <remarks>
/// A slow tick adds one point to a score and a fast tick removes two, so occasional slow operations never add up. For
/// example, a log directory is Suspect at 2 points and Sick at 10, and then stays Sick until its score is back at 0.
/// </remarks>
internal sealed class LatencyTracker(LatencyLimits limits)
{
    /// <summary>
    /// The threshold for Suspect. It applies to both <see cref="_slowScore"/> and <see cref="_ticksOverBaseLimit"/>.
    /// </summary>
    private const int SuspectTicks = 2;

    private const int PointsPerSlowTick = 1;
    private const int PointsPerFastTick = -2;

    /// <summary>
    /// The score from which an overdue operation can count as hung. Several slow samples are required, because a single
    /// sample can span a jump of the clock.
    /// </summary>
    private const int SlowScoreForHangMin = 4;

    /// <summary>
    /// After this many ticks (five seconds) without an operation, the rating is outdated and is reset to Healthy.
    /// </summary>
    private const int IdleTicksMax = 20;

    private const int SizeAllowanceMsMax = 10_000;

    private int _slowScore;
    private int _idleTicks;

    /// <summary>
    /// Consecutive ticks whose latency reached the base limit, which includes no extra time for large operations. They
    /// can lead to Suspect but never to Sick.
    /// </summary>
    private int _ticksOverBaseLimit;

    /// <summary>The size of recent operations, as a decaying maximum.</summary>
    private long _recentBytes;
    private bool _isSick;

    public HealthLevel Level
    {
        get
        {
            if (_isSick)
                return HealthLevel.Sick;
            var isSuspect = _slowScore >= SuspectTicks || _ticksOverBaseLimit >= SuspectTicks;
            return isSuspect ? HealthLevel.Suspect : HealthLevel.Healthy;
        }
    }

    /// <summary>The latest measurement; null if nothing has happened for a while.</summary>
    public long? LatencyMs { get; private set; }

    public bool IsHung { get; private set; }

    /// <summary>Updates the rating with the sample of one tick.</summary>
    /// <param name="networkDelayMs">
    /// The normal network delay to a follower, which is added to the allowed latency.
    /// </param>
    public void Observe(LatencySample sample, long networkDelayMs = 0)
    {
        // Large operations get extra time, based on the recent size. That size decays by a quarter in each tick, unless
        // an operation is still overdue, because it may be the large one.
        var isOverdue = sample.PendingMs >= limits.SlowMs;
        _recentBytes = Math.Max(sample.Bytes, isOverdue ? _recentBytes : _recentBytes * 3 / 4);
        IsHung = false;
        var isIdle = sample.CompletedMs is null && !isOverdue;
        if (isIdle)
        {
            _idleTicks = Math.Min(_idleTicks + 1, IdleTicksMax);
            if (_idleTicks == IdleTicksMax)
                Reset();
            return;
        }

        UpdateRating(sample, networkDelayMs);
    }

    private void UpdateRating(LatencySample sample, long networkDelayMs)
    {
        var baseLimitMs = limits.SlowMs + networkDelayMs;
        var sizeAllowanceMs = Math.Min(_recentBytes / limits.BytesPerMs, SizeAllowanceMsMax);
        var allowedMs = baseLimitMs + sizeAllowanceMs;
        _idleTicks = 0;
        LatencyMs = sample.LongestMs;
        _ticksOverBaseLimit = sample.LongestMs >= baseLimitMs ? Math.Min(_ticksOverBaseLimit + 1, SuspectTicks) : 0;

        var isSlow = sample.LongestMs >= allowedMs;
        _slowScore = Math.Clamp(_slowScore + (isSlow ? PointsPerSlowTick : PointsPerFastTick), 0, limits.SlowTicks);
        IsHung = _slowScore >= SlowScoreForHangMin && sample.PendingMs >= allowedMs + limits.HungMs;
        var staysSick = _isSick && _slowScore > 0;
        _isSick = IsHung || _slowScore == limits.SlowTicks || staysSick;
    }

    public void Reset()
    {
        _slowScore = _ticksOverBaseLimit = 0;
        _isSick = IsHung = false;
        LatencyMs = null;
    }
}
