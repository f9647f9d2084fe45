using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>The checks of `ottla doctor` for a group that falls behind, or has a large lag.</summary>
internal sealed class LagRules(ClusterSnapshot cluster, GroupSnapshot group, GroupProgress progress)
{
    public bool NeedSecondSample =>
        progress.Lags.Exists(lag => lag.IsNextRecordLate) || HasBacklogOfUnknownAge || ExceedsDefaultLagLimit;

    /// <summary>
    /// A lag above the default limit is not reported while it shrinks, which takes two samples to see. A limit that the
    /// user has set has no such exception.
    /// </summary>
    private bool ExceedsDefaultLagLimit =>
        cluster.Options.LagMax is null && progress.AllLags.Sum(lag => lag.Lag) > DiagnosisOptions.DefaultLagMax;

    /// <summary>Without the age of any next record, only two samples show whether a backlog is a problem.</summary>
    private bool HasBacklogOfUnknownAge =>
        progress.Lags.Exists(lag => lag.Lag >= StallRules.BacklogMin)
        && progress.AllLags.TrueForAll(lag => lag.NextRecordAgeMs is null);

    private List<Workload> Workloads => field ??= Workload.Of(cluster, group, progress.Lags);

    /// <param name="explainedTopics">The topics that already have a finding.</param>
    public IEnumerable<Finding> Find(HashSet<string> explainedTopics)
    {
        // A backlog that is only in partitions without a commit is left to the checks for missing commits.
        var slow = Workloads.FindAll(workload =>
            workload.FallsBehind
            && workload.Lags.Exists(lag => lag.Lag > 0)
            && !workload.Partitions.Any(partition => explainedTopics.Contains(partition.Topic))
        );
        if (slow.Count > 0)
            return [SlowFinding(slow).AsAdviceUnless(slow.Exists(HasWaitedTooLong))];

        return progress
            .AllLags.GroupBy(lag => lag.Partition.Topic)
            .Where(topic => !explainedTopics.Contains(topic.Key))
            .Select(topic => CheckLargeLag(topic.Key, [.. topic]))
            .OfType<Finding>();
    }

    private bool HasWaitedTooLong(Workload workload) =>
        workload.Lags.Exists(lag => lag.NextRecordAgeMs > group.AllowedWaitMs(lag.Owner));

    private Finding SlowFinding(List<Workload> slow)
    {
        var lags = slow.SelectMany(workload => workload.Lags).Where(lag => lag.Lag > 0).ToList();
        var topics = NameList.Of(lags.Select(lag => lag.Partition.Topic).Distinct());
        var hasUncommitted = slow.Exists(workload => workload.Partitions.Count() > workload.Lags.Count);
        var bound = hasUncommitted ? "at least " : "";
        var owners = slow.Select(workload => workload.Owner).OfType<MemberSnapshot>().ToList();
        var wouldMoreConsumersHelp = owners.Count == 0 || owners.Exists(owner => owner.Assignment.Count > 1);
        return group.Warning(
            "group-slow",
            $"is falling behind: it has a lag of {bound}{lags.Sum(lag => lag.Lag):N0} records in {topics}",
            lags
        ) with
        {
            Effect = lags.Max(lag => lag.NextRecordAgeMs) is { } waitingMs
                ? $"Its records wait for {Duration(waitingMs)}, and that time grows."
                : "Its records are processed later and later.",
            Cause = Join(
                $"In {NameList.Of(slow.SelectMany(workload => workload.Partitions))}, "
                    + $"producers write {slow.Sum(workload => workload.ProducedPerSecond):#,0.#} records/s, "
                    + $"and it commits {slow.Sum(workload => workload.ConsumedPerSecond):#,0.#}.",
                owners.Count == 0 ? null : $"They are read by {NameList.Of(owners.Select(owner => owner.Name))}."
            ),
            Remedy = wouldMoreConsumersHelp
                ? "Make the processing faster, or add consumers, up to the number of partitions."
                : "Make the processing faster. Each of these partitions already has its own consumer, "
                    + "so more consumers need more partitions.",
        };
    }

    /// <summary>If the user has set a lag limit, any lag above it is reported.</summary>
    private Finding? CheckLargeLag(string topic, List<PartitionLag> lags)
    {
        var total = lags.Sum(lag => lag.Lag);
        var hasDefaultLimit = cluster.Options.LagMax is null;
        if (
            total <= (cluster.Options.LagMax ?? DiagnosisOptions.DefaultLagMax)
            || (hasDefaultLimit && IsHarmless(lags))
        )
            return null;

        var finding = group.Warning("group-lag", $"has a lag of {total:N0} records in {topic}", lags) with
        {
            Harm = Harm.Advice,
            Effect = lags.Max(lag => lag.NextRecordAgeMs) is { } waitingMs
                ? $"The oldest has waited for {Duration(waitingMs)}."
                : "They are processed late.",
            Cause = group.HasMembers ? null : "It has no members.",
            Remedy = group.HasMembers
                ? "Look at its partitions and members."
                : "Check whether its consumers should be running.",
            Command =
                group.HasMembers && !progress.IsRequestedByUser
                    ? cluster.Commands.Of("doctor", "--group", group.Id)
                    : null,
        };
        return finding.SharedByTopics();
    }

    /// <summary>
    /// A group whose rate is unknown is left to the checks for stalled groups, which know its habits.
    /// </summary>
    private bool IsHarmless(List<PartitionLag> lags)
    {
        var isRecent = lags.Exists(lag => lag.NextRecordAgeMs is not null) && !lags.Exists(lag => lag.IsNextRecordLate);
        var surplusPerSecond = Workloads.Sum(workload => workload.ConsumedPerSecond - workload.ProducedPerSecond);
        return isRecent || surplusPerSecond >= 0 || !lags.Intersect(progress.Lags).Any();
    }
}
