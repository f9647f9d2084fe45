using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// Runs the checks of `ottla doctor` for one group: its rebalances, its assignment and its progress. If one problem
/// causes another, only the cause gets a finding.
/// </summary>
internal sealed class GroupRules(ClusterSnapshot cluster, GroupSnapshot group)
{
    private readonly GroupProgress _progress = new(cluster, group);

    /// <summary>
    /// Whether a check needs the offsets and the group's state to be read again a few seconds later, to see whether
    /// they change.
    /// </summary>
    public bool NeedSecondSample =>
        new OutOfRangeRules(cluster, group, _progress).NeedSecondSample
        || new StallRules(cluster, group, _progress).NeedSecondSample
        || new LagRules(cluster, group, _progress).NeedSecondSample
        || new RebalanceRules(cluster, group).NeedSecondSample
        || new CommitRules(cluster, group, _progress).NeedSecondSample
        || new ShareGroupRules(cluster, group, _progress).NeedSecondSample;

    public static List<Finding> FindAll(ClusterSnapshot cluster)
    {
        var groups = cluster.Groups.Values.OrderBy(group => group.Id, StringComparer.Ordinal);
        var findings = groups.SelectMany(group => new GroupRules(cluster, group).Find()).ToList();

        // Report the groups as healthy only if all could be read.
        var wereAllRead =
            cluster.Brokers.Values.All(broker => broker.IsReachable)
            && !cluster.SkippedChecks.Any(skipped =>
                skipped.IsFailure || skipped.CheckName == SkippedCheck.GroupProgress
            );
        if (findings.Count == 0 && wereAllRead)
            findings.Add(
                Finding.Ok(
                    "groups",
                    $"{cluster.Offsets.Groups.Count} consumer group(s) checked, "
                        + "and no fault was found in their offsets or members"
                )
            );
        return findings;
    }

    private static HashSet<string> TopicsOf(IEnumerable<Finding?> findings) =>
        [
            .. findings
                .SelectMany(finding => finding?.Subjects ?? [])
                .Where(subject => subject.Kind == SubjectKind.Topic)
                .Select(subject => subject.Name),
        ];

    private IEnumerable<Finding> Find()
    {
        List<Finding?> findings = [.. new OutOfRangeRules(cluster, group, _progress).Find()];

        // A group that keeps rebalancing also lags, and gets only the finding about the rebalances.
        var rebalancing = new LoopRules(cluster, group, _progress).Find() ?? new RebalanceRules(cluster, group).Find();
        if (findings.Count == 0 && rebalancing is not null)
        {
            var isStalled = _progress.Stalled.Exists(lag =>
                _progress.IsOverdue(lag) && _progress.HasWaitedTooLong(lag)
            );
            return [isStalled ? rebalancing.WithHarmAtLeast(Harm.Stall) : rebalancing];
        }

        findings.Add(new StallRules(cluster, group, _progress).Find(TopicsOf(findings)));
        findings.AddRange(new LagRules(cluster, group, _progress).Find(TopicsOf(findings)));
        findings.Add(new AssignmentRules(cluster, group, _progress).Find());
        findings.Add(new CommitRules(cluster, group, _progress).Find());
        findings.Add(new ShareGroupRules(cluster, group, _progress).Find());
        return findings.OfType<Finding>().Select(ApplyRequestedLagLimit);
    }

    /// <summary>A lag above the user's own limit is a warning, also where another rule explains it.</summary>
    private Finding ApplyRequestedLagLimit(Finding finding)
    {
        if (
            cluster.Options.LagMax is not { } limit
            || finding.Rule is not ("group-stuck" or "group-slow" or "group-abandoned" or "group-lag")
        )
            return finding;
        var lagsByTopic = _progress.AllLags.GroupBy(lag => lag.Partition.Topic, lag => lag.Lag);
        var isAbove = group.ShareLag.Values.Sum() > limit || lagsByTopic.Any(lags => lags.Sum() > limit);
        return isAbove ? finding.WithHarmAtLeast(Harm.Stall) : finding;
    }
}
