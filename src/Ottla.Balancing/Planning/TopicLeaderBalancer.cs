using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Planning;

/// <summary>
/// The stage of rebalance planning that spreads each topic's preferred leaders evenly over the nodes (brokers). It runs
/// after <see cref="LeaderBalancer"/> has evened out each node's total number of leaders, and keeps those totals as
/// even. Pinned partitions, which the plan must not change, are only counted.
/// </summary>
/// <remarks>
/// <para>
/// Suppose that A leads both partitions of topic X, and B leads both of topic Y. Giving B one leadership of X evens out
/// X, but leaves B with three leaders and A with one. So B also gives A one leadership of Y. In general:
/// </para>
/// <list type="bullet">
/// <item>
/// An improvement transfers a leadership from its node (the source) to a follower that leads at least two fewer
/// partitions of that topic.
/// </item>
/// <item>
/// A chain keeps the totals even. The follower passes another leadership to a further node, and so on, until the extra
/// leadership is back at the source or on a node with fewer leaders in total. None of these transfers may make its
/// topic less even. A breadth-first search finds the chain, and an improvement without one is not applied.
/// </item>
/// <item>A round lists all improvements, and tries each once. The run stops after a round that applies none.</item>
/// </list>
/// <para>
/// Every applied improvement lowers the sum of the squared leader counts per topic and node, so the run terminates. A
/// second run changes nothing.
/// </para>
/// </remarks>
internal sealed class TopicLeaderBalancer
{
    private const int NoNode = -1;

    private readonly Assignment _assignment;
    private readonly int[][] _replicas;
    private readonly int[] _leaderCountByNode;
    private readonly int[,] _leaderCountByTopicAndNode;

    /// <summary>
    /// By leader and follower: the partitions whose leadership a chain may transfer in this round. A stale entry is
    /// dropped when it reaches the top of its stack.
    /// </summary>
    private readonly Stack<int>?[,] _transferablePartitions;

    /// <summary>
    /// <c>_isDeadEnd[source, node]</c> is true if, in this round, a search from that source reached the node and found
    /// no chain. Later searches from that source skip the node.
    /// </summary>
    private readonly bool[,] _isDeadEnd;

    /// <summary>By node: the transfer through which the current search reached it, or null.</summary>
    private readonly Transfer?[] _reachedBy;

    /// <summary>The nodes that the current search has reached, in order. It is also the search's queue.</summary>
    private readonly List<int> _reached = [];

    /// <param name="replicas">By partition, the leader first. They are reordered in place.</param>
    public TopicLeaderBalancer(Assignment assignment, int[][] replicas)
    {
        var nodes = assignment.Nodes.Length;
        (_assignment, _replicas) = (assignment, replicas);
        _leaderCountByNode = new int[nodes];
        _leaderCountByTopicAndNode = new int[assignment.NumberOfTopics, nodes];
        _transferablePartitions = new Stack<int>?[nodes, nodes];
        _isDeadEnd = new bool[nodes, nodes];
        _reachedBy = new Transfer?[nodes];
        for (var partition = 0; partition < replicas.Length; partition++)
            AddToCounts(partition, sign: 1);
    }

    /// <summary>One transfer in a chain: the node `From` gives up its leadership of the partition.</summary>
    private readonly record struct Transfer(int From, int Partition);

    public void Run()
    {
        for (var hasMoved = true; hasMoved; )
        {
            hasMoved = false;
            foreach (var (partition, follower) in ResetSearchAndFindImprovements())
            {
                // Earlier transfers of this round may have changed the counts, so check the surplus again.
                if (TopicLeaderSurplus(partition, follower) < 2)
                    continue;

                if (TryTransferWithChain(partition, follower))
                    hasMoved = true;
            }
        }
    }

    /// <summary>Begins a round: lists the transfers that its chains may use, and returns its improvements.</summary>
    private List<(int Partition, int Follower)> ResetSearchAndFindImprovements()
    {
        var improvements = new List<(int, int)>();
        Array.Clear(_isDeadEnd);
        foreach (var stack in _transferablePartitions)
            stack?.Clear();
        for (var partition = 0; partition < _replicas.Length; partition++)
        {
            if (_assignment.IsPinned(partition))
                continue;
            foreach (var follower in _replicas[partition].AsSpan(1))
            {
                var surplus = TopicLeaderSurplus(partition, follower);
                // With a surplus of 1, a transfer leaves the topic equally even, so it can be part of a chain. With
                // more, it is an improvement.
                if (surplus == 1)
                    MarkTransferable(partition, follower);
                else if (surplus > 1)
                    improvements.Add((partition, follower));
            }
        }

        // The improvements go on top of the stacks, so that a chain tries them first and evens out a second topic where
        // it can.
        foreach (var (partition, follower) in improvements)
            MarkTransferable(partition, follower);
        return improvements;

        void MarkTransferable(int partition, int follower) =>
            (_transferablePartitions[_replicas[partition][0], follower] ??= new()).Push(partition);
    }

