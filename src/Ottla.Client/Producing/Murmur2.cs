using Ottla.Protocol.Placement;

namespace Ottla.Client.Producing;

/// <summary>The hash by which Kafka's clients find the partition of a key.</summary>
public static class Murmur2
{
    /// <summary>Without its sign, and divided by the number of partitions, it leaves the partition.</summary>
    public static uint Hash(ReadOnlySpan<byte> key) => PartitionHash.Murmur2(key);
}
