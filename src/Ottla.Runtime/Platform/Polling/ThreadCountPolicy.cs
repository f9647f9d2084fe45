using Ottla.Protocol.Primitives;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>Decides how many threads poll the sockets, from the load of each period of the watchdog.</summary>
/// <remarks>
/// The load is the average number of polling threads that were in a turn. Saturated threads do not show how much more
/// work is waiting, so their number doubles. It shrinks to what the busiest recent period has needed, because fewer
/// threads find more sockets ready per call, which makes each request cheaper. Only the watchdog's thread uses it.
/// </remarks>
internal sealed class ThreadCountPolicy(int threadsMin, int threadsMax)
{
    /// <summary>The threads stay for this many periods after the load has needed them.</summary>
    public const int RememberedPeriods = 4;

    /// <summary>Requests queue if the threads are busy for this share of the time.</summary>
    private const double SaturatedShare = 0.9;

    /// <summary>Threads leave only if the others would be busy for at most this share of the time.</summary>
    private const double ComfortableShare = 0.8;

    private readonly double[] _recentLoads = new double[RememberedPeriods];
    private readonly int _threadsMin = threadsMin;
    private int _nextLoadIndex;

    public int ThreadCount { get; private set; } = threadsMin;

    public void EndPeriod(double load)
    {
        _recentLoads[_nextLoadIndex] = load;
        _nextLoadIndex = (_nextLoadIndex + 1) % RememberedPeriods;

        var isSaturated = load >= SaturatedShare * ThreadCount;
        var wanted = isSaturated ? 2 * ThreadCount : Math.Min(ThreadCount, ThreadsForRecentLoad());
        ThreadCount = Math.Clamp(wanted, _threadsMin, threadsMax);
        Invariant.That(ThreadCount >= 1);
    }

    private int ThreadsForRecentLoad() => (int)Math.Ceiling(_recentLoads.Max() / ComfortableShare);
}
