using Ottla.Broker.AutoCreation;
using Ottla.Broker.Cluster;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring.Features;

/// <summary>Creating, describing and changing topics.</summary>
internal sealed class TopicFeature(NodeParts node, ControllerLink link) : BrokerFeature
{
    public TopicCreation Creation { get; } =
        new(
            link,
            node.DynamicSettings,
            node.PublishedMetadata,
            () => node.Controller.IsSoleVoter,
            node.Host.Time,
            node.Logger(nameof(TopicCreation)),
            node.Host.Fault
        )
        {
            Changes = node.Security.Changes,
        };

    /// <summary>
    /// Connections to other brokers, shared by several features for quick requests such as ListOffsets. A request that
    /// waits at the other broker must not use them, because it would delay the requests behind it.
    /// </summary>
    public BrokerLinks LeaderLinks { get; } = node.CreateBrokerLinks("offsets");

    /// <summary>
    /// The topic APIs that the active controller handles. Both broker listeners and controller listeners serve them.
    /// </summary>
    public static IEnumerable<Endpoint> ControllerEndpoints(ControllerLink link) =>
        [
            Serve.ByController<CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitions>(link),
            Serve.ByController<ElectLeadersRequest, ElectLeadersResponse, ElectLeaders>(link),
            Serve.ByController<
                AlterPartitionReassignmentsRequest,
                AlterPartitionReassignmentsResponse,
                AlterPartitionReassignments
            >(link),
            Serve.ByController<
                ListPartitionReassignmentsRequest,
                ListPartitionReassignmentsResponse,
                ListPartitionReassignments
            >(link),
        ];

    public override IEnumerable<Endpoint> Endpoints() =>
        [
            .. ControllerEndpoints(link),
            Serve.With<CreateTopicsRequest, CreateTopicsResponse, CreateTopicsAtBroker>(
                new(link, new NewLeaderWaiter(node.PublishedMetadata, LeaderLinks, node.Host.Time))
            ),
            Serve.With<DeleteTopicsRequest, DeleteTopicsResponse, DeleteTopicsAtBroker>(new(link, Creation)),
            Serve.With<MetadataRequest, MetadataResponse, Handlers.Metadata>(new(node.PublishedMetadata, Creation)),
            Serve.With<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, DescribeTopicPartitions>(
                new(node.PublishedMetadata, node.Settings.Requests.MaxRequestPartitionSizeLimit)
            ),
        ];

    /// <summary>
    /// A client that requests a topic after it has seen the deletion starts a new creation, so the old one is canceled
    /// before the image is published.
    /// </summary>
    public override void BeforePublish(MetadataImage image, MetadataDelta delta)
    {
        foreach (var name in delta.Topics.DeletedNames)
        {
            Creation.CancelAutoCreation(name);
            Creation.Recreations.RecordDeletion(name);
        }
    }

    public override Task Close()
    {
        LeaderLinks.Dispose();
        return Task.CompletedTask;
    }
}
