using Ottla.Balancing.Model;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Planning;

/// <summary>
/// Plans the moves between the log directories of one broker, as the last stage of a rebalance plan. It reuses the
/// algorithms that balance brokers: each directory is treated as a node, and each partition as having one replica. A
/// draining node is one that must give up all its replicas.
/// </summary>
internal static class DiskPlanner
{
    /// <summary>Chooses a log directory for each new replica of a broker, and evens out the directories.</summary>
    /// <param name="brokers">The assignment after the moves between brokers.</param>
    /// <param name="node">The broker's index in the layout.</param>
    /// <returns>Each move with its partition's position in the layout.</returns>
    public static IEnumerable<(int Index, DiskMove Move)> Plan(
        ClusterLayout cluster,
        Assignment brokers,
        int node,
        double byteTolerance
    )
    {
        var broker = cluster.Brokers[node];
        var disks = broker.Disks;
        if (disks.Count < 2 || disks.All(disk => disk.IsDraining))
            yield break;

        // The replicas that the plan adds to this broker have no directory yet. They start on an imaginary draining
        // node, so they fill the emptier directories before any existing replica moves.
        var incomingNodeIndex = disks.Count;
        var items = ReplicasWithTheirDisks(cluster, brokers, node, incomingNodeIndex);

        var incomingNode = new Node(Rack: 0, AcceptsReplicas: false);
        var assignment = new Assignment(
            [.. disks.Select(disk => new Node(Rack: 0, AcceptsReplicas: !disk.IsDraining)), incomingNode],
            items
        );
        new RequiredMoves(assignment).Apply();
        new ReplicaBalancer(assignment).Run();
        new ByteBalancer(assignment, byteTolerance).Run();
        foreach (var (partition, item) in assignment.Partitions.Index())
        {
            var (from, to) = (item.OriginalNodes[0], assignment.ReplicasOf(partition)[0]);
            if (from != to)
                yield return (
                    item.LayoutIndex,
                    new DiskMove(broker.Id, from == incomingNodeIndex ? null : disks[from].Path, disks[to].Path)
                );
        }
    }

    /// <summary>
    /// Describes each replica of the broker as a partition whose only node is the replica's current log directory.
    /// </summary>
    private static List<PlannerPartition> ReplicasWithTheirDisks(
        ClusterLayout cluster,
        Assignment brokers,
        int node,
        int incomingNodeIndex
    )
    {
        var disks = cluster.Brokers[node].Disks;
        var diskByPartition = new Dictionary<TopicPartition, int[]>(brokers.ReplicaCounts[node]);
        for (var disk = 0; disk < disks.Count; disk++)
        {
            // All partitions of a directory share this array, which the planner never changes.
            int[] onlyThisDisk = [disk];
            foreach (var partition in disks[disk].Replicas)
                diskByPartition[partition] = onlyThisDisk;
        }

        var items = new List<PlannerPartition>(brokers.ReplicaCounts[node]);
        foreach (var partition in brokers.PartitionsOn(node))
        {
            var item = brokers.Partitions[partition];
            var isNewOnBroker = !item.OriginalNodes.Contains(node);
            if (isNewOnBroker)
                items.Add(item with { OriginalNodes = [incomingNodeIndex] });
            else if (diskByPartition.TryGetValue(cluster.Partitions[item.LayoutIndex].Partition, out var currentDisk))
                items.Add(item with { OriginalNodes = currentDisk });
        }

        return items;
    }
}
