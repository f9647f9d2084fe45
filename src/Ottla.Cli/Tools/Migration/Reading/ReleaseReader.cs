using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Diagnosis.Gathering;
using Ottla.Metadata.Features;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>Finds the Kafka release of each broker, and whether Kafka 3 is still migrating from ZooKeeper.</summary>
internal sealed class ReleaseReader(ClusterScope scope)
{
    private const string MigrationCheckName = "whether the controllers have finished a migration from ZooKeeper";

    /// <summary>The metadata.version of the cluster. It stays 0 if there is none.</summary>
    private short _finalizedLevel;

    public async Task Read()
    {
        await Task.WhenAll(
            scope.Metadata.Brokers.Keys.Select(broker =>
                scope.Read("the brokers' releases", RequiredPermission.DescribeCluster, () => ReadBroker(broker))
            )
        );
        var hasKafka3 = scope.Facts.Cluster.NewestMetadataVersions.Values.Any(level =>
            new MetadataVersion(level).IsOfKafka3
        );
        if (hasKafka3 && _finalizedLevel > 0)
            await scope.Read(MigrationCheckName, "Alter on the cluster", ReadMigrationState);
    }

    private async Task ReadBroker(int broker)
    {
        var (features, _) = await scope.Admin.Features.Describe(broker, scope.Deadline);
        var metadataVersion = features.FirstOrDefault(feature => feature.Name == FeatureCatalog.MetadataVersionName);
        if (metadataVersion is not { Supported: { } supported, Finalized: > 0 })
            return;

        var newestVersions = scope.Facts.Cluster.NewestMetadataVersions;
        lock (newestVersions)
            newestVersions[broker] = supported.Max;
        _finalizedLevel = metadataVersion.Finalized;
    }

    /// <summary>
    /// In the last phase of a migration, only the controllers know of it, and no request describes that state. But they
    /// refuse any update of metadata.version meanwhile. This one names the current level, and is only validated.
    /// </summary>
    private async Task ReadMigrationState()
    {
        var levels = new Dictionary<string, short> { [FeatureCatalog.MetadataVersionName] = _finalizedLevel };
        try
        {
            await scope.Admin.Features.Update(levels, FeatureUpgrade.Upgrade, validateOnly: true, scope.Deadline);
        }
        catch (BrokerException refused) when (IsRefusedForMigration(refused))
        {
            scope.Facts.IsMigratingFromZooKeeper = true;
        }
    }

    private static bool IsRefusedForMigration(BrokerException refused) =>
        refused.Code == ErrorCode.InvalidUpdateVersion
        && refused.Message.Contains("ZK migration", StringComparison.Ordinal);
}
