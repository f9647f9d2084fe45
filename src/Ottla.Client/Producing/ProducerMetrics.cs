using Ottla.Client.Metrics;
using Ottla.Runtime;

namespace Ottla.Client.Producing;

/// <summary>A producer's record and batch metrics, in total and per topic.</summary>
/// <remarks>It is thread-safe. Its table is bounded by the topics that the producer writes to.</remarks>
internal sealed class ProducerMetrics(TimeProvider time)
{
    private const string Group = "producer-metrics";

    private readonly SharedTable<string, TopicMetrics> _topics = new();
    private readonly TopicMetrics _total = new(time);
    private readonly Sensor _queuedMs = new(time);
    private readonly Sensor _batchBytes = new(time);
    private readonly Sensor _recordBytes = new(time);
    private readonly Sensor _recordsPerRequest = new(time);
    private readonly Sensor _throttledMs = new(time);
    private readonly Sensor _splits = new(time);

    /// <summary>Records the batches of one Produce request.</summary>
    public void RecordSend(List<ProducerBatch> batches)
    {
        var records = 0;
        foreach (var batch in batches)
        {
            _queuedMs.Add(time.GetElapsedTime(batch.CreatedAt).TotalMilliseconds);
            _batchBytes.Add(batch.EncodedBytes);
            _recordBytes.Add(batch.LargestRecordBytes);
            foreach (var metrics in TotalAndTopicMetrics(batch))
                metrics.RecordSend(batch);
            records += batch.Records.Count;
        }

        _recordsPerRequest.Add(records);
    }

    public void RecordThrottleTime(int ms) => _throttledMs.Add(ms);

    public void RecordRetry(ProducerBatch batch)
    {
        foreach (var metrics in TotalAndTopicMetrics(batch))
            metrics.Retries.Add(batch.Records.Count);
    }

    public void RecordError(ProducerBatch batch)
    {
        foreach (var metrics in TotalAndTopicMetrics(batch))
            metrics.Errors.Add(batch.Records.Count);
    }

    public void RecordBatchSplit() => _splits.Add(1);

    public void AddTo(MetricList list)
    {
        _total.AddTo(list, Group);
        list.Add(Group, "compression-rate-avg", _total.Compression.Read().Average);
        list.AddAverageAndMax(Group, "record-queue-time", _queuedMs);
        list.AddAverageAndMax(Group, "batch-size", _batchBytes);
        list.AddAverageAndMax(Group, "record-size", _recordBytes);
        list.AddAverageAndMax(Group, "produce-throttle-time", _throttledMs);
        list.AddCount(Group, "batch-split", _splits);
        list.Add(Group, "records-per-request-avg", _recordsPerRequest.Read().Average);
        foreach (var (topic, metrics) in _topics.OrderBy(topic => topic.Key, StringComparer.Ordinal))
        {
            var tag = KeyValuePair.Create("topic", topic);
            metrics.AddTo(list, "producer-topic-metrics", tag);
            list.AddSum("producer-topic-metrics", "byte", metrics.Bytes, tag);
            list.Add("producer-topic-metrics", "compression-rate", metrics.Compression.Read().Average, tag);
        }
    }

    private TopicMetrics[] TotalAndTopicMetrics(ProducerBatch batch) =>
        [_total, _topics.GetOrAdd(batch.Partition.Topic, static (_, time) => new TopicMetrics(time), time)];

    private sealed class TopicMetrics(TimeProvider time)
    {
        public Sensor Bytes { get; } = new(time);

        public Sensor Records { get; } = new(time);

        public Sensor Retries { get; } = new(time);

        public Sensor Errors { get; } = new(time);

        /// <summary>The compressed size divided by the uncompressed size.</summary>
        public Sensor Compression { get; } = new(time);

        public void RecordSend(ProducerBatch batch)
        {
            Bytes.Add(batch.EncodedBytes);
            Records.Add(batch.Records.Count);
            Compression.Add(batch.CompressionRate);
        }

        public void AddTo(MetricList list, string group, params KeyValuePair<string, string>[] tags)
        {
            list.AddSum(group, "record-send", Records, tags);
            list.AddSum(group, "record-retry", Retries, tags);
            list.AddSum(group, "record-error", Errors, tags);
        }
    }
}
