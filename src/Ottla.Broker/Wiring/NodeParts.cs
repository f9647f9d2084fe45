using Microsoft.Extensions.Logging;
using Ottla.Broker.Cluster;
using Ottla.Broker.Configs;
using Ottla.Broker.Security;
using Ottla.Broker.Storage;
using Ottla.Configuration.Limits;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Service;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Wiring;

/// <summary>The parts that every node has, whatever its roles. Features are built from them.</summary>
/// <param name="Settings">The settings at startup.</param>
/// <param name="Host">Time, files, sockets and loops.</param>
/// <param name="Directories">The node's directories, locked.</param>
/// <param name="PublishedMetadata">The metadata that clients see.</param>
/// <param name="DynamicSettings">The current settings.</param>
/// <param name="Loggers">The log levels.</param>
/// <param name="Controller">This node's replica of the metadata log, whether it can lead or not.</param>
/// <param name="ClusterMember">Its registration and its links to the controller.</param>
/// <param name="Security">Its authorizer and its credentials.</param>
/// <param name="Stopping">Cancelled when the node stops.</param>
internal sealed record NodeParts(
    BrokerSettings Settings,
    BrokerHost Host,
    NodeDirectories Directories,
    PublishedMetadata PublishedMetadata,
    DynamicSettings DynamicSettings,
    BrokerLoggers Loggers,
    ControllerService Controller,
    ClusterMember ClusterMember,
    NodeSecurity Security,
    CancellationToken Stopping
)
{
    /// <summary>The epoch of this broker's registration, fenced or not.</summary>
    public BrokerEpoch OwnBrokerEpoch() => ClusterMember.Membership?.Epoch ?? BrokerEpoch.None;

    public StateLimits Limits => Directories.Limits;

    public MemoryLedger Memory => Directories.Memory;

    public ILogger Logger(string name) => Host.Logs.CreateLogger(name);

    /// <summary>New links to the other brokers; the caller disposes them.</summary>
    public BrokerLinks CreateBrokerLinks(string purpose) =>
        new(
            new LinkOptions { ClientId = $"broker-{Settings.NodeId}-{purpose}", PoolsResponses = false },
            Security.ToBrokers,
            Settings.Node.InterBrokerListenerName,
            () => PublishedMetadata.Image.Cluster
        );
}
