using Ottla.Broker.Coordination.Consumer.Assignors;
using Ottla.Broker.Coordination.Consumer.Patterns;
using Ottla.Broker.Coordination.Shards;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Consumer;

internal sealed partial class ConsumerGroups
{
    /// <summary>What a member is to work towards, now that it has spoken.</summary>
    /// <param name="IsNews">It, or what its group's expressions match, is not what it was.</param>
    private readonly record struct Aim(bool IsNews, Dictionary<string, ResolvedRegex> Regexes, int Epoch, PartitionSet Target);

    /// <summary>Takes the newest word of a member and moves it as far towards the target as it may go.</summary>
    /// <returns>The member as it shall be.</returns>
    private ConsumerMember Advance(Speaker speaker, ConsumerMember member, IEnumerable<TopicIdPartition>? owned, Decision decision)
    {
        var (group, known, replaced) = speaker;
        if (replaced is not null) Replace(group, replaced, known, decision);
        var isAsKnown = member.SaysTheSameAs(known) && (replaced is not null || group.Member(known.Id) is not null);
        if (!isAsKnown) decision.Append(ConsumerRecords.Member(group.Id, member));
        // nearly every heartbeat: nothing is new, and no other member need be looked at
        var isRoutine = isAsKnown && replaced is null && IsSettled(group, decision.NowMs);
        var aim = isRoutine ? new Aim(false, group.Regexes, group.AssignmentEpoch, group.TargetOf(member.Id)) : AimOf(speaker, member, decision);

        var advanced = member;
        if (aim.IsNews || !member.IsReconciledTo(aim.Epoch))
        {
            advanced = Reconciled(speaker, member, aim, owned);
            if (!advanced.IsAssignedAs(member)) decision.Append(ConsumerRecords.Current(group.Id, advanced));
            decision.IsOfMemberAlone = isRoutine && advanced.HoldsTheSameAs(member);
            ScheduleRevocation(group.Id, advanced, member, decision);
        }
        if (member.Classic is null) CancelRejoin(group.Id, member.Id);
        KeepSession(group.Id, advanced, decision);
        return advanced;
    }

    private ConsumerMember Reconciled(Speaker speaker, ConsumerMember member, Aim aim, IEnumerable<TopicIdPartition>? owned)
    {
        HashSet<Uuid> subscribed = [];
        foreach (var name in member.TopicsIn(aim.Regexes))
        {
            if (table.Topics.TryGet(name, out var topic)) subscribed.Add(topic.Id);
        }
        var reconciliation = new Reconciliation(member, aim.Epoch, aim.Target, p => subscribed.Contains(p.Topic), aim.IsNews,
            p => speaker.Group.OwnerOf(p) is { } owner && owner != speaker.Replaced ? owner : null, owned);
        return reconciliation.Next() ?? member;
    }

    /// <summary>The group's epoch and target stay as they are unless a member says something new.</summary>
    private bool IsSettled(ConsumerGroup group, long nowMs) =>
        group.ComparedVersion == table.Topics.Version
        && (group.AssignmentEpoch >= group.Epoch || IsTooEarlyToAssign(group, nowMs))
        && (group.Regexes.Count == 0 || !IsAnyRegexDue(group, nowMs));

    private bool IsAnyRegexDue(ConsumerGroup group, long nowMs) => group.Regexes.Values.Any(regex => IsDue(group, regex, nowMs));

    /// <summary>Looks at all members: whether the group's epoch grows, and whether it gets a new target.</summary>
    private Aim AimOf(Speaker speaker, ConsumerMember member, Decision decision)
    {
        var (group, known, replaced) = speaker;
        var changed = !member.Topics.SequenceEqual(known.Topics) || member.Regex != known.Regex;
        var members = group.Members.Values.Where(m => m.Id != member.Id && m.Id != replaced).Append(member).ToList();
        var regexes = Resolve(group, members, speaker.MayDescribeTopic, decision, out var regexChanged);
        var bump = changed || regexChanged || AssignorOf(members) != AssignorOf(group.Members.Values);
        var epoch = EpochFor(group, members, regexes, bump, decision);
        var (targetEpoch, target) = TargetFor(group, member, replaced, members, regexes, epoch, decision);
        return new(changed || regexChanged, regexes, targetEpoch, target);
    }

