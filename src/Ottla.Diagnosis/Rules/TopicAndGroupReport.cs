using Ottla.Client.Clusters;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.History;
using Ottla.Diagnosis.Rules.Clients;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules;

/// <summary>
/// Implements `ottla doctor --topic` and `--group`. It keeps only the findings that may affect that topic or group, and
/// adds an informational finding that describes its partitions, lag and recent client errors.
/// </summary>
/// <remarks>
/// A finding's subjects are the brokers, topics, groups and clients that it is about. The first is its main subject,
/// and a finding about the whole cluster has none.
/// </remarks>
internal sealed class TopicAndGroupReport(ClusterSnapshot cluster)
{
    private const int PartitionsMax = 100;
    private const int EventsMax = 10;

    private static readonly string[] _shownConfigs =
    [
        "cleanup.policy",
        "retention.ms",
        "retention.bytes",
        "segment.ms",
        "segment.bytes",
        "min.insync.replicas",
        "max.message.bytes",
    ];

    /// <summary>Returns all findings if the user has named neither a topic nor a group.</summary>
    public IEnumerable<Finding> FilterAndDescribe(List<Finding> findings)
    {
        var (topic, group) = (cluster.Options.Topic, cluster.Options.Group);
        if (topic is null && group is null)
            return findings;

        var selected = findings.FindAll(finding =>
            (topic is not null && AffectsTopic(finding, topic)) || (group is not null && AffectsGroup(finding, group))
        );
        if (topic is not null)
            selected.Add(DescribeTopic(topic));
        if (group is not null)
            selected.Add(DescribeGroup(group));
        return selected;
    }

    /// <summary>A failure of a broker or of the whole cluster may affect any topic or group.</summary>
    private static bool MayAffectAnything(Finding finding) =>
        finding is { Severity: Severity.Failure, Subjects: [] or [{ Kind: SubjectKind.Broker }, ..] };

    private static bool AffectsTopic(Finding finding, string topic) =>
        MayAffectAnything(finding) || finding.Concerns(Subject.Topic(topic));

    private bool AffectsGroup(Finding finding, string id)
    {
        if (finding.Concerns(Subject.Group(id)) || AffectsTopic(finding, "__consumer_offsets"))
            return true;
        var isAboutAnotherGroup = finding.Subjects is [{ Kind: SubjectKind.Group }, ..];
        if (isAboutAnotherGroup || !cluster.Groups.TryGetValue(id, out var group))
            return false;

        // The group is also affected by findings about the topics that it reads, and about its members' client IDs.
        var committed = cluster.Offsets.Groups.GetValueOrDefault(id)?.Committed.Keys ?? [];
        var topics = Subject.TopicsOf(committed.Concat(group.Members.SelectMany(member => member.Assignment)));
        var clients = group.Members.Select(member => new Subject(SubjectKind.Client, member.Description.ClientId));
        return topics.Concat(clients).Intersect(finding.Subjects).Any();
    }

    private static Finding NotFound(Subject subject, IEnumerable<string> existing)
    {
        var similar = SpellingSuggestion.FindClosest(subject.Name, existing);
        return new Finding(
            Severity.Failure,
            "not-found",
            $"{subject.Kind.ToString().ToLowerInvariant()} {subject.Name} was not found"
        )
        {
            Subjects = [subject],
            Cause = "It does not exist, this user may not describe it, or its broker is unavailable.",
            Remedy = similar is null
                ? "Check the name and the bootstrap address."
                : $"Check the name. A similar one is {similar}.",
        };
    }

    private static string Describe(ChangeRow deletion)
    {
        var by = deletion.Principal is null
            ? ""
            : $" by {deletion.Principal} from {deletion.Host} (client ID {deletion.ClientId})";
        return $"deleted at {HistoryGaps.FormatTime(deletion.TimeMs)}{by}";
    }

    private Finding DescribeMissingTopic(string name)
    {
        var finding = NotFound(Subject.Topic(name), cluster.Metadata.Topics.Keys) with
        {
            Details = [.. RecentErrors(Subject.Topic(name))],
        };
        if (cluster.TopicDeletion is not { } deletion)
            return finding;

        return finding with
        {
            Cause = $"It was {Describe(deletion)}.",
            Remedy =
                "Create it again, or restore it from a backup. The history has its partition count and its configs.",
            Command = cluster.Commands.OfAction("history", "changes", "--topic", name),
        };
    }

    private Finding DescribeTopic(string name)
    {
        if (cluster.Metadata.Topic(name) is not { } topic)
            return DescribeMissingTopic(name);

        List<string> lines = [];
        if (cluster.TopicDeletion is { } deletion)
            lines.Add($"An earlier topic of this name was {Describe(deletion)}.");
        if (cluster.ConfigsOf(name) is { IsEmpty: false } configs)
            lines.Add($"Configs: {string.Join(", ", _shownConfigs.Select(configs.NameAndValue))}");
        lines.AddRange(
            TruncatePartitionLines([.. topic.Partitions.Select(partition => DescribePartition(name, partition))])
        );
        foreach (var group in cluster.Groups.Values.OrderBy(group => group.Id, StringComparer.Ordinal))
        {
            if (DescribeConsumption(group, name) is { } line)
                lines.Add(line);
        }

        return InformationalFinding(
            Subject.Topic(name),
            $"topic {name} has {Count(topic.Partitions.Count, "partition")}",
            lines
        );
    }

