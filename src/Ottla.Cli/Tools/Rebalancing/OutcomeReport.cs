using Ottla.Balancing.Admin;
using Ottla.Balancing.Model;
using Ottla.Cli.Options;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Rebalancing;

/// <summary>Reports the outcome of a rebalance, based only on a cluster snapshot taken after the last move.</summary>
/// <remarks>
/// Hidden topics are those that the user may not describe. A broker that `--drain` should have emptied may still have
/// replicas of them.
/// </remarks>
internal sealed class OutcomeReport(ClusterSnapshot snapshot, RebalanceSettings settings, CliContext context)
{
    /// <summary>Each partition with its assigned replicas.</summary>
    private readonly IReadOnlyList<PartitionLayout> _partitions = snapshot.Layout(drained: []).Partitions;

    /// <exception cref="ToolException">Replicas are offline, or a drained broker is not known to be empty.</exception>
    public void Write(bool areThrottlesRemoved)
    {
        CheckReplicasOnlineAndInSync();
        context.Out.WriteLine(
            $"The rebalance{DescribeScope()} is complete{(areThrottlesRemoved ? " and its throttles are removed" : "")}."
        );
        var failures = new List<string>();
        foreach (var broker in settings.BrokersToDrain)
        {
            if (DescribeRemainingReplicas(broker) is { } why)
                failures.Add(why);
            else if (AreAllReplicasKnown(broker))
                context.Out.WriteLine($"Broker {broker} has no replicas.");
            else
                context.Out.WriteLine($"No topic that this user may describe has a replica on broker {broker}.");
        }

        context.Flush();
        if (failures.Count > 0)
            throw new ToolException(string.Join('\n', failures));
    }

    /// <summary>Names the topics that the rebalance covered. Empty if it covered all.</summary>
    private string DescribeScope()
    {
        if (snapshot.HiddenTopics.Names.Any(settings.Topics.Contains))
            return " of the topics that this user may describe";
        return settings.Topics.SelectsAllTopics ? "" : " of the selected topics";
    }

    /// <summary>
    /// Whether the broker has reported all of its replicas, or the cluster has listed all hidden topics.
    /// </summary>
    private bool AreAllReplicasKnown(int broker) => snapshot.IsHealthy(broker) || snapshot.HiddenTopics.IsComplete;

    private void CheckReplicasOnlineAndInSync()
    {
        var failed = snapshot.FailedReplicas.Select(replica => replica.Partition).ToHashSet();
        List<TopicPartition> offline = [];
        List<TopicPartition> lagging = [];
        var selectedPartitions = _partitions.Where(layout => settings.Topics.Contains(layout.Partition.Topic));
        foreach (var (partition, replicas, _) in selectedPartitions)
        {
            var described = snapshot.Metadata.Partition(partition)!;
            if (!described.HasLeader || failed.Contains(partition) || replicas.Any(snapshot.OfflineBrokers.Contains))
                offline.Add(partition);
            else if (!replicas.All(described.InSyncReplicas.Contains))
                lagging.Add(partition);
        }

        if (offline.Count > 0)
        {
            throw new ToolException(
                $"The moves ended, but these partitions have an offline replica or no leader: {NameList.Of(offline)}. "
                    + "Run ottla doctor to find the cause."
            );
        }

        if (lagging.Count > 0)
            context.Warn(
                $"These partitions have replicas that are out of sync and cannot lead: {NameList.Of(lagging)}."
            );
    }

    /// <summary>
    /// Returns an error message if the broker has, or may have, replicas left. Otherwise returns null.
    /// </summary>
    private string? DescribeRemainingReplicas(int broker)
    {
        var assignedTopics = _partitions
            .Where(layout => layout.Replicas.Contains(broker))
            .Select(layout => layout.Partition.Topic);
        // The layout treats moves in progress as complete. If another client has started one meanwhile, its source
        // replica still exists.
        var topicsMovingAway = snapshot
            .Active.Where(active => active.Move.From.Contains(broker))
            .Select(active => active.Move.Partition.Topic);
        var remainingTopics = assignedTopics.Union(topicsMovingAway).Union(snapshot.HiddenTopicsOn(broker)).ToList();
        if (remainingTopics.Count > 0)
            return $"Broker {broker} is not empty. It still has replicas of these topics: {NameList.Of(remainingTopics)}.";
        // A healthy broker reports every replica that it has. If it or one of its log directories is offline, replicas
        // of hidden topics may go unnoticed.
        if (snapshot.IsHealthy(broker) || snapshot.HiddenTopics.Names.Count == 0)
            return null;
        return $"Broker {broker} may still have offline replicas of topics that this user may not describe: "
            + $"{NameList.Of(snapshot.HiddenTopics.Names)}. Drain it as a user with rights on all topics.";
    }
}
