using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Planning;

/// <summary>A place for replicas: a broker, or a log directory within one broker.</summary>
/// <param name="Rack">Equal numbers mean the same rack.</param>
/// <param name="AcceptsReplicas">False if it is draining.</param>
internal readonly record struct Node(int Rack, bool AcceptsReplicas)
{
    /// <summary>
    /// For a draining broker without a known rack. It does not count towards a partition's rack spread.
    /// </summary>
    public const int UnknownRack = -1;
}

/// <summary>A partition in the planner's numbering.</summary>
/// <param name="LayoutIndex">Its position in the caller's list.</param>
/// <param name="OriginalNodes">Where its replicas are before any move. Never written.</param>
internal readonly record struct PlannerPartition(int LayoutIndex, string Topic, long Bytes, int[] OriginalNodes);

/// <summary>
/// The working state while a rebalance is planned: which node holds which replicas. The planner's steps change it with
/// <see cref="Move"/>, which also updates the replica counts and bytes per node. Nodes and partitions are identified by
/// their indexes in <see cref="Nodes"/> and <see cref="Partitions"/>. A draining node must give up all its replicas,
/// and every other node is called open.
/// </summary>
/// <remarks>
/// Partitions are numbered in ascending order of size, so a sorted list of numbers is also sorted by size. Not
/// thread-safe.
/// </remarks>
internal sealed class Assignment
{
    /// <summary>
    /// All replica lists, back to back. Planning reads partitions at random, so its time depends on how few cache lines
    /// each takes.
    /// </summary>
    private readonly int[] _replicas;
    private readonly Row[] _rows;
    private readonly List<int>[] _partitionsByNode;
    private readonly List<int>[] _movedPartitionsByNode;

    /// <summary>
    /// By node: how many of its replicas may be able to move to another rack. See <see cref="MayMoveAny"/>.
    /// </summary>
    private readonly int[] _replicasAbleToChangeRack;
    private readonly int[][] _replicaCountByNodeAndTopic;

    public Assignment(Node[] nodes, IEnumerable<PlannerPartition> partitions, bool areRacksComplete = true)
    {
        AreRacksComplete = areRacksComplete;
        Nodes = nodes;
        Partitions = [.. partitions.OrderBy(item => item.Bytes)];
        OpenNodes = [.. Enumerable.Range(0, nodes.Length).Where(node => nodes[node].AcceptsReplicas)];
        OpenRackCount = CountRacks(OpenNodes);
        _replicasAbleToChangeRack = new int[nodes.Length];
        ReplicaCounts = new int[nodes.Length];
        BytesByNode = new long[nodes.Length];
        _replicas = [.. Partitions.SelectMany(item => item.OriginalNodes)];
        _partitionsByNode = Array.ConvertAll(nodes, _ => new List<int>());
        _movedPartitionsByNode = Array.ConvertAll(nodes, _ => new List<int>());
        // Gives each distinct topic name an index.
        var topics = new Numbering();
        _rows = new Row[Partitions.Length];
        var start = 0;
        for (var partition = 0; partition < Partitions.Length; partition++)
        {
            var item = Partitions[partition];
            var replicaCount = item.OriginalNodes.Length;
            _rows[partition] = new Row(item.Bytes, topics.Of(item.Topic), start, replicaCount);
            start += replicaCount;
        }

        NumberOfTopics = topics.Count;
        _replicaCountByNodeAndTopic = Array.ConvertAll(nodes, _ => new int[topics.Count]);
        for (var partition = 0; partition < Partitions.Length; partition++)
        {
            foreach (var node in ReplicasOf(partition))
            {
                _partitionsByNode[node].Add(partition);
                AddToTotals(partition, node, sign: 1);
            }
        }

        MeanReplicaBytes = BytesByNode.Sum() / Math.Max(1, ReplicaCounts.Sum());
    }

    /// <summary>A partition's data. Start and Length locate its replicas in <see cref="_replicas"/>.</summary>
    private record struct Row(long Bytes, int Topic, int Start, int Length, bool IsPinned = false);

    public Node[] Nodes { get; }

    /// <summary>The nodes that are not draining.</summary>
    public int[] OpenNodes { get; }

    public int OpenRackCount { get; }

    /// <summary>
    /// False if only some nodes have a rack. The nodes without a rack count as one rack, so spreading over racks would
    /// then put a replica of every partition on the few nodes in the other racks.
    /// </summary>
    public bool AreRacksComplete { get; }

    public int NumberOfTopics { get; }

    public PlannerPartition[] Partitions { get; }

    /// <summary>Replicas on each node.</summary>
    public int[] ReplicaCounts { get; }

