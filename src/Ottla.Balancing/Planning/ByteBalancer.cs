namespace Ottla.Balancing.Planning;

/// <summary>
/// The stage of rebalance planning that evens out the bytes per node (broker or log directory) without making the
/// replica counts less even. Nodes and partitions are array indexes.
/// </summary>
/// <remarks>
/// <para>
/// Each step takes a heavy and a light node, and either swaps a large replica for a small one, or moves a replica if
/// the light node has fewer replicas. For example, nodes with 100 GB and 60 GB have a gap of 40 GB. Swapping a 25 GB
/// replica for a 5 GB replica brings each node 20 GB closer to their mean, which is the step's gain, and closes the
/// gap.
/// </para>
/// <para>
/// Every step lowers the sum of the nodes' squared sizes, so the run terminates. It stops only after a whole round
/// without a step, so a second run changes nothing.
/// </para>
/// </remarks>
/// <param name="tolerance">The gap that needs no step, as a fraction of the heavy node's bytes.</param>
internal sealed class ByteBalancer(Assignment assignment, double tolerance)
{
    /// <summary>
    /// A step must shift at least this much. Without a minimum, a nearly empty cluster would be reshuffled for a few
    /// kilobytes.
    /// </summary>
    public const long GainBytesMin = 1 << 20;

    private const int NoPartition = -1;

    /// <summary>
    /// The effective minimum gain. A step that shifts less than a tenth of an average replica is not worth two copies
    /// either.
    /// </summary>
    private readonly long _gainMin = Math.Max(GainBytesMin, assignment.MeanReplicaBytes / 10);

    /// <param name="Large">Goes from the heavy node to the light one.</param>
    /// <param name="Small">Goes the other way; <see cref="NoPartition"/> if nothing does.</param>
    /// <param name="Gain">Half of the amount by which the gap between the two nodes shrinks.</param>
    private readonly record struct Step(int Large, int Small, long Gain);

    public void Run()
    {
        int[] nodesByBytes = [.. assignment.OpenNodes];
        for (var hasMoved = true; hasMoved; )
        {
            hasMoved = false;
            // The pairs [heavy, light] that had no step. They are skipped for the rest of the round, and tried again in
            // the next, because other steps change the nodes.
            var hasNoUsefulStep = new bool[assignment.Nodes.Length, assignment.Nodes.Length];
            while (TryTakeStep(nodesByBytes, hasNoUsefulStep))
                hasMoved = true;
        }
    }

