namespace Ottla.Balancing.Planning;

/// <summary>
/// The rebalance planner's algorithm for evening out a count per node. A node is the index of a broker or a log
/// directory, and the open nodes are those that are not being emptied. Subclasses define the unit that is counted and
/// moved: a replica or a preferred leadership.
/// </summary>
/// <remarks>
/// A step moves one unit from a node to a node that has at least two fewer, starting with the fullest and the emptiest.
/// If no direct step is possible, a breadth-first search looks for a chain through other nodes. For example, with the
/// counts A=5, B=4 and C=3, if nothing can move from A to C, then A gives a unit to B and B gives another to C.
/// Every step lowers the sum of the squared counts, so the run terminates. It stops only when no assignment is more
/// even, so a second run changes nothing.
/// </remarks>
/// <param name="counts">By node. <see cref="Move"/> keeps them current.</param>
/// <param name="weights">By node. Among equal counts, the heavier node gives first and receives last.</param>
internal abstract class CountBalancer(int[] openNodes, int[] counts, long[] weights)
{
    protected const int NoPartition = -1;

    private const int NoNode = -1;

    /// <summary>
    /// The smallest difference between two counts that a move reduces. With a difference of 1, the nodes would only
    /// swap counts.
    /// </summary>
    private const int UnevenGapMin = 2;

    private readonly int[] _nodesByCount = [.. openNodes];

    public void Run()
    {
        do
        {
            MoveDirectly();
        } while (TryMoveAlongChain());
    }

    /// <summary>
    /// A partition whose unit can go from one node to the other, or <see cref="NoPartition"/> if there is no such
    /// partition.
    /// </summary>
    protected abstract int FindMovablePartition(int from, int to);

    protected abstract void Move(int partition, int from, int to);

    private void MoveDirectly()
    {
        // A failed search reads all of a node's partitions, so it is not repeated. The chain search finds whatever
        // later steps made possible.
        var hasSearchFailed = new bool[counts.Length, counts.Length];
        var hasNothingToGive = new bool[counts.Length];
        while (true)
        {
            SortNodesByCount();
            var fullestIndex = Array.FindLastIndex(_nodesByCount, node => !hasNothingToGive[node]);
            if (fullestIndex < 0)
                return;
            var from = _nodesByCount[fullestIndex];
            hasNothingToGive[from] = !TryMoveDirectlyFrom(from, hasSearchFailed);
        }
    }

    private bool TryMoveDirectlyFrom(int from, bool[,] hasSearchFailed)
    {
        foreach (var to in _nodesByCount)
        {
            if (counts[from] - counts[to] < UnevenGapMin)
                break;
            if (hasSearchFailed[from, to])
                continue;
            var partition = FindMovablePartition(from, to);
            if (partition == NoPartition)
            {
                hasSearchFailed[from, to] = true;
                continue;
            }

            Move(partition, from, to);
            return true;
        }

        return false;
    }

    private bool TryMoveAlongChain()
    {
        SortNodesByCount();
        // By node: the link through which the search reached it. Null if it is unvisited, and ChainLink.Start for a
        // source.
        var reachedBy = new ChainLink?[counts.Length];
        var queue = new Queue<int>();
        // The searches from all sources share their visited nodes. Sources are tried fullest first, so if a node led to
        // no target for one source, it cannot lead to a target for a later source either.
        for (var at = _nodesByCount.Length - 1; at > 0; at--)
        {
            var source = _nodesByCount[at];
            var emptiest = _nodesByCount[0];
            if (counts[source] - counts[emptiest] < UnevenGapMin)
                break;
            if (reachedBy[source] is not null)
                continue;
            if (TryMoveAlongChainFrom(source, reachedBy, queue))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Searches breadth-first for a node with at least two units fewer than the source, and moves one there.
    /// </summary>
    private bool TryMoveAlongChainFrom(int source, ChainLink?[] reachedBy, Queue<int> queue)
    {
        reachedBy[source] = ChainLink.Start;
        queue.Enqueue(source);
        while (queue.TryDequeue(out var from))
        {
            foreach (var to in _nodesByCount)
            {
                if (reachedBy[to] is not null)
                    continue;
                var partition = FindMovablePartition(from, to);
                if (partition == NoPartition)
                    continue;
                reachedBy[to] = new ChainLink(from, partition);
                queue.Enqueue(to);
                if (counts[source] - counts[to] < UnevenGapMin)
                    continue;
                ApplyChain(to, reachedBy);
                return true;
            }
        }

        return false;
    }

    private void ApplyChain(int last, ChainLink?[] reachedBy)
    {
        // Apply the chain backwards, from its last node to the source.
        var node = last;
        while (reachedBy[node] is { } link && link != ChainLink.Start)
        {
            Move(link.Partition, link.From, node);
            node = link.From;
        }
    }

    /// <summary>One link of a chain: the node that gives up a unit, and the unit's partition.</summary>
    private readonly record struct ChainLink(int From, int Partition)
    {
        public static ChainLink Start => new(NoNode, NoPartition);
    }

    /// <summary>
    /// Sorts the nodes, emptiest first. Insertion sort suits this, because a step changes the counts of only two nodes.
    /// </summary>
    private void SortNodesByCount()
    {
        for (var next = 1; next < _nodesByCount.Length; next++)
        {
            var (node, at) = (_nodesByCount[next], next);
            for (; at > 0 && SortsBefore(node, _nodesByCount[at - 1]); at--)
                _nodesByCount[at] = _nodesByCount[at - 1];
            _nodesByCount[at] = node;
        }
    }

    private bool SortsBefore(int node, int other) =>
        counts[node] != counts[other] ? counts[node] < counts[other] : weights[node] < weights[other];
}
