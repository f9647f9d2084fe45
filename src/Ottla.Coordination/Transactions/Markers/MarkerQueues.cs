using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Transactions.Markers;

/// <summary>Where a partition's marker has to go now.</summary>
/// <param name="Exists">False: the partition was deleted, and nobody has to hear of anything.</param>
/// <param name="Leader">Who leads it; none while nobody does.</param>
internal readonly record struct MarkerDestination(bool Exists, BrokerId Leader)
{
    public static readonly MarkerDestination Gone = new(false, BrokerId.None);
}

/// <summary>Which markers have to go where, and which are there: the brain of <see cref="MarkerSender"/>.</summary>
/// <remarks>
/// Owned by the sender's loop; no method waits, reads a clock or sends anything. Each node gets one request at a time, with what came up
/// meanwhile in the next; what has no leader, or was refused for a reason that passes, waits for a new image of the metadata or for the next
/// try. Markers of one transaction go on independently; there is one transaction of an id at a time, so a partition hears of its ends in
/// their order.
/// Bound: a transactional id has one order, with the partitions that its record in the log has.
/// </remarks>
internal sealed class MarkerQueues(Func<TopicPartition, MarkerDestination> find)
{
    /// <summary>Partitions of one request: some hundred KiB of names.</summary>
    public const int PerRequestMax = 2_000;

    private readonly Dictionary<(int StatePartition, string Id), Order> _orders = [];
    private readonly Dictionary<BrokerId, Destination> _destinations = [];
    private readonly Queue<Marker> _parked = new();

    private sealed class Order(MarkerOrder told)
    {
        public MarkerOrder Told => told;

        public HashSet<TopicPartition> Left { get; } = [.. told.Partitions.All];

        public bool IsDropped { get; set; }
    }

    private sealed class Destination
    {
        public Queue<Marker> Waiting { get; } = new();

        /// <summary>What it was sent and has not answered.</summary>
        public Batch? UnderWay { get; set; }
    }

    private readonly record struct Marker(Order Order, TopicPartition Partition);

    /// <summary>What one request carries.</summary>
    internal sealed class Batch(BrokerId node)
    {
        private readonly List<(MarkerOrder Order, object Key, List<TopicPartition> Partitions)> _markers = [];

        public BrokerId Node => node;

        /// <summary>Its node leads something of it no more: all of it was sent on, and its answer counts only for what it has.</summary>
        internal bool IsGivenUp { get; set; }

        public IEnumerable<(MarkerOrder Order, IReadOnlyList<TopicPartition> Partitions)> Markers =>
            _markers.Select(static marker => (marker.Order, (IReadOnlyList<TopicPartition>)marker.Partitions));

        internal IEnumerable<(object Key, List<TopicPartition> Partitions)> Parts => _markers.Select(static marker => (marker.Key, marker.Partitions));

        internal void Add(MarkerOrder order, object key, TopicPartition partition)
        {
            foreach (var known in _markers)
            {
                if (!ReferenceEquals(known.Key, key)) continue;
                known.Partitions.Add(partition);
                return;
            }

            _markers.Add((order, key, [partition]));
        }
    }

    /// <summary>Transactions that are not told everywhere.</summary>
    public int Count => _orders.Count;

    /// <summary>Markers that wait for a leader, or for their next try.</summary>
    public int Parked => _parked.Count;

    public bool HasParked => _parked.Count > 0;

    /// <summary>An end that was decided; one of the same id that is under way is replaced by it.</summary>
    public void Add(MarkerOrder told, List<MarkerOrder> done)
    {
        var key = (told.StatePartition, told.Id);
        if (_orders.TryGetValue(key, out var former))
        {
            // of a life of this coordinator that is over
            if (former.Told.CoordinatorEpoch > told.CoordinatorEpoch) return;
            former.IsDropped = true;
        }

        var order = new Order(told);
        _orders[key] = order;
        foreach (var partition in told.Partitions.All) Place(new(order, partition));
        Settle(order, done);
    }

    /// <summary>Nothing of that partition of `__transaction_state` is sent any more, unless it was decided in a later epoch: the next life of
    /// the coordinator may have begun before the last one's end was heard of.</summary>
    public void Forget(int statePartition, LeaderEpoch coordinatorEpoch)
    {
        foreach (var (key, order) in _orders.Where(known => known.Key.StatePartition == statePartition && known.Value.Told.CoordinatorEpoch <= coordinatorEpoch).ToList())
        {
            order.IsDropped = true;
            _orders.Remove(key);
        }
    }

    /// <summary>The metadata are others: what waits for a node, or was sent to one that does not answer, goes to those who lead
    /// now.</summary>
    public void Reroute(List<MarkerOrder> done)
    {
        foreach (var destination in _destinations.Values)
        {
            while (destination.Waiting.TryDequeue(out var marker)) _parked.Enqueue(marker);
            if (destination.UnderWay is not { } batch || batch.Markers.All(marker => marker.Partitions.All(partition => find(partition).Leader == batch.Node))) continue;
            batch.IsGivenUp = true;
            destination.UnderWay = null;
            foreach (var (key, partitions) in batch.Parts)
            {
                foreach (var partition in partitions) _parked.Enqueue(new((Order)key, partition));
            }
        }

        Unpark(done);
    }

