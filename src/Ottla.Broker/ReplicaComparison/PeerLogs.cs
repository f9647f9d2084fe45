using Ottla.Broker.Cluster;
using Ottla.Broker.Repairing;
using Ottla.Broker.Replication;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.ReplicaComparison;

/// <summary>A replica whose log could not be compared.</summary>
/// <param name="MayRespondSoon">Whether its broker is starting, or is running and has failed to respond.</param>
internal sealed record MissingPeer(DonorReply Reason, bool MayRespondSoon)
{
    public int Broker => Reason.Broker;
}

/// <summary>The local log of a partition, and what the other replicas have reported about theirs.</summary>
internal sealed record GatheredLogs(LogSummary Local, List<PeerLog> Peers, List<MissingPeer> Missing);

/// <summary>Gathers the summaries of all of a partition's logs for a comparison. Any thread.</summary>
internal sealed class PeerLogs(
    LogSummaryReader reader,
    LogSummaryClient client,
    LogProbe probe,
    DonorClient donors,
    PublishedMetadata cluster
)
{
    /// <summary>Returns null if the local log cannot be read now.</summary>
    public async Task<GatheredLogs?> Gather(Partition partition, PartitionRegistration registration)
    {
        if ((await reader.Read(partition, static _ => false).ConfigureAwait(false)).Log is not { } local)
            return null;

        var brokers = donors.DonorIdsFor(partition);
        var requests = brokers.Select(broker => Request(partition, registration, broker, local));
        var replies = await Task.WhenAll(requests).ConfigureAwait(false);
        var gathered = new GatheredLogs(local, Peers: [], Missing: []);
        foreach (var (broker, reply) in brokers.Zip(replies))
        {
            if (reply.Summary is { } summary)
                gathered.Peers.Add(new PeerLog(broker, summary, local.CommonEndWith(summary)));
            else if (DonorClient.OtherReplicasOf(registration, donors.Self).Contains(broker))
                gathered.Missing.Add(ToMissingPeer(partition, broker, reply.Error));
        }

        if (gathered.Peers.TrueForAll(peer => AreAlike(peer.Summary, local)))
            return gathered;

        // The epochs decide now, so they are checked against the batches. If that changes them, all must be repeated.
        var (_, verified) = await reader.Read(partition, static _ => true).ConfigureAwait(false);
        return verified is not null && verified.Epochs.SequenceEqual(local.Epochs) && AreAlike(verified, local)
            ? gathered
            : null;
    }

    private static bool AreAlike(LogSummary log, LogSummary other) =>
        log.LastEpoch == other.LastEpoch && log.End == other.End;

    private async Task<LogSummaryReply> Request(
        Partition partition,
        PartitionRegistration registration,
        int broker,
        LogSummary local
    )
    {
        if (donors.IsOffline(partition, broker))
            return LogSummaryReply.Failed(ErrorCode.BrokerNotAvailable);

        var reply = await client.Request(partition, broker, registration.LeaderEpoch, local).ConfigureAwait(false);
        if (reply.Error != ErrorCode.None || reply.Summary is not null)
            return reply;

        // A probe takes several requests for each partition. An ordinary restart needs none if the logs are equally
        // long.
        var isOrdinaryRestart = !registration.IsRecovering && !local.HasLostEnd;
        if (!isOrdinaryRestart || reply.End != local.End)
            return await probe.Probe(partition, broker, local).ConfigureAwait(false);

        return reply with
        {
            Summary = local with { ConfirmedStart = Offset.Zero, PublishedStart = Offset.Zero },
        };
    }

    private MissingPeer ToMissingPeer(Partition partition, int broker, ErrorCode error)
    {
        if (donors.IsOffline(partition, broker))
        {
            var isStarting = cluster.Image.Cluster.Broker(new(broker))?.Runs.IsStarting == true;
            return new(new DonorReply(broker, ErrorCode.BrokerNotAvailable), MayRespondSoon: isStarting);
        }

        // A hung disk causes various errors, because the broker cannot apply new metadata either.
        var isFinal = error is ErrorCode.KafkaStorageError or ErrorCode.TopicAuthorizationFailed;
        return new(new DonorReply(broker, isFinal ? error : ErrorCode.RequestTimedOut), MayRespondSoon: !isFinal);
    }
}
