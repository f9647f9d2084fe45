using Ottla.Protocol.Primitives;

namespace Ottla.RecordSets.Reading;

/// <summary>Offsets of one partition. The end is exclusive.</summary>
public readonly record struct OffsetRange(TopicPartition Partition, Offset From, Offset To)
{
    public long Length => Math.Max(0, To.Value - From.Value);
}
