using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Net;

/// <summary>
/// Builds error responses for the APIs that have no top-level error code, with the error on each requested item.
/// </summary>
/// <remarks>
/// Used for errors that a handler does not report itself, such as unexpected exceptions, for which Kafka returns
/// UNKNOWN_SERVER_ERROR in the same fields. Controller APIs build their own
/// (<see cref="Cluster.IControllerApi{TRequest,TResponse}.Refuse"/>). A test covers every API and version.
/// </remarks>
public static class ErrorResponses
{
    /// <summary>Returns null if the response has a top-level error code, or the client expects no response.</summary>
    public static IMessage? ForRequest(IMessage request, short version, ErrorCode error) =>
        request switch
        {
            FetchRequest fetch when version < 7 => ForFetch(fetch, error),
            ListOffsetsRequest list => new ListOffsetsResponse
            {
                Topics = [.. list.Topics.Select(t => ForListOffsets(t, error))],
            },
            OffsetForLeaderEpochRequest epochs => new OffsetForLeaderEpochResponse
            {
                Topics = [.. epochs.Topics.Select(t => ForOffsetForLeaderEpoch(t, error))],
            },
            ProduceRequest produce => produce.Acks == 0 ? null : ForProduce(produce, error),
            DeleteRecordsRequest delete => new DeleteRecordsResponse
            {
                Topics = [.. delete.Topics.Select(t => ForDeleteRecords(t, error))],
            },
            DescribeProducersRequest producers => new DescribeProducersResponse
            {
                Topics = [.. producers.Topics.Select(t => ForDescribeProducers(t, error))],
            },
            MetadataRequest metadata when version < 13 => new MetadataResponse
            {
                Topics = [.. (metadata.Topics ?? []).Select(t => ForMetadata(t, version, error))],
            },
            _ => ForGroupApis(request, version, error)
                ?? ForTransactionApis(request, version, error)
                ?? ForDescribeTopicPartitions(request, error)
                ?? ForConfigAndLogDirApis(request, error),
        };

    private static IMessage? ForGroupApis(IMessage request, short version, ErrorCode error) =>
        request switch
        {
            OffsetCommitRequest commit => new OffsetCommitResponse
            {
                Topics = [.. commit.Topics.Select(t => ForOffsetCommit(t, error))],
            },
            OffsetFetchRequest fetch when version >= 8 => new OffsetFetchResponse
            {
                Groups =
                [
                    .. fetch.Groups.Select(g => new OffsetFetchResponse.OffsetFetchResponseGroup
                    {
                        GroupId = g.GroupId,
                        ErrorCode = error,
                    }),
                ],
            },
            OffsetFetchRequest fetch when version == 1 => new OffsetFetchResponse
            {
                Topics = [.. (fetch.Topics ?? []).Select(t => ForOffsetFetch(t, error))],
            },
            FindCoordinatorRequest find when version >= 4 => new FindCoordinatorResponse
            {
                Coordinators =
                [
                    .. find.CoordinatorKeys.Select(k => new FindCoordinatorResponse.Coordinator
                    {
                        Key = k,
                        ErrorCode = error,
                        NodeId = -1,
                        Port = -1,
                    }),
                ],
            },
            DescribeGroupsRequest groups => new DescribeGroupsResponse
            {
                Groups =
                [
                    .. groups.Groups.Select(g => new DescribeGroupsResponse.DescribedGroup
                    {
                        GroupId = g,
                        ErrorCode = error,
                    }),
                ],
            },
            ConsumerGroupDescribeRequest groups => new ConsumerGroupDescribeResponse
            {
                Groups =
                [
                    .. groups.GroupIds.Select(g => new ConsumerGroupDescribeResponse.DescribedGroup
                    {
                        GroupId = g,
                        ErrorCode = error,
                    }),
                ],
            },
            DeleteGroupsRequest groups => new DeleteGroupsResponse
            {
                Results =
                [
                    .. groups.GroupsNames.Select(g => new DeleteGroupsResponse.DeletableGroupResult
                    {
                        GroupId = g,
                        ErrorCode = error,
                    }),
                ],
            },
            _ => null,
        };

