using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Consuming;

/// <summary>Keeps records that a tool did not write out from being committed.</summary>
internal static class ConsumerRewind
{
    /// <summary>
    /// Moves the position of each partition back to the first of these records, which come from the last poll.
    /// </summary>
    public static void Rewind(this Consumer consumer, IEnumerable<ConsumedRecord> records)
    {
        foreach (var partition in records.GroupBy(record => new TopicPartition(record.Topic, record.Partition)))
            consumer.Seek(partition.Key, StartAt.At(partition.First().Offset));
    }
}
