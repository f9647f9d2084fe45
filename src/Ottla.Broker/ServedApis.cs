using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Forwarding;
using Ottla.Broker.Coordination;
using Ottla.Broker.Coordination.Transactions;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Telemetry;
using Ottla.Log.Directories;
using Ottla.Metadata.Quorum;
using Ottla.Metadata.Service;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker;

/// <summary>Every API that this node serves as a broker, and the handler of each.</summary>
internal sealed class ServedApis
{
    public ServedApis(
        PublishedMetadata cluster, ControllerService controller, ControllerLink link, DynamicSettings settings, LogDirectories directories, PartitionFinder finder,
        GroupCoordinator groups, TransactionRole transactions, TopicCreation creation, FetchSessions sessions, BrokerLoggers loggers, TimeProvider time, Forwarder? forwarder,
        ClientTelemetry? telemetry, NewLeaders newLeaders)
    {
        var own = new OwnConfigs(cluster, settings);
        var versionsForBrokers = new ApiVersions(cluster, forwarder is null ? null : forwarder.VersionsOf, telemetry);
        ForBrokers = new Endpoints(
        [
            .. OfController(link),
            .. OfSecurity(cluster),
            Of<CreateTopicsRequest, CreateTopicsResponse, CreateTopicsHere>(new(link, newLeaders)),
            Of<AlterConfigsRequest, AlterConfigsResponse, AlterConfigsHere>(new(link, own)),
            Of<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, IncrementalAlterConfigsHere>(new(link, loggers, cluster.Self, own)),
            Of<DescribeQuorumRequest, DescribeQuorumResponse, DescribeQuorum>(new(controller, forwarder)),
            Of<UpdateFeaturesRequest, UpdateFeaturesResponse, UpdateFeaturesHere>(new(link, new QuorumRequests(controller), forwarder)),
            OfVoters<AddRaftVoterRequest, AddRaftVoterResponse, AddRaftVoter>(new(controller), forwarder),
            OfVoters<RemoveRaftVoterRequest, RemoveRaftVoterResponse, RemoveRaftVoter>(new(controller), forwarder),
            Of<ProduceRequest, ProduceResponse, Produce>(new(finder, transactions.Gate, time) { Expirations = Expirations }),
            Of<FetchRequest, FetchResponse, Fetch>(
                new(finder, sessions, time, () => settings.Current.Requests.FetchMaxBytes) { Expirations = Expirations }),
            Of<ListOffsetsRequest, ListOffsetsResponse, ListOffsets>(new(finder)),
            Of<MetadataRequest, MetadataResponse, Handlers.Metadata>(new(cluster, creation)),
            Of<OffsetCommitRequest, OffsetCommitResponse, OffsetCommit>(new(groups)),
            Of<OffsetFetchRequest, OffsetFetchResponse, OffsetFetch>(new(groups)),
            Of<FindCoordinatorRequest, FindCoordinatorResponse, FindCoordinator>(new(cluster, groups, transactions.Coordinator, creation)),
            Of<JoinGroupRequest, JoinGroupResponse, JoinGroup>(new(groups)),
            Of<HeartbeatRequest, HeartbeatResponse, Heartbeat>(new(groups)),
            Of<LeaveGroupRequest, LeaveGroupResponse, LeaveGroup>(new(groups)),
            Of<SyncGroupRequest, SyncGroupResponse, SyncGroup>(new(groups)),
            Of<DescribeGroupsRequest, DescribeGroupsResponse, DescribeGroups>(new(groups)),
            Of<ListGroupsRequest, ListGroupsResponse, ListGroups>(new(groups)),
            Of<DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecords>(new(finder, time)),
            Of<InitProducerIdRequest, InitProducerIdResponse, InitProducerId>(new(transactions.ProducerIds, transactions.Coordinator)),
            Of<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxn>(new(transactions.Coordinator, cluster)),
            Of<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddOffsetsToTxn>(new(transactions.Coordinator, groups, creation, cluster)),
            Of<EndTxnRequest, EndTxnResponse, EndTxn>(new(transactions.Coordinator)),
            Of<WriteTxnMarkersRequest, WriteTxnMarkersResponse, WriteTxnMarkers>(new(transactions.Markers, time)),
            Of<TxnOffsetCommitRequest, TxnOffsetCommitResponse, TxnOffsetCommit>(new(transactions.Offsets)),
            Of<DescribeTransactionsRequest, DescribeTransactionsResponse, DescribeTransactions>(new(transactions.Coordinator)),
            Of<ListTransactionsRequest, ListTransactionsResponse, ListTransactions>(new(transactions.Coordinator)),
            Of<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderEpoch>(new(finder)),
            Of<DescribeConfigsRequest, DescribeConfigsResponse, DescribeConfigs>(new(cluster, settings, loggers)),
            Of<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, AlterReplicaLogDirs>(new(directories, cluster)),
            Of<DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirs>(new(directories)),
            Of<DeleteGroupsRequest, DeleteGroupsResponse, DeleteGroups>(new(groups)),
            Of<OffsetDeleteRequest, OffsetDeleteResponse, OffsetDelete>(new(groups)),
            Of<DescribeClientQuotasRequest, DescribeClientQuotasResponse, DescribeClientQuotas>(new(cluster)),
            Of<DescribeProducersRequest, DescribeProducersResponse, DescribeProducers>(new(finder)),
            Of<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerGroupHeartbeat>(new(groups)),
            Of<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupDescribe>(new(groups)),
            Of<ListConfigResourcesRequest, ListConfigResourcesResponse, ListConfigResources>(new(cluster)),
            Of<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, DescribeTopicPartitions>(
                new(cluster, settings.Current.Requests.MaxRequestPartitionSizeLimit)),
            Of<ApiVersionsRequest, ApiVersionsResponse, ApiVersions>(versionsForBrokers),
            .. OfTelemetry(telemetry),
            Of<DescribeClusterRequest, DescribeClusterResponse, DescribeCluster>(new(cluster, ofControllers: false)),
        ]);
        versionsForBrokers.Describe(ForBrokers);
    }

