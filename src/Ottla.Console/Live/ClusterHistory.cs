using Ottla.Client;
using Ottla.Console.Clusters;
using Ottla.Console.Groups;
using Ottla.Console.Http;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Loops;

namespace Ottla.Console.Live;

/// <summary>
/// The cluster's throughput in bytes per second, and the lag of all groups. A value is null if it was unknown at that
/// time.
/// </summary>
/// <param name="At">Milliseconds since 1970.</param>
internal sealed record HistoryPoint(long At, long? In, long? Out, long? Lag);

/// <summary>Keeps the last hour of throughput and lag for the web console's history chart.</summary>
/// <remarks>
/// Sampling starts with the first request and stops an hour after the last request, so an unused console costs nothing.
/// It is thread-safe.
/// </remarks>
internal sealed class ClusterHistory(TimeProvider time, Func<Task<HistoryPoint>> measure, Action<Exception> fault)
{
    private static readonly TimeSpan _historyLength = TimeSpan.FromHours(1);
    private static readonly TimeSpan _watchedInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _idleInterval = TimeSpan.FromSeconds(60);

    private readonly Lock _lock = new();
    private readonly List<HistoryPoint> _points = [];
    private Task _sampling = Task.CompletedTask;
    private long _lastRequestAt;

    public ClusterHistory(ConsoleCluster cluster, TrafficMonitor traffic, GroupsApi groups)
        : this(cluster.Time, () => Measure(cluster, traffic, groups), cluster.ReportFault) { }

    /// <summary>The samples so far, oldest first.</summary>
    public HistoryPoint[] GetPointsAndKeepSampling()
    {
        lock (_lock)
        {
            _lastRequestAt = time.GetTimestamp();
            if (_sampling.IsCompleted)
            {
                _sampling = SampleUntilUnused();
                Unawaited.Watch(_sampling, fault);
            }

            RemoveExpired();
            return [.. _points];
        }
    }

    /// <summary>
    /// Fills the time before the first point with the throughput that all brokers have recorded themselves.
    /// </summary>
    public void BackfillFromBrokers(IReadOnlyList<TrafficSample[]> samplesByBroker)
    {
        var totals = SumOverBrokers(samplesByBroker);
        lock (_lock)
        {
            // Until the console takes its own samples, each report of the brokers replaces their previous one.
            if (_sampling.IsCompleted)
                _points.Clear();
            var firstAt = _points.Count == 0 ? long.MaxValue : _points[0].At;
            _points.InsertRange(0, totals.Where(point => point.At < firstAt));
        }
    }

    /// <summary>Returns one point for each interval in which every broker has a sample.</summary>
    private static IEnumerable<HistoryPoint> SumOverBrokers(IReadOnlyList<TrafficSample[]> samplesByBroker)
    {
        var intervals = samplesByBroker.SelectMany(samples => samples.DistinctBy(IntervalOf)).GroupBy(IntervalOf);
        return intervals
            .Where(samples => samples.Count() == samplesByBroker.Count)
            .Select(samples => new HistoryPoint(
                samples.Max(sample => sample.AtMs),
                samples.Sum(sample => sample.In),
                samples.Sum(sample => sample.Out),
                Lag: null
            ));
    }

    private static long IntervalOf(TrafficSample sample) => sample.AtMs / TrafficSample.IntervalMs;

    private static async Task<HistoryPoint> Measure(ConsoleCluster cluster, TrafficMonitor traffic, GroupsApi groups)
    {
        var now = cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();
        try
        {
            var metadata = await cluster.GetMetadata(CancellationToken.None).ConfigureAwait(false);
            var rates = await traffic.Measure(metadata).ConfigureAwait(false);
            var lag = await groups.TotalLag().ConfigureAwait(false);
            var bytesIn = rates.Total?.In ?? rates.LogGrowthBytesPerSecond;
            return new HistoryPoint(now, bytesIn, rates.Total?.Out, lag);
        }
        catch (Exception failed) when (failed is BrokerException or IOException or TimeoutException or RefusedException)
        {
            return new HistoryPoint(now, In: null, Out: null, Lag: null);
        }
    }

    private async Task SampleUntilUnused()
    {
        while (TimeSinceLastRequest() < _historyLength)
        {
            var started = time.GetTimestamp();
            var point = await measure().ConfigureAwait(false);
            lock (_lock)
            {
                _points.Add(point);
                RemoveExpired();
            }

            // While a page is polling, sample every 5 seconds. Otherwise keep waiting in steps of 5 seconds, until a
            // page polls again or a minute has passed since the last sample.
            do await Task.Delay(_watchedInterval, time).ConfigureAwait(false);
            while (!IsSampleDue(started));
        }
    }

    private bool IsSampleDue(long lastSampleStarted)
    {
        var isPagePolling = TimeSinceLastRequest() <= 2 * _watchedInterval;
        return isPagePolling || time.GetElapsedTime(lastSampleStarted) >= _idleInterval;
    }

    private TimeSpan TimeSinceLastRequest()
    {
        lock (_lock)
            return time.GetElapsedTime(_lastRequestAt);
    }

    private void RemoveExpired()
    {
        var oldest = (time.GetUtcNow() - _historyLength).ToUnixTimeMilliseconds();
        _points.RemoveAll(point => point.At < oldest);
    }
}
