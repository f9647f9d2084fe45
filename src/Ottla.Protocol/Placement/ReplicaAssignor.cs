using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Placement;

/// <summary>A broker that may get replicas.</summary>
/// <param name="Id">Its node ID.</param>
/// <param name="Rack">Brokers without a rack count as one rack, as in Kafka.</param>
/// <param name="IsActive">
/// False if it is fenced. It then never leads, and gets a replica only if that adds a rack to the partition or no
/// active broker is left.
/// </param>
public readonly record struct PlacementBroker(int Id, string? Rack, bool IsActive = true);

/// <summary>
/// Places the replicas of one topic. The controller, `reassign-partitions --generate` and the console all use it.
/// </summary>
/// <remarks>
/// <para>
/// Kafka's counterpart is StripedReplicaPlacer. A broker's load is its number of replicas of this topic. The steps are:
/// </para>
/// <list type="number">
/// <item>Start each new partition with a leader, and each existing one with the replicas that can stay.</item>
/// <item>Add the missing replicas. Prefer a rack that the partition lacks, then the least loaded broker.</item>
/// <item>Move replicas until the loads differ by at most one, as far as the racks allow.</item>
/// <item>For existing partitions, reorder the replicas so that the preferred leaders are spread evenly.</item>
/// </list>
/// <para>
/// Does no I/O. In the private methods, a broker is its index in <see cref="_brokers"/>, not its node ID.
/// </para>
/// </remarks>
public sealed class ReplicaAssignor
{
    private readonly PlacementBroker[] _brokers;

    /// <summary>Each broker's rack, identified by the index of the first broker in that rack.</summary>
    private readonly int[] _rackOf;

    /// <summary>The number of this topic's replicas on each broker.</summary>
    private readonly int[] _replicaCounts;
    private readonly int _replicationFactor;

    /// <summary>Each partition's replicas as broker indexes, the preferred leader first.</summary>
    private readonly List<List<int>> _partitions = [];

    private ReplicaAssignor(PlacementBroker[] brokers, int factor)
    {
        Invariant.That(factor >= 1 && factor <= brokers.Length);
        _brokers = brokers;
        _replicationFactor = factor;
        _replicaCounts = new int[brokers.Length];
        _rackOf = Array.ConvertAll(brokers, broker =>
            Array.FindIndex(brokers, other => (other.Rack ?? "") == (broker.Rack ?? ""))
        );
    }

    /// <summary>
    /// Returns the replicas of new partitions, preferred leader first. Leaders are assigned round-robin to the active
    /// brokers, alternating racks.
    /// </summary>
    /// <param name="brokers">At least <paramref name="factor"/>, and at least one that is active.</param>
    /// <param name="partitions">How many to place.</param>
    /// <param name="factor">The replication factor.</param>
    /// <param name="random">Breaks ties, so that many small topics are spread evenly too.</param>
    public static IReadOnlyList<int[]> Assign(
        IEnumerable<PlacementBroker> brokers,
        int partitions,
        int factor,
        Random random
    )
    {
        var shuffled = brokers.ToArray();
        random.Shuffle(shuffled);
        var assignor = new ReplicaAssignor(shuffled, factor);
        var leaders = assignor.ActiveByAlternatingRacks();
        var start = random.Next(leaders.Count);
        for (var partitionIndex = 0; partitionIndex < partitions; partitionIndex++)
            assignor.AddPartition([leaders[(start + partitionIndex) % leaders.Count]]);
        assignor.AddMissingReplicas();
        // Only the last placements can be unbalanced, so it is enough to rebalance two partitions per broker at the
        // end. The leaders, at position 0, stay in place.
        var lastPartitions = assignor._partitions.TakeLast(2 * shuffled.Length).ToList();
        assignor.BalanceReplicas(lastPartitions, firstMovablePosition: 1);
        return assignor.ToBrokerIds();
    }

    /// <summary>
    /// Spreads existing partitions evenly over these brokers, and moves as few replicas as that takes.
    /// </summary>
    /// <param name="current">The replicas of each partition, the preferred leader first.</param>
    /// <param name="brokers">At least <paramref name="factor"/>.</param>
    /// <param name="factor">The replication factor afterwards.</param>
    public static IReadOnlyList<int[]> Rebalance(
        IEnumerable<IReadOnlyList<int>> current,
        IEnumerable<PlacementBroker> brokers,
        int factor
    )
    {
        var assignor = new ReplicaAssignor([.. brokers], factor);
        foreach (var replicas in current)
            assignor.AddPartition(assignor.SelectReplicasToKeep(replicas));
        assignor.AddMissingReplicas();
        assignor.BalanceReplicas(assignor._partitions, firstMovablePosition: 0);
        assignor.BalanceLeaders();
        return assignor.ToBrokerIds();
    }

