using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Replication;

namespace Ottla.Broker.Monitoring;

/// <summary>Kafka's BrokerTopicMetrics: incoming and outgoing traffic, for the whole broker and by topic.</summary>
internal sealed class TopicMetrics : IMetricSource
{
    private readonly Partitions _partitions;
    private readonly int _topicsMax;
    private readonly List<(string Name, TrafficCounts Counts)> _topics = [];
    private TrafficCounts _all = new();

    /// <param name="partitions">The hosted partitions.</param>
    /// <param name="topicsMax">The maximum number of topics with their own series.</param>
    public TopicMetrics(Partitions partitions, int topicsMax)
    {
        (_partitions, _topicsMax) = (partitions, topicsMax);
        Metrics =
        [
            TopicCounter("BytesInPerSec", "Record bytes received from producers.", static counts => counts.BytesIn),
            TopicCounter("BytesOutPerSec", "Record bytes sent to consumers.", static counts => counts.BytesOut),
            TopicCounter("MessagesInPerSec", "Records received from producers.", static counts => counts.MessagesIn),
            TopicCounter("TotalProduceRequestsPerSec", "Produce requests, counted once per partition.", static counts =>
                counts.ProduceRequests
            ),
            TopicCounter(
                "TotalFetchRequestsPerSec",
                "Fetch requests, counted once per partition in the response.",
                static counts => counts.FetchRequests
            ),
            TopicCounter(
                "FailedProduceRequestsPerSec",
                "Produce requests that failed with a broker-side error, counted once per partition.",
                static counts => counts.FailedProduceRequests
            ),
            TopicCounter(
                "FailedFetchRequestsPerSec",
                "Fetch requests that failed to read the log, counted once per partition.",
                static counts => counts.FailedFetchRequests
            ),
            ShareCounter(
                "TotalShareFetchRequestsPerSec",
                "ShareFetch requests, counted once per partition in the response.",
                static counts => counts.ShareFetchRequests
            ),
            ShareCounter(
                "FailedShareFetchRequestsPerSec",
                "ShareFetch requests that failed, counted once per partition.",
                static counts => counts.FailedShareFetchRequests
            ),
            ShareCounter(
                "TotalShareAcknowledgementRequestsPerSec",
                "Requests that acknowledge records, counted once per partition.",
                static counts => counts.ShareAcknowledgements
            ),
            ShareCounter(
                "FailedShareAcknowledgementRequestsPerSec",
                "Acknowledgements that failed, counted once per partition.",
                static counts => counts.FailedShareAcknowledgements
            ),
            TopicCounter(
                "BytesRejectedPerSec",
                "Bytes of batches rejected for exceeding the topic's size limit.",
                static counts => counts.BytesRejected
            ),
            BrokerCounter(
                "ProduceMessageConversionsPerSec",
                "Produced records converted to another message format. It stays 0, because old formats are refused.",
                static _ => 0
            ),
            BrokerCounter(
                "FetchMessageConversionsPerSec",
                "Fetched records converted to another message format. It stays 0, because they are sent as stored.",
                static _ => 0
            ),
            BrokerCounter("InvalidMessageCrcRecordsPerSec", "Batches rejected as corrupt.", static counts =>
                counts.CorruptBatches
            ),
            BrokerCounter(
                "InvalidOffsetOrSequenceRecordsPerSec",
                "Batches rejected for invalid offsets or sequence numbers.",
                static counts => counts.MisnumberedBatches
            ),
            BrokerCounter(
                "NoKeyCompactedTopicRecordsPerSec",
                "Records rejected by compacted topics because they have no key.",
                static counts => counts.KeylessRecords
            ),
            BrokerCounter("ReplicationBytesInPerSec", "Bytes that this broker fetched as a follower.", static counts =>
                counts.ReplicationBytesIn
            ),
            BrokerCounter("ReplicationBytesOutPerSec", "Bytes that this broker sent to followers.", static counts =>
                counts.ReplicationBytesOut
            ),
            BrokerCounter(
                "ReassignmentBytesInPerSec",
                "Bytes that this broker fetched for replicas that a reassignment is adding.",
                static counts => counts.ReassignmentBytesIn
            ),
            BrokerCounter(
                "ReassignmentBytesOutPerSec",
                "Bytes that this broker sent to replicas that a reassignment is adding.",
                static counts => counts.ReassignmentBytesOut
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation)
    {
        _topics.Clear();
        _all = _partitions.GetTotalTraffic();
        foreach (var topic in _partitions.Topics)
        {
            if (_topics.Count == _topicsMax)
                break;
            var counts = new TrafficCounts();
            topic.Traffic.AddTo(counts);
            if (!counts.IsIdle)
                _topics.Add((topic.Name, counts));
        }

        return ValueTask.CompletedTask;
    }

    private Metric BrokerCounter(string name, string help, Func<TrafficCounts, long> value) =>
        Metric.Counter(MBeanTypes.BrokerTopicMetrics.Meter(name), help, samples => samples.Add(value(_all)));

    private Metric TopicCounter(string name, string help, Func<TrafficCounts, long> value) =>
        Metric.Counter(MBeanTypes.BrokerTopicMetrics.Meter(name), help, samples =>
        {
            samples.Add(value(_all));
            foreach (var (topic, counts) in _topics)
                samples.Add(value(counts), new Label("topic", topic));
        });

    /// <summary>Most topics have no share consumers, so only those with a count get a series.</summary>
    private Metric ShareCounter(string name, string help, Func<TrafficCounts, long> value) =>
        Metric.Counter(MBeanTypes.BrokerTopicMetrics.Meter(name), help, samples =>
        {
            samples.Add(value(_all));
            foreach (var (topic, counts) in _topics.Where(topic => value(topic.Counts) > 0))
                samples.Add(value(counts), new Label("topic", topic));
        });
}
