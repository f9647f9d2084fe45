using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Connections;

/// <summary>
/// The APIs that this client uses. The constructor argument is the highest version that the client sends, which is the
/// highest that its tests cover.
/// </summary>
internal static class Apis
{
    public static Api<MetadataRequest, MetadataResponse> Metadata => field ??= new(13);

    /// <summary>Versions 10 and 11 have the field for a topic ID, but brokers do not use it.</summary>
    public static Api<MetadataRequest, MetadataResponse> MetadataById => field ??= new(13, min: 12);
    public static Api<ProduceRequest, ProduceResponse> Produce => field ??= new(13);

    /// <summary>
    /// Produce for transactions that use AddPartitionsToTxn. From version 12 on, Produce adds the partition implicitly
    /// (KIP-890).
    /// </summary>
    public static Api<ProduceRequest, ProduceResponse> ProduceTransactionV1 => field ??= new(11);

    public static Api<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse> AddPartitionsToTxn => field ??= new(3);
    public static Api<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse> AddOffsetsToTxn => field ??= new(4);
    public static Api<TxnOffsetCommitRequest, TxnOffsetCommitResponse> TxnOffsetCommit => field ??= new(5);

    /// <summary>For transaction version 1, like <see cref="ProduceTransactionV1"/>.</summary>
    public static Api<TxnOffsetCommitRequest, TxnOffsetCommitResponse> TxnOffsetCommitTransactionV1 => field ??= new(4);
    public static Api<EndTxnRequest, EndTxnResponse> EndTxn => field ??= new(5);

    /// <summary>For transaction version 1, in which ending a transaction does not bump the producer epoch.</summary>
    public static Api<EndTxnRequest, EndTxnResponse> EndTxnTransactionV1 => field ??= new(4);
    public static Api<InitProducerIdRequest, InitProducerIdResponse> InitProducerId => field ??= new(5);
    private static Api<FetchRequest, FetchResponse> Fetch => field ??= new(17);
    private static Api<FetchRequest, FetchResponse> FetchByName => field ??= new(12);
    public static Api<ListOffsetsRequest, ListOffsetsResponse> ListOffsets => field ??= new(11);
    public static Api<FindCoordinatorRequest, FindCoordinatorResponse> FindCoordinator => field ??= new(5);
    public static Api<JoinGroupRequest, JoinGroupResponse> JoinGroup => field ??= new(9);
    public static Api<SyncGroupRequest, SyncGroupResponse> SyncGroup => field ??= new(5);
    public static Api<HeartbeatRequest, HeartbeatResponse> Heartbeat => field ??= new(4);
    public static Api<LeaveGroupRequest, LeaveGroupResponse> LeaveGroup => field ??= new(5);
    public static Api<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse> ConsumerGroupHeartbeat =>
        field ??= new(1);
    public static Api<OffsetCommitRequest, OffsetCommitResponse> OffsetCommit => field ??= new(9);
    public static Api<OffsetCommitRequest, OffsetCommitResponse> OffsetCommitById => field ??= new(10);
    public static Api<OffsetFetchRequest, OffsetFetchResponse> OffsetFetch => field ??= new(9);
    public static Api<CreateTopicsRequest, CreateTopicsResponse> CreateTopics => field ??= new(7);

    /// <summary>Version 6 adds only topic IDs, and has another field for the names.</summary>
    public static Api<DeleteTopicsRequest, DeleteTopicsResponse> DeleteTopics => field ??= new(5);
    public static Api<CreatePartitionsRequest, CreatePartitionsResponse> CreatePartitions => field ??= new(3);
    public static Api<DescribeConfigsRequest, DescribeConfigsResponse> DescribeConfigs => field ??= new(4);
    public static Api<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> IncrementalAlterConfigs =>
        field ??= new(1);
    public static Api<DeleteRecordsRequest, DeleteRecordsResponse> DeleteRecords => field ??= new(2);
    public static Api<DescribeClusterRequest, DescribeClusterResponse> DescribeCluster => field ??= new(2);
    public static Api<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse> DescribeTopicPartitions =>
        field ??= new(0);
    public static Api<
        ListPartitionReassignmentsRequest,
        ListPartitionReassignmentsResponse
    > ListPartitionReassignments => field ??= new(0);
    public static Api<ListGroupsRequest, ListGroupsResponse> ListGroups => field ??= new(5);
    public static Api<DescribeGroupsRequest, DescribeGroupsResponse> DescribeGroups => field ??= new(6);
    public static Api<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse> ConsumerGroupDescribe =>
        field ??= new(1);
    public static Api<DeleteGroupsRequest, DeleteGroupsResponse> DeleteGroups => field ??= new(3);
    public static Api<OffsetDeleteRequest, OffsetDeleteResponse> OffsetDelete => field ??= new(0);
    public static Api<ListConfigResourcesRequest, ListConfigResourcesResponse> ListConfigResources => field ??= new(1);

