using Ottla.Network.Connections;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>Something that older releases of Kafka lack, and the API version that came with it.</summary>
/// <remarks>A broker does not report its release, so its API versions are the only evidence.</remarks>
/// <param name="Name">The subject of the sentence that names the release.</param>
internal sealed record KafkaFeature(string Name, string Release, ApiKey Api, short Version = 0)
{
    // These four add a value to an existing field. An older broker takes such a request for a malformed one, so the
    // client checks for them before it sends it.
    public static KafkaFeature UserAcls { get; } =
        new("An ACL for a user or for its delegation tokens", "3.3", ApiKey.CreateAcls, 3);

    public static KafkaFeature TwoPhaseCommitAcls { get; } =
        new("An ACL for TwoPhaseCommit", "4.1", ApiKey.AlterPartitionReassignments, 1);

    public static KafkaFeature GroupConfigs { get; } = new("A group config", "4.0", ApiKey.DescribeCluster, 2);

    public static KafkaFeature ClientMetrics { get; } =
        new("A client metrics subscription", "3.7", ApiKey.ListConfigResources) { NeedsKRaft = true };

    public static KafkaFeature FixedReplicationFactor { get; } =
        new("Forbidding a change of the replication factor", "4.1", ApiKey.AlterPartitionReassignments, 1);

    public static KafkaFeature ConsumerProtocol { get; } =
        new("The group protocol 'consumer'", "4.0", ApiKey.ConsumerGroupHeartbeat);

    public static KafkaFeature ShareGroups { get; } = new("A share group", "4.1", ApiKey.ShareGroupDescribe);

    public static KafkaFeature StreamsGroups { get; } = new("A streams group", "4.1", ApiKey.StreamsGroupDescribe);

    /// <summary>What this client can request and Kafka 2.8 lacks. The versions of one API are in order.</summary>
    private static readonly KafkaFeature[] _ofRequests =
    [
        new("Looking up the record with the largest timestamp", "3.0", ApiKey.ListOffsets, 7),
        new("Looking up the earliest local offset", "3.5", ApiKey.ListOffsets, 8),
        new("Looking up the latest tiered offset", "3.9", ApiKey.ListOffsets, 9),
        new("Looking up the earliest offset that awaits upload", "4.2", ApiKey.ListOffsets, 11),
        new("Describing a topic by its ID", "3.1", ApiKey.Metadata, 12),
        new("Creating a delegation token for another user", "3.3", ApiKey.CreateDelegationToken, 3),
        new("Downgrading a feature, or a dry run of a change,", "3.3", ApiKey.UpdateFeatures, 1),
        new("Connecting to controllers", "3.7", ApiKey.DescribeCluster, 1) { NeedsKRaft = true },
        new("Listing fenced brokers", "4.0", ApiKey.DescribeCluster, 2),
        new("Describing a transaction", "3.0", ApiKey.DescribeTransactions),
        new("Listing transactions", "3.0", ApiKey.ListTransactions),
        new("Listing transactions by duration", "3.8", ApiKey.ListTransactions, 1),
        new("Listing transactions by a pattern", "4.1", ApiKey.ListTransactions, 2),
        new("The metadata quorum", "3.0", ApiKey.DescribeQuorum) { NeedsKRaft = true },
        new("Unregistering a broker", "3.0", ApiKey.UnregisterBroker) { NeedsKRaft = true },
        new("Adding a controller", "3.9", ApiKey.AddRaftVoter) { NeedsKRaft = true },
        new("Removing a controller", "3.9", ApiKey.RemoveRaftVoter) { NeedsKRaft = true },
        new("Unregistering a controller", "4.4", ApiKey.UnregisterController),
        ClientMetrics,
        new("Listing the resources that have configs", "4.1", ApiKey.ListConfigResources, 1),
        FixedReplicationFactor,
        ConsumerProtocol,
        ShareGroups with
        {
            Api = ApiKey.ShareGroupHeartbeat,
        },
        ShareGroups,
        ShareGroups with
        {
            Api = ApiKey.DescribeShareGroupOffsets,
        },
        ShareGroups with
        {
            Api = ApiKey.AlterShareGroupOffsets,
        },
        ShareGroups with
        {
            Api = ApiKey.DeleteShareGroupOffsets,
        },
        new("A strict record limit in a share group", "4.2", ApiKey.ShareFetch, 2),
        StreamsGroups,
    ];

    /// <summary>Whether clusters with ZooKeeper lack the feature in every release.</summary>
    private bool NeedsKRaft { get; init; }

    public string FirstRelease => $"Kafka {Release} or later{(NeedsKRaft ? ", in KRaft mode" : "")}";

    /// <summary>A sentence that names the first release with the feature.</summary>
    public string Requirement => $"{Name} needs {FirstRelease}.";

    /// <summary>The feature for which a request needs at least this version of its API.</summary>
    public static KafkaFeature OfRequest(ApiKey api, short version) =>
        Array.FindLast(_ofRequests, feature => feature.Api == api && feature.Version <= version)
        ?? new("This request", "2.8", api, version);

    /// <summary>Whether a node is too old for the feature.</summary>
    public bool IsMissingFrom(PeerVersions node)
    {
        if (node.Of(Api) is { } versions)
            return versions.Max < Version;

        // A controller's listener lacks most APIs in every release.
        var isBroker = node.Of(ApiKey.Metadata) is not null;
        return isBroker;
    }
}