    private ConsumerGroupHeartbeatResponse Answer(string group, ConsumerGroupHeartbeatRequest request, ConsumerMember before, ConsumerMember after)
    {
        var isFull = request.RebalanceTimeoutMs != -1 && request.TopicPartitions is not null
            && (request.SubscribedTopicNames is not null || request.SubscribedTopicRegex is not null);
        var tells = request.MemberEpoch == ConsumerMember.JoinEpoch || isFull || !after.Assigned.Partitions.IsSameAs(before.Assigned.Partitions);
        return new ConsumerGroupHeartbeatResponse
        {
            MemberId = after.Id,
            MemberEpoch = after.Epoch,
            HeartbeatIntervalMs = Settings.Overrides(group)?.ConsumerHeartbeatIntervalMs ?? Settings.ConsumerHeartbeatIntervalMs,
            Assignment = !tells ? null : new()
            {
                TopicPartitions = after.Assigned.Partitions.ByTopic(static (topic, numbers) =>
                    new ConsumerGroupHeartbeatResponse.TopicPartitions { TopicId = topic, Partitions = numbers }),
            },
        };
    }

    /// <summary>What the request leaves out stays as it was.</summary>
    private static ConsumerMember Updated(ConsumerMember known, ConsumerGroupHeartbeatRequest request, Caller context) => known with
    {
        InstanceId = request.InstanceId ?? known.InstanceId,
        RackId = request.RackId ?? known.RackId,
        RebalanceTimeoutMs = request.RebalanceTimeoutMs == -1 ? known.RebalanceTimeoutMs : request.RebalanceTimeoutMs,
        ServerAssignor = request.ServerAssignor ?? known.ServerAssignor,
        Topics = request.SubscribedTopicNames is { } names ? [.. names.Distinct().Order(StringComparer.Ordinal)] : known.Topics,
        Regex = request.SubscribedTopicRegex ?? known.Regex,
        Classic = null,
        ClientId = context.ClientId,
        ClientHost = context.ClientHost,
    };

    /// <summary>The place of a static member goes over to its new id, with what it has and shall have.</summary>
    private void Replace(ConsumerGroup group, string oldId, ConsumerMember replacement, Decision decision)
    {
        CancelDeadlinesOnceGone(group.Id, oldId, decision);
        ConsumerRecords.AppendMemberTombstones(decision, group.Id, oldId);
        decision.Append(ConsumerRecords.Member(group.Id, replacement));
        decision.Append(ConsumerRecords.Target(group.Id, replacement.Id, group.TargetOf(oldId)));
        decision.Append(ConsumerRecords.Current(group.Id, replacement));
    }

    /// <summary>Expressions that are new, or old in view of topics that came and went, are matched; those that nobody uses any more
    /// go.</summary>
    private Dictionary<string, ResolvedRegex> Resolve(
        ConsumerGroup group, List<ConsumerMember> members, Func<string, bool>? mayDescribe, Decision decision, out bool changed)
    {
        changed = false;
        var used = members.Where(static m => m.Regex.Length > 0).Select(static m => m.Regex).ToHashSet();
        var regexes = new Dictionary<string, ResolvedRegex>(group.Regexes);
        foreach (var gone in group.Regexes.Keys.Where(r => !used.Contains(r)))
        {
            regexes.Remove(gone);
            decision.Append(ConsumerRecords.Regex(group.Id, gone, null));
        }
        var same = false;
        foreach (var text in used)
        {
            var known = group.Regexes.GetValueOrDefault(text);
            if (known is not null && !IsDue(group, known, decision.NowMs) || !TopicPattern.TryParse(text, out var regex, out _)) continue;
            var resolved = TopicRegex.Resolve(regex, table.Topics, decision.NowMs, mayDescribe);
            if (known is not null && known.Topics.SequenceEqual(resolved.Topics))
            {
                same = true;
                continue;
            }
            regexes[text] = resolved;
            changed = true;
            decision.Append(ConsumerRecords.Regex(group.Id, text, resolved));
        }
        // what changed is due again if it can't be stored
        if (same && !changed) group.Matched = (table.Topics.Version, decision.NowMs);
        return regexes;
    }

    /// <summary>Whether an expression is to be matched again, for its age or for topics that came and went.</summary>
    private bool IsDue(ConsumerGroup group, ResolvedRegex known, long nowMs)
    {
        var ageMs = nowMs - Math.Max(known.TimestampMs, group.Matched.AtMs);
        return ageMs >= Settings.ConsumerRegexRefreshIntervalMs
            || (Math.Max(known.Version, group.Matched.Version) < table.Topics.Version && ageMs >= Limits.RegexRefreshMinIntervalMs);
    }

