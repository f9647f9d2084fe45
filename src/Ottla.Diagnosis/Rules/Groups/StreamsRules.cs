using Ottla.Client.Clusters;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Silencing;
using Ottla.Diagnosis.Snapshots;
using Ottla.Runtime.Text;

namespace Ottla.Diagnosis.Rules.Groups;

/// <summary>
/// The check of `ottla doctor` for a Kafka Streams application whose input has more partitions than its internal topics.
/// </summary>
/// <remarks>
/// The topology is unknown. A changelog that matches no topic that the application reads cannot work. Any other
/// difference may be intended, so it is only mentioned while the application is down and its records wait.
/// </remarks>
internal sealed class StreamsRules(ClusterSnapshot cluster)
{
    public void AddTo(List<Finding> findings)
    {
        var byApplication = cluster.UserTopics.Where(topic => StreamsTopics.IsInternal(topic.Name)).GroupBy(OwnerOf);
        foreach (var topics in byApplication)
        {
            if (topics.Key is { } group)
                Check(group, [.. topics], findings);
        }
    }

    private static bool IsChangelog(TopicMetadata topic) => topic.Name.EndsWith("-changelog", StringComparison.Ordinal);

    private static bool IsSymptom(Finding finding, GroupSnapshot group) =>
        finding.Rule is "group-stuck" or "group-abandoned" or "group-restart-loop" or "group-rebalancing"
        && finding.Subjects[0] == Subject.Group(group.Id);

    private static Finding MismatchFinding(
        GroupSnapshot group,
        TopicMetadata smaller,
        TopicMetadata input,
        string cause
    )
    {
        var problem =
            $"has {Amounts.Count(smaller.Partitions.Count, "partition")} in its internal topic {smaller.Name}, "
            + $"but {input.Partitions.Count} in its input {input.Name}";
        return group.Warning("streams-partitions", problem, [smaller.Name, input.Name]) with
        {
            Effect = "Kafka Streams shuts down at a rebalance if an internal topic has the wrong partition count.",
            Cause = cause,
            Remedy =
                "If the application logs invalid partitions, start it under a new application.id, "
                + "which rebuilds its state from the records that the input still has and repeats its output. "
                + "Do not add partitions to a changelog, because its keys would then be in the wrong ones.",
        };
    }

    /// <summary>The name begins with the application.id, which is the group's ID. The longest match wins.</summary>
    private GroupSnapshot? OwnerOf(TopicMetadata topic)
    {
        for (var end = topic.Name.LastIndexOf('-'); end > 0; end = topic.Name.LastIndexOf('-', end - 1))
        {
            if (cluster.Groups.TryGetValue(topic.Name[..end], out var group))
                return group.IsStreamsApplication || group.Assignor == "" ? group : null;
        }

        return null;
    }

    private void Check(GroupSnapshot group, List<TopicMetadata> internalTopics, List<Finding> findings)
    {
        var lags = PartitionLag.Of(group, cluster);
        var inputs = lags.Select(lag => lag.Partition.Topic)
            .Union(group.Members.SelectMany(member => member.Topics))
            .Select(name => cluster.Metadata.Topic(name))
            .OfType<TopicMetadata>()
            .ToList();
        if (inputs.Except(internalTopics).MaxBy(topic => topic.Partitions.Count) is not { } input)
            return;

        var readTopics = inputs.Concat(internalTopics.Where(topic => !IsChangelog(topic)));
        var readCounts = readTopics.Select(topic => topic.Partitions.Count).ToHashSet();
        var smaller = internalTopics.FindAll(topic => topic.Partitions.Count < input.Partitions.Count);
        var isDown = group.Members.All(member => member.Assignment.Count == 0);
        if (smaller.Find(topic => !readCounts.Contains(topic.Partitions.Count)) is { } unusable)
        {
            const string cause =
                "The input has got more partitions, or the changelog is left from an earlier topology.";
            var finding = MismatchFinding(group, unusable, input, cause);
            findings.Add(isDown ? TakeOverSymptoms(finding, group, findings) : finding);
        }
        else if (isDown && smaller.Count > 0 && lags.Exists(lag => lag.IsNextRecordLate))
        {
            const string cause =
                "If the input has got more partitions, the application cannot start. "
                + "Its topology may also intend this difference.";
            findings.Add(MismatchFinding(group, smaller.MinBy(IsChangelog)!, input, cause));
        }
    }

    private Finding TakeOverSymptoms(Finding finding, GroupSnapshot group, List<Finding> findings)
    {
        var silencer = new Silencer(cluster);
        if (silencer.IsSilenced(finding))
            return finding;
        foreach (var symptom in findings.FindAll(other => IsSymptom(other, group) && !silencer.IsSilenced(other)))
        {
            findings.Remove(symptom);
            finding = finding.WithConsequence(symptom with { Subjects = [] });
        }

        return finding;
    }
}
