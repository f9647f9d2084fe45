using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Metadata.Service;
using Ottla.Runtime.Metering;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// The latencies and rates of Kafka's raft-metrics, its raft-channel-metrics and ControllerEventManager, and the counts
/// of metadata errors.
/// </summary>
internal sealed class QuorumActivityMetrics : IMetricSource
{
    private readonly TimeProvider _time;
    private TimeSpan _uptime;

    public QuorumActivityMetrics(
        QuorumMeter meter,
        LinkCounters links,
        MetadataDamageReporter damage,
        bool isController,
        TimeProvider time
    )
    {
        _time = time;
        Metrics =
        [
            .. Latencies("commit", "recent time from an append on the quorum leader to its commit", meter.CommitTimes),
            .. Latencies(
                "election",
                "duration of the latest elections in which this node was a candidate",
                meter.ElectionTimes
            ),
            Rate("append", "Metadata records that this node appends as the leader", () => meter.AppendedRecords),
            Rate("fetch", "Metadata records that this node fetches from the leader", () => meter.FetchedRecords),
            .. ChannelMetrics(links),
            Metric.Counter(
                MBeanTypes.BrokerMetadataMetrics.Attribute("metadata-load-error-count"),
                "Times that this node found its metadata log or a snapshot damaged.",
                () => damage.FoundCount
            ),
            Metric.Counter(
                MBeanTypes.BrokerMetadataMetrics.Attribute("metadata-apply-error-count"),
                "Errors in applying metadata. It stays 0, because a node exits at the first one.",
                static () => 0
            ),
            .. isController ? ControllerEventMetrics(meter, damage) : [],
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation)
    {
        _uptime = ProcessUsage.Age(_time);
        return ValueTask.CompletedTask;
    }

    private static Metric[] ChannelMetrics(LinkCounters links) =>
        [
            Metric.Gauge(
                MBeanTypes.RaftChannelMetrics.Attribute("connection-count"),
                "Number of open connections to quorum voters.",
                () => links.OpenedCount - links.ClosedCount
            ),
            Metric.Counter(
                MBeanTypes.RaftChannelMetrics.AttributeWithRate("connection-creation-total"),
                "Connections opened to quorum voters.",
                () => links.OpenedCount
            ),
            Metric.Counter(
                MBeanTypes.RaftChannelMetrics.AttributeWithRate("connection-close-total"),
                "Connections to quorum voters that ended.",
                () => links.ClosedCount
            ),
            Metric.Counter(
                MBeanTypes.RaftChannelMetrics.AttributeWithRate("request-total"),
                "Requests sent to quorum voters.",
                () => links.Requests
            ),
            Metric.Counter(
                MBeanTypes.RaftChannelMetrics.AttributeWithRate("outgoing-byte-total"),
                "Request bytes sent to quorum voters.",
                () => links.BytesOut
            ),
            Metric.Counter(
                MBeanTypes.RaftChannelMetrics.AttributeWithRate("response-total"),
                "Responses from quorum voters.",
                () => links.Responses
            ),
            Metric.Counter(
                MBeanTypes.RaftChannelMetrics.AttributeWithRate("incoming-byte-total"),
                "Response bytes from quorum voters.",
                () => links.BytesIn
            ),
        ];

    private Metric[] ControllerEventMetrics(QuorumMeter meter, MetadataDamageReporter damage) =>
        [
            EventTimes(
                "EventQueueTimeMs",
                "Time that a request or a periodic task waited for the controller, in ms.",
                meter.EventQueueTimes
            ),
            EventTimes(
                "EventQueueProcessingTimeMs",
                "Time that the controller spent on a request or a periodic task, without the commit, in ms.",
                meter.EventProcessingTimes
            ),
            Metric.Counter(
                MBeanTypes.KafkaController.Value("MetadataErrorCount"),
                "Internal errors in this controller's requests, and times that it found its metadata damaged.",
                () => meter.FailedEvents + damage.FoundCount
            ),
        ];

    private Metric EventTimes(string name, string help, Histogram times)
    {
        var summary = new RecentSummary(TimeSpan.MicrosecondsPerMillisecond);
        return Metric.Summary(MBeanTypes.ControllerEventManager.Histogram(name), help, samples =>
            samples.Add(summary.Read(SnapshotOf(times), _time))
        );
    }

    private Metric Rate(string name, string subject, Func<long> count)
    {
        var rate = new MovingRate(TimeSpan.FromMinutes(1), zeroAt: TimeSpan.Zero);
        return Metric.Gauge(MBeanTypes.RaftMetrics.Attribute($"{name}-records-rate"), $"{subject}, per second.", () =>
            rate.Read(count(), _uptime)
        );
    }

    private Metric[] Latencies(string name, string subject, Histogram times) =>
        [
            Latency($"{name}-latency-avg", $"Average {subject}", times, static recent =>
                (double)recent.Sum / recent.Count
            ),
            Latency($"{name}-latency-max", $"Longest {subject}", times, static recent => recent.Quantile(1)),
        ];

    /// <summary>It has no series before the first measurement, where Kafka reports NaN.</summary>
    private Metric Latency(string name, string subject, Histogram times, Func<Distribution, double> microsecondsOf)
    {
        var window = new RecentSummary(unit: 1);
        return Metric.Gauge(MBeanTypes.RaftMetrics.Attribute(name), $"{subject}, in ms.", samples =>
        {
            var recent = SnapshotOf(times);
            window.KeepRecent(recent, _time);
            if (recent.Count > 0)
                samples.Add(microsecondsOf(recent) / TimeSpan.MicrosecondsPerMillisecond);
        });
    }

    private static Distribution SnapshotOf(Histogram times)
    {
        var snapshot = new Distribution();
        times.AddTo(snapshot);
        return snapshot;
    }
}
