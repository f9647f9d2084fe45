using Microsoft.Extensions.Logging;
using Ottla.Broker.Audit;
using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Controllers;
using Ottla.Broker.Cluster.Lifecycle;
using Ottla.Broker.Configs;
using Ottla.Broker.Metrics;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Quotas;
using Ottla.Broker.Security;
using Ottla.Broker.Storage;
using Ottla.Broker.Wiring;
using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Metadata.Raft.Messages;
using Ottla.Metadata.Service;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;
using Ottla.Security.Settings;

namespace Ottla.Broker;

/// <summary>
/// A node with the broker role, the controller role or both. It opens its directories, joins the quorum and serves its
/// listeners.
/// </summary>
/// <remarks>
/// <para>
/// This is the project's composition root. There is no static state, so several nodes can run in one process.
/// </para>
/// <para>
/// Startup order: lock and read the directories, bind the sockets (so that a port in use is reported before anything is
/// written), join the quorum, register, open the partitions, accept clients. Shutdown runs in reverse order, after the
/// controller has moved the partition leaders away.
/// </para>
/// <para>
/// A combined node that is the only voter sends no requests at startup: it becomes leader, and registers and unfences
/// itself with one flush. Every other broker registers, catches up and is unfenced as usual, even if the active
/// controller is on the same node.
/// </para>
/// </remarks>
public sealed partial class BrokerServer : IAsyncDisposable
{
    internal const string AddressesHint = "The node's addresses are set by `listeners`.";

    private readonly BrokerSettings _settings;

    /// <summary>
    /// The node's environment: clock, network, memory budget and logging. Its <c>Fault</c> callback receives the errors
    /// that must end the process.
    /// </summary>
    private readonly BrokerHost _host;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _startupFailure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeDirectories _directories;
    private readonly QuorumMemberConfig _quorumConfig;

    /// <summary>This node's replica of the metadata log. A dedicated broker has one too.</summary>
    private readonly ControllerService _controller;

    /// <summary>The node's registrations, its channels to the active controller, and failure detection.</summary>
    private readonly ClusterMember _clusterMember;

    /// <summary>Null on a dedicated controller.</summary>
    private readonly BrokerRole? _broker;
    private readonly PublishedMetadata _publishedMetadata;
    private readonly DynamicSettings _dynamicSettings;
    private readonly RequestMemory _requestMemory;

    /// <summary>Records request metrics. Null if the host collects none.</summary>
    private readonly RequestMeter? _meter;
    private volatile NodeMetrics? _metrics;
    private readonly Net.Listeners _brokerListeners;
    private readonly Net.Listeners _controllerListeners;
    private readonly NodeSecurity _security;
    private readonly SecurityWiring _securityWiring;
    private bool _isStopped;

