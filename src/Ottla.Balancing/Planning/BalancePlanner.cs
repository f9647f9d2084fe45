using Ottla.Balancing.Model;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Planning;

/// <summary>
/// Plans the moves that even out a cluster. A pure function of its input, used by `ottla rebalance`, the controller and
/// the console.
/// </summary>
/// <remarks>
/// <para>
/// The goals, in order of priority: empty the draining brokers (those marked to give up all replicas), spread each
/// partition over the racks, and even out replica counts, bytes, leaders, and each broker's log directories. No step
/// undoes an earlier goal. A partition never loses a replica and never ends up in fewer racks. Planning again after all
/// moves returns no moves.
/// </para>
/// <para>
/// For speed, the steps work on array indexes. A node is a broker's index in the layout. Partitions are renumbered by
/// size, and each remembers its index in the layout. A pinned partition is excluded from later steps.
/// </para>
/// </remarks>
public static class BalancePlanner
{
    /// <summary>
    /// Brokers whose bytes differ by at most this fraction are even. Sizes change all the time, so an exact match would
    /// not last.
    /// </summary>
    public const double DefaultByteTolerance = 0.1;

    public static BalancePlan Plan(ClusterLayout cluster, double byteTolerance = DefaultByteTolerance)
    {
        var assignment = BuildAssignment(cluster);

        // Empty the draining brokers and spread over the racks. A partition is blocked if it cannot leave a draining
        // broker without losing a replica or a rack.
        var blocked = new RequiredMoves(assignment).Apply();
        new ReplicaBalancer(assignment).Run();
        new ByteBalancer(assignment, byteTolerance).Run();
        var diskMoves = cluster
            .Brokers.Index()
            .Where(broker => !broker.Item.IsDraining)
            .SelectMany(broker => DiskPlanner.Plan(cluster, assignment, broker.Index, byteTolerance));
        var plan = BalanceLeadersAndBuildPlan(cluster, assignment, diskMoves);
        return plan with { Blocked = [.. InLayoutOrder(blocked, cluster, assignment)] };
    }

    /// <summary>
    /// Evens out only the preferred leaders, so the plan copies nothing. Partitions on a draining broker are left
    /// alone.
    /// </summary>
    public static BalancePlan PlanLeaders(ClusterLayout cluster)
    {
        // This copy of the layout leaves out the minimum replication factors, which would add replicas.
        var assignment = BuildAssignment(new ClusterLayout(cluster.Brokers, cluster.Partitions));
        foreach (var (partition, plannerPartition) in assignment.Partitions.Index())
        {
            if (!Array.TrueForAll(plannerPartition.OriginalNodes, node => assignment.Nodes[node].AcceptsReplicas))
                assignment.Pin(partition);
        }

        return BalanceLeadersAndBuildPlan(cluster, assignment, diskMoves: []);
    }

    /// <summary>Converts blocked partitions from the planner's numbering to the caller's names and order.</summary>
    private static IEnumerable<BlockedPartition> InLayoutOrder(
        List<(int Partition, BlockReason Reason)> blocked,
        ClusterLayout cluster,
        Assignment assignment
    ) =>
        blocked
            .Select(entry => (assignment.Partitions[entry.Partition].LayoutIndex, entry.Reason))
            .Order()
            .Select(entry => new BlockedPartition(cluster.Partitions[entry.LayoutIndex].Partition, entry.Reason));

    private static BalancePlan BalanceLeadersAndBuildPlan(
        ClusterLayout cluster,
        Assignment assignment,
        IEnumerable<(int Index, DiskMove Move)> diskMoves
    )
    {
        int[][] targetReplicas =
        [
            .. assignment.Partitions.Select(
                (plannerPartition, partition) =>
                    KeepReplicaOrder(plannerPartition.OriginalNodes, assignment.ReplicasOf(partition))
            ),
        ];
        new LeaderBalancer(assignment, targetReplicas).Run();
        new TopicLeaderBalancer(assignment, targetReplicas).Run();

        var before = ComputeLoads(assignment, partition => assignment.Partitions[partition].OriginalNodes);
        var after = ComputeLoads(assignment, partition => targetReplicas[partition]);
        return new BalancePlan(
            BuildMoves(cluster, assignment, targetReplicas, diskMoves.ToLookup(disk => disk.Index, disk => disk.Move)),
            Blocked: [],
            [.. cluster.Brokers.Select((broker, node) => new BrokerLoad(broker, before[node], after[node]))]
        );
    }

