using Microsoft.Extensions.Logging;
using Ottla.Broker.Cluster.Health;
using Ottla.Configuration.Settings;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Replication.Following;

/// <summary>What all fetchers of a node share.</summary>
internal sealed class FetcherContext
{
    public required BrokerId Self { get; init; }

    /// <summary>This node's current broker epoch. A leader accepts no other.</summary>
    public required Func<BrokerEpoch> SelfEpoch { get; init; }

    public required FollowerLimits Limits { get; init; }

    public required FetcherMemory Memory { get; init; }

    /// <summary>`replica.socket.timeout.ms`: the timeout of a fetch request.</summary>
    public required int RequestTimeoutMs { get; init; }

    public required LinkOptions LinkOptions { get; init; }

    public required NetworkPlatform Platform { get; init; }

    public required ReplicationThrottles Throttles { get; init; }

    public bool HasRemoteStorage { get; init; }

    public LeaderResponses LeaderResponses { get; init; } = new();

    public required ILogger Log { get; init; }

    public required Action<Exception> Fault { get; init; }

    public static FetcherContext Of(
        BrokerSettings settings,
        BrokerHost host,
        MemoryLedger memory,
        NetworkPlatform platform,
        Func<BrokerEpoch> selfEpoch,
        ReplicationThrottles throttles,
        LeaderResponses leaderResponses
    ) =>
        new()
        {
            Self = settings.NodeId,
            SelfEpoch = selfEpoch,
            Limits = new FollowerLimits
            {
                PartitionBytesMax = settings.Replication.FetchMaxBytes,
                ResponseBytesMax = Math.Min(settings.Replication.FetchResponseMaxBytes, host.Memory.ReceivedFetchBytes),
                BytesMin = settings.Replication.FetchMinBytes,
                WaitMaxMs = settings.Replication.FetchWaitMaxMs,
                BackoffMs = settings.Replication.FetchBackoffMs,
            },
            Memory = new FetcherMemory(memory, MemoryUse.ReplicatedBatches, platform.Time),
            RequestTimeoutMs = settings.Replication.SocketTimeoutMs,
            LinkOptions = new LinkOptions
            {
                ClientId = $"broker-{settings.NodeId}-fetcher",
                // The network thread that receives a small response also handles it, which saves waking another thread.
                ResumesInPollRound = true,
                // The read buffer fits a response with two batches of 16 KiB. For a larger response, another receive is
                // cheaper than copying it out of this buffer.
                ReadAheadBytes = 36 << 10,
                ReconnectBackoffMaxMs = settings.Replication.FetchBackoffMs,
                Tcp = new() { ReceiveBufferBytes = settings.Replication.SocketReceiveBufferBytes },
            },
            Platform = platform,
            Throttles = throttles,
            LeaderResponses = leaderResponses,
            HasRemoteStorage = settings.Tiering is not null,
            Log = host.Logs.CreateLogger(nameof(ReplicaFetchers)),
            Fault = host.Fault,
        };

    public long NowMs => Platform.Time.MonotonicMs();
}
