using Ottla.Balancing.Admin;
using Ottla.Balancing.Model;
using Ottla.Balancing.Planning;
using Ottla.Cli.Options;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Rebalancing;

/// <summary>
/// Plans the replica moves of `ottla rebalance`. It throws <see cref="ToolException"/> if the plan is unsafe or could
/// not complete.
/// </summary>
/// <remarks>
/// The plan moves all replicas off the brokers that the layout marks as draining: those that `--drain` names, offline
/// ones, and those whose log directories are all cordoned. Only the brokers that `--drain` names must end up empty.
/// Hidden topics are those that the user may not describe.
/// </remarks>
internal sealed class ValidatingPlanner(RebalanceSettings settings, CliContext context)
{
    /// <summary>
    /// Checks that the brokers and topics in the options exist. Call it only for the first snapshot, because they may
    /// disappear during the run.
    /// </summary>
    public void CheckNames(ClusterSnapshot snapshot)
    {
        foreach (var id in settings.BrokersToDrain)
        {
            if (!snapshot.Knows(id))
                throw PlanRejected(
                    $"There is no broker {id}. The online brokers are {string.Join(", ", snapshot.Metadata.Brokers.Keys.Order())}."
                );
        }
        if (settings.Topics.FindValidationError(snapshot) is { } reason)
            throw PlanRejected(reason);
    }

    /// <summary>
    /// Returns the running reassignments that cannot finish, because they wait for an offline replica on a broker that
    /// `--drain` names. The plan assumes that they will be cancelled.
    /// </summary>
    public List<PartitionMove> FindStuckMoves(ClusterSnapshot snapshot)
    {
        var runningMoves = snapshot.Active.Select(active => active.Move);
        return [.. runningMoves.Where(move => settings.Topics.Contains(move.Partition.Topic) && IsStuck(move))];

        bool IsStuck(PartitionMove move) =>
            OfflineBrokersBlocking(move, snapshot).Any(settings.BrokersToDrain.Contains);
    }

    /// <param name="drainedEarlier">Brokers that earlier runs have drained.</param>
    public BalancePlan Plan(ClusterSnapshot snapshot, IReadOnlyList<int> drainedEarlier)
    {
        var layout = BuildLayout(snapshot);
        CheckHiddenTopics(snapshot);
        CheckReplicasOnline(snapshot, layout);
        CheckRunningMovesCanFinish(snapshot);
        var onlineDrainedEarlier = drainedEarlier
            .Except(settings.BrokersToDrain)
            .Where(snapshot.Metadata.Brokers.ContainsKey);
        var plan = ComputePlan(layout, [.. onlineDrainedEarlier]);
        CheckUnmovablePartitions(plan, snapshot);
        CheckMovedPartitionsHaveLeaders(plan, snapshot);
        CheckDiskSpace(plan, snapshot);
        return plan;
    }

    private static void CheckMovedPartitionsHaveLeaders(BalancePlan plan, ClusterSnapshot snapshot)
    {
        var copying = plan.Moves.Concat(snapshot.Active.Select(active => active.Move)).Where(move => move.Adding.Any());
        foreach (var move in copying)
        {
            if (snapshot.Metadata.Partition(move.Partition) is { HasLeader: false })
                throw PlanRejected(
                    $"{move.Partition} has no leader, so it cannot be copied. "
                        + $"Start one of its brokers ({string.Join(", ", move.From)}), or delete the topic."
                );
        }
    }

    private static void CheckDiskSpace(BalancePlan plan, ClusterSnapshot snapshot)
    {
        foreach (var (broker, before, after) in plan.Brokers)
        {
            var addedBytes = after.Bytes - before.Bytes;
            if (snapshot.UsableBytes(broker.Id) is { } usable && addedBytes > usable)
                throw PlanRejected(
                    $"Broker {broker.Id} would receive {Amounts.Size(addedBytes)} and has {Amounts.Size(usable)} free."
                );
        }
    }

