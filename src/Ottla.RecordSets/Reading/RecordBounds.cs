using Ottla.Client.Consuming;

namespace Ottla.RecordSets.Reading;

/// <summary>Limits a set of records by partition, offset and timestamp. Ends are exclusive; null is no limit.</summary>
public sealed record RecordBounds
{
    public IReadOnlySet<int>? Partitions { get; init; }

    public long? FromOffset { get; init; }

    public long? UntilOffset { get; init; }

    public long? FromMs { get; init; }

    public long? UntilMs { get; init; }

    public bool HasPartition(int partition) => Partitions?.Contains(partition) ?? true;

    public bool Contains(ConsumedRecord record)
    {
        var isOutsideOffsets = record.Offset.Value < FromOffset || record.Offset.Value >= UntilOffset;
        var isOutsideTimes = record.TimestampMs < FromMs || record.TimestampMs >= UntilMs;
        return !isOutsideOffsets && !isOutsideTimes && HasPartition(record.Partition);
    }
}