    /// <summary>What its handlers count.</summary>
    public Expirations Expirations { get; } = new();

    /// <summary>On listeners for clients and brokers.</summary>
    public Endpoints ForBrokers { get; }

    /// <summary>What only the active controller answers, for those who ask a broker and for those who come to a controller's
    /// listener.</summary>
    internal static IEnumerable<Endpoint> OfController(ControllerLink link) =>
    [
        Asked<DeleteTopicsRequest, DeleteTopicsResponse, DeleteTopics>(link),
        Asked<CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitions>(link),
        Asked<ElectLeadersRequest, ElectLeadersResponse, ElectLeaders>(link),
        Asked<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, AlterPartitionReassignments>(link),
        Asked<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, ListPartitionReassignments>(link),
        Asked<AlterClientQuotasRequest, AlterClientQuotasResponse, AlterClientQuotas>(link),
        Asked<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentials>(link),
        Asked<UnregisterBrokerRequest, UnregisterBrokerResponse, UnregisterBroker>(link),
        Asked<UnregisterControllerRequest, UnregisterControllerResponse, UnregisterController>(link),
    ];

    /// <summary>Authentication, ACLs, tokens and credentials, which brokers and controllers answer for alike.</summary>
    internal static IEnumerable<Endpoint> OfSecurity(PublishedMetadata cluster) =>
    [
        Of<SaslHandshakeRequest, SaslHandshakeResponse, SaslHandshake>(new()),
        Of<SaslAuthenticateRequest, SaslAuthenticateResponse, SaslAuthenticate>(new()),
        Of<DescribeAclsRequest, DescribeAclsResponse, DescribeAcls>(new()),
        Of<CreateAclsRequest, CreateAclsResponse, CreateAcls>(new()),
        Of<DeleteAclsRequest, DeleteAclsResponse, DeleteAcls>(new()),
        Of<CreateDelegationTokenRequest, CreateDelegationTokenResponse, CreateDelegationToken>(new()),
        Of<RenewDelegationTokenRequest, RenewDelegationTokenResponse, RenewDelegationToken>(new()),
        Of<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, ExpireDelegationToken>(new()),
        Of<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribeDelegationToken>(new()),
        Of<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, DescribeUserScramCredentials>(new(cluster)),
    ];

    private static Endpoint[] OfTelemetry(ClientTelemetry? telemetry) => telemetry is null ? [] :
    [
        Of<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, GetTelemetrySubscriptions>(new(telemetry)),
        Of<PushTelemetryRequest, PushTelemetryResponse, PushTelemetry>(new(telemetry)),
    ];

    internal static Endpoint Asked<TRequest, TResponse, TApi>(ControllerLink link)
        where TRequest : class, IRequest<TRequest>
        where TResponse : class, IResponse<TResponse>, new()
        where TApi : IControllerApi<TRequest, TResponse> => Of<TRequest, TResponse, AskController<TRequest, TResponse, TApi>>(new(link));

    internal static Endpoint OfVoters<TRequest, TResponse, TApi>(QuorumRequests quorum, Forwarder? forwarder = null)
        where TRequest : class, IRequest<TRequest>
        where TResponse : class, IResponse<TResponse>, new()
        where TApi : IVoterApi<TRequest, TResponse> => Of<TRequest, TResponse, AskQuorumLeader<TRequest, TResponse, TApi>>(new(quorum, forwarder));

    internal static Endpoint Of<TRequest, TResponse, THandler>(THandler handler)
        where TRequest : class, IRequest<TRequest>
        where TResponse : class, IResponse<TResponse>, new()
        where THandler : IHandler<TRequest, TResponse> => Endpoint.Of<TRequest, TResponse, THandler>(TRequest.ApiKey, handler);
}
