using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Model;

/// <summary>The planner's input. Every broker that holds a replica must be listed.</summary>
public sealed record ClusterLayout(IReadOnlyList<BrokerLayout> Brokers, IReadOnlyList<PartitionLayout> Partitions);

/// <param name="IsDraining">It receives no replicas and gives up those that it has.</param>
public sealed record BrokerLayout(int Id, string? Rack = null, bool IsDraining = false)
{
    /// <summary>Its online log directories; empty if they are unknown.</summary>
    public IReadOnlyList<DiskLayout> Disks { get; init; } = [];
}

/// <summary>A log directory.</summary>
/// <param name="IsDraining">It receives no replicas and gives up those that it has.</param>
public sealed record DiskLayout(string Path, bool IsDraining, IReadOnlyList<TopicPartition> Replicas);

/// <param name="Replicas">Broker IDs, the preferred leader first.</param>
/// <param name="Bytes">The size of one replica; 0 if it is unknown.</param>
public readonly record struct PartitionLayout(TopicPartition Partition, IReadOnlyList<int> Replicas, long Bytes = 0);
