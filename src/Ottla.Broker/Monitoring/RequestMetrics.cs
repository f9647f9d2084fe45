using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Monitoring;

/// <summary>Kafka's RequestMetrics: the counts and times of requests, by API.</summary>
/// <remarks>
/// An API appears with its first request. Produce and Fetch, which every dashboard shows, exist from the start so that
/// their first increase is visible. "Fetch" is the sum of FetchConsumer and FetchFollower.
/// </remarks>
internal sealed class RequestMetrics : IMetricSource
{
    private readonly RequestMeter _meter;
    private readonly TimeProvider _time;

    /// <summary>
    /// The histograms count since startup. Each series keeps earlier counts here, so that its quantiles cover only
    /// recent requests.
    /// </summary>
    private readonly Dictionary<(string Metric, string Api), RecentSummary> _summaries = [];

    /// <summary>Scratch space that is reused for each series. Scrapes run one at a time.</summary>
    private readonly Distribution _merged = new();

    /// <summary>
    /// The APIs of the current scrape. Each CPU records its own statistics, so an API has several to merge.
    /// </summary>
    private List<(string Name, ApiStatistics[] StatisticsByProcessor)> _apis = [];

    public RequestMetrics(RequestMeter meter, TimeProvider time)
    {
        (_meter, _time) = (meter, time);
        Metrics =
        [
            Metric.Counter(
                MBeanTypes.RequestMetrics.Meter("RequestsPerSec"),
                "Requests completed, by API and version.",
                AddRequestCounts
            ),
            Metric.Counter(
                MBeanTypes.RequestMetrics.Meter("ErrorsPerSec"),
                "Errors returned in responses. Each partition or group in a response counts separately.",
                AddErrorCounts
            ),
            // A request's time is recorded in TimesWithoutWait if it completed without waiting, and otherwise in Waits.
            // The total and local times merge both. The other summaries have only one histogram.
            SummaryPerApi(
                "TotalTimeMs",
                "Time from receiving the last byte of a request until its response is ready, in ms.",
                static statistics => (statistics.TimesWithoutWait, statistics.Waits?.Total)
            ),
            SummaryPerApi(
                "LocalTimeMs",
                "Time that this broker spent processing a request, in ms.",
                static statistics => (statistics.TimesWithoutWait, statistics.Waits?.Local)
            ),
            SummaryPerApi(
                "RemoteTimeMs",
                "Time that a request waited for replicas, producers or group members, in ms.",
                static statistics => (null, statistics.Waits?.Remote)
            ),
            SummaryPerApi(
                "ThrottleTimeMs",
                "Time that clients were throttled for exceeding a quota, in ms.",
                static statistics => (null, statistics.ThrottleTimes)
            ),
            SummaryPerApi(
                "RequestQueueTimeMs",
                "Time that a request waited for earlier Produce requests of its connection to be committed, in ms.",
                static statistics => (null, statistics.RequestQueueTimes)
            ),
            SummaryPerApi(
                "ResponseQueueTimeMs",
                "Time that a response which needs no commit waited for earlier responses of its connection, in ms.",
                static statistics => (null, statistics.ResponseQueueTimes)
            ),
            Metric.Gauge(
                MBeanTypes.RequestChannel.Value("RequestQueueSize"),
                "Number of connections whose next request waits for earlier Produce requests to be committed.",
                () => meter.QueuedCount(ConnectionQueue.Requests)
            ),
            Metric.Gauge(
                MBeanTypes.RequestChannel.Value("ResponseQueueSize"),
                "Number of responses that need no commit and wait for earlier responses of their connection.",
                () => meter.QueuedCount(ConnectionQueue.Responses)
            ),
            SummaryPerApi(
                "ResponseSendTimeMs",
                "Time spent sending a response to the client, in ms.",
                static statistics => (null, statistics.SendTimes)
            ),
            Metric.Gauge(
                MBeanTypes.DelayedOperationPurgatory.Value("NumDelayedOperations"),
                "Number of delayed requests that are waiting for records or replicas.",
                AddDelayedCounts
            ),
            Metric.Gauge(
                MBeanTypes.DelayedOperationPurgatory.Value("PurgatorySize"),
                "Number of delayed requests. Each counts once, regardless of its number of partitions.",
                AddDelayedCounts
            ),
            SummaryPerApi(
                "RequestBytes",
                "Request size, in bytes.",
                static statistics => (statistics.RequestSizes, null),
                divisor: 1
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation)
    {
        _apis = [.. Apis()];
        return ValueTask.CompletedTask;
    }

    /// <summary>Returns each request name, as Kafka spells it, with the statistics to sum for it.</summary>
    private IEnumerable<(string Name, ApiStatistics[] StatisticsByProcessor)> Apis()
    {
        ApiStatistics[] consumers = [.. _meter.All(RequestKind.FetchConsumer)],
            followers = [.. _meter.All(RequestKind.FetchFollower)];
        yield return ("Fetch", [.. consumers, .. followers]);
        yield return (nameof(RequestKind.FetchConsumer), consumers);
        yield return (nameof(RequestKind.FetchFollower), followers);
        // The request kinds below FetchConsumer have the same numbers as their API keys.
        for (var key = 0; key < (int)RequestKind.FetchConsumer; key++)
        {
            ApiStatistics[] statistics = [.. _meter.All((RequestKind)key)];
            if (statistics.Length > 0 || (ApiKey)key == ApiKey.Produce)
                yield return (((ApiKey)key).ToString(), statistics);
        }
    }

    private void AddRequestCounts(ISamples samples)
    {
        foreach (var (name, statistics) in _apis)
        {
            for (var version = 0; version < ApiStatistics.VersionsMax; version++)
            {
                var count = 0L;
                foreach (var api in statistics)
                    count += Volatile.Read(ref api.RequestCountsByVersion[version]);
                if (count > 0)
                    samples.Add(count, new("request", name), new("version", version));
            }
        }
    }

    private void AddDelayedCounts(ISamples samples)
    {
        samples.Add(
            _meter.DelayedCount(RequestKind.FetchConsumer) + _meter.DelayedCount(RequestKind.FetchFollower),
            new Label("delayedOperation", "Fetch")
        );
        samples.Add(_meter.DelayedCount((RequestKind)ApiKey.Produce), new Label("delayedOperation", "Produce"));
    }

    private void AddErrorCounts(ISamples samples)
    {
        foreach (var series in _meter.Errors.GroupBy(entry => (Api: ApiOf(entry.Kind), entry.Error)))
        {
            var (api, error) = series.Key;
            samples.Add(
                series.Sum(entry => entry.Count),
                new("request", api.ToString()),
                new("error", error.ProtocolName())
            );
        }

        static ApiKey ApiOf(RequestKind kind) =>
            kind is RequestKind.FetchConsumer or RequestKind.FetchFollower ? ApiKey.Fetch : (ApiKey)kind;
    }

    /// <summary>Creates a summary metric with one series per API, by merging up to two histograms of each.</summary>
    /// <param name="name">The name of the MBean.</param>
    /// <param name="help">A one-line description.</param>
    /// <param name="histograms">
    /// Selects the histograms to merge; either may be null. Requests that are in neither count as 0.
    /// </param>
    /// <param name="divisor">
    /// Converts recorded values to reported ones. Times are recorded in microseconds and reported in milliseconds.
    /// </param>
    private Metric SummaryPerApi(
        string name,
        string help,
        Func<ApiStatistics, (Histogram? One, Histogram? Other)> histograms,
        double divisor = TimeSpan.MicrosecondsPerMillisecond
    ) => Metric.Summary(MBeanTypes.RequestMetrics.Histogram(name), help, samples =>
        {
            foreach (var (api, statistics) in _apis)
            {
                MergeHistograms(statistics, histograms);
                if (!_summaries.TryGetValue((name, api), out var summary))
                    _summaries.Add((name, api), summary = new RecentSummary(divisor));
                samples.Add(summary.Read(_merged, _time), new Label("request", api));
            }
        });

    /// <summary>Fills <see cref="_merged"/> with the selected histograms of all processors.</summary>
    private void MergeHistograms(
        ApiStatistics[] statisticsByProcessor,
        Func<ApiStatistics, (Histogram? One, Histogram? Other)> histograms
    )
    {
        _merged.Clear();
        foreach (var processorStatistics in statisticsByProcessor)
        {
            var (first, second) = histograms(processorStatistics);
            first?.AddTo(_merged);
            second?.AddTo(_merged);
        }

        // Some histograms omit requests. For example, a request that was not throttled records no throttle time, and
        // must count as 0.
        var requests = statisticsByProcessor.Sum(static statistics => statistics.RequestCountsByVersion.Sum());
        if (_merged.Count < requests)
            _merged.AddZeros(requests - _merged.Count);
    }
}
