using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Shares.Leading;
using Ottla.Broker.Shares.State;
using Ottla.Coordination;
using Ottla.Coordination.ShareState;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Monitoring;

/// <summary>The backlog of each share group, for dashboards and autoscalers. Kafka has none of these metrics.</summary>
/// <remarks>
/// <para>
/// A group's coordinator reports the lag and the age of the oldest record, even if the group has no members. Each
/// partition's leader reports the records in flight. The coordinator reports 0 for that metric, so that a sum over all
/// brokers exists even if no leader has loaded the share partition.
/// </para>
/// <para>
/// Values are collected only during a scrape. If that takes more than a second, the scrape shows the previous values.
/// </para>
/// </remarks>
internal sealed class ShareGroupMetrics : IMetricSource
{
    private const string Prefix = "ottla_sharegroup_";

    private static readonly TimeSpan _collectTimeout = TimeSpan.FromSeconds(1);

    private readonly GroupCoordinator _groups;
    private readonly SharePartitions _partitions;
    private readonly ShareProgress _progress;
    private readonly PartitionLookups _lookups;
    private readonly int _seriesMax;
    private readonly TimeProvider _time;
    private readonly TimeLimitedCollector<Dictionary<SharePartitionKey, BacklogSnapshot>> _snapshots;

    public ShareGroupMetrics(
        GroupCoordinator groups,
        SharePartitions partitions,
        ShareProgress progress,
        PartitionLookups lookups,
        int seriesMax,
        TimeProvider time
    )
    {
        (_groups, _partitions, _progress, _lookups, _seriesMax, _time) = (
            groups,
            partitions,
            progress,
            lookups,
            seriesMax,
            time
        );
        _snapshots = new([], Collect, time) { Timeout = _collectTimeout };
        Metrics =
        [
            Metric.Gauge(Prefix + "lag", "Records that a share group has not yet acknowledged or archived.", samples =>
                AddBacklogs(samples, static backlog => backlog.Lag)
            ),
            Metric.Gauge(
                Prefix + "start_offset",
                "Offset of the oldest record that a share group has not completed.",
                samples => AddBacklogs(samples, static backlog => backlog.StartOffset)
            ),
            Metric.Gauge(
                Prefix + "oldest_open_record_age_seconds",
                "Age of the oldest record that a share group has not completed, in seconds.",
                AddAges
            ),
            Metric.Gauge(
                Prefix + "records_in_flight",
                "Records that members of a share group have acquired. Sum it over the brokers.",
                samples => AddInFlightCounts(samples, static counts => counts.Acquired)
            ),
            Metric.Gauge(
                Prefix + "records_delayed",
                "Records that wait for their retry backoff. Sum it over the brokers.",
                samples => AddInFlightCounts(samples, static counts => counts.Delayed)
            ),
        ];
    }

    public IReadOnlyList<Metric> Metrics { get; }

    public ValueTask Refresh(CancellationToken cancellation) => _snapshots.Refresh(cancellation);

    private static void AddSample(ISamples samples, double value, string group, TopicPartition partition) =>
        samples.Add(value, new("group", group), new("topic", partition.Topic), new("partition", partition.Partition));

    private async Task<Dictionary<SharePartitionKey, BacklogSnapshot>> Collect()
    {
        var previous = _snapshots.Value;
        Dictionary<SharePartitionKey, BacklogSnapshot> snapshots = [];
        var keys = await _groups.Share.AllPartitions(_seriesMax).ConfigureAwait(false);
        foreach (var backlog in await _progress.GetBacklogs(keys).ConfigureAwait(false))
        {
            var previousSnapshot = previous.GetValueOrDefault(backlog.Key);
            long? oldestMs;
            if (backlog.Lag == 0)
            {
                oldestMs = null;
            }
            else if (
                previousSnapshot is { OldestMs: not null }
                && previousSnapshot.Backlog.StartOffset == backlog.StartOffset
            )
            {
                // The oldest record is still the same, so the log need not be read again.
                oldestMs = previousSnapshot.OldestMs;
            }
            else
            {
                var oldestBatch = await _lookups.BatchAt(backlog.Partition, backlog.StartOffset).ConfigureAwait(false);
                oldestMs = oldestBatch?.TimestampMs;
            }

            snapshots[backlog.Key] = new(backlog, oldestMs);
        }

        return snapshots;
    }

    private void AddBacklogs(ISamples samples, Func<Backlog, long> value)
    {
        foreach (var (backlog, _) in _snapshots.Value.Values)
            AddSample(samples, value(backlog), backlog.Key.Group, backlog.Partition);
    }

    private void AddAges(ISamples samples)
    {
        var nowMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var (backlog, oldestMs) in _snapshots.Value.Values)
        {
            var isAgeUnknown = backlog.Lag != 0 && oldestMs is null;
            if (isAgeUnknown)
                continue;
            var ageMs = oldestMs is { } timestampMs ? Math.Max(0, nowMs - timestampMs) : 0;
            AddSample(samples, ageMs / 1000d, backlog.Key.Group, backlog.Partition);
        }
    }

    /// <summary>
    /// Reports a count for each share partition that is loaded on this broker, and 0 for the other share partitions of
    /// the groups that it coordinates.
    /// </summary>
    private void AddInFlightCounts(ISamples samples, Func<(long Acquired, long Delayed), long> value)
    {
        var loaded = _partitions.All.Take(_seriesMax).ToDictionary(static partition => partition.Key);
        foreach (var (key, partition) in loaded)
            AddSample(samples, value(partition.Counts), key.Group, partition.Partition.Name);
        foreach (var (key, snapshot) in _snapshots.Value)
        {
            if (!loaded.ContainsKey(key))
                AddSample(samples, 0, key.Group, snapshot.Backlog.Partition);
        }
    }

    /// <summary>
    /// A share partition's backlog, and the timestamp of its oldest record. The timestamp is null if the backlog is
    /// empty or the record could not be read.
    /// </summary>
    private sealed record BacklogSnapshot(Backlog Backlog, long? OldestMs);
}
