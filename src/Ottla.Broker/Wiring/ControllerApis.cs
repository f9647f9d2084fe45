using Ottla.Broker.Access;
using Ottla.Broker.Access.Changes;
using Ottla.Broker.Cluster;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Broker.Wiring.Features;
using Ottla.Metadata.Service;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Wiring;

/// <summary>
/// The APIs that a controller serves on `controller.listener.names`: to the quorum, to brokers, and to clients that
/// connect directly (`--bootstrap-controller`, KIP-919).
/// </summary>
/// <remarks>
/// A standby controller returns NOT_CONTROLLER for requests that need the active controller. Brokers and tools then
/// look for the active one.
/// </remarks>
internal static class ControllerApis
{
    public static Endpoints Of(NodeParts node)
    {
        var (metadata, controller, quorum) = (
            node.PublishedMetadata,
            node.Controller,
            new QuorumRequests(node.Controller)
        );

        // On a controller listener, a response need not wait until a broker has applied the change.
        var link = new ControllerLink(controller, static () => Task.CompletedTask);
        var versions = new ApiVersions(metadata) { Probes = node.ClusterMember.ReachabilityProbes };
        var envelope = new Envelope(() => controller.Image.Provenance.EndOffset, node.Security.Authorizer);
        // An endpoint is the handler of one API. Serve.With uses the given handler object. Serve.ByController and
        // Serve.ByQuorumLeader pass the request to the controller's state machine or to the Raft leader.
        Endpoint[] handlers =
        [
            .. TopicFeature.ControllerEndpoints(link),
            .. QuotaFeature.ControllerEndpoints(link),
            .. ClusterFeature.ControllerEndpoints(link),
            .. new SecurityFeature(node, link).Endpoints(),
            Serve.ByController<CreateTopicsRequest, CreateTopicsResponse, CreateTopics>(link),
            Serve.ByController<DeleteTopicsRequest, DeleteTopicsResponse, DeleteTopics>(link),
            Serve.ByController<AlterConfigsRequest, AlterConfigsResponse, AlterConfigs>(link),
            Serve.With<UpdateFeaturesRequest, UpdateFeaturesResponse, UpdateFeaturesAtNode>(new(link, quorum)),
            Serve.With<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, IncrementalAlterConfigsAtNode>(
                new(link, node.Loggers, metadata.Self, validator: null)
            ),
            Serve.With<FetchRequest, FetchResponse, QuorumFetch>(new(quorum)),
            Serve.With<ApiVersionsRequest, ApiVersionsResponse, ApiVersions>(versions),
            Serve.With<DescribeConfigsRequest, DescribeConfigsResponse, DescribeConfigs>(
                new(metadata, node.DynamicSettings, node.Loggers, statusSource: null, node.Memory, node.Host.Time)
            ),
            Serve.With<VoteRequest, VoteResponse, Vote>(new(quorum)),
            Serve.With<BeginQuorumEpochRequest, BeginQuorumEpochResponse, BeginQuorumEpoch>(new(quorum)),
            Serve.With<EndQuorumEpochRequest, EndQuorumEpochResponse, EndQuorumEpoch>(new(quorum)),
            Serve.With<DescribeQuorumRequest, DescribeQuorumResponse, DescribeQuorum>(new(controller)),
            Serve.ByController<AlterPartitionRequest, AlterPartitionResponse, AlterPartition>(link),
            Serve.ByController<BrokerRegistrationRequest, BrokerRegistrationResponse, BrokerRegistration>(link),
            Serve.With<BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerHeartbeatAtController>(
                new(link, node.ClusterMember.Health, node.ClusterMember.Clocks)
            ),
            Serve.ByController<ControllerRegistrationRequest, ControllerRegistrationResponse, ControllerRegistration>(
                link
            ),
            Serve.With<EnvelopeRequest, EnvelopeResponse, Envelope>(envelope),
            Serve.With<FetchSnapshotRequest, FetchSnapshotResponse, FetchSnapshot>(new(quorum)),
            Serve.With<DescribeClusterRequest, DescribeClusterResponse, DescribeCluster>(
                new(metadata, isControllerListener: true, () => controller.Leader.Id)
            ),
            Serve.ByController<AllocateProducerIdsRequest, AllocateProducerIdsResponse, AllocateProducerIds>(link),
            Serve.ByController<AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, AssignReplicasToDirs>(link),
            Serve.ByQuorumLeader<AddRaftVoterRequest, AddRaftVoterResponse, AddRaftVoter>(quorum),
            Serve.ByQuorumLeader<RemoveRaftVoterRequest, RemoveRaftVoterResponse, RemoveRaftVoter>(quorum),
            Serve.With<UpdateRaftVoterRequest, UpdateRaftVoterResponse, UpdateRaftVoter>(new(quorum)),
        ];

        var audited = AuditedEndpoint.Wrap(handlers, node.Security.Changes, node.PublishedMetadata, node.Host.Time);
        var endpoints = AccessRules.Guard(
            audited,
            hasAuthorizer: node.Security.Authorizer is not null,
            atController: true
        );
        versions.SetEndpoints(endpoints);
        envelope.SetEndpoints(endpoints);
        return endpoints;
    }
}
