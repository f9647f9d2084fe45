using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>The replication progress of a voter or observer.</summary>
/// <param name="LastFetchMs">The Unix time of its last fetch, or -1 if unknown.</param>
/// <param name="LastCaughtUpMs">The Unix time at which it was last caught up with the leader, or -1 if unknown.</param>
public sealed record QuorumReplica(int Id, Uuid DirectoryId, Offset EndOffset, long LastFetchMs, long LastCaughtUpMs);

/// <summary>A listener of a controller.</summary>
public readonly record struct QuorumEndpoint(string Listener, string Host, int Port);

/// <summary>The state of the metadata quorum, as reported by its leader.</summary>
public sealed record QuorumDescription(
    int LeaderId,
    int LeaderEpoch,
    long HighWatermark,
    IReadOnlyList<QuorumReplica> Voters,
    IReadOnlyList<QuorumReplica> Observers,
    IReadOnlyDictionary<int, IReadOnlyList<QuorumEndpoint>> Nodes
);

/// <summary>Manages the metadata quorum (KIP-595, KIP-853).</summary>
/// <remarks>
/// It is thread-safe, and reports errors like <see cref="AdminClient"/>. Brokers forward these requests to the leader.
/// </remarks>
public sealed class QuorumAdmin
{
    private const string MetadataTopic = "__cluster_metadata";

    private readonly AdminCalls _calls;

    internal QuorumAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Returns the quorum's leader, voters and observers, with their progress.</summary>
    public async Task<QuorumDescription> Describe(CancellationToken cancellation = default)
    {
        var request = new DescribeQuorumRequest
        {
            Topics =
            [
                new DescribeQuorumRequest.TopicData
                {
                    TopicName = MetadataTopic,
                    Partitions = [new DescribeQuorumRequest.PartitionData { PartitionIndex = 0 }],
                },
            ],
        };
        var response = await _calls
            .Call("describeMetadataQuorum", Apis.DescribeQuorum, request, reply => reply.ErrorCode, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        var partition = response.Topics.SelectMany(topic => topic.Partitions).FirstOrDefault()
            ?? throw new BrokerException(ErrorCode.UnknownServerError, "The response does not include the quorum");
        BrokerException.ThrowIf(partition.ErrorCode, partition.ErrorMessage);
        var endpointsByNode = response
            .Nodes.GroupBy(node => node.NodeId)
            .ToDictionary(nodesWithSameId => nodesWithSameId.Key, nodesWithSameId => EndpointsOf(nodesWithSameId));
        return new QuorumDescription(
            partition.LeaderId,
            partition.LeaderEpoch,
            partition.HighWatermark,
            [.. partition.CurrentVoters.Select(ToQuorumReplica)],
            [.. partition.Observers.Select(ToQuorumReplica)],
            endpointsByNode
        );
    }

    /// <summary>Like <see cref="Describe"/>, but returns null for a cluster with ZooKeeper.</summary>
    internal async Task<QuorumDescription?> DescribeIfPresent(CancellationToken cancellation)
    {
        var versions = await _calls.GetVersions("describeMetadataQuorum", cancellation).ConfigureAwait(false);
        // A controller sends LeaderAndIsr only to brokers that use ZooKeeper.
        var usesZooKeeper = versions.Of(ApiKey.LeaderAndIsr) is not null && versions.Of(ApiKey.DescribeQuorum) is null;
        return usesZooKeeper ? null : await Describe(cancellation).ConfigureAwait(false);
    }

    /// <summary>Makes a controller that is already an observer a voter.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task AddVoter(
        int id,
        Uuid directory,
        IReadOnlyList<QuorumEndpoint> endpoints,
        CancellationToken cancellation = default
    )
    {
        var request = new AddRaftVoterRequest
        {
            ClusterId = null,
            TimeoutMs = _calls.Options.RequestTimeoutMs,
            VoterId = id,
            VoterDirectoryId = directory,
            Listeners =
            [
                .. endpoints.Select(endpoint => new AddRaftVoterRequest.Listener
                {
                    Name = endpoint.Listener,
                    Host = endpoint.Host,
                    Port = (ushort)endpoint.Port,
                }),
            ],
        };
        var response = await _calls
            .Call(
                "addRaftVoter",
                Apis.AddRaftVoter,
                request,
                reply => reply.ErrorCode,
                cancellation,
                getMessage: reply => reply.ErrorMessage
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
    }

    /// <summary>Removes a voter from the quorum.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task RemoveVoter(int id, Uuid directory, CancellationToken cancellation = default)
    {
        var request = new RemoveRaftVoterRequest
        {
            ClusterId = null,
            VoterId = id,
            VoterDirectoryId = directory,
        };
        var response = await _calls
            .Call(
                "removeRaftVoter",
                Apis.RemoveRaftVoter,
                request,
                reply => reply.ErrorCode,
                cancellation,
                getMessage: reply => reply.ErrorMessage
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
    }

    private static IReadOnlyList<QuorumEndpoint> EndpointsOf(IEnumerable<DescribeQuorumResponse.Node> nodes) =>
        [
            .. nodes
                .SelectMany(node => node.Listeners)
                .Select(listener => new QuorumEndpoint(listener.Name, listener.Host, listener.Port)),
        ];

    private static QuorumReplica ToQuorumReplica(DescribeQuorumResponse.ReplicaState state) =>
        new(
            state.ReplicaId,
            state.ReplicaDirectoryId,
            new Offset(state.LogEndOffset),
            state.LastFetchTimestamp,
            state.LastCaughtUpTimestamp
        );
}