    private int EpochFor(ConsumerGroup group, List<ConsumerMember> members, Dictionary<string, ResolvedRegex> regexes, bool bump, Decision decision)
    {
        var version = table.Topics.Version;
        if (!bump && group.ComparedVersion == version) return group.Epoch;
        var hash = HashOf(members, regexes);
        if (!bump && hash == group.MetadataHash)
        {
            group.ComparedVersion = version;
            return group.Epoch;
        }
        decision.Append(ConsumerRecords.Epoch(group.Id, group.Epoch + 1, hash));
        table.Events.ConsumerRebalanced();
        return group.Epoch + 1;
    }

    private long HashOf(List<ConsumerMember> members, Dictionary<string, ResolvedRegex> regexes) => MetadataHash.Of(TopicsOf(members, regexes), table.Topics);

    /// <summary>Names of the topics that any of the members reads.</summary>
    private static HashSet<string> TopicsOf(List<ConsumerMember> members, Dictionary<string, ResolvedRegex> regexes)
    {
        HashSet<string> all = [];
        foreach (var member in members)
        {
            foreach (var name in member.TopicsIn(regexes)) all.Add(name);
        }
        return all;
    }

    /// <summary>The target of the newest epoch that has one: a new one if it may be computed now.</summary>
    private (int Epoch, PartitionSet OfMember) TargetFor(ConsumerGroup group, ConsumerMember member, string? replaced,
        List<ConsumerMember> members, Dictionary<string, ResolvedRegex> regexes, int epoch, Decision decision)
    {
        if (group.AssignmentEpoch >= epoch || IsTooEarlyToAssign(group, decision.NowMs))
            return (group.AssignmentEpoch, CurrentTarget(member.Id));

        Dictionary<string, TopicInfo> topics = [];
        foreach (var name in TopicsOf(members, regexes))
        {
            if (table.Topics.TryGet(name, out var topic)) topics[name] = topic;
        }
        var asked = members.ConvertAll(one => new AssignedMember(one.Id, one.InstanceId, one.TopicsIn(regexes), CurrentTarget(one.Id)));
        var assignor = AssignorCatalog.Find(AssignorOf(members));
        Invariant.That(assignor is not null);
        var target = assignor.Assign(new AssignmentQuestion(asked, topics));
        foreach (var one in members)
        {
            if (!group.Target.TryGetValue(one.Id, out var former) || !former.IsSameAs(target[one.Id]))
                decision.Append(ConsumerRecords.Target(group.Id, one.Id, target[one.Id]));
        }
        decision.Append(ConsumerRecords.TargetEpoch(group.Id, epoch, decision.NowMs));
        return (epoch, target[member.Id]);

        PartitionSet CurrentTarget(string id) => group.TargetOf(id == member.Id ? replaced ?? id : id);
    }

    private bool IsTooEarlyToAssign(ConsumerGroup group, long nowMs)
    {
        var intervalMs = Settings.Overrides(group.Id)?.ConsumerAssignmentIntervalMs ?? Settings.ConsumerAssignmentIntervalMs;
        return group.AssignmentTimestampMs is var lastMs and > 0 && nowMs >= lastMs && nowMs < lastMs + intervalMs;
    }

    /// <summary>The assignor that most members ask for; the first that is configured if nobody does.</summary>
    private string AssignorOf(IEnumerable<ConsumerMember> members) => members
        .Where(m => m.ServerAssignor is not null && Settings.ConsumerAssignors.Contains(m.ServerAssignor)).GroupBy(static m => m.ServerAssignor!)
        .OrderByDescending(static a => a.Count()).ThenBy(static a => a.Key, StringComparer.Ordinal).FirstOrDefault()?.Key ?? Settings.ConsumerAssignors[0];

    /// <summary>Whoever has to give up partitions has its rebalance timeout for it, counted from when it was first told.</summary>
    private void ScheduleRevocation(string group, ConsumerMember after, ConsumerMember before, Decision decision)
    {
        var key = RebalanceKey(group, after.Id);
        // a member of the classic protocol has its time to join again instead
        if (after.State != MemberState.UnrevokedPartitions || after.Classic is not null) table.Deadlines.Cancel(key);
        else if (before.State != MemberState.UnrevokedPartitions || !after.IsAssignedAs(before)) table.Deadlines.Set(key, decision.ClockMs + after.RebalanceTimeoutMs);
    }
}