    /// <summary>Describes a group's lag in a topic. Returns null if the group does not read the topic.</summary>
    private string? DescribeConsumption(GroupSnapshot group, string topic)
    {
        var lags = PartitionLag.Of(group, cluster).FindAll(lag => lag.Partition.Topic == topic);
        if (lags.Count > 0 || group.ShareLag.ContainsKey(topic))
        {
            var totalLag = lags.Sum(lag => lag.Lag) + group.ShareLag.GetValueOrDefault(topic);
            var oldestRecordAgeMs = lags.Max(lag => lag.NextRecordAgeMs);
            return $"Group {group.Id}: {group.State}, lag {totalLag:N0}{WaitingSuffix(oldestRecordAgeMs)}";
        }

        var isSubscribed = group.Members.Any(member => member.Topics.Contains(topic));
        return isSubscribed ? $"Group {group.Id}: {group.State}, nothing committed" : null;
    }

    private string DescribePartition(string topic, PartitionMetadata state)
    {
        var partition = new TopicPartition(topic, state.Index);
        var leader = state.HasLeader ? $"leader {state.Leader}" : "no leader";
        var line =
            $"{partition}: {leader}, replicas {string.Join(',', state.Replicas)}, "
            + $"in sync {string.Join(',', state.InSyncReplicas)}";
        if (cluster.Offsets.RangeOf(partition) is not { } range)
            return line;

        var size = cluster.LeaderOf(partition)?.Directories is null ? "" : $", {Size(cluster.SizeOf(partition))}";
        return $"{line}, start offset {range.Start}, end offset {range.End}{size}{OpenTransactionSuffix(range)}";
    }

    private Finding DescribeGroup(string id)
    {
        if (!cluster.Groups.TryGetValue(id, out var group))
            return NotFound(Subject.Group(id), cluster.Groups.Keys) with
            {
                Details = [.. RecentErrors(Subject.Group(id))],
            };

        var lags = PartitionLag.Of(group, cluster);
        List<string> lines =
        [
            .. group.Members.Select(member =>
                $"Member {member.Name}: "
                + $"{(member.Assignment.Count == 0 ? "no partitions" : NameList.Of(member.Assignment))}"
            ),
            .. TruncatePartitionLines([.. lags.OrderByDescending(lag => lag.NextRecordAgeMs).Select(DescribeLag)]),
            .. group.ShareLag.Select(topic => $"{topic.Key}: lag {topic.Value:N0}"),
            .. group.MembershipEvents.TakeLast(EventsMax).Select(DescribeEvent),
        ];
        if (cluster.Offsets.Groups.GetValueOrDefault(id)?.Committed.Count == 0)
            lines.Add(
                "It has committed nothing, so auto.offset.reset decides where it starts. "
                    + "The default skips the existing records."
            );
        return InformationalFinding(
            Subject.Group(id),
            $"group {id} is {group.State}, and its coordinator is broker {group.Coordinator}",
            lines
        );
    }

    private static string DescribeLag(PartitionLag lag)
    {
        var changed = lag.CommitHistory is { } progress ? $" (unchanged for {Duration(progress.UnchangedMs)})" : "";

        // The offset is null if the search for the next record found nothing that a consumer would receive.
        var waiting = lag.NextRecord is { Offset: null }
            ? ", which is only transaction markers or aborted records"
            : WaitingSuffix(lag.NextRecordAgeMs);
        return $"{lag.Partition}: committed offset {lag.Committed}{changed}, end offset {lag.LogOffsets.End}, "
            + $"lag {lag.Lag:N0}{waiting}{OpenTransactionSuffix(lag.LogOffsets)}";
    }

    private static string DescribeEvent(MemberEvent change) =>
        $"{Duration(change.AgoMs)} ago, {ClientAt(change.ClientId, change.Host)} "
        + $"{Phrases.Action(change.Change)}: {change.Reason}";

    private static string WaitingSuffix(long? waitingMs) =>
        waitingMs is null ? "" : $", waiting for {Duration(waitingMs.Value)}";

    private static string OpenTransactionSuffix(OffsetRange range) =>
        range.LastStable < range.End ? $", open transaction from offset {range.LastStable}" : "";

    private static List<string> TruncatePartitionLines(List<string> lines) =>
        lines.Count <= PartitionsMax
            ? lines
            : [.. lines.Take(PartitionsMax), $"{lines.Count - PartitionsMax:N0} more partitions are not shown."];

    private Finding InformationalFinding(Subject subject, string summary, List<string> lines) =>
        Finding.Ok("facts", summary) with
        {
            Subjects = [subject],
            Details = [.. lines, .. RecentErrors(subject)],
        };

    /// <summary>Lists even single errors, which are too rare for a finding.</summary>
    private IEnumerable<string> RecentErrors(Subject subject)
    {
        var incidents = cluster.Incidents.Where(incident => AffectedClients.SubjectOf(incident.Cause) == subject);
        foreach (var same in incidents.GroupBy(incident => incident.Cause))
        {
            var clients = new AffectedClients([.. same]);
            var outcome =
                same.Key.Kind == IncidentKind.Denial ? "was denied" : $"returned {same.Key.Error.ProtocolName()}";
            yield return Join(
                $"{same.Key.Action} {outcome} to {clients.Names} {clients.Frequency}.",
                clients.Latest.Detail
            )!;
        }
    }
}
