using Ottla.Broker.Cluster;
using Ottla.Broker.Configs;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Features;

namespace Ottla.Broker.Shares;

/// <summary>Whether share groups and streams groups are enabled in the cluster. Any thread.</summary>
/// <param name="cluster">Has the feature levels.</param>
/// <param name="settings">Has `group.coordinator.rebalance.protocols`.</param>
internal sealed class GroupProtocols(PublishedMetadata cluster, DynamicSettings settings)
{
    private const short DeadLettersLevel = 2;

    private bool? _isStreamsConfigured;

    /// <summary>Why share groups are disabled; null if they are enabled.</summary>
    public string? ShareGroupsDisabledReason =>
        cluster.Image.Features.Level(FeatureCatalog.ShareVersionName) > 0
            ? null
            : "Share groups are disabled. Enable them with: "
                + "ottla features --bootstrap-server HOST:PORT upgrade --feature share.version=2";

    /// <summary>Why streams groups are disabled; null if they are enabled.</summary>
    public string? StreamsGroupsDisabledReason
    {
        get
        {
            var isConfigured = _isStreamsConfigured ??= settings
                .Current.Config.ValueOf("group.coordinator.rebalance.protocols")
                .AsList()
                .Contains("streams");
            if (!isConfigured)
                return "Streams groups are disabled by group.coordinator.rebalance.protocols. Use group.protocol=classic.";
            if (cluster.Image.Features.Level(FeatureCatalog.StreamsVersionName) == 0)
                return "Streams groups are disabled. Enable them with: "
                    + "ottla features --bootstrap-server HOST:PORT upgrade --feature streams.version=1";
            return null;
        }
    }

    /// <summary>
    /// Returns the group's settings, but without a dead-letter topic while `share.version` is below 2. Records that
    /// wait for their dead letter are stored in the Archiving state, which older brokers cannot read.
    /// </summary>
    public ShareGroupSettings LimitToFeatureLevel(ShareGroupSettings group)
    {
        if (group.DeadLetterTopic.Length == 0)
            return group;
        var supportsDeadLetters = cluster.Image.Features.Level(FeatureCatalog.ShareVersionName) >= DeadLettersLevel;
        return supportsDeadLetters ? group : group with { DeadLetterTopic = "" };
    }
}
