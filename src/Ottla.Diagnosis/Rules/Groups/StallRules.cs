using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>The checks of `ottla doctor` for a group whose offsets do not move although records wait.</summary>
/// <remarks>Such a group is stuck if it is running, and abandoned if it is not.</remarks>
internal sealed class StallRules(ClusterSnapshot cluster, GroupSnapshot group, GroupProgress progress)
{
    /// <summary>
    /// A group without members and with less lag than this is reported only while the lag grows, because such groups
    /// are often left over from experiments.
    /// </summary>
    public const int BacklogMin = 1_000;

    /// <summary>After a long weekend without any sign of life, a group may be retired.</summary>
    private const long RetiredMsMin = 4 * 24 * 60 * 60_000L;

    public bool NeedSecondSample => progress.Lags.Exists(progress.IsOverdue);

    /// <param name="explainedTopics">The topics that already have a finding.</param>
    public Finding? Find(HashSet<string> explainedTopics)
    {
        var stuck = progress.Stalled.FindAll(lag =>
            progress.IsOverdue(lag) && IsConfirmed(lag) && !explainedTopics.Contains(lag.Partition.Topic)
        );
        if (stuck.Count == 0)
            return null;

        // A consumer that assigns its partitions itself is not a member, but it still commits.
        var commitsWithoutJoining =
            stuck.Exists(lag => lag.CommitHistory?.CommittedAgoMs < PartitionLag.LateMsMin)
            || stuck.Select(lag => lag.Partition.Topic).Distinct().Any(progress.CommitsWithoutJoining);
        if (!group.HasMembers && !commitsWithoutJoining)
            return CheckAbandoned(stuck);

        return stuck[0].CommitHistory is null ? UnknownProgressFinding(stuck) : StuckFinding(stuck);
    }

    private bool IsConfirmed(PartitionLag lag)
    {
        if (lag.ConsumedBetweenSamples is not null)
            return lag.EarlierLogOffsets?.LastStable > lag.Committed;

        // A slow cluster may have left no time for a second sample. The commit history then suffices, unless the
        // diagnosis runs repeatedly and can wait for its next sample.
        return lag.CommitHistory is not null && !cluster.Options.IsRepeated;
    }

    private Finding UnknownProgressFinding(List<PartitionLag> stuck)
    {
        var first = stuck[0];
        var problem =
            $"committed nothing in {first.Partition} during the "
            + $"{Duration(first.SampleIntervalMs ?? 0)} that were watched";
        return group.Warning("group-stuck", problem, stuck) with
        {
            Harm = Harm.Advice,
            Cause = "Its earlier commits are unknown, so it may commit less often, or have stopped.",
            Remedy = $"Check in a few minutes whether its offset is still {first.Committed}.",
            Command = cluster.Commands.Of("consumer-groups", "--describe", "--group", group.Id),
        };
    }

    private Finding StuckFinding(List<PartitionLag> stuck)
    {
        var first = stuck[0];
        var finding = group.Warning("group-stuck", $"is {GroupFindings.DescribeStall(first)}", stuck) with
        {
            Effect =
                $"It has not committed {Count(stuck.Sum(lag => lag.Lag), "record")} in "
                + $"{NameList.Of(stuck.Select(lag => lag.Partition))}.",
        };
        finding = finding.AsAdviceUnless(stuck.Exists(progress.HasWaitedTooLong));
        if (finding.WithSilentMember(group, stuck.Select(lag => lag.Owner)) is { } explained)
            return explained with
            {
                Subjects = [.. explained.Subjects, Subject.Record(first.Partition, first.NextOffset)],
            };

        var offByOne = stuck.TrueForAll(lag => lag.Lag == 1)
            ? "A lag of 1 also remains if it commits the last processed offset instead of the next one."
            : null;

        // A timestamp from before the last commit does not show when the record arrived.
        var oldTimestamps = stuck.TrueForAll(lag =>
            lag.NextRecordAgeMs > lag.StalledMs && lag.ProducedBetweenSamples == 0
        )
            ? "If the producer sets old timestamps, the records may only just have arrived."
            : null;
        finding = finding with
        {
            CauseKey = $"{first.Position}",
            Cause = Join(DescribeConsumer(first), offByOne, oldTimestamps),
            Remedy = "The consumer's log and a thread dump show which.",
        };
        return finding.WithRecord(first, cluster.Commands);
    }

