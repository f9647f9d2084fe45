using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Placement;

/// <summary>A broker that may get replicas.</summary>
/// <param name="Id">Its node ID.</param>
/// <param name="Rack">Brokers without a rack count as one rack, as in Kafka.</param>
/// <param name="IsActive">False if it is fenced: it then never leads, and gets a replica only for its rack or if there is no other broker.</param>
public readonly record struct PlacementBroker(int Id, string? Rack, bool IsActive = true);

/// <summary>Places the replicas of one topic. The controller, `reassign-partitions --generate` and the console all use it.</summary>
/// <remarks>
/// No I/O. A partition covers as many racks as it can. Within that rule each replica goes to the broker with the fewest, and full brokers then
/// give to empty ones until they differ by at most one. Inside this class a broker is its index in the shuffled or given order.
/// </remarks>
public sealed class ReplicaAssignor
{
    private readonly PlacementBroker[] _brokers;
    private readonly int[] _rackOf;
    private readonly int[] _load;
    private readonly int _factor;
    private readonly List<List<int>> _partitions = [];

    private ReplicaAssignor(PlacementBroker[] brokers, int factor)
    {
        Invariant.That(factor >= 1 && factor <= brokers.Length);
        (_brokers, _factor, _load) = (brokers, factor, new int[brokers.Length]);
        _rackOf = Array.ConvertAll(brokers, broker => Array.FindIndex(brokers, other => (other.Rack ?? "") == (broker.Rack ?? "")));
    }

    /// <summary>The replicas of new partitions, the preferred leader first. The active brokers lead in turn, one rack after the other.</summary>
    /// <param name="brokers">At least <paramref name="factor"/>, and at least one that is active.</param>
    /// <param name="partitions">How many to place.</param>
    /// <param name="factor">The replication factor.</param>
    /// <param name="random">Breaks ties, so that many small topics are spread evenly too.</param>
    public static IReadOnlyList<int[]> Assign(IEnumerable<PlacementBroker> brokers, int partitions, int factor, Random random)
    {
        var shuffled = brokers.ToArray();
        random.Shuffle(shuffled);
        var assignor = new ReplicaAssignor(shuffled, factor);
        var leaders = assignor.ActiveByAlternatingRacks();
        var start = random.Next(leaders.Count);
        for (var number = 0; number < partitions; number++) assignor.AddPartition([leaders[(start + number) % leaders.Count]]);
        assignor.Fill();
        // filling is even but for its last choices, so the last rounds have all that needs to move
        assignor.EvenOut(assignor._partitions.TakeLast(2 * shuffled.Length).ToList(), firstMovable: 1);
        return assignor.Result();
    }

    /// <summary>Spreads existing partitions evenly over these brokers, and moves as few replicas as that takes.</summary>
    /// <param name="current">The replicas of each partition, the preferred leader first.</param>
    /// <param name="brokers">At least <paramref name="factor"/>.</param>
    /// <param name="factor">The replication factor afterwards.</param>
    public static IReadOnlyList<int[]> Rebalance(IEnumerable<IReadOnlyList<int>> current, IEnumerable<PlacementBroker> brokers, int factor)
    {
        var assignor = new ReplicaAssignor([.. brokers], factor);
        foreach (var replicas in current) assignor.AddPartition(assignor.Keepable(replicas));
        assignor.Fill();
        assignor.EvenOut(assignor._partitions, firstMovable: 0);
        assignor.EvenOutLeaders();
        return assignor.Result();
    }

    private int[][] Result() => [.. _partitions.Select(replicas => replicas.Select(broker => _brokers[broker].Id).ToArray())];

    private void AddPartition(List<int> replicas)
    {
        _partitions.Add(replicas);
        foreach (var broker in replicas) _load[broker]++;
    }

    private List<int> ActiveByAlternatingRacks() =>
    [
        .. Enumerable.Range(0, _brokers.Length).Where(broker => _brokers[broker].IsActive).GroupBy(broker => _rackOf[broker])
            .SelectMany(rack => rack.Index()).OrderBy(entry => entry.Index).Select(entry => entry.Item),
    ];

    /// <summary>Those of the replicas that can stay and still leave room for every rack.</summary>
    private List<int> Keepable(IReadOnlyList<int> ids)
    {
        var kept = new List<int>(_factor);
        var mayShareRack = _factor - _rackOf.Distinct().Count();
        foreach (var id in ids.Distinct())
        {
            var broker = Array.FindIndex(_brokers, candidate => candidate.Id == id);
            if (broker >= 0 && kept.Count < _factor && (InRack(kept, broker) == 0 || mayShareRack-- > 0)) kept.Add(broker);
        }

        return kept;
    }

