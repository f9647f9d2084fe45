namespace Ottla.Balancing.Planning;

/// <summary>
/// The stage of rebalance planning that evens out the number of replicas per node (a broker or a log directory). The
/// base class chooses the source and target node of each move, and this class chooses the replica. It prefers a replica
/// whose move also evens out the nodes' bytes and the replicas of its topic, which saves later moves.
/// </summary>
internal sealed class ReplicaBalancer(Assignment assignment)
    : CountBalancer(assignment.OpenNodes, assignment.ReplicaCounts, assignment.BytesByNode)
{
    private const int LargePlanPartitions = 10_000;

    /// <summary>
    /// Candidates compared for one move. Comparing all would make planning quadratic, and in a large plan later moves
    /// make up for a poor choice.
    /// </summary>
    private readonly int _candidatesMax = assignment.Partitions.Length < LargePlanPartitions ? 16 : 8;

    /// <summary>Where the next search starts in the scattered order of candidates.</summary>
    private long _cursor;

    protected override int FindMovablePartition(int from, int to)
    {
        if (!assignment.MayMoveAny(from, to))
            return NoPartition;
        // Prefer a replica that this plan moves anyway, because redirecting it adds no move.
        var redirected = Best(assignment.PartitionsMovedTo(from), from, to);
        return redirected != NoPartition ? redirected : Best(assignment.PartitionsOn(from), from, to);
    }

    protected override void Move(int partition, int from, int to) => assignment.Move(partition, from, to);

    /// <summary>
    /// Samples the movable partitions and returns the one with the lowest cost, or NoPartition. The cost rises with the
    /// distance from the ideal size, and with the number of replicas of the same topic that the target has compared to
    /// the source.
    /// </summary>
    private int Best(List<int> partitions, int from, int to)
    {
        // If every move between the two nodes had this size, their bytes would become equal at the same time as their
        // replica counts.
        var idealBytes =
            (double)(assignment.BytesByNode[from] - assignment.BytesByNode[to])
            / Math.Max(1, assignment.ReplicaCounts[from] - assignment.ReplicaCounts[to]);
        var (best, bestCost, candidates) = (NoPartition, double.MaxValue, 0);
        // Each search samples other candidates.
        _cursor += _candidatesMax;
        foreach (var at in new ScatteredRange(partitions.Count, _cursor))
        {
            var partition = partitions[at];
            if (!assignment.CanMove(partition, from, to))
                continue;
            var sizeCost =
                Math.Abs(assignment.SizeOf(partition) - idealBytes) / Math.Max(1, assignment.MeanReplicaBytes);
            var cost =
                sizeCost
                + assignment.ReplicasOfSameTopicOn(partition, to)
                - assignment.ReplicasOfSameTopicOn(partition, from);
            if (cost < bestCost)
                (best, bestCost) = (partition, cost);
            if (++candidates == _candidatesMax)
                break;
        }

        return best;
    }
}
