using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Admin;

/// <summary>
/// Routes the requests of an <see cref="AdminClient"/> to any broker, a specific broker or a coordinator.
/// </summary>
/// <remarks>
/// Thread-safe. Retriable errors are retried until <see cref="ClientOptions.ApiTimeoutMs"/>. If the client is
/// bootstrapped from controllers, requests for any broker go to the active controller. The brokers of a cluster with
/// ZooKeeper forward nothing, so a request that one rejects with NOT_CONTROLLER is retried at the controller.
/// </remarks>
internal sealed class AdminCalls(ClientOptions options, NetworkPlatform platform)
{
    public ClientOptions Options => options;

    public Cluster Cluster { get; } = new(options, platform);

    /// <summary>
    /// The overall error of a response that has one error per item. Only NOT_CONTROLLER retries the whole request. Any
    /// other error is left to the caller, which finds it in the item's result.
    /// </summary>
    public static ErrorCode NotControllerOrNone(IEnumerable<ErrorCode> itemErrors) =>
        itemErrors.Contains(ErrorCode.NotController) ? ErrorCode.NotController : ErrorCode.None;

    /// <summary>Sends a request to a broker, and retries it after retriable errors.</summary>
    /// <param name="getError">Returns the response's overall error, which decides whether to retry.</param>
    /// <param name="broker">The broker's ID; null for any broker.</param>
    /// <param name="getMessage">Returns the broker's message for that error.</param>
    public Task<TResponse> Call<TRequest, TResponse>(
        string operationName,
        Api<TRequest, TResponse> api,
        TRequest request,
        Func<TResponse, ErrorCode> getError,
        CancellationToken cancellation,
        int? broker = null,
        Func<TResponse, string?>? getMessage = null
    )
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        var lastError = ErrorCode.None;
        return SendWithRetries(operationName, api, request, RememberError, Connect, cancellation, getMessage);

        ErrorCode RememberError(TResponse response) => lastError = getError(response);

        Task<Connection> Connect(CancellationToken token)
        {
            if (broker is { } id)
                return ConnectToBroker(id, token);
            var needsController = lastError == ErrorCode.NotController && !options.ToControllers;
            // If the controller is unreachable, the next attempt starts at any broker again.
            lastError = ErrorCode.None;
            return needsController ? Cluster.ConnectToController(token) : ConnectToAny(token);
        }
    }

    /// <summary>Returns the API versions of the node that gets the requests for any broker.</summary>
    public async Task<PeerVersions> GetVersions(string operationName, CancellationToken cancellation)
    {
        var connection = await Cluster
            .Retry(operationName, options.ApiTimeoutMs, ConnectToAny, cancellation)
            .ConfigureAwait(false);
        return connection.Versions;
    }

    /// <exception cref="BrokerException">The cluster is too old for the feature.</exception>
    public async Task Require(string operationName, KafkaFeature feature, CancellationToken cancellation)
    {
        if (feature.IsMissingFrom(await GetVersions(operationName, cancellation).ConfigureAwait(false)))
            throw new BrokerException(ErrorCode.UnsupportedVersion, feature.Requirement) { MissingFeature = feature };
    }

    /// <summary>Sends a request to a coordinator, which is looked up again if it has moved.</summary>
    public Task<TResponse> Call<TRequest, TResponse>(
        string operationName,
        Api<TRequest, TResponse> api,
        TRequest request,
        Func<TResponse, ErrorCode> getError,
        CoordinatorLocator coordinator,
        CancellationToken cancellation
    )
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        return SendWithRetries(
            operationName,
            api,
            request,
            GetErrorAndUpdateCoordinator,
            coordinator.Connect,
            cancellation
        );

        ErrorCode GetErrorAndUpdateCoordinator(TResponse response)
        {
            var error = getError(response);
            coordinator.InvalidateOnError(error);
            return error;
        }
    }

    /// <summary>Sends a request to every broker in the cluster's metadata.</summary>
    public async Task<IReadOnlyDictionary<int, TResponse>> CallAllBrokers<TRequest, TResponse>(
        string operationName,
        Api<TRequest, TResponse> api,
        Func<TRequest> request,
        Func<TResponse, ErrorCode> getError,
        CancellationToken cancellation
    )
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        var metadata = await RefreshMetadata(operationName, cancellation).ConfigureAwait(false);
        var ids = metadata.Brokers.Keys.Order().ToList();
        var responses = await Task.WhenAll(
                ids.Select(id => Call(operationName, api, request(), getError, cancellation, broker: id))
            )
            .ConfigureAwait(false);
        return ids.Zip(responses).ToDictionary(pair => pair.First, pair => pair.Second);
    }

    /// <summary>Fetches the current list of nodes.</summary>
    public Task<ClusterMetadata> RefreshMetadata(string operationName, CancellationToken cancellation) =>
        Cluster.Retry(
            operationName,
            options.ApiTimeoutMs,
            token => Cluster.Refresh([], autoCreate: false, token),
            cancellation
        );

    private Task<TResponse> SendWithRetries<TRequest, TResponse>(
        string operationName,
        Api<TRequest, TResponse> api,
        TRequest request,
        Func<TResponse, ErrorCode> getError,
        Func<CancellationToken, Task<Connection>> connect,
        CancellationToken cancellation,
        Func<TResponse, string?>? getMessage = null
    )
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        return options.AdminFilter is null
            ? Cluster.Retry(operationName, options.ApiTimeoutMs, Attempt, cancellation)
            : SendThroughFilter();

        // AdminFilter is an optional hook around each admin request. It receives the request and a function that sends
        // it, so it can replace the request or the response.
        async Task<TResponse> SendThroughFilter()
        {
            var filteredResponse = await options
                .AdminFilter(request, async filteredRequest =>
                {
                    // Attempt sends whatever this variable holds.
                    request = (TRequest)filteredRequest;
                    return await Cluster
                        .Retry(operationName, options.ApiTimeoutMs, Attempt, cancellation)
                        .ConfigureAwait(false);
                })
                .ConfigureAwait(false);
            return (TResponse)filteredResponse;
        }

        async Task<TResponse> Attempt(CancellationToken token)
        {
            var connection = await connect(token).ConfigureAwait(false);
            // An optional callback that reports which node each request is sent to.
            options.Asking?.Invoke(api.Key, connection.Address);
            var response = await connection.SendRequest(api, request, token).ConfigureAwait(false);
            var error = getError(response);
            if (error.IsRetriable())
                throw new BrokerException(error, getMessage?.Invoke(response));
            return response;
        }
    }

    private async Task<Connection> ConnectToAny(CancellationToken cancellation)
    {
        if (!options.ToControllers)
            return await Cluster.ConnectToAny(cancellation).ConfigureAwait(false);
        var metadata = await Cluster.Refresh([], autoCreate: false, cancellation).ConfigureAwait(false);
        // When the client is bootstrapped from controllers, Brokers lists the controllers.
        if (!metadata.Brokers.ContainsKey(metadata.ControllerId))
            throw new BrokerException(ErrorCode.NotController, "The quorum currently has no leader");
        return await Cluster
            .ConnectToNode(metadata.ControllerId, ConnectionPurpose.Control, cancellation)
            .ConfigureAwait(false);
    }

    private async Task<Connection> ConnectToBroker(int id, CancellationToken cancellation)
    {
        if (!Cluster.Metadata.Brokers.ContainsKey(id))
            await Cluster.Refresh([], autoCreate: false, cancellation).ConfigureAwait(false);
        return await Cluster.ConnectToNode(id, ConnectionPurpose.Control, cancellation).ConfigureAwait(false);
    }
}
