using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// The checks of `ottla doctor` for a group that keeps rebalancing or cannot finish a rebalance. They name the member
/// that causes it.
/// </summary>
/// <remarks>
/// Ottla's coordinators keep each group's recent membership events (joins, rejoins and departures), oldest first.
/// Apache Kafka reports none. A loop is an event that keeps recurring, such as a member that joins and then times out.
/// Its period is the average time between occurrences.
/// </remarks>
internal sealed class RebalanceRules(ClusterSnapshot cluster, GroupSnapshot group)
{
    public const string RestartRule = "group-restart-loop";

    private const string LoopRule = "group-rebalance-loop";
    private const int LongRebalanceMs = 30_000;

    /// <summary>This many timeouts in a row are a loop.</summary>
    private const int TimeoutsForLoopMin = 3;

    /// <summary>
    /// This many restarts or rejoins in a row are a loop. It takes more restarts than timeouts, and they must follow
    /// each other quickly, because people and scheduled jobs also stop consumers on purpose.
    /// </summary>
    private const int RestartsOrRejoinsForLoopMin = 5;
    private const int RestartPeriodMsMax = 45_000;

    /// <summary>A loop has ended after this time or two of its periods without a new occurrence.</summary>
    private const int QuietMsMin = 15_000;

    private static readonly ErrorCode[] _errorsCausedByRebalances =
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

    public Finding? Find() => CheckDepartures() ?? CheckRejoinLoop() ?? CheckLongRebalance();

    private static bool IsDeparture(MemberEvent change) =>
        change.Change is not (MembershipChange.Joined or MembershipChange.Rejoined);

    /// <summary>
    /// Whether the member exceeded max.poll.interval.ms. Either it did not rejoin in time for a rebalance, or it left
    /// with a reason that mentions "poll", as Java's consumer does.
    /// </summary>
    private static bool MissedPoll(MemberEvent departure) =>
        departure.Change == MembershipChange.MissedRebalance
        || departure.Reason.Contains("poll", StringComparison.OrdinalIgnoreCase);

    private static long PeriodMs(List<MemberEvent> occurrences) =>
        (occurrences[0].AgoMs - occurrences[^1].AgoMs) / (occurrences.Count - 1);

    private static bool IsOngoing(List<MemberEvent> occurrences) =>
        occurrences[^1].AgoMs <= Math.Max(QuietMsMin, 2 * PeriodMs(occurrences));

    /// <summary>Each reading of the offsets (a sample) also records the groups' states at that time.</summary>
    private bool IsRebalancingIn(OffsetSample? sample) =>
        sample?.Groups.GetValueOrDefault(group.Id)?.IsRebalancing == true;

    /// <summary>
    /// Returns the departures of members that each joined after the previous one had left. That tells a loop from a
    /// rolling deployment, in which all departing members had joined before the first one left.
    /// </summary>
    private List<MemberEvent> SuccessiveDepartures()
    {
        List<MemberEvent> departures = [];
        HashSet<string> joinedSinceLastDeparture = [];
        foreach (var change in group.MembershipEvents)
        {
            if (change.Change == MembershipChange.Joined)
                joinedSinceLastDeparture.Add(change.MemberId);
            if (!IsDeparture(change))
                continue;

            var continuesLoop = departures.Count == 0 || joinedSinceLastDeparture.Contains(change.MemberId);
            if (!continuesLoop)
                continue;
            departures.Add(change);
            joinedSinceLastDeparture.Clear();
        }

        return departures;
    }

    private Finding? CheckDepartures()
    {
        var departures = SuccessiveDepartures();
        return CheckTimeoutLoop(departures) ?? CheckRestartLoop(departures);
    }

    private Finding? CheckTimeoutLoop(List<MemberEvent> departures)
    {
        var timeouts = departures.FindAll(departure =>
            departure.Change == MembershipChange.SessionExpired || MissedPoll(departure)
        );
        if (timeouts.Count < TimeoutsForLoopMin || !IsOngoing(timeouts))
            return null;

        if (MissedPoll(timeouts[^1]))
            return LoopFinding(
                LoopRule,
                timeouts,
                "dropped out",
                "The consumer takes too long between polls. "
                    + "Lower its max.poll.records, or raise max.poll.interval.ms."
            );

        // An expired session suggests a crash, so it is reported under the rule for restarts.
        return LoopFinding(
            RestartRule,
            timeouts,
            "dropped out",
            "Check whether the consumer crashes, pauses or loses its network. "
                + "Keep heartbeat.interval.ms below a third of session.timeout.ms."
        );
    }

    private Finding? CheckRestartLoop(List<MemberEvent> departures)
    {
        List<MemberEvent> latest = [.. departures.TakeLast(RestartsOrRejoinsForLoopMin)];
        if (latest.Count < RestartsOrRejoinsForLoopMin || PeriodMs(latest) > RestartPeriodMsMax || !IsOngoing(latest))
            return null;

        // Replaced means that another consumer joined with the same group.instance.id.
        if (latest[^1].Change == MembershipChange.Replaced)
            return LoopFinding(
                LoopRule,
                departures,
                "been fenced",
                "Give each running consumer its own group.instance.id. If it has one, find out why it restarts."
            );

        return LoopFinding(
            RestartRule,
            departures,
            "left and joined again",
            "Read the consumer's log: it crashes, exceeds max.poll.interval.ms, "
                + "or is created anew for each piece of work."
        );
    }

    /// <summary>
    /// Looks for a long run of rejoins since the last join or departure. Earlier rejoins do not count, because
    /// cooperative members normally rejoin once after each membership change.
    /// </summary>
    private Finding? CheckRejoinLoop()
    {
        var rejoins = group
            .MembershipEvents.Reverse()
            .TakeWhile(change => change.Change == MembershipChange.Rejoined)
            .Reverse()
            .ToList();
        if (rejoins.Count < RestartsOrRejoinsForLoopMin || !IsOngoing(rejoins))
            return null;

        return LoopFinding(
            LoopRule,
            rejoins,
            "started a rebalance",
            "Let the consumer subscribe only once. With a pattern, each new or deleted topic also starts a rebalance."
        );
    }

    private Finding LoopFinding(string rule, List<MemberEvent> occurrences, string action, string remedy)
    {
        var newestFirst = Enumerable.Reverse(occurrences);
        var clients = NameList.Of(newestFirst.Select(change => ClientAt(change.ClientId, change.Host)).Distinct());
        return new Finding(
            Severity.Warning,
            rule,
            $"group {group.Id} keeps rebalancing: {clients} has {action} {occurrences.Count} times in "
                + $"{Duration(occurrences[0].AgoMs)}"
        )
        {
            Subjects = [Subject.Group(group.Id)],
            Effect = "Each rebalance interrupts the consumers, and uncommitted records are processed again.",
            Cause = $"The last reason was: {occurrences[^1].Reason}.",
            Remedy = remedy,
            Explains = _errorsCausedByRebalances,
        };
    }

    private Finding? CheckLongRebalance()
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
            Explains = _errorsCausedByRebalances,
        };
        if (awaited.Count == 0)
            return finding with
            {
                Remedy =
                    "This is normal during a deployment. "
                    + "If it lasts, the coordinator's log names the member and its reason.",
            };

        return finding with
        {
            Cause =
                $"The coordinator waits for {NameList.Of(awaited)}, "
                + "which has not polled since the rebalance began.",
            Remedy = "Restart that consumer. Otherwise the group waits for its max.poll.interval.ms.",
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