    private void Fill()
    {
        foreach (var (number, replicas) in _partitions.Index())
        {
            while (replicas.Count < _factor)
            {
                // ties are broken differently in each round, so that all other brokers share the partitions of one that fails
                var next = BestBroker(replicas, firstCandidate: (replicas.Count > 0 ? replicas[0] : 0) + number / _brokers.Length);
                replicas.Add(next);
                _load[next]++;
            }
        }
    }

    private int BestBroker(List<int> replicas, int firstCandidate)
    {
        var (best, leastCost) = (-1, long.MaxValue);
        for (var step = 0; step < _brokers.Length; step++)
        {
            var broker = (firstCandidate + step) % _brokers.Length;
            if (replicas.Contains(broker)) continue;
            // in order of importance: a new rack, an active broker, an emptier rack, an emptier broker
            long inRack = InRack(replicas, broker);
            var cost = (inRack > 0 ? 1L << 62 : 0) | (_brokers[broker].IsActive ? 0 : 1L << 61) | (inRack << 32) | (uint)_load[broker];
            if (cost < leastCost) (best, leastCost) = (broker, cost);
        }

        return best;
    }

    /// <summary>Each move brings two brokers closer together, so this ends.</summary>
    private void EvenOut(List<List<int>> partitions, int firstMovable)
    {
        var active = Enumerable.Range(0, _brokers.Length).Where(broker => _brokers[broker].IsActive).ToList();
        bool hasMoved;
        do
        {
            var most = active.Max(broker => _load[broker]);
            hasMoved = active.Where(to => _load[to] < most - 1).OrderBy(to => _load[to]).Any(to => MoveOneTo(to, partitions, firstMovable, most));
        }
        while (hasMoved);
    }

    /// <summary>Takes a replica from the fullest broker that has at least two more and can give one without losing a rack.</summary>
    private bool MoveOneTo(int to, List<List<int>> partitions, int firstMovable, int mostLoad)
    {
        (List<int>? Replicas, int At, int Load) best = (null, 0, _load[to] + 1);
        foreach (var replicas in partitions)
        {
            if (best.Load >= mostLoad) break;
            if (replicas.Contains(to)) continue;
            for (var at = firstMovable; at < replicas.Count; at++)
            {
                var from = replicas[at];
                var keepsRacks = _rackOf[from] == _rackOf[to] || InRack(replicas, to) < InRack(replicas, from);
                if (keepsRacks && _load[from] > best.Load) best = (replicas, at, _load[from]);
            }
        }

        if (best.Replicas is null) return false;
        _load[best.Replicas[best.At]]--;
        _load[to]++;
        best.Replicas[best.At] = to;
        return true;
    }

    private void EvenOutLeaders()
    {
        var leads = Enumerable.Range(0, _brokers.Length).ToDictionary(id => id, _ => 0);
        foreach (var replicas in _partitions) leads[replicas[0]]++;
        bool isBetter;
        do isBetter = leads.Keys.OrderByDescending(id => leads[id]).ToList().Exists(id => HandOn(id, leads));
        while (isBetter);
    }

    /// <summary>Takes a partition from a leader for a broker that has two fewer, if need be by way of others.</summary>
    private bool HandOn(int from, Dictionary<int, int> leads)
    {
        var came = new Dictionary<int, (int Leader, List<int> Replicas)> { [from] = (from, []) };
        var reached = new Queue<int>([from]);
        while (reached.TryDequeue(out var leader))
        {
            foreach (var replicas in _partitions.Where(replicas => replicas[0] == leader))
            {
                foreach (var id in replicas.Where(id => came.TryAdd(id, (leader, replicas))))
                {
                    reached.Enqueue(id);
                    if (leads[from] - leads[id] < 2) continue;
                    leads[from]--;
                    leads[id]++;
                    for (var next = id; next != from; next = came[next].Leader) Lead(came[next].Replicas, next);
                    return true;
                }
            }
        }

        return false;
    }

    private static void Lead(List<int> replicas, int id)
    {
        var at = replicas.IndexOf(id);
        (replicas[0], replicas[at]) = (id, replicas[0]);
    }

    /// <summary>How many of the replicas are in the broker's rack.</summary>
    private int InRack(List<int> replicas, int broker)
    {
        var count = 0;
        foreach (var replica in replicas) count += _rackOf[replica] == _rackOf[broker] ? 1 : 0;
        return count;
    }
}