    private BrokerServer(BrokerSettings settings, BrokerHost host, NodeDirectories directories, NodeSecurity security)
    {
        (_settings, _host, _directories, _security) = (settings, host, directories, security);
        if (host.IsMeasured)
            _meter = new RequestMeter(host.Time);

        // The metadata log, and the node's membership in the cluster.
        var node = settings.Node;
        _quorumConfig = QuorumMemberConfig.Of(
            settings,
            host,
            security.ToControllers,
            ClusterId,
            directories.MetadataDirectoryId
        );
        // The quorum and the broker's session need a clock that does not jump, because a jump would fence the node.
        var hostWithMembershipClock = host with { Time = host.SteadyClock ?? host.Time };
        _controller = directories.OpenController(settings, hostWithMembershipClock, _quorumConfig, OnLeaderChanged);
        _publishedMetadata = new PublishedMetadata(ClusterId, settings.NodeId);
        _dynamicSettings = new DynamicSettings(settings);
        var loggers = new BrokerLoggers(host.Levels);

        // When this node is the active controller, its own requests reach the controller's handlers without a socket.
        var localController = node.IsController
            ? new LocalController(node.ControllerListenerNames[0], _stopping.Token)
            : null;
        _clusterMember = new ClusterMember(
            settings,
            hostWithMembershipClock,
            security,
            _publishedMetadata,
            localController,
            _controller
        );

        // The roles and their request handlers.
        var parts = new NodeParts(
            settings,
            host,
            directories,
            _publishedMetadata,
            _dynamicSettings,
            loggers,
            _controller,
            _clusterMember,
            security,
            _stopping.Token
        );
        _securityWiring = new SecurityWiring(parts);
        if (node.IsBroker)
            _broker = new BrokerRole(parts);
        var controllerEndpoints = node.IsController ? ControllerApis.Of(parts) : null;
        if (controllerEndpoints is not null)
            localController!.SetEndpoints(controllerEndpoints);

        // The limits that all listeners share.
        var connectionsMax = ConnectionLimits.ConnectionsFor(host.OpenFilesMax);
        var log = host.Logs.CreateLogger(nameof(BrokerServer));
        LogConnectionLimits(log, settings, host, connectionsMax);
        _requestMemory = new RequestMemory(
            ConnectionLimits.RequestBytesMax(settings.Network, host.Memory),
            directories.Memory,
            host.Time,
            log
        );
        var limits = ConnectionLimits.Of(settings.Network, _requestMemory, host.Memory);
        LogIfLimitedByHeap(log, settings, host, limits);
        var reserve = new ConnectionReserve(host.Memory);
        var admission = CreateConnectionAdmission(connectionsMax, log);

        // The listeners. One is bound only for a role that this node has, so that role's handlers (Endpoints) exist.
        _brokerListeners = new Net.Listeners(
            address => BindListener(address, _broker!.Endpoints, _broker),
            log,
            host.Fault
        );
        _controllerListeners = new Net.Listeners(
            address => BindListener(address, controllerEndpoints!, broker: null),
            log,
            host.Fault
        );
        _dynamicSettings.Changed += _brokerListeners.Apply;
        // The check for stalled requests needs the open connections. The query is lazy, so each enumeration sees the
        // connections that are open at that time.
        _broker?.Replication.StuckRequestInterrupter.Connections = _brokerListeners.SelectMany(listener =>
            listener.OpenConnections
        );
        BindAllOrNone(node);

        Net.Listener BindListener(ListenerAddress address, Endpoints endpoints, BrokerRole? broker)
        {
            var tcp = new TcpOptions
            {
                SendBufferBytes = settings.Network.SendBufferBytes,
                ReceiveBufferBytes = settings.Network.ReceiveBufferBytes,
                // An IPv4 and an IPv6 listener may share a port (KIP-797).
                IsSingleStack =
                    address.Port != 0
                    && node.Listeners.Any(other => other.Name != address.Name && other.Port == address.Port),
            };
            var listenerSecurity = GetOrCreateListenerSecurity(address);
            var socket = host.Transport.Listen(address.Host, address.Port, settings.Network.ListenBacklog, tcp);
            return new Net.Listener(
                socket,
                address.Name,
                endpoints,
                limits,
                admission,
                broker?.Quotas,
                host.Time,
                host.Logs,
                host.Fault,
                _stopping.Token
            )
            {
                Meter = _meter,
                Security = listenerSecurity,
                Authorizer = security.Authorizer,
                Clients = broker?.Clients,
                Reserve = broker is null ? null : reserve,
            };
        }
    }

    public string ClusterId => _directories.ClusterId;

    /// <summary>
    /// The advertised listeners, such as `PLAINTEXT://127.0.0.1:9092`. For a dedicated controller, its controller
    /// listeners.
    /// </summary>
    public IReadOnlyList<string> Listeners { get; private set; } = [];

    /// <summary>Where this node serves the schema registry; null if it does not.</summary>
    /// <remarks>
    /// If the registry listens on a wildcard address, the URL names localhost. With TLS it names the advertised host
    /// instead, because only that name matches the certificate.
    /// </remarks>
    public string? RegistryUrl
    {
        get
        {
            var (node, registry) = (_settings.Node, _settings.Node.Registry);
            if (_broker?.Registry.Port is not { } port)
                return null;
            var host = registry.Listener!.Host;
            var isWildcard = host is "" or "0.0.0.0" or "::";
            if (isWildcard)
            {
                var advertisedHost = node.AdvertisedListeners is [var first, ..] ? first.Host : "";
                host = registry.UsesTls && advertisedHost.Length > 0 ? advertisedHost : "localhost";
            }

            var scheme = registry.UsesTls ? "https" : "http";
            return $"{scheme}://{new HostAndPort(host, port)}";
        }
    }

