using System.Globalization;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Passes the records of retry topics to their handler once their delay has expired.</summary>
/// <remarks>
/// A partition is paused until its first record is due, so a long delay holds up neither other topics nor a rebalance.
/// </remarks>
internal sealed class RetryTopicReader<TKey, TValue>(
    IKafkaConsumer<TKey, TValue> consumer,
    HostedHandler<TKey, TValue> handler,
    TimeProvider time
)
{
    /// <summary>
    /// The offset for which each partition was last paused. When that record is read again, it is processed whatever
    /// its timestamp is, so that a timestamp in the future cannot block the partition.
    /// </summary>
    private readonly Dictionary<KafkaPartition, long> _delayedOffsets = [];

    public async Task Run(RecordProcessor<TKey, TValue> processor, CancellationToken stopping)
    {
        var delays = handler.Options.RetryTopics.ToDictionary(retry => retry.Topic, retry => retry.Delay);
        await foreach (var record in consumer.ConsumeAsync(delays.Keys, stopping).ConfigureAwait(false))
        {
            // Groups can share a retry topic. Each handles only the records that failed in that group.
            if (record.Headers[DeadLetterHeaders.Group] is { } group && group != handler.GroupId)
                continue;
            var partition = record.TopicPartition;
            var age = time.GetUtcNow() - WrittenAt(record);
            var wait = delays[record.Topic] - (age > TimeSpan.Zero ? age : TimeSpan.Zero);
            var hasWaitedAlready = _delayedOffsets.GetValueOrDefault(partition, -1) == record.Offset;
            var isDue = wait <= TimeSpan.Zero || hasWaitedAlready;
            if (isDue)
            {
                await processor.Process(record).ConfigureAwait(false);
                continue;
            }

            var due = Task.Delay(wait, time, stopping);
            _delayedOffsets[partition] = record.Offset;
            consumer.Pause(partition);
            consumer.Seek(partition, record.Offset);
            _ = ResumeAfter(due, partition);
        }
    }

    private static DateTimeOffset WrittenAt(KafkaRecord<TKey, TValue> record) =>
        long.TryParse(
            record.Headers[DeadLetterHeaders.RetryTimestamp],
            CultureInfo.InvariantCulture,
            out var timestampMs
        )
            ? RecordTime.From(timestampMs)
            : record.Timestamp;

    private async Task ResumeAfter(Task due, KafkaPartition partition)
    {
        try
        {
            await due.ConfigureAwait(false);
            consumer.Resume(partition);
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            // The record was not committed, so the next member waits for the rest of its delay.
        }
    }
}