    /// <summary>
    /// The brokers with an offline replica that the move waits for. A move waits for its new replicas, or for all
    /// remaining ones if it lowers the replication factor.
    /// </summary>
    private static IEnumerable<int> OfflineBrokersBlocking(PartitionMove move, ClusterSnapshot snapshot)
    {
        var lowersReplicationFactor = move.To.Count < move.From.Count;
        var awaitedBrokers = lowersReplicationFactor ? move.To : move.Adding;
        return awaitedBrokers.Where(id =>
            snapshot.OfflineBrokers.Contains(id) || snapshot.FailedReplicas.Contains(new(move.Partition, id))
        );
    }

    /// <summary>
    /// The planner's input: only the selected topics, with stuck moves reverted. Offline brokers count as draining.
    /// </summary>
    private ClusterLayout BuildLayout(ClusterSnapshot snapshot)
    {
        var layout = snapshot.Layout([.. settings.BrokersToDrain, .. snapshot.OfflineBrokers], settings.IgnoresRacks);
        var replicasAfterCancel = FindStuckMoves(snapshot).ToDictionary(move => move.Partition, move => move.From);
        var topics = snapshot.Metadata.Topics.Keys.Where(settings.Topics.Contains).ToHashSet();

        // A cancelled move may return a partition to an offline broker that the layout does not list. Add that broker
        // as draining, like the other offline ones.
        var missingBrokers = replicasAfterCancel
            .Values.SelectMany(replicas => replicas)
            .Except(layout.Brokers.Select(broker => broker.Id));
        var drainingBrokers = missingBrokers.Select(id => new BrokerLayout(id, IsDraining: true));
        var partitions = layout
            .Partitions.Where(partition => topics.Contains(partition.Partition.Topic))
            .Select(RevertIfStuck);
        return layout with { Brokers = [.. layout.Brokers, .. drainingBrokers], Partitions = [.. partitions] };

        PartitionLayout RevertIfStuck(PartitionLayout partition) =>
            partition with
            {
                Replicas = replicasAfterCancel.GetValueOrDefault(partition.Partition, partition.Replicas),
            };
    }

    private BalancePlan ComputePlan(ClusterLayout layout, List<int> drainedEarlier)
    {
        if (settings.IsLeadersOnly)
            return BalancePlanner.PlanLeaders(layout);
        if (layout.MissingRackWarning() is { } warning)
            context.Warn(warning);
        // A plain `ottla rebalance` uses all brokers, including those that an earlier run drained. A run that is
        // restricted by --drain or a topic selection leaves those brokers empty, unless some partition then cannot be
        // placed.
        if (drainedEarlier.Count > 0 && !settings.IsUnrestricted)
        {
            var brokers = layout.Brokers.Select(broker =>
                drainedEarlier.Contains(broker.Id) ? broker with { IsDraining = true } : broker
            );
            var plan = BalancePlanner.Plan(layout with { Brokers = [.. brokers] }, settings.ByteTolerance);
            if (plan.Blocked.Count == 0)
                return plan;
        }

        foreach (var broker in layout.Brokers.Where(broker => !broker.IsDraining && drainedEarlier.Contains(broker.Id)))
            context.Warn(
                $"Broker {broker.Id} was drained earlier, but this plan uses it. To keep it empty, add --drain {broker.Id}."
            );
        return BalancePlanner.Plan(layout, settings.ByteTolerance);
    }

    /// <summary>
    /// The plan cannot move topics that the user may not describe. That is an error on a broker that must become empty,
    /// and otherwise a warning.
    /// </summary>
    private void CheckHiddenTopics(ClusterSnapshot snapshot)
    {
        foreach (var id in settings.BrokersToDrain)
        {
            var topics = snapshot.HiddenTopicsOn(id).FindAll(settings.Topics.Contains);
            if (topics.Count == 0)
                continue;
            throw PlanRejected(
                $"Broker {id} has replicas of topics that this user may not describe: {NameList.Of(topics)}. "
                    + "Drain it as a user with rights on all topics."
            );
        }

        var hidden = snapshot.HiddenTopics.Names.Where(settings.Topics.Contains).ToList();
        if (hidden.Count > 0)
            context.Warn($"The plan leaves out topics that this user may not describe: {NameList.Of(hidden)}.");
    }