    public int PartitionCount => _broker?.Replication.Partitions.Count ?? 0;

    /// <summary>Creates the check of the connection limits, which all listeners share.</summary>
    private ConnectionAdmission CreateConnectionAdmission(int connectionsMax, ILogger log)
    {
        var perHostLimits = new HostLimits(_host.Transport, _host.Time, log, _host.Fault);
        perHostLimits.ResolveIfStale(_settings.Network.MaxConnectionsPerIpOverrides);

        return new ConnectionAdmission(
            () => _dynamicSettings.Current.Network,
            connectionsMax,
            _directories.Memory,
            GetInterNodeListenerNames(_settings.Node),
            perHostLimits,
            _broker?.Quotas,
            _host.Time
        );
    }

    private static void LogConnectionLimits(ILogger log, BrokerSettings settings, BrokerHost host, int byFileLimit)
    {
        var configured = settings.Network.MaxConnections;
        if (byFileLimit < configured)
            LogConnections(log, byFileLimit, host.OpenFilesMax);

        var withTls = host.Memory.ConnectionBytes / ConnectionMemory.TlsBytesIn(host.Memory);
        if (settings.Node.IsBroker && withTls < Math.Min(byFileLimit, configured))
            LogConnectionMemory(log, host.Memory.ConnectionBytes / ConnectionMemory.PlaintextBytes, withTls);
    }

    private static void LogIfLimitedByHeap(
        ILogger log,
        BrokerSettings settings,
        BrokerHost host,
        ConnectionLimits limits
    )
    {
        var isLimitedByHeap =
            limits.FrameBytesMax < settings.Network.RequestMaxBytes
            || host.Memory.CleanerKeyBytes < settings.Log.CleanerDedupeBufferBytes;
        if (isLimitedByHeap)
        {
            LogSmallHeap(
                log,
                host.Memory.HeapBytes >> 20,
                limits.FrameBytesMax,
                Math.Min(host.Memory.CleanerKeyBytes, settings.Log.CleanerDedupeBufferBytes)
            );
        }
    }

    private void BindAllOrNone(NodeSettings node)
    {
        try
        {
            foreach (var listener in node.Listeners)
            {
                var listenersOfRole = node.IsControllerListener(listener.Name)
                    ? _controllerListeners
                    : _brokerListeners;
                listenersOfRole.Add(listener);
            }

            _broker?.Registry.Bind();
        }
        catch (Exception failure) when (failure is IOException or BrokerStartException)
        {
            // One address could not be bound. Release the others, so that a node with a corrected configuration can
            // start in this process.
            foreach (var listener in _brokerListeners.Concat(_controllerListeners))
                listener.Dispose();
            _securityWiring.Dispose();
            if (failure is BrokerStartException)
                throw;
            throw new IOException($"{failure.Message} {AddressesHint}", failure);
        }
    }

    private IEnumerable<(int Partition, SegmentFacts Segment)> Segments(string topic) =>
        _broker?.Replication.Segments(topic) ?? [];

    /// <summary>The time from the call of <see cref="Start"/> until the node accepted clients.</summary>
    public TimeSpan StartedIn { get; private set; }

