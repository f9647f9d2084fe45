using System.Runtime.InteropServices;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Directories;

/// <summary>.NET's own hashes of strings are others in each process, and so would be the order of whatever is done to all logs, such as checkpoints.</summary>
internal sealed class StablePartitionHash : IEqualityComparer<TopicPartition>
{
    public bool Equals(TopicPartition one, TopicPartition other) => one == other;

    public int GetHashCode(TopicPartition partition) => (int)Crc32C.Compute(MemoryMarshal.AsBytes(partition.Topic.AsSpan())) + partition.Partition;
}
