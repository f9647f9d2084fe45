using Microsoft.Extensions.Logging;
using Ottla.Broker.Cluster.Controllers;
using Ottla.Broker.Cluster.Forwarding;
using Ottla.Broker.Cluster.Lifecycle;
using Ottla.Broker.Security;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Control;
using Ottla.Metadata.Features;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;
using Ottla.Network;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Cluster;

/// <summary>What makes a node one of several, or fit to become one: who leads the quorum, the ways to it, its registrations, whom it watches.</summary>
/// <remarks>
/// Made by the composition root for every node, whatever its roles; what only a broker or only a controller has is there for it alone. Any
/// thread. It hears of the quorum's leader (<see cref="LeaderIs"/>) and of committed metadata (<see cref="Publish"/>) and hands both on.
/// </remarks>
internal sealed class ClusterMember : IMetadataSubscriber, IDisposable
{
    private readonly BrokerSettings _settings;
    private readonly BrokerHost _host;
    private readonly NetworkPlatform _platform;
    private readonly ControllerSearch _search;
    private readonly LocalController? _local;
    private readonly ControllerChannel _forwarded;
    private readonly PublishedMetadata _committed;
    private ControllerEnrolment? _enrolment;
    private int _stopping;

    /// <param name="settings">The node's.</param>
    /// <param name="host">The world.</param>
    /// <param name="security">For connections to other nodes.</param>
    /// <param name="published">The metadata that this broker has applied.</param>
    /// <param name="local">This node's controller; null where it is a broker alone.</param>
    /// <param name="controller">This node's replica of the metadata log.</param>
    public ClusterMember(
        BrokerSettings settings, BrokerHost host, NodeSecurity security, PublishedMetadata published, LocalController? local,
        ControllerService controller)
    {
        (_settings, _host, _local) = (settings, host, local);
        Incarnation = Uuid.Random(host.Random);
        _platform = security.ToControllers;
        _committed = new PublishedMetadata("", settings.NodeId);
        Active = new ActiveController();
        _forwarded = Channel("forwarded requests");
        Own = Channel("requests of this broker");
        Forwarder = new Forwarder(_forwarded);
        Remote = new RemoteController(Forwarder, Own, published.Reached, host.Time)
            { IsSecured = _platform.Security is not null || security.Authorizer is not null };
        _search = new(Active, settings.NodeId, settings.Node.ControllerListenerNames is [var listener, ..] ? listener : "");
        Health = new(settings, host, security, controller, published, _search);
    }

    /// <summary>Who leads the quorum, as this node's replica of the metadata log has heard.</summary>
    public ActiveController Active { get; }

    /// <summary>For what only the controller answers, where this node does not lead.</summary>
    public RemoteController Remote { get; }

    public Forwarder Forwarder { get; }

    /// <summary>AlterPartition and AssignReplicasToDirs, which must not wait behind clients' requests, nor heartbeats behind
    /// them.</summary>
    public ControllerChannel Own { get; }

    /// <summary>This node's broker in the cluster; null before <see cref="JoinAsBroker"/>.</summary>
    public BrokerMembership? Broker { get; private set; }

    public NodeHealth Health { get; }

    /// <summary>This run of the node, to the controller.</summary>
    public Uuid Incarnation { get; }

