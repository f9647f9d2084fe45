using Ottla.Broker.Cluster;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>The leader hint for a client that sent its request to the wrong broker (KIP-951).</summary>
/// <param name="Endpoint">The leader's endpoint. Null if there is no leader, or it lacks the client's listener.</param>
internal readonly record struct CurrentLeader(int Leader, LeaderEpoch Epoch, NodeEndpoint? Endpoint, string? Rack);

/// <summary>
/// Looks up the partitions of requests. For one that is not hosted here, it provides the error code and the current
/// leader.
/// </summary>
/// <remarks>
/// Thread-safe and lock-free. Partitions that are not hosted here are looked up in the newest applied image.
/// </remarks>
/// <param name="hostedTopics">The hosted topics.</param>
/// <param name="cluster">The cluster metadata.</param>
/// <param name="throttle">The leader-side replication throttle.</param>
/// <param name="isRackAware">
/// Whether `replica.selector.class` is the rack-aware selector (KIP-392). Otherwise all consumers read from the leader.
/// </param>
internal sealed class PartitionFinder(
    IHostedTopics hostedTopics,
    PublishedMetadata cluster,
    ReplicationThrottle throttle,
    bool isRackAware
)
{
    public BrokerId Self => cluster.Self;

    public ReplicationThrottle LeaderThrottle => throttle;

    public bool FollowersServeConsumers => isRackAware;

    /// <summary>
    /// Finds a hosted topic. Depending on its version, a request has either the topic's name or its ID, and
    /// <paramref name="byId"/> selects which is used.
    /// </summary>
    public HostedTopic? FindTopic(string name, Uuid id, bool byId) =>
        byId ? hostedTopics.Find(id) : hostedTopics.Find(name);

    public Partition? Find(string name, Uuid id, bool byId, int partition) =>
        FindTopic(name, id, byId)?.Find(partition);

    public Partition? Find(string name, int partition) => hostedTopics.Find(name)?.Find(partition);

    /// <summary>Null if the topic is given by an unknown id.</summary>
    public string? TopicNameOf(string name, Uuid id, bool byId) => byId ? cluster.Image.Topics.Find(id)?.Name : name;

    /// <summary>
    /// Returns the error for a partition that is not hosted here: it is either unknown or on other brokers.
    /// </summary>
    public ErrorCode GetNotHostedError(string name, Uuid id, bool byId, int partition)
    {
        if (FindTopicInImage(name, id, byId) is not { } topic)
            return byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
        return topic.Partition(partition) is null ? ErrorCode.UnknownTopicOrPartition : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>
    /// Returns the error for a topic ID that no longer exists: the topic was deleted, or recreated under the same name.
    /// </summary>
    public ErrorCode GetDeletedTopicError(string name) =>
        cluster.Image.Topics.Find(name) is null ? ErrorCode.UnknownTopicOrPartition : ErrorCode.InconsistentTopicId;

    public ErrorCode GetNotHostedError(string name, int partition) =>
        GetNotHostedError(name, Uuid.Zero, byId: false, partition);

    /// <summary>
    /// Returns the current leader according to the metadata, or null if the partition is unknown.
    /// </summary>
    /// <param name="includesSelf">
    /// Whether this broker can be the result. A client that was refused here would otherwise come back at once.
    /// </param>
    public CurrentLeader? LeaderOf(
        string name,
        Uuid id,
        bool byId,
        int partition,
        string listener,
        bool includesSelf = false
    )
    {
        var image = cluster.Image;
        if (FindTopicInImage(name, id, byId)?.Partition(partition) is not { } registration)
            return null;
        if (registration.Leader == cluster.Self.Value && !includesSelf)
            return null;
        var leader = registration.HasLeader ? image.Cluster.Broker(new(registration.Leader)) : null;
        return new(registration.Leader, registration.LeaderEpoch, leader?.Endpoint(listener), leader?.Rack);
    }

    /// <summary>
    /// Returns the preferred read replica for a consumer's rack, or null if it should read from this broker.
    /// </summary>
    public BrokerId? PreferredReplica(Partition partition, string rack, string listener, Offset offset)
    {
        if (!isRackAware)
            return null;
        var brokers = cluster.Image.Cluster;
        if (brokers.Broker(cluster.Self)?.Rack == rack)
            return null;
        // Among the in-sync followers in the consumer's rack, choose the one with the highest log end offset.
        BrokerId? best = null;
        var bestEnd = Offset.None;
        foreach (var (broker, logEnd) in partition.Leader.ReadableFollowers(offset))
        {
            if (logEnd <= bestEnd)
                continue;
            if (brokers.Broker(broker) is not { Fenced: false } candidate)
                continue;
            if (candidate.Rack != rack || candidate.Endpoint(listener) is null)
                continue;
            (best, bestEnd) = (broker, logEnd);
        }

        return best;
    }

    private TopicImage? FindTopicInImage(string name, Uuid id, bool byId) =>
        byId ? cluster.Image.Topics.Find(id) : cluster.Image.Topics.Find(name);
}
