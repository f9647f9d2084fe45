using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Connectors;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Rules.Groups;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules.Connectors;

/// <summary>The checks of `ottla doctor` for the group of a sink connector whose state is unknown.</summary>
/// <remarks>
/// A failed task leaves its group just as a stopped or deleted one does, and a paused task looks like a stuck consumer.
/// The brokers cannot tell these apart, so all are advice.
/// </remarks>
/// <param name="findings">The findings so far, which include those about groups.</param>
internal sealed class SinkGroupRules(ClusterSnapshot cluster, List<Finding> findings)
{
    /// <summary>A task that is restarted or reconfigured returns within this time.</summary>
    private const int EmptyMsMin = 30_000;

    private string Remedy =>
        cluster.ConnectReports.Any(report => report.Connectors is not null)
            ? "The configured Connect cluster has no connector with this group. If another one runs it, check it there."
            : Join(
                "Check the connector's status in Kafka Connect, or read its worker's log.",
                cluster.ConnectReports.Count > 0
                    ? null
                    : $"To see its exception here, set {ConnectSettings.UrlName} on a broker, "
                        + $"or add {ConnectEndpoint.OptionName}."
            )!;

    /// <summary>Removes the findings which say only that the group does not advance.</summary>
    public void RemoveIdleFindings(string group) => findings.RemoveAll(finding => SaysIdle(finding, group));

    /// <summary>Whether the group has no members, and its records have waited for too long.</summary>
    public bool IsOverdue(SinkGroup sink) =>
        sink is { Group.HasMembers: false, HasOtherClients: false } && IsStalled(sink.Group.Id);

    /// <summary>Whether a warning says that the group does not advance.</summary>
    public bool IsStalled(string group) =>
        findings.Exists(finding => finding.Harm == Harm.Stall && SaysIdle(finding, group));

    public void Check(SinkGroup sink)
    {
        var idle = findings.FindAll(finding => SaysIdle(finding, sink.Group.Id));
        if (idle.Count > 0 && (sink.HasOtherClients || HasTimedOut(sink.Group)))
            return;

        RemoveIdleFindings(sink.Group.Id);
        if (CheckDeparture(sink) is { } departure)
        {
            findings.RemoveAll(finding => finding is { Severity: Severity.Ok, Rule: "groups" });
            findings.Add(departure);
        }
        else
        {
            findings.AddRange(idle.Select(finding => AsAdvice(finding, sink)));
        }
    }

    /// <summary>A timeout shows a dead worker or a hung task, which no operator has asked for.</summary>
    private static bool HasTimedOut(GroupSnapshot group)
    {
        if (group.HasMembers)
            return group.Members.Any(member => group.SilenceOf(member) is not null);
        if (group.MembershipEvents is not [.., var last])
            return false;

        return last.Change == MembershipChange.SessionExpired || GroupFindings.MissedPoll(last);
    }

    private bool SaysIdle(Finding finding, string group)
    {
        // With --lag, the user has asked for every large lag.
        var isIdleRule =
            finding.Rule is "group-stuck" or "group-abandoned" or "group-no-commits"
            || (finding.Rule == "group-lag" && cluster.Options.LagMax is null);
        return isIdleRule && finding.Concerns(Subject.Group(group));
    }

    private Finding AsAdvice(Finding finding, SinkGroup sink) =>
        finding with
        {
            Harm = Harm.Advice,
            CauseKey = null,
            Cause = sink.Group.HasMembers
                ? $"The sink connector {sink.Connector} may be paused, be collecting records, or be retrying a write."
                : $"The sink connector {sink.Connector} may have been stopped or deleted, or have failed.",
            Remedy = Remedy,
            Command = null,
        };

    private Finding? CheckDeparture(SinkGroup sink)
    {
        if (sink.EmptyMs is not { } emptyMs || emptyMs < EmptyMsMin)
            return null;

        var unread = sink.UnreadPositions(cluster).ToList();
        var leftAtMs = sink.Group.Activity!.AtMs - emptyMs;
        if (!unread.Exists(position => WasWaiting(position, leftAtMs)))
            return null;

        var topics = unread.Select(position => position.Partition.Topic).Distinct().ToList();
        var summary =
            $"the members of group {sink.Group.Id} left {Duration(emptyMs)} ago "
            + $"without committing the records that waited in {NameList.Of(topics)}";
        return new Finding(Severity.Warning, "connect-group-left", summary)
        {
            Subjects = [Subject.Group(sink.Group.Id), .. topics.Select(Subject.Topic)],
            Effect = $"The group has a lag of {Count(unread.Sum(LagAt), "record")}.",
            Cause =
                $"A task of the sink connector {sink.Connector} may have failed, "
                + "unless the connector was stopped or deleted, or its worker is down.",
            Remedy = Remedy,
        };
    }

    /// <summary>A record that arrived after the last task had left cannot have made it fail.</summary>
    private bool WasWaiting(Position position, long leftAtMs)
    {
        if (cluster.WaitingRecords.GetValueOrDefault(position) is not { } next)
            return LagAt(position) >= PartitionLag.UnverifiedLagMin;

        var hasArrivedLater = next.TimestampMs > leftAtMs;
        return next.Offset is not null && !hasArrivedLater;
    }

    private long LagAt(Position position) => cluster.Offsets.RangeOf(position.Partition)!.LastStable - position.Offset;
}
