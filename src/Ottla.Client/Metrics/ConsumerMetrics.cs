using System.Globalization;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Client.Metrics;

/// <summary>A consumer's fetch, lag, group and poll metrics.</summary>
/// <remarks>It is thread-safe. Its tables are bounded by the topics and partitions that the consumer reads.</remarks>
internal sealed class ConsumerMetrics(TimeProvider time)
{
    private const string FetchGroup = "consumer-fetch-manager-metrics";
    private const string CoordinatorGroup = "consumer-coordinator-metrics";
    private const string ConsumerGroup = "consumer-metrics";

    private readonly SharedTable<string, (Sensor Bytes, Sensor Records)> _topics = new();
    private readonly SharedTable<TopicPartition, long> _lags = new();
    private readonly Sensor _bytes = new(time);
    private readonly Sensor _records = new(time);
    private readonly Sensor _fetchLatencyMs = new(time);
    private readonly Sensor _throttledMs = new(time);
    private readonly Sensor _commitLatencyMs = new(time);
    private readonly Sensor _rebalanceLatencyMs = new(time);
    private readonly Sensor _betweenPollsMs = new(time);
    private readonly Sensor _pollIdleRatio = new(time);
    private long _pollStartedAt = time.GetTimestamp();
    private long _pollEndedAt = time.GetTimestamp();
    private volatile int _assignedPartitionCount;

    public void RecordFetch(TimeSpan latency, int throttledMs)
    {
        _fetchLatencyMs.Add(latency.TotalMilliseconds);
        _throttledMs.Add(throttledMs);
    }

    public void RecordBytesFetched(string topic, int bytes)
    {
        _bytes.Add(bytes);
        ForTopic(topic).Bytes.Add(bytes);
    }

    /// <summary>Counts records that a poll returns.</summary>
    /// <param name="lag">The partition's lag after these records.</param>
    public void RecordConsumed(TopicPartition partition, int records, long lag)
    {
        _records.Add(records);
        ForTopic(partition.Topic).Records.Add(records);
        _lags[partition] = lag;
    }

    public void RecordCommit(TimeSpan latency) => _commitLatencyMs.Add(latency.TotalMilliseconds);

    public void RecordRebalance(TimeSpan latency) => _rebalanceLatencyMs.Add(latency.TotalMilliseconds);

    public void UpdateAssignment(IReadOnlyCollection<TopicPartition> partitions)
    {
        _assignedPartitionCount = partitions.Count;
        foreach (var partition in _lags.Keys.Except(partitions))
            _lags.TryRemove(partition, out _);
    }

    public void RecordPollStart()
    {
        _betweenPollsMs.Add(time.GetElapsedTime(_pollStartedAt).TotalMilliseconds);
        _pollStartedAt = time.GetTimestamp();
    }

    /// <summary>
    /// Records the idle ratio: the part of the time since the previous poll returned that was spent inside this poll.
    /// </summary>
    public void RecordPollEnd()
    {
        var now = time.GetTimestamp();
        if (now > _pollEndedAt)
            _pollIdleRatio.Add((now - _pollStartedAt) / (double)(now - _pollEndedAt));
        _pollEndedAt = now;
    }

    public void AddTo(MetricList list)
    {
        list.AddSum(FetchGroup, "bytes-consumed", _bytes);
        list.AddSum(FetchGroup, "records-consumed", _records);
        list.AddCount(FetchGroup, "fetch", _fetchLatencyMs);
        list.AddAverageAndMax(FetchGroup, "fetch-latency", _fetchLatencyMs);
        list.AddAverageAndMax(FetchGroup, "fetch-throttle-time", _throttledMs);
        list.AddAverageAndMax(FetchGroup, "fetch-size", _bytes);
        list.Add(FetchGroup, "records-lag-max", _lags.IsEmpty ? double.NaN : _lags.Values.Max());
        foreach (var (topic, (bytes, records)) in _topics.OrderBy(topic => topic.Key, StringComparer.Ordinal))
        {
            var tag = KeyValuePair.Create("topic", topic);
            list.AddSum(FetchGroup, "bytes-consumed", bytes, tag);
            list.AddSum(FetchGroup, "records-consumed", records, tag);
            list.AddAverageAndMax(FetchGroup, "fetch-size", bytes, tag);
        }

        foreach (var (partition, lag) in _lags.OrderBy(lag => (lag.Key.Topic, lag.Key.Partition)))
        {
            list.Add(
                FetchGroup,
                "records-lag",
                lag,
                KeyValuePair.Create("topic", partition.Topic),
                KeyValuePair.Create("partition", partition.Partition.ToString(CultureInfo.InvariantCulture))
            );
        }

        list.Add(CoordinatorGroup, "assigned-partitions", _assignedPartitionCount);
        list.AddAverageAndMax(CoordinatorGroup, "commit-latency", _commitLatencyMs);
        list.AddCount(CoordinatorGroup, "commit", _commitLatencyMs);
        list.AddAverageAndMax(CoordinatorGroup, "rebalance-latency", _rebalanceLatencyMs);
        list.Add(CoordinatorGroup, "rebalance-latency-total", _rebalanceLatencyMs.Read().Sum);
        list.Add(CoordinatorGroup, "rebalance-total", _rebalanceLatencyMs.Read().SampleCount);
        list.AddAverageAndMax(ConsumerGroup, "time-between-poll", _betweenPollsMs);
        list.Add(ConsumerGroup, "poll-idle-ratio-avg", _pollIdleRatio.Read().Average);
        list.Add(
            ConsumerGroup,
            "last-poll-seconds-ago",
            Math.Floor(time.GetElapsedTime(Volatile.Read(ref _pollStartedAt)).TotalSeconds)
        );
    }

    private (Sensor Bytes, Sensor Records) ForTopic(string topic) =>
        _topics.GetOrAdd(topic, static (_, time) => (new(time), new(time)), time);
}