    private int[][] ToBrokerIds() =>
        [.. _partitions.Select(replicas => replicas.Select(broker => _brokers[broker].Id).ToArray())];

    private void AddPartition(List<int> replicas)
    {
        _partitions.Add(replicas);
        foreach (var broker in replicas)
            _replicaCounts[broker]++;
    }

    /// <summary>Orders the active brokers as the first of each rack, then the second of each rack, and so on.</summary>
    private List<int> ActiveByAlternatingRacks()
    {
        var activeBrokers = Enumerable.Range(0, _brokers.Length).Where(broker => _brokers[broker].IsActive);
        var racks = activeBrokers.GroupBy(broker => _rackOf[broker]);
        var ranked = racks.SelectMany(rack =>
            rack.Select((broker, position) => (Broker: broker, PositionInRack: position))
        );
        return [.. ranked.OrderBy(entry => entry.PositionInRack).Select(entry => entry.Broker)];
    }

    /// <summary>Selects the current replicas that can stay while leaving a slot for every rack.</summary>
    private List<int> SelectReplicasToKeep(IReadOnlyList<int> ids)
    {
        var kept = new List<int>(_replicationFactor);
        // The number of replicas that must share a rack with another replica. For example, it is 1 for three replicas
        // in two racks.
        var sharedRackSlots = _replicationFactor - _rackOf.Distinct().Count();
        foreach (var id in ids.Distinct())
        {
            var broker = Array.FindIndex(_brokers, candidate => candidate.Id == id);
            if (broker < 0 || kept.Count >= _replicationFactor)
                continue;

            var isNewRack = CountInSameRack(kept, broker) == 0;
            if (!isNewRack)
            {
                if (sharedRackSlots <= 0)
                    continue;
                sharedRackSlots--;
            }

            kept.Add(broker);
        }

        return kept;
    }

    private void AddMissingReplicas()
    {
        foreach (var (partitionIndex, replicas) in _partitions.Index())
        {
            while (replicas.Count < _replicationFactor)
            {
                // A round is as many partitions as there are brokers. Breaking ties differently in each round gives a
                // leader's partitions different followers, so that its load spreads over all other brokers if it fails.
                var leader = replicas.Count > 0 ? replicas[0] : 0;
                var round = partitionIndex / _brokers.Length;
                var next = ChooseBrokerForReplica(replicas, firstCandidate: leader + round);
                replicas.Add(next);
                _replicaCounts[next]++;
            }
        }
    }

    /// <summary>
    /// Returns the broker with the lowest <see cref="PlacementCost"/>. The search begins at
    /// <paramref name="firstCandidate"/> and wraps around, and the first of several equal brokers wins.
    /// </summary>
    private int ChooseBrokerForReplica(List<int> replicas, int firstCandidate)
    {
        var (best, leastCost) = (-1, long.MaxValue);
        for (var step = 0; step < _brokers.Length; step++)
        {
            var broker = (firstCandidate + step) % _brokers.Length;
            if (replicas.Contains(broker))
                continue;
            var cost = PlacementCost(replicas, broker);
            if (cost < leastCost)
                (best, leastCost) = (broker, cost);
        }

        return best;
    }

    /// <summary>
    /// Ranks a broker for a partition's next replica; the lowest cost wins. It prefers, in this order: an unused rack,
    /// an active broker, a rack with fewer replicas, a less loaded broker. The four criteria are packed into one
    /// number, the most important in the highest bits.
    /// </summary>
    private long PlacementCost(List<int> replicas, int broker)
    {
        long replicasInRack = CountInSameRack(replicas, broker);
        var usedRackPenalty = replicasInRack > 0 ? 1L << 62 : 0;
        var fencedPenalty = _brokers[broker].IsActive ? 0 : 1L << 61;
        return usedRackPenalty | fencedPenalty | (replicasInRack << 32) | (uint)_replicaCounts[broker];
    }

    /// <summary>
    /// Moves replicas to underloaded brokers. This terminates because each move reduces the difference between two
    /// loads.
    /// </summary>
    private void BalanceReplicas(List<List<int>> partitions, int firstMovablePosition)
    {
        var active = Enumerable.Range(0, _brokers.Length).Where(broker => _brokers[broker].IsActive).ToList();
        bool hasMoved;
        do
        {
            var maxLoad = active.Max(broker => _replicaCounts[broker]);
            var underloaded = active.Where(to => _replicaCounts[to] < maxLoad - 1).OrderBy(to => _replicaCounts[to]);
            // Each move changes the loads, so they are compared again after it.
            hasMoved = false;
            foreach (var to in underloaded)
            {
                hasMoved = TryMoveReplicaTo(to, partitions, firstMovablePosition, maxLoad);
                if (hasMoved)
                    break;
            }
        } while (hasMoved);
    }