    /// <summary>
    /// Rejects the plan if a broker that is not being drained has an offline replica. A move could then remove a
    /// partition's last working replica, or never complete.
    /// </summary>
    private void CheckReplicasOnline(ClusterSnapshot snapshot, ClusterLayout layout)
    {
        var undrainedBrokersWithReplicas = layout
            .Partitions.SelectMany(partition => partition.Replicas)
            .Except(settings.BrokersToDrain)
            .Order()
            .ToList();
        foreach (var id in undrainedBrokersWithReplicas)
        {
            if (!snapshot.Metadata.Brokers.ContainsKey(id))
                throw PlanRejected(
                    $"Broker {id} has replicas and is offline. Start it, or replace its replicas with --drain {id}."
                );
        }

        var failed = snapshot.FailedReplicas.Where(replica => settings.Topics.Contains(replica.Partition.Topic));
        var failedByBroker = failed.GroupBy(replica => replica.Broker, replica => replica.Partition);
        foreach (var failedOnBroker in failedByBroker)
        {
            if (undrainedBrokersWithReplicas.Contains(failedOnBroker.Key))
                throw PlanRejected(
                    $"A log directory of broker {failedOnBroker.Key} has failed, and its replicas are offline: {NameList.Of(failedOnBroker)}. "
                        + $"Replace the disk and restart the broker, or replace its replicas with --drain {failedOnBroker.Key}."
                );
        }
    }

    /// <summary>
    /// Rejects the plan if a running move waits for an offline replica, unless the run will cancel that move (see
    /// <see cref="FindStuckMoves"/>).
    /// </summary>
    private void CheckRunningMovesCanFinish(ClusterSnapshot snapshot)
    {
        foreach (var move in snapshot.Active.Select(active => active.Move).Except(FindStuckMoves(snapshot)))
        {
            var blockingBrokers = OfflineBrokersBlocking(move, snapshot).ToList();
            if (blockingBrokers.Count > 0)
                throw PlanRejected(
                    $"The move of {move.Partition} waits for an offline replica on broker {blockingBrokers[0]}. Cancel that move first."
                );
        }
    }

    /// <summary>
    /// Handles the partitions that cannot leave a broker without losing a replica or a rack. That is an error on a
    /// broker named by --drain, which must become empty, and only a warning on a cordoned broker.
    /// </summary>
    private void CheckUnmovablePartitions(BalancePlan plan, ClusterSnapshot snapshot)
    {
        if (plan.Blocked.Count == 0)
            return;
        var blockedOnDrainedBrokers = plan
            .Blocked.Where(blocked =>
                snapshot.Metadata.Partition(blocked.Partition)!.Replicas.Any(settings.BrokersToDrain.Contains)
            )
            .ToList();
        if (blockedOnDrainedBrokers.Count > 0)
            throw PlanRejected($"Cannot drain {CountAndExplainFirst(blockedOnDrainedBrokers)}");
        context.Warn($"Cordoned brokers keep {CountAndExplainFirst(plan.Blocked)}");
    }

    private static string CountAndExplainFirst(IReadOnlyList<BlockedPartition> blocked)
    {
        var first = blocked[0];
        var reason =
            first.Reason == BlockReason.ReplicationFactor
                ? "has more replicas than brokers would remain. Add a broker, or lower its replication factor."
                : "would be in fewer racks than now. Add a broker to the drained rack, or use --disable-rack-aware.";
        return $"{Amounts.Count(blocked.Count, "partition")}. {first.Partition} {reason}";
    }

    private static ToolException PlanRejected(string reason) => new($"{reason} No moves were started.");
}