    /// <summary>Makes this node a broker of its cluster; its life begins with a start.</summary>
    /// <param name="endpoints">Where clients and other brokers reach it.</param>
    /// <param name="directories">The ids of the log directories that are online.</param>
    /// <param name="cordoned">Those of them that take no new replicas.</param>
    /// <param name="epochAtCleanStop">What the mark of a clean stop carries.</param>
    /// <param name="clusterId">Of the directories.</param>
    /// <param name="mustEnd">Ends the node; gets the message for the user.</param>
    public BrokerMembership JoinAsBroker(
        IReadOnlyList<NodeEndpoint> endpoints, IReadOnlyList<Uuid> directories, IReadOnlyList<Uuid> cordoned, BrokerEpoch epochAtCleanStop, string clusterId,
        Action<string> mustEnd)
    {
        var settings = new LifecycleSettings
        {
            Registration = new BrokerRegistrationRequest
            {
                BrokerId = _settings.NodeId.Value,
                ClusterId = clusterId,
                IncarnationId = Incarnation,
                Listeners = [.. endpoints.Select(e => new BrokerRegistrationRequest.Listener
                    { Name = e.Listener, Host = e.Host, Port = (ushort)e.Port, SecurityProtocol = e.SecurityProtocol })],
                Features = [.. FeatureCatalog.Supported.Select(f => new BrokerRegistrationRequest.Feature
                    { Name = f.Name, MinSupportedVersion = f.Levels.Min, MaxSupportedVersion = f.Levels.Max })],
                Rack = _settings.Node.Rack,
            },
            Directories = directories,
            Cordoned = cordoned,
            HeartbeatTags = [TopicDefaultsTag.Write(_settings.Config.Static)],
            EpochAtCleanStop = epochAtCleanStop,
            HeartbeatIntervalMs = _settings.Registration.HeartbeatIntervalMs,
            SessionTimeoutMs = _settings.Registration.SessionTimeoutMs,
            RegistrationTimeoutMs = _settings.Registration.InitialTimeoutMs,
            AsksBeforeStopping = _settings.Registration.ControlledShutdownEnable,
            DirectoryFailureTimeoutMs = _settings.Log.DirFailureTimeoutMs,
        };
        var (channel, log) = (Channel("heartbeats", isForHeartbeats: true), _host.Logs.CreateLogger(nameof(BrokerMembership)));
        Broker = new BrokerMembership(settings, _search.Candidate, channel, _host.Time, log, mustEnd, _host.Fault, _host.Loops);
        Health.Attach(Broker);
        return Broker;
    }

    /// <summary>Keeps this node's controller registered.</summary>
    public void JoinAsController(IReadOnlyList<NodeEndpoint> endpoints)
    {
        var self = new ControllerRegistrationRequest
        {
            ControllerId = _settings.NodeId.Value,
            IncarnationId = Incarnation,
            Listeners = [.. endpoints.Select(e => new ControllerRegistrationRequest.Listener
                { Name = e.Listener, Host = e.Host, Port = (ushort)e.Port, SecurityProtocol = e.SecurityProtocol })],
            Features = [.. FeatureCatalog.Supported.Select(f => new ControllerRegistrationRequest.Feature
                { Name = f.Name, MinSupportedVersion = f.Levels.Min, MaxSupportedVersion = f.Levels.Max })],
        };
        _enrolment = new ControllerEnrolment(self, Channel("controller registration"), image => image.Features.VersionOrMinimum.ControllersRegister, _platform,
            _host.Logs.CreateLogger(nameof(ControllerEnrolment)), _host.Fault, _host.Loops);
        _enrolment.Published(_committed.Image);
    }

    /// <summary>Somebody else leads the quorum than before, or nobody does; null where its address is not known.</summary>
    public void LeaderIs(BrokerId leader, LeaderEpoch epoch, NodeAddress? address)
    {
        var isSelf = leader == _settings.NodeId;
        Active.Set(leader == BrokerId.None || (address is null && !isSelf) ? null : new ControllerSeat(leader, epoch, address ?? default, isSelf));
        Health.ControllerChanged(Active.Current);
    }

    /// <summary>This broker has acted on all of an image.</summary>
    public void Applied(MetadataImage image)
    {
        var stopping = image.Cluster.Brokers.Values.Count(broker => broker.InControlledShutdown && broker.Id != _settings.NodeId);
        Broker?.Applied(image.Provenance.EndOffset, isAwaited: stopping > Interlocked.Exchange(ref _stopping, stopping));
    }

    /// <summary>Completes when all of the metadata log below is committed as far as this node knows.</summary>
    public Task Committed(Offset end) => _committed.Reached(end);

    public void Publish(MetadataImage old, MetadataImage image, MetadataDelta delta)
    {
        _committed.Publish(image);
        _enrolment?.Published(image);
        Health.MetadataCommitted(old, image);
    }

    public void Dispose()
    {
        Broker?.Dispose();
        _enrolment?.Dispose();
        Health.Dispose();
        _forwarded.Dispose();
        Own.Dispose();
    }

    private ControllerChannel Channel(string purpose, bool isForHeartbeats = false)
    {
        var active = isForHeartbeats ? _search.Candidate : Active;
        var log = _host.Logs.CreateLogger(nameof(ControllerChannel));
        return new(purpose, _settings.NodeId, active, _local, [.. Controllers()], _platform, log) { FailsOverAtOnce = isForHeartbeats };
    }

    /// <summary>As the properties name them.</summary>
    private IEnumerable<NodeAddress> Controllers()
    {
        foreach (var voter in _settings.Node.Voters) yield return new(voter.Host, voter.Port);
        foreach (var server in _settings.Node.BootstrapServers) yield return new(server.Host, server.Port);
    }
}
