using Ottla.Balancing.Execution;
using Ottla.Balancing.Model;
using Ottla.Balancing.Planning;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Metadata.Records;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Metadata.Control.Balancer;

/// <summary>Rebalances the cluster when the set of brokers changes (`ottla.balancer.enable`): one plan, carried out in throttled batches of reassignments.</summary>
/// <remarks>
/// Owned by the metadata loop and driven by <see cref="PeriodicControl"/>. Only a difference between the wanted and the recorded brokers starts a rebalance, never
/// the load, so it cannot oscillate or undo an operator's later reassignment. The plan is kept in memory alone: after a failover, the next controller finds
/// <see cref="BalancerState.IsMoving"/>, waits for the running batch, and plans the rest.
/// </remarks>
internal sealed class BalancerControl(ControlState state, BalancerSettings settings, ReassignmentControl reassignments, ElectionControl elections)
{
    /// <summary>Between checks while a rebalance is pending or running. A check reads all partitions. An idle balancer wakes only when a broker changes.</summary>
    private const long PollMs = 500;

    private readonly MoveThrottles _throttles = new();
    private ClusterImage? _cluster;
    private long _nextMs;
    private int[]? _wanted;
    private long _wantedSinceMs;
    private int? _awaitedBroker;

    /// <summary>The rest of the plan; null if a new plan is needed.</summary>
    private MoveQueue? _queue;

    /// <summary>The batch that was started last; null before the first, when a predecessor's throttles may still be set.</summary>
    private List<PartitionMove>? _batch;

    /// <summary>A move was skipped, rejected or cancelled, so the plan does not end in a balanced cluster.</summary>
    private bool _isPlanStale;

    public long NextMs => ReferenceEquals(_cluster, state.Image.Cluster) ? _nextMs : state.NowMs;

    /// <summary>The records of each step, which the caller must replay before it takes the next.</summary>
    /// <param name="log">Receives messages for the operator.</param>
    public IEnumerable<IReadOnlyList<VersionedRecord>> Tick(Action<string> log)
    {
        var view = new BalancerView(state.Image);
        (_cluster, _nextMs) = (state.Image.Cluster, long.MaxValue);
        if (_wanted is null || !_wanted.SequenceEqual(view.Wanted)) (_wanted, _wantedSinceMs, _queue) = (view.Wanted, state.NowMs, null);
        if (!view.Stored.IsMoving && (view.Wanted.SequenceEqual(view.Balanced) || state.Image.Topics.Count == 0))
        {
            yield return Store(view, isMoving: false);
            yield break;
        }

        _nextMs = state.NowMs + PollMs;
        if (view.Partitions().Where(found => found.Registration.IsReassigning).ToList() is [_, ..] running)
        {
            if (view.Stored.IsMoving) yield return CancelMovesToLeavingBrokers(view, running);
            yield break;
        }

        if (_batch is [_, ..] finished)
        {
            _isPlanStale |= finished.Exists(move => !HasReplicas(move.Partition, move.To));
            yield return ElectPreferred(finished);
        }

        var batch = CanMove(view, log) ? NextBatch(view, log) : [];
        if (batch.Count > 0) yield return Store(view, isMoving: true);
        if (batch.Count > 0 || (view.Stored.IsMoving && _batch is not [])) yield return Throttle(view, batch);
        _batch = batch;
        if (batch.Count > 0) yield return Reassign(batch.Select(move => (move.Partition, (IReadOnlyList<int>?)move.To)));
        if (batch.Count > 0 || _queue is not { Count: 0 }) yield break;

        _queue = null;
        if (_isPlanStale) yield break;
        yield return ElectPreferred(null);
        yield return Store(view, isMoving: false);
        log($"The rebalance for brokers {string.Join(", ", view.Wanted)} is complete.");
    }

