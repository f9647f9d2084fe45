using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Clusters;

/// <summary>
/// Checks a client that an application has registered more than once for dependency injection, with different bootstrap
/// servers. The client may connect only after all those servers have reported the same cluster ID, so that no record
/// goes to the wrong cluster. Thread-safe.
/// </summary>
internal sealed class SameClusterCheck(
    ClientOptions options,
    IReadOnlyList<string> otherServers,
    Func<NetworkPlatform> newPlatform
)
{
    public const string Advice =
        "For a second cluster, use AddKeyedKafka or AddKeyedKafkaClient with a key of its own.";

    private volatile bool _hasPassed;

    /// <exception cref="BrokerException">
    /// The clusters differ, or one is unavailable. Only the latter is retriable.
    /// </exception>
    public async Task Verify(CancellationToken cancellation)
    {
        if (_hasPassed)
            return;
        foreach (var servers in otherServers)
        {
            var subject =
                $"One Kafka client is registered for both {servers} and {string.Join(',', options.BootstrapServers)}";
            try
            {
                var ownId = await ClusterIdOf(options.BootstrapServers, cancellation).ConfigureAwait(false);
                var otherId = await ClusterIdOf(BootstrapServers.Parse(servers), cancellation).ConfigureAwait(false);
                if (ownId == otherId)
                    continue;
            }
            catch (BrokerException failed)
            {
                var reason = failed.Message.TrimEnd('.');
                throw new BrokerException(
                    failed.Code,
                    $"{subject}, and cannot compare their cluster IDs: {reason}. {Advice}",
                    failed
                );
            }

            throw new BrokerException(
                ErrorCode.InvalidConfig,
                $"{subject}, which are different clusters. Nothing was sent. {Advice}"
            );
        }

        _hasPassed = true;
    }

    private async Task<string?> ClusterIdOf(IReadOnlyList<NodeAddress> servers, CancellationToken cancellation)
    {
        using var cluster = new Cluster(options with { BootstrapServers = servers }, newPlatform());
        return (await cluster.Refresh([], autoCreate: false, cancellation).ConfigureAwait(false)).ClusterId;
    }
}
