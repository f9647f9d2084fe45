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
    private const string RaftPrefix = "kafka_server_raft_metrics_";
    private const string ChannelPrefix = "kafka_server_raft_channel_metrics_";
    private const string EventPrefix = "kafka_controller_controllereventmanager_";
    private const string BrokerPrefix = "kafka_server_broker_metadata_metrics_";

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
                BrokerPrefix + "metadata_load_error_count",
                "Times that this node found its metadata log or a snapshot damaged.",
                () => damage.FoundCount
            ),
            Metric.Counter(
                BrokerPrefix + "metadata_apply_error_count",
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
            Metric.Gauge(ChannelPrefix + "connection_count", "Number of open connections to quorum voters.", () =>
                links.OpenedCount - links.ClosedCount
            ),
            Metric.Counter(ChannelPrefix + "connection_creation_total", "Connections opened to quorum voters.", () =>
                links.OpenedCount
            ),
            Metric.Counter(ChannelPrefix + "connection_close_total", "Connections to quorum voters that ended.", () =>
                links.ClosedCount
            ),
            Metric.Counter(ChannelPrefix + "request_total", "Requests sent to quorum voters.", () => links.Requests),
            Metric.Counter(ChannelPrefix + "outgoing_byte_total", "Request bytes sent to quorum voters.", () =>
                links.BytesOut
            ),
            Metric.Counter(ChannelPrefix + "response_total", "Responses from quorum voters.", () => links.Responses),
            Metric.Counter(ChannelPrefix + "incoming_byte_total", "Response bytes from quorum voters.", () =>
                links.BytesIn
            ),
        ];

    private Metric[] ControllerEventMetrics(QuorumMeter meter, MetadataDamageReporter damage) =>
        [
            EventTimes(
                "eventqueuetimems",
                "Time that a request or a periodic task waited for the controller, in ms.",
                meter.EventQueueTimes
            ),
            EventTimes(
                "eventqueueprocessingtimems",
                "Time that the controller spent on a request or a periodic task, without the commit, in ms.",
                meter.EventProcessingTimes
            ),
            Metric.Counter(
                "kafka_controller_kafkacontroller_metadataerrorcount",
                "Internal errors in this controller's requests, and times that it found its metadata damaged.",
                () => meter.FailedEvents + damage.FoundCount
            ),
        ];

    private Metric EventTimes(string name, string help, Histogram times)
    {
        var summary = new RecentSummary(TimeSpan.MicrosecondsPerMillisecond);
        return Metric.Summary(EventPrefix + name, help, samples => samples.Add(summary.Read(SnapshotOf(times), _time)));
    }

    private Metric Rate(string name, string subject, Func<long> count)
    {
        var rate = new MovingRate(TimeSpan.FromMinutes(1), zeroAt: TimeSpan.Zero);
        return Metric.Gauge($"{RaftPrefix}{name}_records_rate", $"{subject}, per second.", () =>
            rate.Read(count(), _uptime)
        );
    }

    private Metric[] Latencies(string name, string subject, Histogram times) =>
        [
            Latency($"{name}_latency_avg", $"Average {subject}", times, static recent =>
                (double)recent.Sum / recent.Count
            ),
            Latency($"{name}_latency_max", $"Longest {subject}", times, static recent => recent.Quantile(1)),
        ];

    /// <summary>It has no series before the first measurement, where Kafka reports NaN.</summary>
    private Metric Latency(string name, string subject, Histogram times, Func<Distribution, double> microsecondsOf)
    {
        var window = new RecentSummary(unit: 1);
        return Metric.Gauge(RaftPrefix + name, $"{subject}, in ms.", samples =>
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
