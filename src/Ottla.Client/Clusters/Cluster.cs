using Ottla.Client.Connections;
using Ottla.Client.Metrics;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Clusters;

/// <summary>
/// What a connection is used for. A broker responds to the requests of one connection in order, so a long-polling fetch
/// must not share one with heartbeats.
/// </summary>
internal enum ConnectionPurpose
{
    /// <summary>Metadata, offset lookups and admin requests.</summary>
    Control,

    /// <summary>Produce and fetch requests.</summary>
    Data,

    /// <summary>Requests to a group or transaction coordinator.</summary>
    Coordination,

    /// <summary>A consumer's offset commits and lookups, which must not wait behind its JoinGroup.</summary>
    Offsets,
}

/// <summary>
/// One client's view of a cluster: its brokers, the connections to them, and the latest metadata. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// A link (<see cref="NodeLink"/>) holds one connection to a broker, and reopens it when needed. Links are created on
/// demand, and replaced if a broker's address changes.
/// </para>
/// <para>
/// <see cref="Metadata"/> is replaced as a whole and not refreshed automatically. Callers refresh it after an error
/// that stale metadata can explain, or when <see cref="IsMetadataStale"/> is true.
/// </para>
/// <para>
/// The bootstrap servers are tried when no known broker is reachable (KIP-899). The client discards all known brokers
/// and rebootstraps if they have returned no metadata for too long, or return REBOOTSTRAP_REQUIRED (KIP-1102).
/// </para>
/// </remarks>
/// <param name="metricsClientKind">
/// The client's kind in its metrics, such as "consumer". Null collects no metrics.
/// </param>
internal sealed class Cluster(ClientOptions options, NetworkPlatform platform, string? metricsClientKind = null)
    : IDisposable
{
    private const sbyte ControllerEndpointType = 2;

    private readonly LinkOptions _linkOptions = Validated(options).ToLinkOptions();
    private readonly long _createdAt = platform.Time.GetTimestamp();

    // The lock guards these fields, and the replacement of _metadata.
    private readonly Lock _lock = new();
    private readonly Dictionary<(int Node, ConnectionPurpose Purpose), NodeLink> _links = [];
    private readonly Dictionary<NodeAddress, NodeLink> _bootstrapLinks = [];
    private UnresponsiveBrokerMonitor? _unresponsiveBrokerMonitor;
    private bool _disposed;

    private volatile ClusterMetadata _metadata = ClusterMetadata.Empty;

    /// <summary>The configured servers, or their canonical names from the last bootstrap.</summary>
    private volatile IReadOnlyList<NodeAddress> _bootstrapServers = options.BootstrapServers;

    /// <summary>The link that <see cref="ConnectToAny"/> reuses while it is open.</summary>
    private volatile NodeLink? _lastUsedLink;

    /// <summary>Lets only one <see cref="Refresh"/> run at a time.</summary>
    private readonly SemaphoreSlim _refreshLock = new(1, 1);
    private long _refreshedAt;

    /// <summary>When the current series of failed refreshes began, or null. It triggers the rebootstrap.</summary>
    private long? _refreshFailingSince;

    /// <summary>
    /// Counts the traffic to and from each node. Null for clients without metrics, such as most tools.
    /// </summary>
    public ClientTraffic? Traffic { get; } = metricsClientKind is null ? null : new(metricsClientKind, platform.Time);

    public ClientOptions Options => options;

    public NetworkPlatform Platform { get; } =
        options.Security is null ? platform : platform with { Security = options.Security };

    public ClusterMetadata Metadata => _metadata;

    /// <summary>The time since the last metadata refresh.</summary>
    public TimeSpan MetadataAge => platform.Time.GetElapsedTime(Volatile.Read(ref _refreshedAt));

    public bool IsMetadataStale => MetadataAge.TotalMilliseconds > options.MetadataMaxAgeMs;

    /// <summary>A connection to any broker, the one used last if it is still open.</summary>
    /// <exception cref="BrokerException">No broker can be reached.</exception>
    public async Task<Connection> ConnectToAny(CancellationToken cancellation)
    {
        if (_lastUsedLink is { IsOpen: true } last)
            return await Open(last, cancellation).ConfigureAwait(false);
        if (options.BeforeConnecting is { } check)
            await check(cancellation).ConfigureAwait(false);
        if (options.UsesCanonicalBootstrapNames && _metadata.Brokers.Count == 0)
        {
            _bootstrapServers = await CanonicalBootstrapServers
                .Resolve(options.BootstrapServers, platform.Transport)
                .WaitAsync(cancellation)
                .ConfigureAwait(false);
        }

        BrokerException? failure = null;
        var unresolvedHostCount = 0;
        var candidates = GetCandidateLinks();
        foreach (var link in candidates)
        {
            try
            {
                var connection = await Open(link, cancellation).ConfigureAwait(false);
                _lastUsedLink = link;
                return connection;
            }
            catch (BrokerException unreachable)
            {
                failure = unreachable;
                if (unreachable.Failure == LinkFailure.UnknownName)
                    unresolvedHostCount++;
            }
        }

        // A name may not have reached DNS yet, so the error is retriable until the resolve timeout.
        var mayStillResolve = platform.Time.GetElapsedTime(_createdAt).TotalMilliseconds < options.ResolveTimeoutMs;
        if (unresolvedHostCount == candidates.Count)
        {
            var error = mayStillResolve ? ErrorCode.NetworkException : ErrorCode.BrokerNotAvailable;
            throw new BrokerException(
                error,
                $"No resolvable bootstrap urls given in bootstrap.servers: {string.Join(", ", options.BootstrapServers)}",
                failure
            );
        }
        // There was at least one candidate, and each has failed.
        throw failure!;
    }

    /// <summary>
    /// A connection to the broker that fresh metadata names as the controller, or to any broker if it names none.
    /// <see cref="ConnectToAny"/> then prefers that broker.
    /// </summary>
    /// <exception cref="BrokerException">It cannot be reached.</exception>
    public async Task<Connection> ConnectToController(CancellationToken cancellation)
    {
        var metadata = await Refresh([], autoCreate: false, cancellation).ConfigureAwait(false);
        if (!metadata.Brokers.TryGetValue(metadata.ControllerId, out var controller))
            return await ConnectToAny(cancellation).ConfigureAwait(false);
        var link = GetOrCreateLink(controller.Id, controller.Address, ConnectionPurpose.Control);
        var connection = await Open(link, cancellation).ConfigureAwait(false);
        _lastUsedLink = link;
        return connection;
    }

    /// <summary>A connection to one broker.</summary>
    /// <exception cref="BrokerException">It is not known or cannot be reached.</exception>
    public async Task<Connection> ConnectToNode(int id, ConnectionPurpose purpose, CancellationToken cancellation)
    {
        if (!_metadata.Brokers.TryGetValue(id, out var node))
            throw new BrokerException(ErrorCode.BrokerNotAvailable, $"Broker {id} is not available");
        return await Open(GetOrCreateLink(node.Id, node.Address, purpose), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// A connection to a broker that another broker has named, such as a coordinator. It need not be in the metadata.
    /// </summary>
    public async Task<Connection> ConnectToNode(
        BrokerNode node,
        ConnectionPurpose purpose,
        CancellationToken cancellation
    ) => await Open(GetOrCreateLink(node.Id, node.Address, purpose), cancellation).ConfigureAwait(false);

    /// <summary>
    /// Fetches the metadata of some topics, or of all with null, and merges it into <see cref="Metadata"/>. A client
    /// that bootstraps from controllers fetches only the list of controllers.
    /// </summary>
    /// <exception cref="BrokerException">No broker responds.</exception>
    public async Task<ClusterMetadata> Refresh(
        IReadOnlyCollection<string>? topics,
        bool autoCreate,
        CancellationToken cancellation
    )
    {
        await _refreshLock.WaitAsync(cancellation).ConfigureAwait(false);
        var startTimestamp = platform.Time.GetTimestamp();
        try
        {
            var connection = await ConnectToAny(cancellation).ConfigureAwait(false);
            if (options.ToControllers)
                await RequestControllers(connection, cancellation).ConfigureAwait(false);
            else
                await RequestMetadata(connection, topics, autoCreate, cancellation).ConfigureAwait(false);
            Volatile.Write(ref _refreshedAt, platform.Time.GetTimestamp());
            _refreshFailingSince = null;
            return _metadata;
        }
        catch (BrokerException failed) when (options.Rebootstraps)
        {
            _refreshFailingSince ??= startTimestamp;
            var isRebootstrapDue =
                platform.Time.GetElapsedTime(_refreshFailingSince.Value).TotalMilliseconds
                >= options.RebootstrapTriggerMs;
            if (!isRebootstrapDue && failed.Code != ErrorCode.RebootstrapRequired)
                throw;
            Rebootstrap();
            throw new BrokerException(
                ErrorCode.NetworkException,
                $"No known broker is reachable; retrying the bootstrap servers: {failed.Message}",
                failed
            );
        }
        finally
        {
            _refreshLock.Release();
        }
    }

    /// <summary>
    /// Refreshes the known topics from one broker, without waiting for other refreshes. On success, later refreshes
    /// prefer that broker.
    /// </summary>
    /// <exception cref="BrokerException">It cannot be reached.</exception>
    public async Task<ClusterMetadata> RefreshFrom(BrokerNode node, CancellationToken cancellation)
    {
        var link = GetOrCreateLink(node.Id, node.Address, ConnectionPurpose.Control);
        var connection = await Open(link, cancellation).ConfigureAwait(false);
        await RequestMetadata(
                connection,
                [.. _metadata.Topics.Keys.Order(StringComparer.Ordinal)],
                autoCreate: false,
                cancellation
            )
            .ConfigureAwait(false);
        _lastUsedLink = link;
        return _metadata;
    }

    public List<KeyValuePair<(int Node, ConnectionPurpose Purpose), NodeLink>> SnapshotLinks()
    {
        lock (_lock)
            return [.. _links];
    }

    /// <summary>
    /// Closes links. Their requests fail with a retriable error, and the next request gets a new link.
    /// </summary>
    public void Disconnect(Func<NodeLink, bool> shouldClose)
    {
        List<NodeLink> links;
        lock (_lock)
        {
            links = [.. _links.Values.Concat(_bootstrapLinks.Values).Where(shouldClose)];
            foreach (var (key, _) in _links.Where(entry => links.Contains(entry.Value)))
                _links.Remove(key);
            foreach (var (key, _) in _bootstrapLinks.Where(entry => links.Contains(entry.Value)))
                _bootstrapLinks.Remove(key);
        }

        foreach (var link in links)
            link.Dispose();
    }

    private async Task RequestMetadata(
        Connection connection,
        IReadOnlyCollection<string>? topics,
        bool autoCreate,
        CancellationToken cancellation
    )
    {
        var request = new MetadataRequest
        {
            AllowAutoTopicCreation = autoCreate,
            Topics = topics?.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name }).ToList(),
        };
        var response = await connection.SendRequest(Apis.Metadata, request, cancellation).ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        lock (_lock)
            _metadata = MetadataMerger.Merge(_metadata, response, keepOthers: topics is not null);
    }

    /// <summary>
    /// Gets the list of controllers with DescribeCluster, because controllers do not serve Metadata (KIP-919).
    /// </summary>
    private async Task RequestControllers(Connection connection, CancellationToken cancellation)
    {
        var response = await connection
            .SendRequest(
                Apis.DescribeCluster,
                new DescribeClusterRequest { EndpointType = ControllerEndpointType },
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        lock (_lock)
            _metadata = MetadataMerger.Of(response);
    }

    /// <summary>
    /// Discards all known brokers and closes every connection. The next connection resolves the bootstrap servers
    /// again.
    /// </summary>
    private void Rebootstrap()
    {
        _refreshFailingSince = null;
        _lastUsedLink = null;
        lock (_lock)
            _metadata = _metadata with { Brokers = ClusterMetadata.Empty.Brokers };
        Disconnect(static _ => true);
    }

    /// <summary>Applies the new leader that a former leader has reported (KIP-951).</summary>
    public void UpdateLeader(TopicPartition partition, NewLeader leader)
    {
        lock (_lock)
            _metadata = _metadata.WithLeader(partition, leader);
    }

    /// <summary>Returns the metadata, after a refresh if it is stale or lacks one of these topics.</summary>
    public async ValueTask<ClusterMetadata> EnsureTopics(
        IReadOnlyCollection<string> topics,
        bool autoCreate,
        CancellationToken cancellation
    )
    {
        var metadata = _metadata;
        foreach (var topic in topics)
        {
            if (metadata.Topic(topic) is null || IsMetadataStale)
                return await Refresh(topics, autoCreate, cancellation).ConfigureAwait(false);
        }

        return metadata;
    }

    /// <summary>
    /// Notifies <see cref="ClientOptions.Waiting"/> if a call is still waiting after a second. Dispose the result when
    /// the call ends.
    /// </summary>
    public WaitNotice? StartWaitNotice(Deadline deadline) =>
        options.Waiting is { } notify
            ? new WaitNotice(notify, options.BootstrapServers, deadline, platform.Time)
            : null;

    /// <summary>
    /// Retries an operation with exponential backoff until it succeeds, fails with a non-retriable error, or times out.
    /// </summary>
    /// <exception cref="BrokerException">
    /// The non-retriable error, or REQUEST_TIMED_OUT with the last error as its cause.
    /// </exception>
    public async Task<T> Retry<T>(
        string operation,
        int timeoutMs,
        Func<CancellationToken, Task<T>> attempt,
        CancellationToken cancellation
    )
    {
        cancellation.ThrowIfCancellationRequested();
        var deadline = Deadline.In(platform.Time, timeoutMs);
        using var notice = StartWaitNotice(deadline);
        // A broker that accepts the connection but never responds must not hold the call past its deadline.
        using var timeout = new CancellationTokenSource(deadline.Left, platform.Time);
        using var linkedCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        BrokerException? failure = null;
        for (var failures = 1; ; failures++)
        {
            try
            {
                return await attempt(linkedCancellation.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
                when (timeout.IsCancellationRequested && !cancellation.IsCancellationRequested)
            {
                failure ??= new BrokerException(
                    ErrorCode.RequestTimedOut,
                    $"No response from {string.Join(", ", options.BootstrapServers)} before the timeout"
                );
            }
            catch (BrokerException failed) when (failed.Code.IsRetriable())
            {
                failure = failed;
                notice?.RecordFailure(failed);
            }

            if (timeout.IsCancellationRequested || deadline.Passed)
                throw new BrokerException(
                    ErrorCode.RequestTimedOut,
                    $"Timed out after {timeoutMs} ms. Call: {operation}. Last error: {failure.Message}",
                    failure
                );
            await deadline.Pause(RetryBackoff(failures), cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>How long to wait after this many consecutive failures.</summary>
    public TimeSpan RetryBackoff(int failures) =>
        Backoff.After(failures, options.RetryBackoffMs, options.RetryBackoffMaxMs, platform.Random);

    public void Dispose()
    {
        NodeLink[] links;
        lock (_lock)
        {
            _disposed = true;
            _unresponsiveBrokerMonitor?.Dispose();
            links = [.. _links.Values, .. _bootstrapLinks.Values];
        }

        foreach (var link in links)
            link.Dispose();
    }

    private static ClientOptions Validated(ClientOptions options)
    {
        options.Validate();
        return options;
    }

    private async ValueTask<Connection> Open(NodeLink link, CancellationToken cancellation)
    {
        try
        {
            return await link.GetConnection(Deadline.In(platform.Time, options.RequestTimeoutMs), cancellation)
                .ConfigureAwait(false);
        }
        catch (BrokerException wrongNode) when (wrongNode.Failure == LinkFailure.OtherNode)
        {
            // Another node has this address now, so the other known addresses may be stale too.
            Rebootstrap();
            throw;
        }
    }

    private NodeLink GetOrCreateLink(int id, NodeAddress address, ConnectionPurpose purpose)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            // Start the monitor that closes connections to a frozen broker. It watches only data and coordinator
            // connections, and needs a second broker to query.
            if (purpose != ConnectionPurpose.Control && _metadata.Brokers.Count > 1)
                _unresponsiveBrokerMonitor ??= new UnresponsiveBrokerMonitor(this);
            if (_links.TryGetValue((id, purpose), out var link) && link.Address == address)
                return link;
            link?.Dispose();
            return _links[(id, purpose)] = new NodeLink(address, LinkOptionsOf(id, purpose), Platform);
        }
    }

    private LinkOptions LinkOptionsOf(int id, ConnectionPurpose purpose)
    {
        // Like Kafka's clients, report a coordinator connection's metrics under int.MaxValue - id, apart from the
        // broker's other traffic.
        var isToCoordinator = purpose is ConnectionPurpose.Coordination or ConnectionPurpose.Offsets;
        var traffic = Traffic?.ForNode(isToCoordinator ? int.MaxValue - id : id);
        // Given the expected cluster ID and node ID, a broker rejects a connection that was meant for another node
        // (KIP-1242). Brokers do not accept a node ID alone, so neither is sent while the cluster ID is unknown, as it
        // can be when a coordinator is contacted first.
        var clusterId = options.ChecksNodes && options.Rebootstraps ? _metadata.ClusterId : null;
        return _linkOptions with
        {
            Traffic = traffic,
            ClusterId = clusterId,
            NodeId = clusterId is null ? -1 : id,
            Memory = purpose == ConnectionPurpose.Data ? options.RecordMemory : null,
        };
    }

    /// <summary>
    /// The links to try: the known brokers, shuffled to spread the load, and then the bootstrap servers.
    /// </summary>
    private List<NodeLink> GetCandidateLinks()
    {
        var known = _metadata
            .Brokers.Values.Select(node => GetOrCreateLink(node.Id, node.Address, ConnectionPurpose.Control))
            .ToArray();
        var bootstrapServers = _bootstrapServers.ToArray();
        // The platform's Random is shared and not thread-safe.
        lock (platform.Random)
        {
            platform.Random.Shuffle(known);
            platform.Random.Shuffle(bootstrapServers);
        }

        var candidates = new List<NodeLink>(known);
        var bootstrapTraffic = Traffic?.ForNode(ClientTraffic.BootstrapNodeId);
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            // Without rebootstrapping, the bootstrap servers are used only until a broker is known.
            if (!options.Rebootstraps && known.Length > 0)
                return candidates;

            foreach (var address in bootstrapServers)
            {
                if (!_bootstrapLinks.TryGetValue(address, out var link))
                {
                    link = new NodeLink(address, _linkOptions with { Traffic = bootstrapTraffic }, Platform);
                    _bootstrapLinks[address] = link;
                }

                candidates.Add(link);
            }
        }

        return candidates;
    }
}
