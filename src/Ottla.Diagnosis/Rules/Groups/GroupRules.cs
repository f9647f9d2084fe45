using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// Runs the checks of `ottla doctor` for one group: its rebalances, its assignment and its progress. If one problem
/// causes another, only the cause gets a finding.
/// </summary>
internal sealed class GroupRules(ClusterSnapshot cluster, GroupSnapshot group)
{
    private readonly ProgressRules _progress = new(cluster, group, PartitionLag.Of(group, cluster));
    private readonly RebalanceRules _rebalances = new(cluster, group);
    private readonly AssignmentRules _assignment = new(cluster, group);

    /// <summary>
    /// Whether a check needs the offsets and the group's state to be read again a few seconds later, to see whether
    /// they change.
    /// </summary>
    public bool NeedSecondSample =>
        _progress.NeedSecondSample || _rebalances.NeedSecondSample || _assignment.NeedSecondSample;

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

    private IEnumerable<Finding> Find()
    {
        if (group.IsShareGroup)
            return _rebalances.Find() is { } rebalanceLoop ? [rebalanceLoop] : CheckShareGroupLag();

        var outOfRange = _progress.FindOutOfRange().ToList();

        // A group that keeps rebalancing also lags. It gets one finding about the rebalances, which mentions the offset
        // at which it is stuck.
        if (outOfRange.Count == 0 && _rebalances.Find() is { } rebalancing)
            return [_progress.AddStuckOffset(rebalancing)];

        // An out-of-range offset already explains the lag in its topic.
        var explainedTopics = outOfRange
            .SelectMany(finding => finding.Subjects)
            .Where(subject => subject.Kind == SubjectKind.Topic)
            .Select(subject => subject.Name);
        return [.. outOfRange, .. _progress.FindLag([.. explainedTopics]), .. _assignment.Find()];
    }

    private IEnumerable<Finding> CheckShareGroupLag()
    {
        var lag = group.ShareLag.Values.Sum();
        if (lag <= (cluster.Options.LagMax ?? DiagnosisOptions.DefaultLagMax))
            yield break;

        yield return new Finding(Severity.Warning, "group-lag", $"share group {group.Id} has a lag of {lag:N0} records")
        {
            Subjects = [Subject.Group(group.Id), .. group.ShareLag.Keys.Select(Subject.Topic)],
            Effect = "Its records are processed late.",
            Cause = group.HasMembers ? null : "It has no members.",
            Remedy = "Start more consumers, or make them faster.",
        };
    }
}
