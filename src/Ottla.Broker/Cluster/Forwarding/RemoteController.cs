using Ottla.Broker.Cluster.Controllers;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Cluster.Forwarding;

/// <summary>
/// Sends requests to the active controller on another node. A request of an API that can be forwarded is wrapped in an
/// Envelope, unless it is the broker's own and <see cref="IsSecured"/> is set. All other requests are sent directly.
/// </summary>
/// <remarks>
/// Thread-safe. An Ottla controller reports its committed metadata offset with each Envelope response. The response is
/// held until this broker has applied that offset, but only for a limited time, so that a lagging broker still
/// responds. An Apache Kafka controller reports no offset, so there is no wait.
/// </remarks>
/// <param name="forwarder">Sends requests in an Envelope.</param>
/// <param name="brokerChannel">Sends requests directly.</param>
/// <param name="waitUntilApplied">
/// Completes when this broker has applied the metadata log up to the given end offset.
/// </param>
/// <param name="time">The clock for the timeout of that wait.</param>
internal sealed class RemoteController(
    Forwarder forwarder,
    ControllerChannel brokerChannel,
    Func<Offset, Task> waitUntilApplied,
    TimeProvider time
)
{
    private const int RequestTimeoutMs = 30_000;

    /// <summary>
    /// How long a response waits for this broker to apply the change. After that, it is returned anyway.
    /// </summary>
    private static readonly TimeSpan _catchUpTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether the connection to the controller is secured or an authorizer is configured. The node's own requests are
    /// then sent without an Envelope, so that the controller authorizes the connection's principal.
    /// </summary>
    public bool IsSecured { get; init; }

    /// <summary>
    /// Returns the controller's response, with a <c>Refusal</c> of None. If the request cannot be delivered or times
    /// out, <c>Refusal</c> is that error, and the response is an error response built by this broker.
    /// </summary>
    public async Task<(TResponse Response, ErrorCode Refusal)> Send<TRequest, TResponse, TApi>(
        TRequest request,
        short version,
        ForwardedClient client,
        CancellationToken cancellation
    )
        where TRequest : class, IRequest<TRequest>
        where TResponse : class, IResponse<TResponse>
        where TApi : IControllerApi<TRequest, TResponse>
    {
        var usesEnvelope = ForwardedApis.Contains(TRequest.ApiKey) && !(IsSecured && client.IsThisNode);
        ControllerReply<TResponse> reply;
        Offset? committedEnd = null;
        if (usesEnvelope)
        {
            (reply, committedEnd) = await forwarder
                .Forward<TRequest, TResponse>(request, version, client, cancellation)
                .ConfigureAwait(false);
        }
        else
        {
            reply = await brokerChannel
                .Send(new Api<TRequest, TResponse>(version), _ => request, ErrorOf, RequestTimeoutMs, cancellation)
                .ConfigureAwait(false);
        }

        if (reply.Response is not { } response)
            return (TApi.Refuse(request, version, reply.Error, reply.ErrorMessage), reply.Error);
        if (committedEnd is { } committed)
            await CatchUp(committed).ConfigureAwait(false);
        return (response, ErrorCode.None);
    }

    /// <summary>
    /// Returns the error by which the channel recognizes a node that is not the active controller. CreateTopics has no
    /// top-level error, so its first topic is checked.
    /// </summary>
    private static ErrorCode ErrorOf(IMessage response) =>
        response switch
        {
            AllocateProducerIdsResponse block => block.ErrorCode,
            AssignReplicasToDirsResponse assigned => assigned.ErrorCode,
            CreateTopicsResponse { Topics: [{ ErrorCode: ErrorCode.NotController }, ..] } => ErrorCode.NotController,
            _ => ErrorCode.None,
        };

    private async Task CatchUp(Offset committed)
    {
        try
        {
            await waitUntilApplied(committed).WaitAsync(_catchUpTimeout, time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The change is committed anyway.
        }
    }
}
