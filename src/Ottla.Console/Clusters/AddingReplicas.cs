using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Clusters;

/// <summary>The replicas that reassignments are adding. They are outside the ISR, but no copy is missing.</summary>
internal sealed class AddingReplicas(IEnumerable<KeyValuePair<TopicPartition, Reassignment>> reassignments)
{
    private readonly HashSet<PlacedReplica> _replicas =
    [
        .. reassignments.SelectMany(move => move.Value.Adding, (move, broker) => new PlacedReplica(move.Key, broker)),
    ];

    /// <summary>Returns the brokers whose replicas are outside the ISR, and are not being added.</summary>
    public IEnumerable<int> BrokersOutOfSync(string topic, PartitionMetadata partition)
    {
        if (partition.InSyncReplicas.Count == partition.Replicas.Count)
            return [];

        var name = new TopicPartition(topic, partition.Index);
        return partition
            .Replicas.Except(partition.InSyncReplicas)
            .Where(broker => !_replicas.Contains(new PlacedReplica(name, broker)));
    }
}
