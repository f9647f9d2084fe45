using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Rules;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>Turns the facts of `ottla migration-check` into its report.</summary>
internal static class MigrationRules
{
    public static MigrationReport Apply(MigrationFacts facts)
    {
        var report = new MigrationReport();
        new BlockerRules(facts, report).Apply();
        new MonitoringRules(facts, report).Apply();
        new ExtensionRules(facts, report).Apply();
        new ChangeRules(facts, report).Apply();
        ReleaseRules.Apply(facts, report);
        new CapacityRules(facts, report).Apply();
        ReportOldData(facts, report);
        ReportSkippedChecks(facts, report);
        return report;
    }

    private static void ReportOldData(MigrationFacts facts, MigrationReport report)
    {
        const string rule = "old-message-format";
        List<string> methods = [];
        if (facts.Disk.Formats is { HasRecords: true } disk)
            methods.Add($"the oldest and the newest segment of {Share(disk)} on this node");
        if (facts.Cluster.Formats is { HasRecords: true } cluster)
            methods.Add($"the oldest batch of {Share(cluster)} in the cluster");
        if (methods.Count == 0)
        {
            if ((facts.Disk.Formats ?? facts.Cluster.Formats) is not null)
                facts.Skip("old message formats", "the sample has no records");
            return;
        }

        var method = $"Sampled: {string.Join(", and ", methods)}.";
        var topics = (facts.Disk.Formats?.OldTopics ?? []).Union(facts.Cluster.Formats?.OldTopics ?? []).ToList();
        if (topics.Count == 0)
        {
            report.Add(
                FindingKind.OldData,
                Finding.Ok(rule, "the sample has no records in message format 0 or 1") with
                {
                    Details = [method],
                }
            );
            return;
        }

        var summary = $"there are records in message format 0 or 1 in {Phrases.Named("topic", topics)}";
        report.Add(
            FindingKind.OldData,
            new Finding(Severity.Warning, rule, summary)
            {
                Subjects = [.. topics.Select(Subject.Topic)],
                Effect = Phrases.Join(
                    "Ottla and the Java consumer read them.",
                    "They are served unchanged, as by Kafka 4, so a client that knows only format 2 cannot read them."
                ),
                Details = [method],
            }
        );

        static string Share(FormatSample sample) =>
            sample.SampledPartitions == sample.AllPartitions
                ? Amounts.Count(sample.AllPartitions, "partition")
                : $"{sample.SampledPartitions:N0} of {Amounts.Count(sample.AllPartitions, "partition")}";
    }

    private static void ReportSkippedChecks(MigrationFacts facts, MigrationReport report)
    {
        if (facts.Node is null)
            facts.Skip("properties, key stores, the environment and connections", SkipReasons.NoNode);
        else
            facts.Skip("ports, identity providers and object stores", "only a start uses them");

        if (facts.Node?.Unresolved.Names is { Count: > 0 } unresolved)
            facts.Skip($"the values of {NameList.Of(unresolved)}", "their config provider is refused");
        if (facts.RemoteClusterId is null && facts.ClusterError is null)
            facts.Skip("the other brokers' configs, groups, offsets and transactional IDs", SkipReasons.NoCluster);

        var finding = AllRules.DescribeSkippedChecks(facts.Skipped);
        report.Add(FindingKind.Note, finding);
    }
}
