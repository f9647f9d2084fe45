using Ottla.Broker.Cluster;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Replication;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;

namespace Ottla.Broker.Monitoring;

/// <summary>
/// The metrics of topics and partitions under the names of kafka_exporter, for the dashboards and alerts that use
/// those.
/// </summary>
/// <remarks>
/// kafka_exporter is one process that reports a whole cluster. Here every broker is scraped, so each series must come
/// from exactly one broker, or sums would be too high. Each partition is reported by its leader. The active broker with
/// the lowest ID reports the partitions without a leader, and the number of brokers.
/// </remarks>
internal sealed class ExporterMetrics(PublishedMetadata cluster, Partitions partitions, int seriesMax) : IMetricSource
{
    private const string Prefix = "kafka_topic_partition_";

    /// <summary>The partitions that this broker reports in the current scrape, limited to `seriesMax`.</summary>
    private readonly List<ReportedPartition> _reported = [];

    /// <summary>Null if another broker reports this count.</summary>
    private int? _activeBrokerCount;

    public IReadOnlyList<Metric> Metrics =>
        field ??= [
            Metric.Gauge("kafka_brokers", "Number of active brokers. One of them reports it.", AddBrokerCount),
            Metric.Gauge(
                "kafka_topic_partitions",
                "Number of partitions of a topic. The leader of its first partition reports it.",
                AddPartitionCounts
            ),
            PartitionGauge("current_offset", "High watermark of a partition that this broker leads.", partition =>
                FindLedPartition(partition)?.HighWatermark.Value.Value
            ),
            PartitionGauge("oldest_offset", "Log start offset of a partition that this broker leads.", partition =>
                FindLedPartition(partition)?.Log?.LogStartOffset.Value
            ),
            PartitionGauge("leader", "ID of a partition's leader; -1 if it has none.", partition =>
                partition.State.Leader
            ),
            PartitionGauge("leader_is_preferred", "1 if a partition's first replica leads it.", partition =>
                partition.HasPreferredLeader ? 1 : 0
            ),
            PartitionGauge("replicas", "Number of replicas of a partition.", partition =>
                partition.State.Replicas.Length
            ),
            PartitionGauge("in_sync_replica", "Number of in-sync replicas of a partition.", partition =>
                partition.InSyncCount
            ),
            PartitionGauge("under_replicated_partition", "1 if a replica is out of sync.", partition =>
                partition.InSyncCount < partition.State.Replicas.Length ? 1 : 0
            ),
        ];

    public static IMetricSource[] IfEnabled(
        PublishedMetadata cluster,
        Partitions partitions,
        MetricsSettings settings
    ) => settings.HasKafkaExporterSeries ? [new ExporterMetrics(cluster, partitions, settings.PartitionsMax)] : [];

    private void AddBrokerCount(ISamples samples)
    {
        if (_activeBrokerCount is { } count)
            samples.Add(count);
    }

    private void AddPartitionCounts(ISamples samples)
    {
        foreach (var (topic, _, _) in _reported.Where(static partition => partition.Number == 0))
            samples.Add(topic.PartitionCount, new Label("topic", topic.Name));
    }

    /// <summary>Selects the partitions that this broker reports. Called before each scrape.</summary>
    public ValueTask Refresh(CancellationToken cancellation)
    {
        var (image, self) = (cluster.Image, cluster.Self.Value);
        var activeBrokerIds = image
            .Cluster.Brokers.Values.Where(static broker => !broker.Fenced)
            .Select(static broker => broker.Id.Value)
            .ToList();
        var hasLowestId = activeBrokerIds.Count > 0 && activeBrokerIds.Min() == self;
        _activeBrokerCount = hasLowestId ? activeBrokerIds.Count : null;
        _reported.Clear();
        foreach (var topic in image.Topics.ById.Values)
        {
            for (var number = 0; number < topic.PartitionCount && _reported.Count < seriesMax; number++)
            {
                if (topic.Partition(number) is not { } state)
                    continue;
                var isReportedHere = state.HasLeader ? state.Leader == self : hasLowestId;
                if (isReportedHere)
                    _reported.Add(new(topic, number, state));
            }
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Returns the local partition if this broker leads it and knows its high watermark, otherwise null. A new leader's
    /// high watermark can be too low at first, which a Prometheus rate would treat as a counter reset.
    /// </summary>
    private Partition? FindLedPartition(ReportedPartition reported)
    {
        var hosted = partitions.Find(reported.Topic.Id)?.Find(reported.Number);
        return hosted is { IsLeader: true, Leader.KnowsHighWatermark: true, Log: not null } ? hosted : null;
    }

    /// <summary>
    /// Creates a gauge with one series per reported partition. A partition whose value is null is omitted.
    /// </summary>
    private Metric PartitionGauge(string name, string help, Func<ReportedPartition, long?> read) =>
        Metric.Gauge(Prefix + name, help, samples =>
        {
            foreach (var partition in _reported)
            {
                if (read(partition) is { } value)
                    samples.Add(value, new("topic", partition.Topic.Name), new("partition", partition.Number));
            }
        });

    private readonly record struct ReportedPartition(TopicImage Topic, int Number, PartitionRegistration State)
    {
        public bool HasPreferredLeader => State.Leader == State.PreferredReplica;

        public int InSyncCount => State.HasLeader ? State.Isr.Length : 0;
    }
}