    /// <summary>Starts a node. In a multi-node cluster, it waits until the quorum is reachable.</summary>
    /// <param name="settings">The node's configuration.</param>
    /// <param name="host">The node's environment.</param>
    /// <param name="formatIfNeeded">Whether to format empty directories with a new cluster ID.</param>
    /// <param name="cancellation">Cancels the startup.</param>
    /// <exception cref="BrokerStartException">
    /// The node cannot start. The message gives the cause and the remedy.
    /// </exception>
    /// <exception cref="OperationCanceledException">The startup was canceled.</exception>
    public static async Task<BrokerServer> Start(
        BrokerSettings settings,
        BrokerHost host,
        bool formatIfNeeded = false,
        CancellationToken cancellation = default
    )
    {
        var startTimestamp = host.Time.GetTimestamp();
        host.Status.SetNotReady("The node is opening its log directories.");
        var security = await NodeSecurity.Load(settings, host, cancellation).ConfigureAwait(false);
        NodeDirectories? directories = null;
        BrokerServer? server = null;
        try
        {
            directories = NodeDirectories.Open(settings, host, formatIfNeeded);
            server = new BrokerServer(settings, host, directories, security);
            await server.JoinCluster(cancellation).ConfigureAwait(false);
            server.StartedIn = host.Time.GetElapsedTime(startTimestamp);
            // From now on, the status endpoint obtains readiness, metrics and segment lists through these callbacks.
            host.Status.SetRunning(
                new NodeStatus.RunningNode(
                    $"{server.ClusterId}/{settings.NodeId}",
                    () => server.Metrics,
                    server.Segments,
                    server.GetLagReason
                ),
                server.GetNotReadyReason
            );
            return server;
        }
        catch (Exception failure) when (failure is IOException or BrokerStartException or OperationCanceledException)
        {
            if (server is not null)
                await server.DisposeAsync().ConfigureAwait(false);
            else
                directories?.Dispose();
            security.Dispose();
            if (failure is BrokerStartException or OperationCanceledException)
                throw;
            throw new BrokerStartException(failure.Message, failure);
        }
    }

