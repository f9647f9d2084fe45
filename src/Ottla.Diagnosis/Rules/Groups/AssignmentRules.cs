using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// The checks of `ottla doctor` for a stable consumer group: missing topics, unassigned partitions, mixed
/// subscriptions and idle members. Each check returns a finding or null.
/// </summary>
internal sealed class AssignmentRules(ClusterSnapshot cluster, GroupSnapshot group, GroupProgress progress)
{
    /// <summary>
    /// How long a group must have been stable before it is checked. During a deployment, it briefly has surplus members
    /// and mixed subscriptions.
    /// </summary>
    private const int SettledMs = 30_000;

    private List<string> SubscribedTopics =>
        field ??= [.. group.Members.SelectMany(member => member.Topics).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>One assignment problem tends to cause the others, so only the first is reported.</summary>
    public Finding? Find()
    {
        // A streams group is not ready while its source topics are missing.
        var isChanging = group.SettledMs < SettledMs && !progress.IsRequestedByUser;
        if (group.State is not ("Stable" or "NotReady") || isChanging)
            return null;
        if (CheckMissingTopics() is { } missing)
            return missing.SharedByTopics();
        if (group.IsShareGroup || group.IsStreamsApplication)
            return null;

        return CheckUnassignedPartitions() ?? CheckMixedSubscriptions() ?? CheckIdleMembers();
    }

    private Finding? CheckMissingTopics()
    {
        var missing = SubscribedTopics.FindAll(topic =>
            cluster.Metadata.Topic(topic) is null && !StreamsTopics.IsInternal(topic)
        );

        // If ACLs hide some topics from this user, a topic that is not listed may still exist.
        if (missing.Count == 0 || !cluster.SeesAllTopics)
            return null;

        var similar = SpellingSuggestion.FindClosest(missing[0], cluster.Metadata.Topics.Keys, editsMax: 2);
        return group.Warning(
            "group-topic-missing",
            $"subscribes to a topic that does not exist: {NameList.Of(missing)}",
            missing
        ) with
        {
            Effect = "Its consumers get no partitions and no records of that topic.",
            Cause = similar is null ? null : $"A topic with a similar name is {similar}.",
            Remedy = "Correct the name in the consumer, or create the topic.",
            Explains = [ErrorCode.UnknownTopicOrPartition],
        };
    }

    private Finding? CheckUnassignedPartitions()
    {
        var positions = cluster.UnassignedPositionsOf(group).ToList();
        var unassigned = positions.ConvertAll(position => position.Partition);
        // With the consumer protocol, the coordinator assigns new partitions at the next heartbeat.
        if (unassigned.Count == 0 || group.HasType("consumer"))
            return null;

        var oldestMs = positions.Min(position => cluster.WaitingRecords.GetValueOrDefault(position)?.TimestampMs);
        var finding = group.Warning(
            "group-unassigned",
            $"leaves {Count(unassigned.Count, "partition")} unassigned: {NameList.Of(unassigned)}",
            unassigned.Select(partition => partition.Topic)
        ) with
        {
            Effect = "No member reads their records.",
            Cause = Join(
                $"The group's leader left them out when it last ran the assignor {group.Assignor}. "
                    + "If they are new, it notices them only after metadata.max.age.ms.",
                DescribeMixedSubscriptions()
            ),
            Remedy = "Give all members the same subscription, and restart one of them to start a rebalance.",
        };
        return finding.AsAdviceUnless(cluster.NowMs - oldestMs > group.AllowedWaitMs());
    }

    private string? DescribeMixedSubscriptions()
    {
        var variants = group
            .Members.DistinctBy(member => string.Join(',', member.Topics.Order(StringComparer.Ordinal)))
            .Take(2)
            .ToList();
        return variants is [var one, var other]
            ? $"{one.Name} subscribes to {NameList.Of(one.Topics)}, but {other.Name} to {NameList.Of(other.Topics)}."
            : null;
    }

    private Finding? CheckMixedSubscriptions()
    {
        if (DescribeMixedSubscriptions() is not { } difference)
            return null;

        return group.Warning(
            "group-mixed-subscriptions",
            "has members with different subscriptions",
            SubscribedTopics
        ) with
        {
            Effect = "A restart of either rebalances both, and each gets only a part of any topic that they share.",
            Cause = difference,
            Remedy = "If they are different applications, give each its own group.id.",
        };
    }

    private Finding? CheckIdleMembers()
    {
        var idle = group.Members.Where(member => member.Assignment.Count == 0).ToList();
        if (idle.Count == 0)
            return null;

        var partitions = group.Members.Sum(member => member.Assignment.Count);
        var finding = group.Warning(
            "group-idle-members",
            $"has {Count(idle.Count, "idle member")} without partitions: "
                + $"{NameList.Of(idle.Select(member => member.Name))}",
            SubscribedTopics
        ) with
        {
            Effect = "An idle member receives nothing until another one leaves.",
        };
        if (partitions == 0)
            return finding with
            {
                Cause =
                    "No member has a partition. The subscription may match no topic that the consumers may describe.",
                Remedy = "Check the topic names, the pattern and the consumers' ACLs.",
            };
        if (partitions >= group.Members.Count)
        {
            return finding with
            {
                Cause =
                    $"The assignor {group.Assignor} spreads {partitions} partitions unevenly. "
                    + "The range assignor divides each topic separately.",
                Remedy = "Use the round-robin, cooperative-sticky or uniform assignor.",
            };
        }

        var isStandby = idle.Count == 1 && !progress.Lags.Exists(lag => lag.IsNextRecordLate);
        if (isStandby && !progress.IsRequestedByUser)
            return null;

        return finding with
        {
            Cause =
                "There are more consumers than partitions: "
                + $"{group.Members.Count} members share {Count(partitions, "partition")}.",
            Remedy =
                "Unless they are standbys, stop the idle consumers, or add partitions, "
                + "which moves keys to other partitions. "
                + "Applications that each need all records need different group IDs.",
        };
    }
}
