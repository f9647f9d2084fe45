using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Replication;

namespace Ottla.Broker.Metrics.Sources;

/// <summary>Kafka's BrokerTopicMetrics: what went in and out, of the whole broker and by topic.</summary>
internal sealed class TopicMetrics : IMetricSource
{
    private const string Prefix = "kafka_server_brokertopicmetrics_";

    private readonly Partitions _partitions;
    private readonly int _topicsMax;
    private readonly List<(string Name, TrafficCounts Counts)> _topics = [];
    private TrafficCounts _all = new();

    /// <param name="partitions">What is hosted here.</param>
    /// <param name="topicsMax">With series of their own.</param>
    public TopicMetrics(Partitions partitions, int topicsMax)
    {
        (_partitions, _topicsMax) = (partitions, topicsMax);
        Metrics =
        [
            ByTopic("bytesin", "Bytes of records that producers brought.", static counts => counts.BytesIn),
            ByTopic("bytesout", "Bytes of records that consumers got.", static counts => counts.BytesOut),
            ByTopic("messagesin", "Records that producers brought.", static counts => counts.MessagesIn),
            ByTopic("totalproducerequests", "Partitions that produce requests named.", static counts => counts.ProduceRequests),
            ByTopic("totalfetchrequests", "Partitions of which fetches told something.", static counts => counts.FetchRequests),
            ByTopic("failedproducerequests", "Those of them to which nothing could be appended, though the client did nothing wrong.",
                static counts => counts.FailedProduceRequests),
            ByTopic("failedfetchrequests", "Those of them that could not be read.", static counts => counts.FailedFetchRequests),
            ByTopic("bytesrejected", "Bytes of batches that were larger than the topic takes.", static counts => counts.BytesRejected),
            OfAll("invalidmessagecrcrecords", "Batches that came broken.", static counts => counts.CorruptBatches),
            OfAll("invalidoffsetorsequencerecords", "Batches that were refused for their offsets or sequence.", static counts => counts.MisnumberedBatches),
            OfAll("nokeycompactedtopicrecords", "Records without a key that compacted topics refused.", static counts => counts.KeylessRecords),
            OfAll("replicationbytesin", "Bytes that this broker got as a follower.", static counts => counts.ReplicationBytesIn),
            OfAll("replicationbytesout", "Bytes that followers got of this broker.", static counts => counts.ReplicationBytesOut),
            OfAll("reassignmentbytesin", "Those of them for replicas that are being added, here.", static counts => counts.ReassignmentBytesIn),
            OfAll("reassignmentbytesout", "Those of them for replicas that are being added, elsewhere.", static counts => counts.ReassignmentBytesOut),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation)
    {
        _topics.Clear();
        _all = _partitions.Traffic();
        foreach (var topic in _partitions.Topics)
        {
            if (_topics.Count == _topicsMax) break;
            var counts = new TrafficCounts();
            topic.Traffic.AddTo(counts);
            if (!counts.IsSilent) _topics.Add((topic.Name, counts));
        }

        return ValueTask.CompletedTask;
    }

    private Metric OfAll(string name, string help, Func<TrafficCounts, long> value) =>
        Metric.Counter($"{Prefix}{name}_total", help, samples => samples.Add(value(_all)));

    private Metric ByTopic(string name, string help, Func<TrafficCounts, long> value) => Metric.Counter($"{Prefix}{name}_total", help, samples =>
    {
        samples.Add(value(_all));
        foreach (var (topic, counts) in _topics) samples.Add(value(counts), new Label("topic", topic));
    });
}