    public long[] BytesByNode { get; }

    public long MeanReplicaBytes { get; }

    public ReadOnlySpan<int> ReplicasOf(int partition) =>
        _replicas.AsSpan(_rows[partition].Start, _rows[partition].Length);

    public int TopicOf(int partition) => _rows[partition].Topic;

    public long SizeOf(int partition) => _rows[partition].Bytes;

    /// <summary>The partitions on a node, smallest first.</summary>
    public List<int> PartitionsOn(int node) => _partitionsByNode[node];

    /// <summary>
    /// The partitions that this run has moved to a node. Redirecting one of them does not add a move to the plan.
    /// </summary>
    public List<int> PartitionsMovedTo(int node) => _movedPartitionsByNode[node];

    /// <summary>How many replicas of the partition's topic are on a node.</summary>
    public int ReplicasOfSameTopicOn(int partition, int node) =>
        _replicaCountByNodeAndTopic[node][_rows[partition].Topic];

    /// <summary>Excludes a partition from all later steps.</summary>
    public void Pin(int partition) => _rows[partition].IsPinned = true;

    public bool IsPinned(int partition) => _rows[partition].IsPinned;

    /// <summary>
    /// Returns false if no replica can move between the nodes, so that the caller can skip its search. That is the case
    /// if the nodes are in different racks and each partition on the source needs exactly one replica in every rack.
    /// </summary>
    public bool MayMoveAny(int from, int to) =>
        Nodes[from].Rack == Nodes[to].Rack || _replicasAbleToChangeRack[from] > 0;

    /// <summary>
    /// Whether the target has no replica of the partition yet, and its replicas stay at least as evenly spread over the
    /// racks.
    /// </summary>
    public bool CanMove(int partition, int from, int to)
    {
        var fromRack = Nodes[from].Rack;
        var toRack = Nodes[to].Rack;

        // How many more of the partition's replicas the source's rack has than the target's. For a move within one
        // rack, nothing is subtracted, so the move is allowed.
        var surplus = 0;
        foreach (var node in ReplicasOf(partition))
        {
            if (node == to)
                return false;
            if (Nodes[node].Rack == fromRack)
                surplus++;
            else if (Nodes[node].Rack == toRack)
                surplus--;
        }

        return surplus > 0 && !IsPinned(partition);
    }

    public void Move(int partition, int from, int to)
    {
        var replicas = ReplicasOf(partition);
        Invariant.That(Nodes[to].AcceptsReplicas && !replicas.Contains(to) && !IsPinned(partition));
        _replicas[_rows[partition].Start + replicas.IndexOf(from)] = to;
        _partitionsByNode[from].RemoveAt(_partitionsByNode[from].BinarySearch(partition));
        InsertSorted(_partitionsByNode[to], partition);

        // A replica counts as moved only while it is on a node that the partition did not have originally.
        var arrivalIndex = _movedPartitionsByNode[from].BinarySearch(partition);
        if (arrivalIndex >= 0)
            _movedPartitionsByNode[from].RemoveAt(arrivalIndex);
        if (!Partitions[partition].OriginalNodes.Contains(to))
            InsertSorted(_movedPartitionsByNode[to], partition);

        AddToTotals(partition, from, sign: -1);
        AddToTotals(partition, to, sign: 1);
    }

    /// <summary>The number of different racks that these nodes are in.</summary>
    public int CountRacks(ReadOnlySpan<int> nodes)
    {
        var rackCount = 0;
        for (var at = 0; at < nodes.Length; at++)
        {
            // Count each rack at its first node, which needs no allocation.
            var rack = Nodes[nodes[at]].Rack;
            var firstInRack = 0;
            while (Nodes[nodes[firstInRack]].Rack != rack)
                firstInRack++;

            if (firstInRack == at && rack != Node.UnknownRack)
                rackCount++;
        }

        return rackCount;
    }

    /// <summary>For a missing entry, BinarySearch returns the complement of its insertion point.</summary>
    private static void InsertSorted(List<int> partitions, int partition) =>
        partitions.Insert(~partitions.BinarySearch(partition), partition);

    private void AddToTotals(int partition, int node, int sign)
    {
        ReplicaCounts[node] += sign;
        // A partition with exactly as many replicas as there are open racks needs one in each, so its replicas cannot
        // change their rack.
        if (ReplicasOf(partition).Length != OpenRackCount || !AreRacksComplete)
            _replicasAbleToChangeRack[node] += sign;
        BytesByNode[node] += sign * SizeOf(partition);
        _replicaCountByNodeAndTopic[node][_rows[partition].Topic] += sign;
    }
}
