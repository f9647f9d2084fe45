using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// The check of `ottla doctor` for a rebalance that does not finish. It names the member that holds it up.
/// </summary>
internal sealed class RebalanceRules(ClusterSnapshot cluster, GroupSnapshot group)
{
    private const int LongRebalanceMs = 30_000;

    public static readonly ErrorCode[] ErrorsCausedByRebalances =
    [
        ErrorCode.UnknownMemberId,
        ErrorCode.IllegalGeneration,
        ErrorCode.FencedInstanceId,
        ErrorCode.FencedMemberEpoch,
        ErrorCode.StaleMemberEpoch,
    ];

    /// <summary>
    /// Whether the group's state must be read again a few seconds later. Without the coordinator's history, only that
    /// shows whether a rebalance lasts.
    /// </summary>
    public bool NeedSecondSample => group.MembershipEvents.Count == 0 && IsRebalancingIn(cluster.Offsets);

    /// <summary>Each reading of the offsets (a sample) also records the groups' states at that time.</summary>
    private bool IsRebalancingIn(OffsetSample? sample) =>
        sample?.Groups.GetValueOrDefault(group.Id)?.IsRebalancing == true;

    public Finding? Find()
    {
        var awaited = group.Members.Where(IsAwaited).Select(member => member.Name).Distinct().ToList();
        if (!IsRebalancingIn(cluster.Offsets) || !HasRebalanceLasted(awaited.Count))
            return null;

        var finding = new Finding(
            Severity.Warning,
            "group-rebalancing",
            $"group {group.Id} is rebalancing ({group.State})"
        )
        {
            Subjects = [Subject.Group(group.Id)],
            Effect = "The partitions that change their owner are not consumed until the rebalance ends.",
            Explains = ErrorsCausedByRebalances,
        };
        if (awaited.Count == 0)
            return finding with
            {
                Harm = Harm.Advice,
                Remedy =
                    "This is normal during a deployment. "
                    + "If it lasts, the coordinator's log names the member and its reason.",
            };

        finding = finding.AsAdviceUnless(group.Activity?.RebalancingMs > group.AllowedWaitMs());
        finding = finding.WithEffect($"The coordinator waits for {NameList.Of(awaited)}.", []);
        return finding.WithSilentMember(group, group.Members.Where(IsAwaited))
            ?? finding with
            {
                Cause = "That consumer has not taken part yet. It does so when it next polls.",
                Remedy =
                    "Check whether that consumer is busy or hangs. The group waits for up to its max.poll.interval.ms.",
            };
    }

    /// <summary>Whether the rebalance has been running for long enough to report.</summary>
    private bool HasRebalanceLasted(int awaitedMemberCount)
    {
        // The coordinator reports the duration only for classic groups. For others, use the age of the last membership
        // event.
        var durationMs = group.Activity?.RebalancingMs;
        if (durationMs is null && group.MembershipEvents is [.., var last])
            durationMs = last.AgoMs;

        // Without any history, the group must also have been rebalancing when its state was read a few seconds earlier.
        if (durationMs is null)
            return IsRebalancingIn(cluster.EarlierOffsets);

        // A change of topics starts a rebalance without a membership event, so the last event may be much older than
        // the rebalance. As further evidence, require a member that holds it up.
        return durationMs >= LongRebalanceMs && awaitedMemberCount > 0;
    }

    /// <summary>
    /// Whether the rebalance waits for this member to revoke partitions (consumer protocol) or to rejoin (classic
    /// protocol).
    /// </summary>
    private bool IsAwaited(MemberSnapshot member)
    {
        var mustRevoke = member.Description.Target is { } target && member.Assignment.Except(target).Any();
        return mustRevoke || group.Activity?.AwaitedMembers.Contains(member.Description.Id) == true;
    }
}
