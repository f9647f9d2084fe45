using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// A record that waits for a parallel handler or runs in one. <see cref="KeyOrderedScheduler"/> owns it.
/// </summary>
internal sealed class ParallelJob(ConsumedRecord record, long sequence, PartitionWindow window, Func<Task> run)
{
    public ConsumedRecord Record => record;

    /// <summary>
    /// The record's partition and key. Records that share both run one after another. Null for a record without a key,
    /// which waits for no other record.
    /// </summary>
    public PartitionAndKey? OrderingKey => record.Key is { } key ? new PartitionAndKey(window.Partition, key) : null;

    /// <summary>The order of arrival among the records of all partitions.</summary>
    public long Sequence => sequence;

    /// <summary>The order of arrival in the partition. Unlike offsets, indexes have no gaps.</summary>
    public required long Index { get; init; }

    /// <summary>Tracks the unfinished records of this record's partition.</summary>
    public PartitionWindow Window => window;

    /// <summary>The job's node in the window's list of unfinished records, for removal in constant time.</summary>
    public LinkedListNode<ParallelJob>? Node { get; set; }

    /// <summary>The next record with the same partition and key, which waits for this record.</summary>
    public ParallelJob? NextWithSameKey { get; set; }

    /// <summary>The record stays unfinished although its handler returns.</summary>
    public bool IsAbandoned { get; set; }

    public Task Run() => run();
}

/// <summary>Identifies the records that must run one after another.</summary>
internal readonly record struct PartitionAndKey(TopicPartition Partition, ReadOnlyMemory<byte> Key)
{
    public bool Equals(PartitionAndKey other) => Partition == other.Partition && Key.Span.SequenceEqual(other.Key.Span);

    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.Add(Partition.Partition);
        hash.AddBytes(Key.Span);
        return hash.ToHashCode();
    }
}