    private static Assignment BuildAssignment(ClusterLayout cluster)
    {
        var rackNumbers = new Numbering();
        var nodeByBrokerId = cluster.Brokers.Index().ToDictionary(broker => broker.Item.Id, broker => broker.Index);
        var nonDrainingBrokerCount = cluster.Brokers.Count(broker => !broker.IsDraining);
        // A replica that does not exist yet starts on an extra draining node, so it is placed like any other that has
        // to move.
        var placeholderNode = cluster.Brokers.Count;
        return new Assignment(
            [.. cluster.Brokers.Select(NodeOf), new Node(Node.UnknownRack, AcceptsReplicas: false)],
            cluster.Partitions.Select(ToPlannerPartition),
            areRacksComplete: cluster.MissingRackWarning() is null
        );

        // As in Kafka's placement, the brokers without a rack form one rack.
        Node NodeOf(BrokerLayout broker)
        {
            // A draining broker without a rack is the exception: it does not count towards a partition's rack spread.
            var rack = broker is { Rack: null, IsDraining: true }
                ? Node.UnknownRack
                : rackNumbers.Of(broker.Rack ?? "");
            return new Node(rack, AcceptsReplicas: !broker.IsDraining);
        }

        PlannerPartition ToPlannerPartition(PartitionLayout partition, int index)
        {
            var (topic, replicas) = (partition.Partition.Topic, partition.Replicas);
            var factorMin = Math.Min(nonDrainingBrokerCount, cluster.MinReplicationFactors.GetValueOrDefault(topic));
            var replicaNodes = new int[Math.Max(replicas.Count, factorMin)];
            for (var slot = 0; slot < replicaNodes.Length; slot++)
                replicaNodes[slot] = slot < replicas.Count ? nodeByBrokerId[replicas[slot]] : placeholderNode;
            return new PlannerPartition(index, topic, partition.Bytes, replicaNodes);
        }
    }

    /// <summary>
    /// Orders the new replicas so that those that stay keep their position in the list, even if a step moved them away
    /// and a later one back. For example, [1, 2, 3] before and [3, 4, 1] after give [1, 4, 3].
    /// </summary>
    private static int[] KeepReplicaOrder(int[] before, ReadOnlySpan<int> after)
    {
        var result = (int[])before.Clone();
        var next = 0;
        for (var slot = 0; slot < result.Length; slot++)
        {
            if (after.Contains(before[slot]))
                continue;
            // This slot's replica has left. Fill it with the next node that is new to the partition.
            while (before.Contains(after[next]))
                next++;
            result[slot] = after[next++];
        }

        return result;
    }

    private static List<PartitionMove> BuildMoves(
        ClusterLayout cluster,
        Assignment assignment,
        int[][] targetReplicas,
        ILookup<int, DiskMove> diskMoves
    )
    {
        // The array is indexed by layout index, which restores the caller's order. Unchanged partitions stay null.
        var moves = new PartitionMove?[targetReplicas.Length];
        foreach (var (partition, plannerPartition) in assignment.Partitions.Index())
        {
            var target = targetReplicas[partition];
            var layoutIndex = plannerPartition.LayoutIndex;
            var keepsReplicas = target.AsSpan().SequenceEqual(plannerPartition.OriginalNodes);
            if (keepsReplicas && !diskMoves.Contains(layoutIndex))
                continue;
            Invariant.That(assignment.CountRacks(target) >= assignment.CountRacks(plannerPartition.OriginalNodes));
            var layout = cluster.Partitions[layoutIndex];

            // A pinned partition keeps its replicas. Its target can still contain the placeholder node, which is no
            // broker.
            var brokers = assignment.IsPinned(partition)
                ? layout.Replicas
                : Array.ConvertAll(target, node => cluster.Brokers[node].Id);
            Invariant.That(brokers.Distinct().Count() == brokers.Count && brokers.Count >= layout.Replicas.Count);
            moves[layoutIndex] = new PartitionMove(layout.Partition, layout.Replicas, brokers, layout.Bytes)
            {
                Disks = [.. diskMoves[layoutIndex]],
            };
        }

        return [.. moves.OfType<PartitionMove>()];
    }

    private static Load[] ComputeLoads(Assignment assignment, Func<int, int[]> replicasOf)
    {
        var loads = new Load[assignment.Nodes.Length];
        for (var partition = 0; partition < assignment.Partitions.Length; partition++)
        {
            var replicas = replicasOf(partition);
            foreach (var node in replicas)
            {
                var (count, leaders, bytes) = loads[node];
                loads[node] = new Load(
                    count + 1,
                    leaders + (node == replicas[0] ? 1 : 0),
                    bytes + assignment.Partitions[partition].Bytes
                );
            }
        }

        return loads;
    }
}
