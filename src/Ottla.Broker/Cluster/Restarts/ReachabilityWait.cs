using Microsoft.Extensions.Logging;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster.Restarts;

/// <summary>What a peer reports about its attempt to connect to this node.</summary>
internal enum Reachability
{
    /// <summary>The peer has connected, or it makes no such attempts, like Apache Kafka.</summary>
    NoFailure,
    Failure,
    NoResponse,
}

/// <summary>
/// Keeps the HTTP check `/health/in-sync` failing after startup until all live peers can connect to this node, for at
/// most a minute. A rolling restart waits for that check before it stops the next node.
/// </summary>
/// <remarks>
/// A node that restarts with a new IP address rejoins its ISRs through its outgoing connections, while its peers may
/// still get the old address from a DNS cache. If the next node stopped at that time, this node would become the leader
/// of partitions that no follower can fetch. Any thread may read <see cref="WaitReason"/>.
/// </remarks>
/// <param name="requestProbe">Requests a peer to connect to this node, and returns the peer's result.</param>
internal sealed partial class ReachabilityWait(
    BrokerId self,
    Func<BrokerId, CancellationToken, Task<Reachability>> requestProbe,
    TimeProvider time,
    ILogger log
)
{
    /// <summary>Twice the time for which the DNS of Kubernetes caches an address by default.</summary>
    private const int WaitSecondsMax = 60;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(500);

    private volatile string? _reason;

    /// <summary>What the node is waiting for; null if it is not waiting.</summary>
    public string? WaitReason => _reason;

    /// <param name="getPeers">Returns null until this node has caught up with the metadata.</param>
    public async Task Run(Func<IEnumerable<BrokerId>?> getPeers, CancellationToken stopping)
    {
        _reason = $"Node {self} is checking that the other nodes can connect to it.";
        try
        {
            var peers = getPeers();
            while (peers is null)
            {
                await Task.Delay(_pollInterval, time, stopping).ConfigureAwait(false);
                peers = getPeers();
            }
            await PollUntilReachableOrTimeout([.. peers.Where(peer => peer != self)], stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }

        _reason = null;
    }

    private async Task PollUntilReachableOrTimeout(List<BrokerId> peers, CancellationToken stopping)
    {
        var started = time.GetTimestamp();
        while (true)
        {
            var results = await Task.WhenAll(peers.Select(peer => requestProbe(peer, stopping))).ConfigureAwait(false);
            var failingPeerIds = string.Join(", ", peers.Where((_, index) => results[index] == Reachability.Failure));

            // Only a reported failure makes the health check fail. A peer that did not respond is polled again too,
            // because it may only be slow.
            peers = [.. peers.Where((_, index) => results[index] != Reachability.NoFailure)];
            if (peers.Count == 0 || time.GetElapsedTime(started).TotalSeconds >= WaitSecondsMax)
            {
                if (failingPeerIds.Length > 0)
                    LogTimeout(log, failingPeerIds, WaitSecondsMax);
                return;
            }

            SetReason(failingPeerIds);
            await Task.Delay(_pollInterval, time, stopping).ConfigureAwait(false);
        }
    }

    private void SetReason(string failingPeers)
    {
        var reason =
            failingPeers.Length == 0
                ? null
                : $"Node(s) {failingPeers} cannot connect to node {self} yet, perhaps because of a DNS cache. "
                    + $"/health/in-sync waits for at most {WaitSecondsMax} s.";
        if (reason is not null && reason != _reason)
            LogWaiting(log, reason);
        _reason = reason;
    }

    [LoggerMessage(EventId = 1470, Level = LogLevel.Information, Message = "{Reason}")]
    private static partial void LogWaiting(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 1471,
        Level = LogLevel.Warning,
        Message = "Node(s) {Peers} still cannot connect to this node after {Seconds} s, and /health/in-sync no longer "
            + "waits for them. Check advertised.listeners, DNS, firewalls and the nodes' credentials"
    )]
    private static partial void LogTimeout(ILogger logger, string peers, int seconds);
}
