using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.RecordSets.Erasing;

/// <summary>A partition that holds a key with these bytes.</summary>
/// <param name="Headers">The header with the key's schema ID, if it has one, which readers of a tombstone need.</param>
public sealed record KeyLocation(ExactKey Key, TopicPartition Partition, byte[] StoredKey, RecordHeader[] Headers)
{
    /// <summary>The records that are not tombstones, including those of aborted and open transactions.</summary>
    public long Values { get; internal set; }

    /// <summary>The tombstone names its partition, because the key may have been placed by any partitioner.</summary>
    public ProducerRecord ToTombstone() =>
        new(Partition.Topic)
        {
            Partition = Partition.Partition,
            Key = StoredKey,
            Headers = Headers,
        };
}