    private string DescribeConsumer(PartitionLag lag)
    {
        if (!group.HasMembers && lag.CommitHistory?.CommittedAgoMs >= PartitionLag.LateMsMin)
            return "Its consumers assign their partitions themselves, and commit only in other partitions. "
                + "The consumer of this one may have ended, be blocked or retrying a record, or have paused it.";

        var consumer = lag.Owner is { } owner ? $"Its consumer {owner.Name}" : "Its consumer";
        if (lag.Owner is not null && progress.Lags.Exists(other => other.Owner == lag.Owner && other.HasMoved))
            return $"{consumer} advances in other partitions. It may be retrying a record, or have paused this one.";
        if (lag.CommitHistory?.CommittedAgoMs < PartitionLag.LateMsMin)
            return $"{consumer} keeps committing the same offset. "
                + "It may be blocked, retrying a record or paused, or it may commit an outdated position.";
        if (lag.Owner is null || group.Activity?.SilentMembers is null)
            return $"{consumer} commits nothing. It may have died, be blocked or retrying a record, or commit rarely.";

        return $"{consumer} sends heartbeats, but commits nothing. "
            + "It may be blocked, retrying a record or paused. "
            + "If it is processing records, it seeks back, commits rarely or has stopped committing.";
    }

    private Finding? CheckAbandoned(List<PartitionLag> stuck)
    {
        var backlog = stuck.Sum(lag => lag.Lag);
        var isGrowing = stuck.Exists(lag => lag.ProducedBetweenSamples > 0);
        var isConnected = group.Activity is { HasConnectedClient: true };
        var hasLeftButRuns = group.Activity?.DeparturesOfOpenConnection > 0;
        if (!progress.IsRequestedByUser && backlog < BacklogMin && !isGrowing && !hasLeftButRuns)
            return null;

        var topics = NameList.Of(stuck.Select(lag => lag.Partition.Topic).Distinct());
        var finding = group.Warning(
            "group-abandoned",
            $"has no members, and has a lag of {backlog:N0} records in {topics}",
            stuck
        ) with
        {
            Effect = stuck[0] switch
            {
                { NextRecordAgeMs: null } => "Their age is unknown.",
                { CommitHistory: null } => $"The oldest has a timestamp of {Duration(stuck[0].StalledMs)} ago.",
                _ => $"They have waited for up to {Duration(stuck[0].StalledMs)} without a commit.",
            },
        };
        var hasMissedPoll = group.MembershipEvents is [.., var last] && GroupFindings.MissedPoll(last);
        finding = finding.AsAdviceUnless(hasMissedPoll || stuck.Exists(progress.HasWaitedTooLong));
        finding = finding.WithAbsence(group, progress.UsualPauseMs);
        if (isConnected)
            return finding;

        return (SeemsRetired() ? WithDeletion(finding) : finding).SharedByTopics();
    }

    private bool SeemsRetired()
    {
        var hasRunRecently = group.Activity?.Runs?.LeftAgoMs < RetiredMsMin || group.SettledMs < RetiredMsMin;
        return !hasRunRecently && progress.AllLags.TrueForAll(lag => lag.CommitHistory?.CommittedAgoMs >= RetiredMsMin);
    }

    private Finding WithDeletion(Finding finding) =>
        finding with
        {
            Harm = finding.Harm == Harm.Advice ? Harm.Advice : Harm.Risk,
            Remedy = Join(
                finding.Remedy,
                "Only if it is retired, delete the group. That loses its offsets, "
                    + "so a later start would skip or repeat records."
            ),
            Command = cluster.Commands.Of("consumer-groups", "--delete", "--group", group.Id),
        };
}