    private bool CanMove(BalancerView view, Action<string> log)
    {
        if (state.NowMs - _wantedSinceMs < settings.DelayMs) return false;
        var offline = view.Wanted.Where(id => !state.Image.Cluster.IsActive(id)).Select(id => (int?)id).FirstOrDefault();
        if (offline is not null && offline != _awaitedBroker) log($"The rebalance waits for broker {offline}, which is offline. Start it, or unregister it if it is gone.");
        _awaitedBroker = offline;
        return offline is null;
    }

    private List<PartitionMove> NextBatch(BalancerView view, Action<string> log)
    {
        if (_queue is null)
        {
            var plan = BalancePlanner.Plan(view.Layout());
            (_queue, _isPlanStale) = (new MoveQueue(plan.Moves), false);
            log($"Rebalancing for brokers {string.Join(", ", view.Wanted)}: {plan.ReplicaMoves} replica moves and {plan.LeaderChanges} leader changes.");
            if (plan.Blocked is [var first, ..])
            {
                log($"{plan.Blocked.Count} partitions, such as {first.Partition}, stay on cordoned or unregistered brokers to keep their "
                    + $"{(first.Reason == BlockReason.RackSpread ? "rack spread" : "replication factor")}. They move when a suitable broker joins.");
            }
        }

        var batch = _queue.TakeBatch(move => !HasReplicas(move.Partition, move.From) || IsHealthy(state.Image.Topics.Find(move.Partition)!));
        _isPlanStale |= batch.RemoveAll(move => !HasReplicas(move.Partition, move.From)) > 0;
        return batch;

        // A move ends by dropping a replica, so it starts only when all that are not leaving anyway are in sync.
        bool IsHealthy(PartitionRegistration partition) =>
            partition.HasLeader && Array.TrueForAll(partition.Replicas, id => partition.Isr.Contains(id) || !view.Wanted.Contains(id));
    }

    private bool HasReplicas(TopicPartition partition, IReadOnlyList<int> replicas) => state.Image.Topics.Find(partition)?.Replicas.SequenceEqual(replicas) ?? false;

    private List<VersionedRecord> Store(BalancerView view, bool isMoving) => new BalancerState(view.Wanted, isMoving).RecordsFor(state.Image);

    private List<VersionedRecord> Throttle(BalancerView view, List<PartitionMove> batch) =>
        _throttles.Update(view.Throttles(), batch, settings.BytesPerSecond).ConvertAll(change => BalancerState.RecordOf(
            change.Config.Topic is { } topic ? ConfigResource.Topic(topic) : ConfigResource.Broker(new BrokerId(change.Config.Broker)), change.Config.Name, change.Value));

    /// <summary>Such a move may never complete, and would hold up all others.</summary>
    private IReadOnlyList<VersionedRecord> CancelMovesToLeavingBrokers(BalancerView view, List<(TopicPartition Partition, PartitionRegistration Registration)> running) =>
        Reassign(running.Where(found => !found.Registration.AddingReplicas.All(view.Wanted.Contains)).Select(found => (found.Partition, (IReadOnlyList<int>?)null)));

    private IReadOnlyList<VersionedRecord> Reassign(IEnumerable<(TopicPartition Partition, IReadOnlyList<int>? Replicas)> targets) =>
        reassignments.AlterPartitionReassignments(new AlterPartitionReassignmentsRequest
        {
            AllowReplicationFactorChange = false,
            Topics =
            [
                .. targets.Select(target => new AlterPartitionReassignmentsRequest.ReassignableTopic
                {
                    Name = target.Partition.Topic,
                    Partitions = [new() { PartitionIndex = target.Partition.Partition, Replicas = target.Replicas?.ToList() }],
                }),
            ],
        }).Records;

    /// <param name="moves">Null for all partitions.</param>
    private IReadOnlyList<VersionedRecord> ElectPreferred(List<PartitionMove>? moves) => elections.ElectLeaders(new ElectLeadersRequest
    {
        TopicPartitions = moves?.ConvertAll(move => new ElectLeadersRequest.TopicPartitionsData { Topic = move.Partition.Topic, Partitions = [move.Partition.Partition] }),
    }).Records;
}
