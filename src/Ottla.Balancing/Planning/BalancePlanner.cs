using Ottla.Balancing.Model;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Planning;

/// <summary>Plans the moves that even out a cluster. A pure function of its input, used by `ottla rebalance`, the controller and the console.</summary>
/// <remarks>
/// The goals, in order of priority: empty the draining brokers, spread each partition over the racks, even out replica counts, bytes, leaders, and each broker's
/// log directories. No step undoes an earlier goal. A partition keeps its replication factor and never ends up in fewer racks. Planning again after all moves
/// returns no moves.
/// </remarks>
public static class BalancePlanner
{
    /// <summary>Brokers whose bytes differ by at most this fraction are even. Sizes change all the time, so an exact match would not last.</summary>
    public const double DefaultByteTolerance = 0.1;

    public static BalancePlan Plan(ClusterLayout cluster, double byteTolerance = DefaultByteTolerance)
    {
        var assignment = Number(cluster);
        var blocked = new RequiredMoves(assignment).Apply();
        new ReplicaBalancer(assignment).Run();
        new ByteBalancer(assignment, byteTolerance).Run();
        int[][] targets = [.. assignment.Items.Select((item, partition) => KeepPositions(item.Nodes, assignment.ReplicasOf(partition)))];
        new LeaderBalancer(assignment, targets).Run();

        var before = Loads(assignment, partition => assignment.Items[partition].Nodes);
        var after = Loads(assignment, partition => targets[partition]);
        return new BalancePlan(
            Moves(cluster, assignment, targets, byteTolerance),
            [.. blocked.Select(found => (assignment.Items[found.Partition].Index, found.Reason)).Order()
                .Select(found => new BlockedPartition(cluster.Partitions[found.Index].Partition, found.Reason))],
            [.. cluster.Brokers.Select((broker, node) => new BrokerLoad(broker, before[node], after[node]))]);
    }

    private static Assignment Number(ClusterLayout cluster)
    {
        var racks = new Numbering();
        var nodes = cluster.Brokers.Index().ToDictionary(broker => broker.Item.Id, broker => broker.Index);
        // As in Kafka's placement, the brokers without a rack form one rack.
        return new Assignment(
            [.. cluster.Brokers.Select(broker =>
                new Node(broker is { Rack: null, IsDraining: true } ? Node.UnknownRack : racks.Of(broker.Rack ?? ""), !broker.IsDraining))],
            cluster.Partitions.Select((partition, index) =>
                new Item(index, partition.Partition.Topic, partition.Bytes, [.. partition.Replicas.Select(id => nodes[id])])));
    }

    /// <summary>Replicas that stay keep their position in the list, even if a step moved them away and a later one back.</summary>
    private static int[] KeepPositions(int[] before, ReadOnlySpan<int> after)
    {
        var (result, next) = ((int[])before.Clone(), 0);
        for (var slot = 0; slot < result.Length; slot++)
        {
            if (after.Contains(before[slot])) continue;
            while (before.Contains(after[next])) next++;
            result[slot] = after[next++];
        }

        return result;
    }

    private static List<PartitionMove> Moves(ClusterLayout cluster, Assignment assignment, int[][] targets, double byteTolerance)
    {
        var disks = cluster.Brokers.Index().Where(broker => !broker.Item.IsDraining)
            .SelectMany(broker => DiskPlanner.Plan(cluster, assignment, broker.Index, byteTolerance))
            .ToLookup(disk => disk.Index, disk => disk.Move);
        var moves = new PartitionMove?[targets.Length];
        foreach (var (partition, item) in assignment.Items.Index())
        {
            var target = targets[partition];
            if (target.AsSpan().SequenceEqual(item.Nodes) && !disks.Contains(item.Index)) continue;
            Invariant.That(target.Distinct().Count() == item.Nodes.Length);
            Invariant.That(assignment.RackSpread(target) >= assignment.RackSpread(item.Nodes));
            var layout = cluster.Partitions[item.Index];
            moves[item.Index] = new PartitionMove(layout.Partition, layout.Replicas, Array.ConvertAll(target, node => cluster.Brokers[node].Id), layout.Bytes)
            {
                Disks = [.. disks[item.Index]],
            };
        }

        return [.. moves.OfType<PartitionMove>()];
    }

    private static Load[] Loads(Assignment assignment, Func<int, int[]> replicasOf)
    {
        var loads = new Load[assignment.Nodes.Length];
        for (var partition = 0; partition < assignment.Items.Length; partition++)
        {
            var replicas = replicasOf(partition);
            foreach (var node in replicas)
            {
                var (count, leaders, bytes) = loads[node];
                loads[node] = new Load(count + 1, leaders + (node == replicas[0] ? 1 : 0), bytes + assignment.Items[partition].Bytes);
            }
        }

        return loads;
    }
}
