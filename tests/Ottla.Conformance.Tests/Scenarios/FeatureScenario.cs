using Ottla.Conformance.Tests.Clusters;
using Ottla.Metadata.Features;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Validates every change of every feature level, and then makes one.</summary>
internal sealed class FeatureScenario : Scenario
{
    private const sbyte Upgrade = 1;
    private const sbyte SafeDowngrade = 2;
    private const sbyte UnsafeDowngrade = 3;

    public override async Task Run()
    {
        foreach (var (feature, levels) in FeatureCatalog.Supported)
        {
            for (var level = levels.Min - 1; level <= levels.Max + 1; level++)
            {
                for (var type = Upgrade; type <= UnsafeDowngrade; type++)
                    await CompareAs(
                        User.Anonymous,
                        2,
                        $"{feature}={level} with upgrade type {type}",
                        Validate(feature, level, type)
                    );
            }
        }

        await Compare("an unknown feature", Update("no.such.feature", 1));
        await Compare("disabling an unknown feature", Update("no.such.feature", 0, SafeDowngrade));
        await Compare("an empty name", Update("", 1));
        await Compare("no feature", new UpdateFeaturesRequest());
        await Compare("an unknown upgrade type", Validate("group.version", 1, type: 9), since: 1);
        await Compare(
            "a name given twice",
            Validate("group.version", 1, Upgrade).Twice(request => request.FeatureUpdates),
            since: 1
        );
        await Compare(
            "a valid and an invalid update",
            Update("group.version", 1)
                .With(request => request.FeatureUpdates.AddRange(Update("share.version", 9).FeatureUpdates))
        );

        var original = await LevelOf("group.version");
        foreach (var version in Versions(ApiKey.UpdateFeatures))
        {
            await CompareAt(version, "an upgrade", Update("group.version", 1));
            await CompareAt(version, "a downgrade", Update("group.version", 0, SafeDowngrade));
            await CompareAt(version, "a downgrade to a newer level", Update("group.version", 1, SafeDowngrade));
            await CompareAt(4, $"after updates of version {version}", ClusterScenario.ApiVersions());
        }

        await CompareGroupsAtLevelZero();
        await Call<UpdateFeaturesResponse>(Update("group.version", original, original == 0 ? SafeDowngrade : Upgrade));
    }

    private async Task CompareGroupsAtLevelZero()
    {
        var existing = GroupRequests.ConsumerJoin(Own("before-downgrade"), Missing);
        await Call<UpdateFeaturesResponse>(Update("group.version", 1));
        await Compare("a new group after the upgrade", existing);
        await Call<UpdateFeaturesResponse>(Update("group.version", 0, SafeDowngrade));
        await Compare("a new group after the downgrade", GroupRequests.ConsumerJoin(Own("after-downgrade"), Missing));
        if (Listener != Listener.Broker)
            return;

        await Compare("an existing group at level 0", existing);
        await Compare("an existing group at level 0", GroupRequests.DescribeConsumerGroups(existing.GroupId));
    }

    private static UpdateFeaturesRequest Validate(string feature, int level, sbyte type) =>
        Update(feature, level, type).With(request => request.ValidateOnly = true);

    private static UpdateFeaturesRequest Update(string feature, int level, sbyte type = Upgrade) =>
        new()
        {
            FeatureUpdates =
            [
                new()
                {
                    Feature = feature,
                    MaxVersionLevel = (short)level,
                    UpgradeType = type,
                    AllowDowngrade = type != Upgrade,
                },
            ],
        };
}