    /// <summary>
    /// Moves the partition's leadership to the follower, together with a chain that keeps the totals even. Returns
    /// false and changes nothing if there is no such chain.
    /// </summary>
    private bool TryTransferWithChain(int partition, int follower)
    {
        var source = _replicas[partition][0];
        if (_isDeadEnd[source, follower])
            return false;
        Array.Clear(_reachedBy);
        _reached.Clear();
        _reachedBy[follower] = new Transfer(source, partition);
        _reached.Add(follower);
        var chainEnd = FindChainEnd(source, follower);
        if (chainEnd == NoNode)
        {
            foreach (var reached in _reached)
                _isDeadEnd[source, reached] = true;
            return false;
        }

        ApplyChain(source, chainEnd);
        return true;
    }

    /// <summary>
    /// Applies the transfers backwards, from the chain's last node to the source. The last node can be the source
    /// itself, so the first transfer is applied unconditionally.
    /// </summary>
    private void ApplyChain(int source, int chainEnd)
    {
        var node = chainEnd;
        do
        {
            var transfer = _reachedBy[node]!.Value;
            TransferLeadership(transfer, node);
            node = transfer.From;
        } while (node != source);
    }

    /// <summary>
    /// Searches breadth-first for the last node of a chain. The follower has gained a leadership, and the source has
    /// lost one. The totals stay even if the extra leadership is passed back to the source, or ends up on a node that
    /// had fewer leaders than the source. Returns <see cref="NoNode"/> if neither is possible.
    /// </summary>
    private int FindChainEnd(int source, int follower)
    {
        if (TryExtendChain(follower, source))
            return source;
        if (_leaderCountByNode[follower] < _leaderCountByNode[source])
            return follower;

        // The list grows during the loop, because TryExtendChain appends each node that it reaches.
        for (var next = 0; next < _reached.Count; next++)
        {
            foreach (var to in _assignment.OpenNodes)
            {
                if (_reachedBy[to] is not null || _isDeadEnd[source, to])
                    continue;

                if (!TryExtendChain(_reached[next], to))
                    continue;
                if (_leaderCountByNode[to] < _leaderCountByNode[source])
                    return to;
                if (TryExtendChain(to, source))
                    return source;
            }
        }

        return NoNode;
    }

    /// <summary>
    /// Extends the search to a node, if a leadership can pass to it without making its topic less even.
    /// </summary>
    private bool TryExtendChain(int from, int to)
    {
        for (var stack = _transferablePartitions[from, to]; stack is { Count: > 0 }; stack.Pop())
        {
            var partition = stack.Peek();
            var isStale = _replicas[partition][0] != from || TopicLeaderSurplus(partition, to) < 1;
            if (isStale)
                continue;
            _reachedBy[to] = new Transfer(from, partition);
            _reached.Add(to);
            return true;
        }

        return false;
    }

    /// <summary>How many more partitions of the topic the partition's leader leads than the follower does.</summary>
    private int TopicLeaderSurplus(int partition, int follower)
    {
        var topic = _assignment.TopicOf(partition);
        return _leaderCountByTopicAndNode[topic, _replicas[partition][0]] - _leaderCountByTopicAndNode[topic, follower];
    }

    private void TransferLeadership(Transfer transfer, int to)
    {
        var replicas = _replicas[transfer.Partition];
        Invariant.That(replicas[0] == transfer.From && _assignment.Nodes[to].AcceptsReplicas);
        AddToCounts(transfer.Partition, sign: -1);
        replicas[Array.IndexOf(replicas, to)] = transfer.From;
        replicas[0] = to;
        AddToCounts(transfer.Partition, sign: 1);
    }

    private void AddToCounts(int partition, int sign)
    {
        var leader = _replicas[partition][0];
        _leaderCountByNode[leader] += sign;
        _leaderCountByTopicAndNode[_assignment.TopicOf(partition), leader] += sign;
    }
}
