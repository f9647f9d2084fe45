namespace Ottla.Balancing.Planning;

/// <summary>
/// The stage of rebalance planning that evens out the number of preferred leaders per broker. It only reorders replica
/// lists, which copies no data. The base class chooses the two brokers of each step, and this class finds a partition
/// that the first leads and the second follows. Brokers and partitions are array indexes. Pinned partitions, which the
/// plan must not change, are only counted.
/// </summary>
internal sealed class LeaderBalancer : CountBalancer
{
    private readonly int[][] _replicas;
    private readonly int[] _leaderCounts;

    /// <summary>
    /// <c>_partitionsByLeaderAndFollower[a, b]</c> holds the partitions whose preferred leader is broker a and that
    /// have a follower on broker b. An entry whose leader has changed since it was pushed is dropped when it reaches
    /// the top of its stack.
    /// </summary>
    private readonly Stack<int>?[,] _partitionsByLeaderAndFollower;

    /// <param name="replicas">By partition, the leader first. They are reordered in place.</param>
    public LeaderBalancer(Assignment assignment, int[][] replicas)
        : this(assignment, replicas, new int[assignment.Nodes.Length]) { }

    private LeaderBalancer(Assignment assignment, int[][] replicas, int[] counts)
        : base(assignment.OpenNodes, counts, assignment.BytesByNode)
    {
        (_replicas, _leaderCounts) = (replicas, counts);
        _partitionsByLeaderAndFollower = new Stack<int>?[counts.Length, counts.Length];
        var reassigned = new List<int>();
        // Visit the partitions in a fixed but scattered order, so that the leader changes do not all hit neighboring
        // partitions.
        foreach (var partition in new ScatteredRange(replicas.Length, skip: 0))
        {
            counts[replicas[partition][0]]++;
            if (assignment.IsPinned(partition))
                continue;
            if (replicas[partition].AsSpan().SequenceEqual(assignment.Partitions[partition].OriginalNodes))
                PushAsCandidate(partition);
            else
                reassigned.Add(partition);
        }

        // Pushed last, so that partitions which are reassigned anyway are used first.
        reassigned.ForEach(PushAsCandidate);
    }

    protected override int FindMovablePartition(int from, int to)
    {
        var stack = _partitionsByLeaderAndFollower[from, to];
        while (stack is { Count: > 0 } && _replicas[stack.Peek()][0] != from)
            stack.Pop();
        return stack is { Count: > 0 } ? stack.Peek() : NoPartition;
    }

    protected override void Move(int partition, int from, int to)
    {
        var replicas = _replicas[partition];
        replicas[Array.IndexOf(replicas, to)] = from;
        replicas[0] = to;
        _leaderCounts[from]--;
        _leaderCounts[to]++;
        PushAsCandidate(partition);
    }

    private void PushAsCandidate(int partition)
    {
        var replicas = _replicas[partition];
        foreach (var follower in replicas.AsSpan(1))
        {
            var stack = _partitionsByLeaderAndFollower[replicas[0], follower] ??= new();
            stack.Push(partition);
        }
    }
}
