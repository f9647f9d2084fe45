using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Network;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.Tests.Clusters;

/// <summary>
/// Two scripted brokers, 1 and 2, each on the port equal to its id. By default, metadata reports broker 1 as the leader
/// of t-0 in epoch 5.
/// </summary>
/// <param name="respond">
/// Returns the given broker's response to any request except ApiVersions, FindCoordinator and Metadata.
/// </param>
/// <param name="advertisesBoth">Whether metadata also lists broker 2.</param>
internal sealed class ScriptedCluster(Func<int, RequestHeader, IMessage> respond, bool advertisesBoth = false)
    : ITransport
{
    public static readonly Uuid TopicId = new(7, 7);

    private int _metadataRequests;

    public int MetadataRequests => _metadataRequests;

    /// <summary>The brokers listed in Metadata responses.</summary>
    public IReadOnlyList<int> AdvertisedBrokers { get; set; } = advertisesBoth ? [1, 2] : [1];

    /// <summary>The leader of t-0 in the response to the metadata request with this number, counted from 1.</summary>
    public Func<int, int> Leader { get; set; } = _ => 1;

    /// <summary>The error of topic t in metadata responses.</summary>
    public ErrorCode TopicError { get; set; }

    /// <summary>The acknowledgements of all ShareFetch and ShareAcknowledge requests.</summary>
    public List<(long First, long Last, sbyte Type)> Acknowledged { get; } = [];

    /// <summary>The entry for t-0 from each Fetch request received.</summary>
    public List<FetchRequest.FetchPartition> Fetches { get; } = [];

    /// <summary>The most recent heartbeat request.</summary>
    public ConsumerGroupHeartbeatRequest? Heartbeat { get; private set; }

    /// <summary>The most recent heartbeat request of a share group.</summary>
    public ShareGroupHeartbeatRequest? ShareHeartbeat { get; private set; }

    public IServerSocket Listen(string host, int port, int backlog) => throw new NotSupportedException();

    public ValueTask<IByteStream> Connect(string host, int port, CancellationToken cancellation) =>
        new ScriptedPeer(
            (header, body) =>
            {
                var reader = new MessageReader(body);
                if (header.ApiKey == ApiKey.Fetch)
                    Fetches.Add(FetchRequest.Read(ref reader, header.ApiVersion).Topics[0].Partitions[0]);
                if (header.ApiKey == ApiKey.ConsumerGroupHeartbeat)
                    Heartbeat = ConsumerGroupHeartbeatRequest.Read(ref reader, header.ApiVersion);
                if (header.ApiKey == ApiKey.ShareGroupHeartbeat)
                    ShareHeartbeat = ShareGroupHeartbeatRequest.Read(ref reader, header.ApiVersion);
                if (header.ApiKey == ApiKey.ShareFetch)
                {
                    Acknowledged.AddRange(
                        ShareFetchRequest
                            .Read(ref reader, header.ApiVersion)
                            .Topics.SelectMany(t => t.Partitions)
                            .SelectMany(p => p.AcknowledgementBatches)
                            .Select(b => (b.FirstOffset, b.LastOffset, b.AcknowledgeTypes[0]))
                    );
                }

                if (header.ApiKey == ApiKey.ShareAcknowledge)
                {
                    Acknowledged.AddRange(
                        ShareAcknowledgeRequest
                            .Read(ref reader, header.ApiVersion)
                            .Topics.SelectMany(t => t.Partitions)
                            .SelectMany(p => p.AcknowledgementBatches)
                            .Select(b => (b.FirstOffset, b.LastOffset, b.AcknowledgeTypes[0]))
                    );
                }

                return ScriptedPeer.Frame(header, Respond(port, header), header.ApiVersion);
            }
        ).Connect(host, port, cancellation);

    private IMessage Respond(int broker, RequestHeader header)
    {
        switch (header.ApiKey)
        {
            case ApiKey.ApiVersions:
                return new ApiVersionsResponse
                {
                    ApiKeys =
                    [
                        new()
                        {
                            ApiKey = (short)ApiKey.Metadata,
                            MinVersion = 0,
                            MaxVersion = 12,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.Produce,
                            MinVersion = 3,
                            MaxVersion = 12,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.Fetch,
                            MinVersion = 4,
                            MaxVersion = 16,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.InitProducerId,
                            MinVersion = 0,
                            MaxVersion = 5,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.FindCoordinator,
                            MinVersion = 0,
                            MaxVersion = 3,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.ConsumerGroupHeartbeat,
                            MinVersion = 0,
                            MaxVersion = 1,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.RemoveRaftVoter,
                            MinVersion = 0,
                            MaxVersion = 0,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.ListOffsets,
                            MinVersion = 1,
                            MaxVersion = 7,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.DeleteRecords,
                            MinVersion = 0,
                            MaxVersion = 2,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.DescribeProducers,
                            MinVersion = 0,
                            MaxVersion = 0,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.WriteTxnMarkers,
                            MinVersion = 1,
                            MaxVersion = 1,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.ShareGroupHeartbeat,
                            MinVersion = 1,
                            MaxVersion = 1,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.ShareFetch,
                            MinVersion = 1,
                            MaxVersion = 1,
                        },
                        new()
                        {
                            ApiKey = (short)ApiKey.ShareAcknowledge,
                            MinVersion = 1,
                            MaxVersion = 1,
                        },
                    ],
                };
            case ApiKey.FindCoordinator:
                return new FindCoordinatorResponse
                {
                    NodeId = 1,
                    Host = "scripted",
                    Port = 1,
                };
            case ApiKey.Metadata:
                var leader = Leader(Interlocked.Increment(ref _metadataRequests));
                return new MetadataResponse
                {
                    Brokers =
                    [
                        .. AdvertisedBrokers.Select(id => new MetadataResponse.MetadataResponseBroker
                        {
                            NodeId = id,
                            Host = "scripted",
                            Port = id,
                        }),
                    ],
                    Topics =
                    [
                        new()
                        {
                            Name = "t",
                            TopicId = TopicId,
                            ErrorCode = TopicError,
                            Partitions =
                            [
                                new()
                                {
                                    PartitionIndex = 0,
                                    LeaderId = leader,
                                    LeaderEpoch = 5,
                                    ReplicaNodes = [1, 2],
                                    IsrNodes = [1, 2],
                                },
                            ],
                        },
                    ],
                };
            default:
                return respond(broker, header);
        }
    }
}
