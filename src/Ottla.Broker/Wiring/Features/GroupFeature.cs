using Ottla.Broker.Cluster;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Exposition;
using Ottla.Broker.Monitoring;
using Ottla.Broker.Net;
using Ottla.Broker.Shares;
using Ottla.Broker.Shares.State;
using Ottla.Coordination;
using Ottla.Coordination.Offsets;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>The group coordinator: classic and consumer groups, and committed offsets.</summary>
internal sealed class GroupFeature : BrokerFeature
{
    private readonly NodeParts _node;
    private readonly CoordinatorLeadership _leadership;

    public GroupFeature(NodeParts node, ReplicationFeature replication, TopicFeature topics, MetadataBarrier barrier)
    {
        _node = node;
        var host = node.Host;
        Log = replication.CoordinatorLogOf(TopicNames.ConsumerOffsets, node.Settings.Offsets.LoadBufferBytes);
        Settings = CoordinatorSettings.Of(node.Settings, node.DynamicSettings, node.PublishedMetadata);
        Protocols = new GroupProtocols(node.PublishedMetadata, node.DynamicSettings);
        Coordinator = new GroupCoordinator(
            Settings,
            Log,
            new TopicCatalog(node.PublishedMetadata),
            host.Time,
            host.Random,
            node.Logger(nameof(GroupCoordinator)),
            host.Fault,
            host.Loops
        )
        {
            StateLimits = node.Limits,
            CatchUpWithController = barrier.WaitUntilCurrent,
        };
        Lookups = new(replication.Finder, node.PublishedMetadata, topics.LeaderLinks);
        _leadership = replication.FollowLeadership(
            TopicNames.ConsumerOffsets,
            Coordinator.OnElected,
            Coordinator.OnResigned
        );
    }

    public GroupCoordinator Coordinator { get; }

    public ICoordinatorLog Log { get; }

    public PartitionLookups Lookups { get; }

    public GroupSettings Settings { get; }

    public GroupProtocols Protocols { get; }

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            Serve.With<OffsetCommitRequest, OffsetCommitResponse, OffsetCommit>(
                new(Coordinator, _node.PublishedMetadata, _node.Host.Time)
            ),
            Serve.With<OffsetFetchRequest, OffsetFetchResponse, OffsetFetch>(new(Coordinator)),
            Serve.With<JoinGroupRequest, JoinGroupResponse, JoinGroup>(new(Coordinator)),
            Serve.With<HeartbeatRequest, HeartbeatResponse, Heartbeat>(new(Coordinator)),
            Serve.With<LeaveGroupRequest, LeaveGroupResponse, LeaveGroup>(new(Coordinator)),
            Serve.With<SyncGroupRequest, SyncGroupResponse, SyncGroup>(new(Coordinator)),
            Serve.With<DescribeGroupsRequest, DescribeGroupsResponse, DescribeGroups>(new(Coordinator)),
            Serve.With<ListGroupsRequest, ListGroupsResponse, ListGroups>(new(Coordinator)),
            Serve.With<DeleteGroupsRequest, DeleteGroupsResponse, DeleteGroups>(new(Coordinator)),
            Serve.With<OffsetDeleteRequest, OffsetDeleteResponse, OffsetDelete>(new(Coordinator)),
            Serve.With<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerGroupHeartbeat>(
                new(Coordinator)
            ),
            Serve.With<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupDescribe>(
                new(Coordinator)
            ),
        ];

    public override IEnumerable<IMetricSource> MetricSources() =>
        [new GroupMetrics(Coordinator, Lookups, _node.PublishedMetadata, _node.Settings.Node.Metrics, _node.Host.Time)];

    public override void BeforePublish(MetadataImage image, MetadataDelta delta)
    {
        var nowMs = _node.Host.Time.GetUtcNow().ToUnixTimeMilliseconds();
        List<TopicGrowth> growths =
        [
            .. from change in delta.Topics.Changed
            let topic = image.Topics.Find(change.Id)
            where change.Old is not null && topic?.PartitionCount > change.Old.PartitionCount
            select new TopicGrowth(new(topic.Id, topic.Name, topic.PartitionCount), change.Old!.PartitionCount, nowMs),
        ];
        if (growths.Count > 0)
            Coordinator.OnTopicsGrown(growths);
    }

    public override void AfterPublish(MetadataImage image, MetadataDelta delta)
    {
        _leadership.Apply(delta);
        if (delta.Topics.Deleted.Count > 0)
            Coordinator.OnTopicsDeleted(delta.Topics.Deleted.ToDictionary(topic => topic.Name, topic => topic.Id));
    }

    /// <summary>
    /// Stops the coordinator in the first step of shutdown, because a request that waits for a rebalance could
    /// otherwise keep its listener open for minutes.
    /// </summary>
    public override Task CompleteWaitingRequests() => Coordinator.Stop();
}