    private static IMessage? ForTransactionApis(IMessage request, short version, ErrorCode error) =>
        request switch
        {
            AddPartitionsToTxnRequest add when version < 4 => new AddPartitionsToTxnResponse
            {
                ResultsByTopicV3AndBelow = [.. add.V3AndBelowTopics.Select(t => ForAddPartitionsToTxn(t, error))],
            },
            WriteTxnMarkersRequest write => new WriteTxnMarkersResponse
            {
                Markers = [.. write.Markers.Select(m => ForWriteTxnMarkers(m, error))],
            },
            TxnOffsetCommitRequest commit => TransactionalOffsetRequests.Refused(commit, error),
            DescribeTransactionsRequest describe => new DescribeTransactionsResponse
            {
                TransactionStates =
                [
                    .. describe.TransactionalIds.Select(id => new DescribeTransactionsResponse.TransactionStateData
                    {
                        TransactionalId = id,
                        ErrorCode = error,
                    }),
                ],
            },
            _ => null,
        };

    private static DescribeTopicPartitionsResponse? ForDescribeTopicPartitions(IMessage request, ErrorCode error) =>
        request switch
        {
            DescribeTopicPartitionsRequest describe => new DescribeTopicPartitionsResponse
            {
                Topics =
                [
                    .. describe.Topics.Select(
                        t => new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic
                        {
                            Name = t.Name,
                            ErrorCode = error,
                        }
                    ),
                ],
            },
            _ => null,
        };

    private static IMessage? ForConfigAndLogDirApis(IMessage request, ErrorCode error) =>
        request switch
        {
            DescribeConfigsRequest configs => new DescribeConfigsResponse
            {
                Results =
                [
                    .. configs.Resources.Select(r => new DescribeConfigsResponse.DescribeConfigsResult
                    {
                        ResourceType = r.ResourceType,
                        ResourceName = r.ResourceName,
                        ErrorCode = error,
                        ErrorMessage = error.UsualMessage(),
                    }),
                ],
            },
            DescribeLogDirsRequest when error == ErrorCode.ClusterAuthorizationFailed => new DescribeLogDirsResponse
            {
                ErrorCode = error,
            },
            // Versions before 3 have no top-level error code, so one result carries the error too.
            DescribeLogDirsRequest => new DescribeLogDirsResponse
            {
                ErrorCode = error,
                Results = [new() { ErrorCode = error }],
            },
            AlterReplicaLogDirsRequest alter => new AlterReplicaLogDirsResponse
            {
                Results = [.. alter.Dirs.SelectMany(d => d.Topics).Select(t => ForAlterReplicaLogDirs(t, error))],
            },
            _ => null,
        };

    /// <summary>The topic name can be null only from version 12.</summary>
    private static MetadataResponse.MetadataResponseTopic ForMetadata(
        MetadataRequest.MetadataRequestTopic topic,
        short version,
        ErrorCode error
    ) =>
        new()
        {
            Name = version < 12 ? topic.Name ?? "" : topic.Name,
            TopicId = topic.TopicId,
            ErrorCode = error,
        };

    public static FetchResponse ForFetch(FetchRequest fetch, ErrorCode error) =>
        new()
        {
            Responses =
            [
                .. fetch.Topics.Select(t => new FetchResponse.FetchableTopicResponse
                {
                    Topic = t.Topic,
                    TopicId = t.TopicId,
                    Partitions =
                    [
                        .. t.Partitions.Select(p => new FetchResponse.PartitionData
                        {
                            PartitionIndex = p.Partition,
                            ErrorCode = error,
                            HighWatermark = -1,
                            Records = Records.Empty,
                        }),
                    ],
                }),
            ],
        };