    /// <summary>
    /// Moves one replica to the broker <paramref name="to"/>. The source is the most loaded broker that has at least
    /// two more replicas than the target, and whose replica can move without spreading its partition over fewer racks.
    /// </summary>
    private bool TryMoveReplicaTo(int to, List<List<int>> partitions, int firstMovablePosition, int maxLoad)
    {
        // The search looks for the most loaded source. A source with this initial load would only swap loads with the
        // target, so it must have more.
        var bestSourceLoad = _replicaCounts[to] + 1;
        List<int>? bestPartition = null;
        var bestPosition = 0;
        foreach (var replicas in partitions)
        {
            // No active broker has a higher load.
            if (bestSourceLoad >= maxLoad)
                break;
            if (replicas.Contains(to))
                continue;
            for (var position = firstMovablePosition; position < replicas.Count; position++)
            {
                var from = replicas[position];
                if (KeepsRackSpread(replicas, from, to) && _replicaCounts[from] > bestSourceLoad)
                {
                    bestPartition = replicas;
                    bestPosition = position;
                    bestSourceLoad = _replicaCounts[from];
                }
            }
        }

        if (bestPartition is null)
            return false;

        var source = bestPartition[bestPosition];
        _replicaCounts[source]--;
        _replicaCounts[to]++;
        bestPartition[bestPosition] = to;
        return true;
    }

    /// <summary>
    /// Whether a move keeps the replica in its rack, or takes it to a rack with fewer of the partition's replicas.
    /// </summary>
    private bool KeepsRackSpread(List<int> replicas, int from, int to) =>
        _rackOf[from] == _rackOf[to] || CountInSameRack(replicas, to) < CountInSameRack(replicas, from);

    /// <summary>Transfers leaderships away from the busiest brokers, one at a time, until no transfer helps.</summary>
    private void BalanceLeaders()
    {
        var leaderCounts = Enumerable.Range(0, _brokers.Length).ToDictionary(broker => broker, _ => 0);
        foreach (var replicas in _partitions)
            leaderCounts[replicas[0]]++;
        bool hasImproved;
        do
        {
            var busiestFirst = leaderCounts.Keys.OrderByDescending(broker => leaderCounts[broker]).ToList();
            hasImproved = false;
            foreach (var busyBroker in busiestFirst)
            {
                hasImproved = TryTransferLeadership(busyBroker, leaderCounts);
                if (hasImproved)
                    break;
            }
        } while (hasImproved);
    }

    /// <summary>
    /// Transfers one leadership to a broker that leads at least two fewer partitions. A breadth-first search finds a
    /// chain of transfers if no direct one exists.
    /// </summary>
    /// <remarks>
    /// For example, A leads too many partitions and C too few, but they share none. If A leads [A,B] and B leads [B,C],
    /// these become [B,A] and [C,B]. No replica moves, and B leads as many partitions as before.
    /// </remarks>
    private bool TryTransferLeadership(int from, Dictionary<int, int> leaderCounts)
    {
        // For each broker that the search has reached: the transfer that would give it a leadership.
        var transferTo = new Dictionary<int, LeadershipTransfer> { [from] = new(from, Replicas: []) };
        var reached = new Queue<int>([from]);
        while (reached.TryDequeue(out var leader))
        {
            foreach (var replicas in _partitions.Where(replicas => replicas[0] == leader))
            {
                foreach (var candidate in replicas)
                {
                    var isNewlyReached = transferTo.TryAdd(candidate, new(leader, replicas));
                    if (!isNewlyReached)
                        continue;

                    var evensOutLeaders = leaderCounts[from] - leaderCounts[candidate] >= 2;
                    if (evensOutLeaders)
                    {
                        ApplyTransferChain(from, candidate, transferTo);
                        leaderCounts[from]--;
                        leaderCounts[candidate]++;
                        return true;
                    }

                    reached.Enqueue(candidate);
                }
            }
        }

        return false;
    }

    /// <summary>Walks the chain backward. Each broker in between gains one leadership and loses one.</summary>
    private static void ApplyTransferChain(int from, int to, Dictionary<int, LeadershipTransfer> transferTo)
    {
        for (var broker = to; broker != from; broker = transferTo[broker].OldLeader)
            MakePreferredLeader(transferTo[broker].Replicas, broker);
    }

    private static void MakePreferredLeader(List<int> replicas, int broker)
    {
        var position = replicas.IndexOf(broker);
        (replicas[0], replicas[position]) = (broker, replicas[0]);
    }

    /// <summary>How many of the replicas are in the broker's rack.</summary>
    private int CountInSameRack(List<int> replicas, int broker)
    {
        var count = 0;
        foreach (var replica in replicas)
            count += _rackOf[replica] == _rackOf[broker] ? 1 : 0;
        return count;
    }

    /// <summary>A partition, given by its replicas, and the broker that would stop leading it.</summary>
    private readonly record struct LeadershipTransfer(int OldLeader, List<int> Replicas);
}