    /// <summary>Version 0 lists client metrics subscriptions, and is all that Kafka 3.7 to 4.0 have.</summary>
    public static Api<ListConfigResourcesRequest, ListConfigResourcesResponse> ListClientMetricsResources =>
        field ??= new(0);
    public static Api<DescribeClientQuotasRequest, DescribeClientQuotasResponse> DescribeClientQuotas =>
        field ??= new(1);
    public static Api<AlterClientQuotasRequest, AlterClientQuotasResponse> AlterClientQuotas => field ??= new(1);
    public static Api<
        DescribeUserScramCredentialsRequest,
        DescribeUserScramCredentialsResponse
    > DescribeUserScramCredentials => field ??= new(0);
    public static Api<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse> AlterUserScramCredentials =>
        field ??= new(0);
    public static Api<DescribeQuorumRequest, DescribeQuorumResponse> DescribeQuorum => field ??= new(2);
    public static Api<AddRaftVoterRequest, AddRaftVoterResponse> AddRaftVoter => field ??= new(1);
    public static Api<RemoveRaftVoterRequest, RemoveRaftVoterResponse> RemoveRaftVoter => field ??= new(0);
    public static Api<UnregisterBrokerRequest, UnregisterBrokerResponse> UnregisterBroker => field ??= new(0);
    public static Api<UnregisterControllerRequest, UnregisterControllerResponse> UnregisterController =>
        field ??= new(0);
    public static Api<ElectLeadersRequest, ElectLeadersResponse> ElectLeaders => field ??= new(2);
    public static Api<DescribeLogDirsRequest, DescribeLogDirsResponse> DescribeLogDirs => field ??= new(5);
    public static Api<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse> AlterReplicaLogDirs => field ??= new(2);
    public static Api<
        AlterPartitionReassignmentsRequest,
        AlterPartitionReassignmentsResponse
    > AlterPartitionReassignments => field ??= new(1);
    public static Api<ListTransactionsRequest, ListTransactionsResponse> ListTransactions => field ??= new(2);
    public static Api<DescribeTransactionsRequest, DescribeTransactionsResponse> DescribeTransactions =>
        field ??= new(0);
    public static Api<DescribeProducersRequest, DescribeProducersResponse> DescribeProducers => field ??= new(0);
    public static Api<WriteTxnMarkersRequest, WriteTxnMarkersResponse> WriteTxnMarkers => field ??= new(1);
    public static Api<ApiVersionsRequest, ApiVersionsResponse> ApiVersions => field ??= new(4);
    public static Api<UpdateFeaturesRequest, UpdateFeaturesResponse> UpdateFeatures => field ??= new(2);
    public static Api<DescribeAclsRequest, DescribeAclsResponse> DescribeAcls => field ??= new(3);
    public static Api<CreateAclsRequest, CreateAclsResponse> CreateAcls => field ??= new(3);
    public static Api<DeleteAclsRequest, DeleteAclsResponse> DeleteAcls => field ??= new(3);
    public static Api<CreateDelegationTokenRequest, CreateDelegationTokenResponse> CreateDelegationToken =>
        field ??= new(3);

    /// <summary>Version 3 adds only the owner, for a token of another user.</summary>
    public static Api<CreateDelegationTokenRequest, CreateDelegationTokenResponse> CreateOwnDelegationToken =>
        field ??= new(2);
    public static Api<RenewDelegationTokenRequest, RenewDelegationTokenResponse> RenewDelegationToken =>
        field ??= new(2);
    public static Api<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse> ExpireDelegationToken =>
        field ??= new(2);
    public static Api<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse> DescribeDelegationToken =>
        field ??= new(3);
    public static Api<ShareGroupDescribeRequest, ShareGroupDescribeResponse> ShareGroupDescribe => field ??= new(1);
    public static Api<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse> DescribeShareGroupOffsets =>
        field ??= new(1);
    public static Api<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse> AlterShareGroupOffsets =>
        field ??= new(0);
    public static Api<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse> DeleteShareGroupOffsets =>
        field ??= new(0);
    public static Api<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse> StreamsGroupDescribe =>
        field ??= new(0);
    public static Api<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse> ShareGroupHeartbeat => field ??= new(1);
    public static Api<ShareFetchRequest, ShareFetchResponse> ShareFetch => field ??= new(1);

    /// <summary>Version 2, which has the strict record limit (KIP-1206).</summary>
    public static Api<ShareFetchRequest, ShareFetchResponse> ShareFetchWithLimit => field ??= new(2);
    public static Api<ShareAcknowledgeRequest, ShareAcknowledgeResponse> ShareAcknowledge => field ??= new(1);

    /// <summary>ShareAcknowledge version 2, which can renew acquisition locks (KIP-1222).</summary>
    public static Api<ShareAcknowledgeRequest, ShareAcknowledgeResponse> ShareRenew => field ??= new(2);
    public static Api<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse> GetTelemetrySubscriptions =>
        field ??= new(0);
    public static Api<PushTelemetryRequest, PushTelemetryResponse> PushTelemetry => field ??= new(0);

    /// <summary>
    /// Fetch for these topics. From version 13 on, it names topics only by their IDs, and a broker offers that even if
    /// its topics have none, as is the case below <c>inter.broker.protocol.version</c> 2.8.
    /// </summary>
    public static Api<FetchRequest, FetchResponse> FetchOf(IEnumerable<Uuid> topicIds) =>
        topicIds.Contains(Uuid.Zero) ? FetchByName : Fetch;

    public static Api<FetchRequest, FetchResponse> FetchOf(FetchRequest request) =>
        FetchOf(request.Topics.Select(topic => topic.TopicId));
}
