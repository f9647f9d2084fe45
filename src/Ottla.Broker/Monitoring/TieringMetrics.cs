using Ottla.Broker.Metrics.Exposition;
using Ottla.Tiering;

namespace Ottla.Broker.Monitoring;

/// <summary>Kafka's tiered storage metrics, for the broker and by topic, and the use of the read cache.</summary>
internal sealed class TieringMetrics : IMetricSource
{
    private readonly RemoteLogManager _manager;
    private readonly Func<IEnumerable<TieredPartition>> _partitions;
    private readonly int _topicsMax;

    /// <summary>
    /// The tiered topics of the current scrape, each with the remote storage usage of the partitions that this broker
    /// leads.
    /// </summary>
    private (string Topic, RemoteUsage[] Led)[] _topics = [];

    public TieringMetrics(RemoteLogManager manager, Func<IEnumerable<TieredPartition>> partitions, int topicsMax)
    {
        (_manager, _partitions, _topicsMax) = (manager, partitions, topicsMax);
        Metrics =
        [
            TotalAndPerTopicCounter(
                "RemoteCopyBytesPerSec",
                "Bytes of segments copied to remote storage.",
                static counts => counts.Bytes(RemoteOperation.Copy)
            ),
            TotalAndPerTopicCounter(
                "RemoteCopyRequestsPerSec",
                "Attempts to copy a segment to remote storage.",
                static counts => counts.Requests(RemoteOperation.Copy)
            ),
            TotalAndPerTopicCounter("RemoteCopyErrorsPerSec", "Copies to remote storage that failed.", static counts =>
                counts.Errors(RemoteOperation.Copy)
            ),
            TotalAndPerTopicCounter(
                "RemoteFetchBytesPerSec",
                "Record bytes served from remote storage.",
                static counts => counts.Bytes(RemoteOperation.Fetch)
            ),
            TotalAndPerTopicCounter(
                "RemoteFetchRequestsPerSec",
                "Reads of records from remote storage.",
                static counts => counts.Requests(RemoteOperation.Fetch)
            ),
            TotalAndPerTopicCounter(
                "RemoteFetchErrorsPerSec",
                "Remote reads that failed or returned wrong bytes.",
                static counts => counts.Errors(RemoteOperation.Fetch)
            ),
            TotalAndPerTopicCounter(
                "RemoteDeleteRequestsPerSec",
                "Attempts to delete a remote segment.",
                static counts => counts.Requests(RemoteOperation.Delete)
            ),
            TotalAndPerTopicCounter(
                "RemoteDeleteErrorsPerSec",
                "Deletions of remote segments that failed.",
                static counts => counts.Errors(RemoteOperation.Delete)
            ),
            TotalAndPerTopicCounter(
                "BuildRemoteLogAuxStateRequestsPerSec",
                "Attempts to start a follower from remote storage.",
                static counts => counts.Requests(RemoteOperation.Restore)
            ),
            TotalAndPerTopicCounter(
                "BuildRemoteLogAuxStateErrorsPerSec",
                "Starts of a follower from remote storage that failed.",
                static counts => counts.Errors(RemoteOperation.Restore)
            ),
            TotalAndPerTopicGauge(
                "RemoteLogSizeBytes",
                "Bytes in remote storage, of the partitions that this broker leads.",
                static usage => usage.Bytes
            ),
            TotalAndPerTopicGauge(
                "RemoteLogMetadataCount",
                "Remote segments of the partitions that this broker leads.",
                static usage => usage.Segments
            ),
            TotalAndPerTopicGauge(
                "RemoteCopyLagBytes",
                "Bytes of closed segments that are not copied yet.",
                static usage => usage.CopyLagBytes
            ),
            TotalAndPerTopicGauge("RemoteCopyLagSegments", "Closed segments that are not copied yet.", static usage =>
                usage.CopyLagSegments
            ),
            TotalAndPerTopicGauge(
                "RemoteDeleteLagBytes",
                "Bytes of remote segments that wait for deletion.",
                static usage => usage.DeleteLagBytes
            ),
            TotalAndPerTopicGauge("RemoteDeleteLagSegments", "Remote segments that wait for deletion.", static usage =>
                usage.DeleteLagSegments
            ),
            Metric.Gauge(
                "ottla_remote_metadata_missing_partitions",
                "Partitions led here with remote records that __remote_log_metadata does not list.",
                () => _topics.Sum(static topic => topic.Led.Count(static usage => usage.LacksMetadata))
            ),
            Metric.Gauge("ottla_remote_cache_bytes", "Memory used by the cache for remote reads.", () =>
                manager.CachedBytes
            ),
            Metric.Gauge(
                "ottla_remote_reads_waiting",
                "Remote reads that wait for room in the cache or for their turn.",
                () => manager.WaitingReads
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation)
    {
        var partitionsByTopic = _partitions().GroupBy(static partition => partition.Name.Topic);
        _topics = [.. partitionsByTopic.Select(static topic => (topic.Key, UsagesOfLedPartitions(topic)))];
        return ValueTask.CompletedTask;
    }

    private static RemoteUsage[] UsagesOfLedPartitions(IEnumerable<TieredPartition> partitions) =>
        [.. partitions.Select(static partition => partition.Usage()).OfType<RemoteUsage>()];

    private Metric TotalAndPerTopicCounter(string name, string help, Func<RemoteCounters, long> value) =>
        Metric.Counter(MBeanTypes.BrokerTopicMetrics.Meter(name), help, samples =>
        {
            samples.Add(value(_manager.Activity.Total));
            foreach (var (topic, _) in _topics.Take(_topicsMax))
            {
                if (_manager.Activity.Of(topic) is { } counts)
                    samples.Add(value(counts), new Label("topic", topic));
            }
        });

    private Metric TotalAndPerTopicGauge(string name, string help, Func<RemoteUsage, long> value) =>
        Metric.Gauge(MBeanTypes.BrokerTopicMetrics.Value(name), help, samples =>
        {
            samples.Add(_topics.Sum(topic => topic.Led.Sum(value)));
            foreach (var (topic, led) in _topics.Take(_topicsMax))
                samples.Add(led.Sum(value), new Label("topic", topic));
        });
}