    private static ProduceResponse ForProduce(ProduceRequest produce, ErrorCode error) =>
        new()
        {
            Responses =
            [
                .. produce.TopicData.Select(t => new ProduceResponse.TopicProduceResponse
                {
                    Name = t.Name,
                    TopicId = t.TopicId,
                    PartitionResponses =
                    [
                        .. t.PartitionData.Select(p => new ProduceResponse.PartitionProduceResponse
                        {
                            Index = p.Index,
                            ErrorCode = error,
                            BaseOffset = -1,
                        }),
                    ],
                }),
            ],
        };

    private static ListOffsetsResponse.ListOffsetsTopicResponse ForListOffsets(
        ListOffsetsRequest.ListOffsetsTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            Partitions =
            [
                .. topic.Partitions.Select(p => new ListOffsetsResponse.ListOffsetsPartitionResponse
                {
                    PartitionIndex = p.PartitionIndex,
                    ErrorCode = error,
                }),
            ],
        };

    private static OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult ForOffsetForLeaderEpoch(
        OffsetForLeaderEpochRequest.OffsetForLeaderTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Topic = topic.Topic,
            Partitions =
            [
                .. topic.Partitions.Select(p => new OffsetForLeaderEpochResponse.EpochEndOffset
                {
                    Partition = p.Partition,
                    ErrorCode = error,
                }),
            ],
        };

    private static DeleteRecordsResponse.DeleteRecordsTopicResult ForDeleteRecords(
        DeleteRecordsRequest.DeleteRecordsTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            Partitions =
            [
                .. topic.Partitions.Select(p => new DeleteRecordsResponse.DeleteRecordsPartitionResult
                {
                    PartitionIndex = p.PartitionIndex,
                    LowWatermark = -1,
                    ErrorCode = error,
                }),
            ],
        };

    private static DescribeProducersResponse.TopicResponse ForDescribeProducers(
        DescribeProducersRequest.TopicRequest topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            Partitions =
            [
                .. topic.PartitionIndexes.Select(p => new DescribeProducersResponse.PartitionResponse
                {
                    PartitionIndex = p,
                    ErrorCode = error,
                }),
            ],
        };

    private static AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult ForAddPartitionsToTxn(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            ResultsByPartition =
            [
                .. topic.Partitions.Select(p => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                {
                    PartitionIndex = p,
                    PartitionErrorCode = error,
                }),
            ],
        };

    private static WriteTxnMarkersResponse.WritableTxnMarkerResult ForWriteTxnMarkers(
        WriteTxnMarkersRequest.WritableTxnMarker marker,
        ErrorCode error
    ) =>
        new()
        {
            ProducerId = marker.ProducerId,
            Topics =
            [
                .. marker.Topics.Select(t => new WriteTxnMarkersResponse.WritableTxnMarkerTopicResult
                {
                    Name = t.Name,
                    Partitions =
                    [
                        .. t.PartitionIndexes.Select(p => new WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult
                        {
                            PartitionIndex = p,
                            ErrorCode = error,
                        }),
                    ],
                }),
            ],
        };

    private static OffsetCommitResponse.OffsetCommitResponseTopic ForOffsetCommit(
        OffsetCommitRequest.OffsetCommitRequestTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions =
            [
                .. topic.Partitions.Select(p => new OffsetCommitResponse.OffsetCommitResponsePartition
                {
                    PartitionIndex = p.PartitionIndex,
                    ErrorCode = error,
                }),
            ],
        };

    private static OffsetFetchResponse.OffsetFetchResponseTopic ForOffsetFetch(
        OffsetFetchRequest.OffsetFetchRequestTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            Partitions =
            [
                .. topic.PartitionIndexes.Select(p => new OffsetFetchResponse.OffsetFetchResponsePartition
                {
                    PartitionIndex = p,
                    CommittedOffset = -1,
                    Metadata = "",
                    ErrorCode = error,
                }),
            ],
        };

    private static AlterReplicaLogDirsResponse.AlterReplicaLogDirTopicResult ForAlterReplicaLogDirs(
        AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            TopicName = topic.Name,
            Partitions =
            [
                .. topic.Partitions.Select(p => new AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult
                {
                    PartitionIndex = p,
                    ErrorCode = error,
                }),
            ],
        };
}
