using System.Diagnostics.CodeAnalysis;
using Ottla.Metadata.Image;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster;

/// <summary>The ways to the other brokers for one purpose, by their ids: a link to each that was asked for, at the address that the cluster
/// knows now.</summary>
/// <remarks>Any thread. A broker answers one connection in the order of its requests, so what must not wait behind something else has links
/// of its own. Bound: one for each broker of the cluster; that of one whose address is another is closed when it is asked for again.</remarks>
internal sealed class BrokerLinks(LinkOptions options, NetworkPlatform platform, string listener, Func<ClusterImage> cluster) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<BrokerId, NodeLink> _links = [];
    private bool _isDisposed;

    /// <summary>Brokers of Ottla and of Apache Kafka connect as `broker-ID-PURPOSE`. Any client can choose such an ID.</summary>
    public static bool IsClientIdOfBroker([NotNullWhen(true)] string? clientId) =>
        clientId?.StartsWith("broker-", StringComparison.Ordinal) == true
        && clientId.Split('-') is [_, var id, _, ..]
        && id.Length > 0 && id.All(char.IsAsciiDigit);

    /// <summary>Null where nobody knows an address of it, or this node stops.</summary>
    public NodeLink? To(BrokerId broker)
    {
        if (cluster().Broker(broker)?.Endpoint(listener) is not { } endpoint) return null;
        var address = new NodeAddress(endpoint.Host, endpoint.Port);
        NodeLink? former;
        NodeLink link;
        lock (_gate)
        {
            if (_isDisposed) return null;
            if (_links.TryGetValue(broker, out former) && former.Address == address) return former;
            _links[broker] = link = new NodeLink(address, options, platform);
        }

        former?.Dispose();
        return link;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            foreach (var link in _links.Values) link.Dispose();
            _links.Clear();
        }
    }
}