    /// <summary>
    /// Shuts down gracefully: hands over leadership, stops accepting requests, flushes offsets and logs, and writes the
    /// clean shutdown marker last.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_isStopped)
            return;
        _isStopped = true;
        _host.Status.SetNotReady("The node is stopping.");
        if (_broker is not null)
            await _broker.Registry.Drain().ConfigureAwait(false);
        // Controlled shutdown: the controller moves this broker's leaderships to other brokers.
        if (_clusterMember.Membership is { } membership && !IsSingleNodeCluster)
            await membership.Stop().ConfigureAwait(false);
        await _stopping.CancelAsync().ConfigureAwait(false);
        // Complete the waiting requests first, because they would delay closing the listeners.
        if (_broker is not null)
            await _broker.CompleteWaitingRequests().ConfigureAwait(false);
        await _brokerListeners.Stop().ConfigureAwait(false);
        if (_broker is not null)
            await _broker.StopBackgroundWork().ConfigureAwait(false);
        _clusterMember.Dispose();
        _securityWiring.Dispose();
        // The controller listeners stay open until a quorum leader has resigned, because the other voters must reach it
        // for that.
        await _controller.Stop().ConfigureAwait(false);
        await _controllerListeners.Stop().ConfigureAwait(false);
        if (_broker is not null)
            await _broker.Close().ConfigureAwait(false);
        _quorumConfig.Peers.Dispose();
        _directories.Dispose();
        _requestMemory.Dispose();
        _security.Dispose();
        _stopping.Dispose();
    }

    private async Task JoinCluster(CancellationToken cancellation)
    {
        var addresses = new AdvertisedAddresses(_settings.Node, [.. _brokerListeners, .. _controllerListeners]);
        if (IsCombinedSoleVoter)
            await JoinAsSoleVoter(addresses, cancellation).ConfigureAwait(false);
        else
            await JoinThroughQuorum(addresses, cancellation).ConfigureAwait(false);
        _broker?.Topics.Creation.WarnIfTooFewBrokers();
        // Create the topics and SCRAM users that the host has declared, before any client can connect.
        if (_broker?.Setup is { } setup)
            await AwaitStartupStep(setup.Apply(), cancellation).ConfigureAwait(false);
        var advertised = _broker is null ? addresses.ControllerEndpoints : addresses.BrokerEndpoints;
        Listeners = [.. advertised.Select(endpoint => $"{endpoint.Listener}://{endpoint.Host}:{endpoint.Port}")];
        _brokerListeners.StartAccepting();
        _broker?.Registry.StartAccepting();
        // The HTTP status endpoint reports this node as in sync only once the other nodes can connect to it. Find that
        // out in the background.
        if (_host.Status.IsServedOverHttp && !IsSingleNodeCluster)
            Unawaited.Watch(_clusterMember.ReachabilityWait.Run(GetLiveNodes, _stopping.Token), _host.Fault);
    }

    /// <summary>Returns the TLS and SASL setup of a listener, and creates it on first use.</summary>
    /// <exception cref="IOException">
    /// The settings of a listener that is added while the node runs are invalid.
    /// </exception>
    private ListenerSecurity? GetOrCreateListenerSecurity(ListenerAddress address)
    {
        try
        {
            return _security.GetOrCreateListener(address);
        }
        catch (SecurityConfigException invalid)
        {
            throw new IOException(invalid.Message, invalid);
        }
    }

    /// <summary>
    /// Returns the listeners that only other nodes use: the controller listeners, plus the inter-broker listener if
    /// clients have a separate listener.
    /// </summary>
    private static string[] GetInterNodeListenerNames(NodeSettings node)
    {
        var controllerListeners = node
            .Listeners.Where(listener => node.IsControllerListener(listener.Name))
            .Select(listener => listener.Name)
            .ToArray();
        var brokerListenerCount = node.Listeners.Count - controllerListeners.Length;
        return brokerListenerCount > 1 ? [.. controllerListeners, node.InterBrokerListenerName] : controllerListeners;
    }

    private bool HasStarted => StartedIn != TimeSpan.Zero;

    private bool IsCombinedSoleVoter =>
        _settings.Node is { IsBroker: true, IsController: true } && _controller.IsSoleVoter;

    /// <summary>Whether no other node could take over leadership or needs to know about a shutdown.</summary>
    private bool IsSingleNodeCluster => IsCombinedSoleVoter && _controller.Image.Cluster.Brokers.Count <= 1;

    /// <summary>
    /// Becomes quorum leader and registers this node directly. Afterwards it acts like any other member, because nodes
    /// can be added.
    /// </summary>
    private async Task JoinAsSoleVoter(AdvertisedAddresses addresses, CancellationToken cancellation)
    {
        Invariant.That(_broker is not null);
        _controller.Subscribe(new UsageReporter(_directories.DynamicLimitsOf(_settings)));
        _controller.Subscribe(_clusterMember);
        SubscribeLoggers();
        var membership = JoinAsBroker(_broker, addresses);
        _controller.Subscribe(_broker.Applier);
        var registered = await _controller
            .Start(
                new SelfRegistration
                {
                    NodeId = _settings.NodeId,
                    ClusterId = ClusterId,
                    IncarnationId = _clusterMember.Incarnation,
                    BrokerEndpoints = addresses.BrokerEndpoints,
                    ControllerEndpoints = addresses.ControllerEndpoints,
                    Directories = _broker.Storage.OnlineDirectories,
                    Rack = _settings.Node.Rack,
                    PreviousEpoch = _broker.Storage.Logs.EpochAtCleanStop,
                }
            )
            .ConfigureAwait(false);
        var error = registered.Response?.ErrorCode ?? registered.Error;
        if (error != ErrorCode.None)
            throw new BrokerStartException($"Cannot register node {_settings.NodeId}: {error.ProtocolName()}.");
        await AwaitStartupStep(_broker.Applier.FirstImageApplied, cancellation).ConfigureAwait(false);
        membership.Start(new BrokerEpoch(registered.Response!.BrokerEpoch));
        _clusterMember.JoinAsController(addresses.ControllerEndpoints);
        _controllerListeners.StartAccepting();
    }

    private BrokerMembership JoinAsBroker(BrokerRole broker, AdvertisedAddresses addresses) =>
        _clusterMember.JoinAsBroker(
            addresses.BrokerEndpoints,
            broker.Storage.OnlineDirectories,
            broker.Storage.Logs.EpochAtCleanStop,
            ClusterId,
            OnFatalError
        );

    /// <summary>
    /// Joins by registering with the active controller. A broker applies metadata only once it contains the broker's
    /// own registration. An older image may lack topics that exist, and the broker would then treat their logs as stray
    /// partitions.
    /// </summary>
    private async Task JoinThroughQuorum(AdvertisedAddresses addresses, CancellationToken cancellation)
    {
        if (_broker is null)
        {
            // A dedicated controller has no metadata applier, so this subscriber publishes its images and dynamic
            // settings.
            _controller.Subscribe(new CommittedSettings(_publishedMetadata, _dynamicSettings));
            SubscribeLoggers();
        }

        _controller.Subscribe(new UsageReporter(_directories.DynamicLimitsOf(_settings)));
        _controller.Subscribe(_clusterMember);
        // Start the quorum before serving requests from other nodes. Their connections wait in the accept queue until
        // then.
        _controller.Start();
        _controllerListeners.StartAccepting();
        if (_settings.Node.IsController)
            _clusterMember.JoinAsController(addresses.ControllerEndpoints);
        if (_broker is null)
            return;
        var membership = JoinAsBroker(_broker, addresses);
        membership.Start();
        _host.Status.SetNotReady(
            "The node is waiting to register with a controller. Check that a majority of the controllers is running and reachable."
        );
        await AwaitStartupStep(membership.Registered, cancellation).ConfigureAwait(false);
        _host.Status.SetNotReady("The node is loading the cluster metadata and the logs of its partitions.");
        // A broker's epoch is the offset of its registration record.
        var registrationEnd = new Offset(membership.Epoch.Value + 1);
        await AwaitStartupStep(_clusterMember.WaitForCommit(registrationEnd), cancellation).ConfigureAwait(false);
        SubscribeLoggers();
        _controller.Subscribe(_broker.Applier);
        await AwaitStartupStep(_broker.Applier.FirstImageApplied, cancellation).ConfigureAwait(false);
        membership.MarkReady();
        _host.Status.SetNotReady("The node is waiting for the controller to unfence it.");
        await AwaitStartupStep(membership.Unfenced, cancellation).ConfigureAwait(false);
    }

    private void SubscribeLoggers()
    {
        _controller.Subscribe(
            new IgnoredConfigWarnings(_settings, _host.Logs.CreateLogger(nameof(IgnoredConfigWarnings)))
        );
        // A broker's first image already has its new registration.
        _controller.Subscribe(new MetadataChangeLog(_host.Logs, () => _broker is not null || _controller.IsCaughtUp));
    }

    /// <summary>Waits for a startup step, or throws if a fatal error occurs first.</summary>
    private async Task AwaitStartupStep(Task step, CancellationToken cancellation)
    {
        await Task.WhenAny(step, _startupFailure.Task).WaitAsync(cancellation).ConfigureAwait(false);
        var completed = _startupFailure.Task.IsCompleted ? _startupFailure.Task : step;
        await completed.ConfigureAwait(false);
    }

    /// <summary>
    /// Called when this node cannot be a member of the cluster. Fails the startup, or ends the process if the node has
    /// started.
    /// </summary>
    private void OnFatalError(string reason)
    {
        var exception = new BrokerStartException(reason);
        if (!HasStarted)
            _startupFailure.TrySetException(exception);
        else
            _host.Fault(exception);
    }

    private void OnLeaderChanged(LeaderHint leader) =>
        _clusterMember.OnLeaderChanged(
            leader.Id,
            leader.Epoch,
            leader.Endpoint is { } at ? new NodeAddress(at.Host, at.Port) : null
        );

    [LoggerMessage(
        EventId = 1000,
        Level = LogLevel.Information,
        Message = "Connections are limited to {Connections}: the open file limit is {Files} (ulimit -Hn), and part of it is reserved for the logs"
    )]
    private static partial void LogConnections(ILogger logger, int connections, int files);

    [LoggerMessage(
        EventId = 1006,
        Level = LogLevel.Information,
        Message = "The heap has room for at most {Plaintext} client connections, or {Tls} with TLS"
    )]
    private static partial void LogConnectionMemory(ILogger logger, long plaintext, long tls);

    [LoggerMessage(
        EventId = 1003,
        Level = LogLevel.Information,
        Message = "The heap is limited to {HeapMiB} MiB, so socket.request.max.bytes is {RequestBytes} and log.cleaner.dedupe.buffer.size is {CleanerBytes}"
    )]
    private static partial void LogSmallHeap(ILogger logger, long heapMiB, int requestBytes, long cleanerBytes);
}