    /// <summary>
    /// Applies one step between the heaviest and the lightest nodes that allow one. Returns false if no pair does.
    /// </summary>
    private bool TryTakeStep(int[] nodesByBytes, bool[,] hasNoUsefulStep)
    {
        var bytes = assignment.BytesByNode;
        Array.Sort(nodesByBytes, (a, b) => (bytes[a], a).CompareTo((bytes[b], b)));
        for (var at = nodesByBytes.Length - 1; at > 0; at--)
        {
            var heavy = nodesByBytes[at];
            foreach (var light in nodesByBytes)
            {
                // A step gains at most half of the gap, so a gap below twice the minimum gain allows no useful step.
                var toleratedGap = Math.Max(2 * _gainMin, tolerance * bytes[heavy]);
                if (bytes[heavy] - bytes[light] <= toleratedGap)
                    break;
                if (hasNoUsefulStep[heavy, light] || !assignment.MayMoveAny(heavy, light))
                    continue;
                var step = FindCheapestStep(heavy, light);
                if (step.Gain < _gainMin)
                {
                    hasNoUsefulStep[heavy, light] = true;
                    continue;
                }

                assignment.Move(step.Large, heavy, light);
                if (step.Small != NoPartition)
                    assignment.Move(step.Small, light, heavy);
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// The step that adds the fewest moves to the plan, among those with at least half of the best gain.
    /// </summary>
    private Step FindCheapestStep(int heavy, int light)
    {
        var onHeavyNode = assignment.PartitionsOn(heavy);
        var movedToHeavyNode = assignment.PartitionsMovedTo(heavy);
        if (!onHeavyNode.Exists(partition => assignment.CanMove(partition, heavy, light)))
            return default;
        var mayMoveWithoutSwap = assignment.ReplicaCounts[heavy] > assignment.ReplicaCounts[light];
        // These two steps consider all replicas, so they have the best possible gains. A default step has no gain and
        // is never chosen.
        var bestMove = mayMoveWithoutSwap ? BestMove(onHeavyNode, heavy, light) : default;
        var bestSwap = BestSwap(onHeavyNode, assignment.PartitionsOn(light), heavy, light);

        // The candidates are in ascending order of the copies that they add to the plan. If the plan already moves a
        // replica to a node, sending it elsewhere adds no copy.
        ReadOnlySpan<Step> steps =
        [
            mayMoveWithoutSwap ? BestMove(movedToHeavyNode, heavy, light) : default,
            BestSwap(movedToHeavyNode, assignment.PartitionsMovedTo(light), heavy, light),
            bestMove,
            BestSwap(onHeavyNode, assignment.PartitionsMovedTo(light), heavy, light),
            BestSwap(movedToHeavyNode, assignment.PartitionsOn(light), heavy, light),
            bestSwap,
        ];

        var bestGain = Math.Max(bestMove.Gain, bestSwap.Gain);
        var requiredGain = Math.Max(_gainMin, bestGain / 2);
        foreach (var step in steps)
        {
            if (step.Gain >= requiredGain)
                return step;
        }

        return default;
    }

    private Step BestMove(List<int> partitions, int heavy, int light)
    {
        var gap = assignment.BytesByNode[heavy] - assignment.BytesByNode[light];
        var large = FindNearestInSize(partitions, gap / 2, heavy, light);
        return large == NoPartition ? default : new(large, NoPartition, Gain(Size(large), gap));
    }

    /// <summary>
    /// Finds a replica on the heavy node and a smaller one on the light node whose sizes differ by about half of the
    /// gap.
    /// </summary>
    private Step BestSwap(List<int> onHeavyNode, List<int> onLightNode, int heavy, int light)
    {
        var gap = assignment.BytesByNode[heavy] - assignment.BytesByNode[light];
        var smallest = FindNearestInSize(onLightNode, bytes: 0, from: light, to: heavy);
        if (smallest == NoPartition)
            return default;

        // Swapping the smallest replica of the light node for one that is larger by half of the gap would close
        // the gap with the least copying. The search starts at that size, and goes first down and then up.
        var start = IndexOfFirstAtLeast(onHeavyNode, Size(smallest) + (gap / 2));
        Step best = default;

        // Try the smaller replicas for as long as one could beat the best gain.
        for (var at = start - 1; at >= 0 && Size(onHeavyNode[at]) - Size(smallest) > best.Gain; at--)
            Consider(onHeavyNode[at]);

        // Larger replicas cost more copying, so try them only until the gain reaches 80% of the ideal, which is half of
        // the gap.
        var goodEnoughGain = Math.Max(_gainMin, gap * 2 / 5);
        for (var at = start; at < onHeavyNode.Count && best.Gain < goodEnoughGain; at++)
            Consider(onHeavyNode[at]);
        return best;

        void Consider(int large)
        {
            if (!assignment.CanMove(large, heavy, light))
                return;
            // This search always finds a partition, because at least `smallest` can move.
            var small = FindNearestInSize(onLightNode, Size(large) - (gap / 2), light, heavy);
            var gain = Gain(Size(large) - Size(small), gap);
            if (gain > best.Gain)
                best = new(large, small, gain);
        }
    }

    /// <summary>Shifting half of the gap is ideal. Anything beyond that opens the gap in the other direction.</summary>
    private static long Gain(long shifted, long gap) => Math.Min(shifted, gap - shifted);

    /// <summary>The movable partition whose size is closest to the given one.</summary>
    private int FindNearestInSize(List<int> partitions, long bytes, int from, int to)
    {
        // Walk outwards from that size in both directions, always taking the closer neighbor.
        var above = IndexOfFirstAtLeast(partitions, bytes);
        for (var below = above - 1; below >= 0 || above < partitions.Count; )
        {
            var isSmallerNeighborCloser =
                above == partitions.Count
                || (below >= 0 && bytes - Size(partitions[below]) <= Size(partitions[above]) - bytes);
            var partition = partitions[isSmallerNeighborCloser ? below : above];
            if (assignment.CanMove(partition, from, to))
                return partition;

            if (isSmallerNeighborCloser)
                below--;
            else
                above++;
        }

        return NoPartition;
    }

    /// <summary>A binary search. All lists of partitions are sorted by size, smallest first.</summary>
    private int IndexOfFirstAtLeast(List<int> partitions, long bytes)
    {
        var (low, high) = (0, partitions.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Size(partitions[middle]) < bytes)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    private long Size(int partition) => assignment.SizeOf(partition);
}