    /// <summary>Looks anew for the leaders of what waits for one, or for its next try.</summary>
    public void Unpark(List<MarkerOrder> done)
    {
        for (var left = _parked.Count; left > 0; left--)
        {
            var marker = _parked.Dequeue();
            // a batch that was given up may have been obeyed
            if (marker.Order.IsDropped || !marker.Order.Left.Contains(marker.Partition)) continue;
            Place(marker);
            Settle(marker.Order, done);
        }
    }

    /// <summary>The next request to each node that has none under way.</summary>
    public List<Batch> TakeReady()
    {
        List<Batch> ready = [];
        foreach (var (node, destination) in _destinations.OrderBy(static known => known.Key.Value))
        {
            if (destination.UnderWay is not null) continue;
            var batch = new Batch(node);
            for (var count = 0; count < PerRequestMax && destination.Waiting.TryDequeue(out var marker);)
            {
                if (marker.Order.IsDropped || !marker.Order.Left.Contains(marker.Partition)) continue;
                batch.Add(marker.Order.Told, marker.Order, marker.Partition);
                count++;
            }

            if (!batch.Markers.Any()) continue;
            destination.UnderWay = batch;
            ready.Add(batch);
        }

        return ready;
    }

    /// <summary>A request was answered, with an error of each of its partitions; or was not, then with null.</summary>
    public void Answered(Batch batch, Func<MarkerOrder, TopicPartition, ErrorCode>? errors, List<MarkerOrder> done)
    {
        if (!batch.IsGivenUp) _destinations[batch.Node].UnderWay = null;
        foreach (var (key, partitions) in batch.Parts)
        {
            var order = (Order)key;
            foreach (var partition in partitions)
            {
                if (order.IsDropped) break;
                var error = errors?.Invoke(order.Told, partition) ?? ErrorCode.NetworkException;
                if (!batch.IsGivenUp || error == ErrorCode.None) Answered(order, partition, error);
            }

            Settle(order, done);
        }
    }

    private void Answered(Order order, TopicPartition partition, ErrorCode error)
    {
        switch (error)
        {
            // one with a later epoch was there: of this transaction nothing is open
            case ErrorCode.None or ErrorCode.InvalidProducerEpoch:
                order.Left.Remove(partition);
                break;
            // another coordinator has taken over, and does what is left
            case ErrorCode.TransactionCoordinatorFenced:
                Drop(order);
                break;
            default:
                _parked.Enqueue(new(order, partition));
                break;
        }
    }

    private void Place(Marker marker)
    {
        var at = find(marker.Partition);
        if (!at.Exists)
        {
            marker.Order.Left.Remove(marker.Partition);
            return;
        }

        if (at.Leader == BrokerId.None)
        {
            _parked.Enqueue(marker);
            return;
        }

        if (!_destinations.TryGetValue(at.Leader, out var destination)) _destinations[at.Leader] = destination = new Destination();
        destination.Waiting.Enqueue(marker);
    }

    private void Settle(Order order, List<MarkerOrder> done)
    {
        if (order.IsDropped || order.Left.Count > 0) return;
        Drop(order);
        done.Add(order.Told);
    }

    private void Drop(Order order)
    {
        order.IsDropped = true;
        _orders.Remove((order.Told.StatePartition, order.Told.Id));
    }

    /// <summary>As it goes to another node.</summary>
    public static WriteTxnMarkersRequest RequestOf(Batch batch) => new()
    {
        Markers =
        [
            .. batch.Markers.Select(static marker => new WriteTxnMarkersRequest.WritableTxnMarker
            {
                ProducerId = marker.Order.Producer.Value,
                ProducerEpoch = marker.Order.Epoch,
                TransactionResult = marker.Order.Commits,
                CoordinatorEpoch = marker.Order.CoordinatorEpoch.Value,
                TransactionVersion = marker.Order.TransactionVersion,
                Topics =
                [
                    .. marker.Partitions.GroupBy(static partition => partition.Topic, static partition => partition.Partition)
                        .Select(static topic => new WriteTxnMarkersRequest.WritableTxnMarkerTopic { Name = topic.Key, PartitionIndexes = [.. topic] }),
                ],
            }),
        ],
    };

    /// <summary>What another node said of each partition; REQUEST_TIMED_OUT where it said nothing.</summary>
    public static Func<MarkerOrder, TopicPartition, ErrorCode> ErrorsOf(WriteTxnMarkersResponse response)
    {
        var errors = new Dictionary<(long, TopicPartition), ErrorCode>();
        foreach (var marker in response.Markers)
        {
            foreach (var topic in marker.Topics)
            {
                foreach (var partition in topic.Partitions) errors[(marker.ProducerId, new(topic.Name, partition.PartitionIndex))] = partition.ErrorCode;
            }
        }

        return (order, partition) => errors.GetValueOrDefault((order.Producer.Value, partition), ErrorCode.RequestTimedOut);
    }
}
