using Ottla.Configuration.Settings;
using Ottla.Metadata.Quorum;
using Ottla.Metadata.Service;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Raft.Quorum;
using Ottla.Raft.Voters;

namespace Ottla.Broker.Cluster;

/// <summary>A node's place in the metadata quorum, as its configuration gives it: who it is there, its times, the way to the
/// others.</summary>
internal sealed record QuorumPlace(LocalReplica Local, QuorumOptions Settings, IQuorumPeers Peers)
{
    /// <param name="settings">The node's.</param>
    /// <param name="platform">For connections to controllers.</param>
    /// <param name="clusterId">Of its directories.</param>
    /// <param name="directory">The id of the one that holds the metadata log.</param>
    public static QuorumPlace Of(BrokerSettings settings, NetworkPlatform platform, string clusterId, Uuid directory)
    {
        var node = settings.Node;
        var endpoints = node.AdvertisedControllerListeners.Select(at => new VoterEndpoint(at.Name, at.Host, at.Port)).ToList();
        var local = ControllerServiceOptions.LocalOf(node, clusterId, directory, endpoints);
        var times = ControllerServiceOptions.TimingOf(settings.Quorum);
        return new QuorumPlace(local, times, new QuorumLinks(platform, $"raft-client-{settings.NodeId}", times));
    }
}
