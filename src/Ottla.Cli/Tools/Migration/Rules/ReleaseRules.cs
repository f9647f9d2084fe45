using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Diagnosis.Findings;
using Ottla.Metadata.Features;

namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>Warns of nodes whose Kafka release has not been tested in one cluster with Ottla.</summary>
internal static class ReleaseRules
{
    private static readonly string[] _testedReleases = ["3.9", "4.0", "4.3", "4.4"];

    public static void Apply(MigrationFacts facts, MigrationReport report)
    {
        // The running brokers know better than their registrations in this node's copy of the metadata.
        var nodes = facts.Cluster.NewestMetadataVersions.UnionBy(facts.Disk.NewestMetadataVersions, node => node.Key);
        var releases = nodes.OrderBy(node => node.Key).GroupBy(node => ReleaseOf(node.Value), node => node.Key);
        foreach (var release in releases.Where(release => !_testedReleases.Contains(release.Key)))
        {
            report.AddWarning(
                FindingKind.Change,
                "untested-release",
                $"Kafka {release.Key} runs on {Phrases.Named("node", release)}, which is not tested with Ottla",
                $"Upgrade to a tested release first ({string.Join(", ", _testedReleases)}), try the migration on a "
                    + "test cluster, or copy the cluster with ottla mirror."
            );
        }
    }

    private static string ReleaseOf(short newestLevel)
    {
        if (newestLevel < MetadataVersion.Minimum.Level)
            return $"older than {MetadataVersion.Minimum.Release}";

        return newestLevel > MetadataVersion.Latest.Level
            ? $"newer than {MetadataVersion.Latest.Release}"
            : new MetadataVersion(newestLevel).Release;
    }
}
