using Ottla.Balancing.Admin;
using Ottla.Cli.Tools.Migration.Facts;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Gathering;
using Ottla.Metadata.Image;

namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>Examines a running cluster through the admin API, as a client with limited rights can.</summary>
internal sealed class ClusterReader(AdminClient admin, MigrationFacts facts)
{
    private const int ConnectTimeoutMs = 15_000;

    public async Task Read(CancellationToken deadline)
    {
        if (await Connect(deadline) is not { } scope)
            return;

        facts.RemoteClusterId = scope.Metadata.ClusterId ?? "";
        facts.Cluster.Topics = [.. scope.Metadata.Topics.Keys];
        await Task.WhenAll(
            scope.Read("feature levels", RequiredPermission.DescribeCluster, () => ReadFeatures(deadline)),
            scope.Read("hidden topics", RequiredPermission.DescribeTopics, () => FindHiddenTopics(deadline)),
            new ReleaseReader(scope).Read(),
            new ConfigsReader(scope).Read(),
            new UsageReader(scope).Read(),
            new GroupUsageReader(scope).Read(),
            new FormatReader(scope).Read()
        );
    }

    private async Task<ClusterScope?> Connect(CancellationToken deadline)
    {
        var client = admin.Calls.Cluster;
        try
        {
            var metadata = await client.Retry(
                "describeAll",
                ConnectTimeoutMs,
                token => client.Refresh(topics: null, autoCreate: false, token),
                deadline
            );
            return new ClusterScope(admin, metadata, facts, deadline);
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            facts.ClusterError = failed.Message;
            return null;
        }
    }

    private async Task ReadFeatures(CancellationToken deadline)
    {
        var (features, _) = await admin.Features.Describe(cancellation: deadline);
        var enabled = features.Where(feature => feature.Finalized > 0);
        facts.Cluster.Features = [.. enabled.Select(feature => new FeatureLevel(feature.Name, feature.Finalized))];
    }

    private async Task FindHiddenTopics(CancellationToken deadline)
    {
        var hidden = await HiddenTopics.Find(admin, facts.Cluster.Topics, stored: [], deadline);
        if (hidden.Names.Count > 0)
            facts.Skip(Phrases.Named("topic", hidden.Names), SkipReasons.Lacks(RequiredPermission.DescribeTopics));
    }
}
