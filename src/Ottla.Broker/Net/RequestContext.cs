using Ottla.Broker.Incidents;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Quotas;
using Ottla.Broker.Security;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Limits;
using Ottla.Coordination;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;
using Ottla.Security;
using Ottla.Security.Authorization;
using Principal = Ottla.Security.Principal;

namespace Ottla.Broker.Net;

/// <summary>
/// What a handler knows about its request and connection: the client's identity, the API version, quotas and
/// cancellation.
/// </summary>
/// <remarks>
/// A connection reuses it for each request, so a handler must not use the context after its request has ended.
/// </remarks>
public sealed class RequestContext : IDisposable
{
    private CancellationTokenSource? _abortSource;
    private string? _formattedHost;
    private ClientAccess? _access;

    public required string ListenerName { get; init; }

    public required string ClientHost { get; init; }

    /// <summary>Cancelled when the node stops.</summary>
    public required CancellationToken Stopping { get; init; }

    /// <summary>
    /// The connection's stream, which reports when the client disconnects. Null for a request without a connection.
    /// </summary>
    public IByteStream? Stream { get; init; }

    /// <summary>Owns the frame of the current request.</summary>
    internal FrameReader? FrameReader { get; set; }

    /// <summary>Times the requests. Null if the node exposes no metrics.</summary>
    internal RequestTimer? Timer { get; init; }

    /// <summary>The topics that this connection has used. Null on a controller listener.</summary>
    internal ConnectionTopics? TopicUsage { get; set; }

    /// <summary>Records this client's errors for `ottla doctor`. Null on a controller listener.</summary>
    internal ClientIncidents? Incidents { get; init; }

    internal CoordinatorUse CoordinatorUse { get; } = new();

    public Principal Principal
    {
        get;
        set
        {
            field = value;

            // The cached rights belong to the previous principal.
            _access = null;
        }
    } = Principal.Anonymous;

    /// <summary>Null if the node has no authorizer, and for the node's requests to its own controller.</summary>
    internal NodeAuthorizer? Authorizer { get; init; }

    /// <summary>The client's rights; null if everything is allowed.</summary>
    internal ClientAccess? Access
    {
        get
        {
            if (Authorizer is null)
                return null;
            if (CacheCheck.IsEnabled)
                _access?.CheckBelongsTo(Principal, ClientHost);
            return _access ??= Authorizer.AccessOf(Principal, ClientHost, ToAuditSource);
        }
    }

    /// <summary>A broker forwarded the request to this controller.</summary>
    public bool IsForwarded { get; init; }

    public ApiKey ApiKey { get; set; }

    public short ApiVersion { get; set; }

    public string? ClientId { get; set; }

    /// <summary>
    /// The user and client ID to which new state, such as topics or producer IDs, is attributed for the memory limits.
    /// </summary>
    public Creator Creator => new(Principal.Name, ClientId);

    /// <summary>The client's software name and version from ApiVersions (KIP-511), or empty strings.</summary>
    public (string Name, string Version) Software { get; set; } = ("", "");

    /// <summary>The client's quotas; null where there are none on this listener.</summary>
    internal ClientQuotas? Quotas { get; init; }

    /// <summary>The size of the current request.</summary>
    public int FrameBytes { get; set; }

    /// <summary>
    /// The throttle time after this request. It is returned in the response, and the connection is muted for that long.
    /// </summary>
    public int ThrottleMs { get; private set; }

    /// <summary>
    /// The quota with the longest throttle time, or null for a shortage of memory. Valid only if the client is
    /// throttled.
    /// </summary>
    public QuotaKind? ThrottledBy { get; private set; }

    /// <summary>Whether another node sent the request for internal work, which is exempt from quotas.</summary>
    public bool IsInterBroker { get; set; }

    /// <summary>
    /// The error with which the controller declined the request, such as NOT_CONTROLLER. It is stored here because each
    /// API reports errors in different fields. For a forwarded request, the Envelope response carries it, so that the
    /// broker tries another controller.
    /// </summary>
    public ErrorCode ControllerError { get; set; }

    /// <summary>The current request. Null between requests, because it can be large.</summary>
    public IMessage? Request { get; set; }

    /// <summary>Supplies the objects of the current request. They are reused once its response is encoded.</summary>
    public RequestArena Arena { get; set; } = RequestArena.None;

    internal ConnectionArenas Arenas { get; } = new();

    /// <summary>
    /// The memory that a handler has taken for a large response. It is released once that is encoded.
    /// </summary>
    internal ByteSemaphore.Lease? ResponseMemory { get; set; }

    /// <summary>
    /// Whether the current request was stuck, for example on a hung disk, and another thread has sent an error response
    /// for it. The client will retry it, so its handler must not start another write. Any thread.
    /// </summary>
    public bool IsInterrupted
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// Canceled when the node stops or the client disconnects. A waiting handler then responds with what it has. Every
    /// wait for something slower than the disk must observe it.
    /// </summary>
    /// <remarks>
    /// A half-closed socket does not count as a disconnect (<see cref="ResponseBuffer.ProbeHalfClosedPeer"/>).
    /// </remarks>
    public CancellationToken RequestAborted =>
        (_abortSource ??= CancellationTokenSource.CreateLinkedTokenSource(Stopping, Stream?.PeerGone ?? default)).Token;

    /// <summary>
    /// The current polling round, in which the network thread serves all sockets that are ready. Small work can be
    /// deferred to the round's end, so that several requests share it. Null if work must be done immediately.
    /// </summary>
    public PollRound? PollRound => Stream?.PollRound;

    /// <summary>
    /// Whether a Produce handler may return before its batches are replicated (<see cref="HandlerResult.Commit"/>), so
    /// that the connection can start its next Produce request.
    /// </summary>
    public bool MayPipeline { get; set; }

    /// <summary>
    /// Frees the frame's memory for other requests. Nothing may use the borrowed bytes afterwards (`records`, `bytes`,
    /// unknown tags); strings and numbers stay valid. Call it before a long wait, or the frame is kept until the
    /// response is written.
    /// </summary>
    public void ReleaseFrame()
    {
        // Handlers call this just before they wait, so the request's wait time in the metrics starts here.
        Timer?.BeginWait();
        FrameReader?.Release();
    }

    /// <summary>Waits behind the connection's earlier Produce requests, and times that wait if there is one.</summary>
    internal ValueTask WaitInQueue(ConnectionQueue queue, Task turn) =>
        turn.IsCompleted || Timer is null ? new ValueTask(turn) : Timer.TimeQueueWait(queue, turn);

    /// <summary>Returns whether the operation is allowed, and records a denial.</summary>
    public bool Authorize(Operation operation, ResourceType type, string name = AclRule.ClusterName)
    {
        if (Access is not { } access || access.Authorize(operation, type, name, ApiKey))
            return true;

        RecordDenial(operation, type, name);
        return false;
    }

    public void RecordDenial(Operation operation, ResourceType type, string name)
    {
        var cause = new IncidentCause(IncidentKind.Denial, operation.ToString(), ErrorCode.None, type, name);
        var traits = FailedRequests.TraitsOfDenied(Request, cause, Software.Name);
        if (CoordinatorUse.LookedUpGroup is { } group && Allows(Operation.Read, ResourceType.Group, group))
            traits |= RequestTraits.UsesGroup;
        var decision = Access?.Explain(operation, type, name);
        if (decision?.Basis == DecisionBasis.UnknownGroups)
            traits |= RequestTraits.LacksGroupsClaim;
        Incidents?.Record(ToIncidentSource(), cause, decision?.Explanation, traits);
    }

    /// <summary>Returns whether the operation is allowed, without recording a denial. For filtering lists.</summary>
    public bool Allows(Operation operation, ResourceType type, string name = AclRule.ClusterName) =>
        Access?.Allows(operation, type, name) ?? true;

    /// <summary>The bits of the operations that the client may do (KIP-430).</summary>
    public int AuthorizedOperationsOn(ResourceType type, string name = AclRule.ClusterName) =>
        AuthorizedOperations.Of(Access, type, name);

    /// <summary>
    /// Identifies the client in an incident, which is an error that is kept for `ottla doctor`. The client chooses
    /// these texts, so they are truncated and their control characters are replaced.
    /// </summary>
    internal IncidentSource ToIncidentSource() =>
        new(Printable.Of(Principal.ToString()), ClientHost, Printable.Of(ClientId ?? ""));

    public void RecordIncident(IncidentCause cause, string? detail = null) =>
        Incidents?.Record(ToIncidentSource(), cause, detail);

    /// <summary>Records the errors in a response as incidents of this client.</summary>
    public void RecordErrors(ApiKey api, IMessage request, IMessage response, ErrorCode firstError)
    {
        // A waiting request ends with an error when its client disconnects or the node stops. That error is no fault of
        // the client, so it is not recorded.
        if (_abortSource?.IsCancellationRequested != true)
            Incidents?.RecordErrors(ToIncidentSource(), api, request, response, firstError);
    }

    public AuditSource ToAuditSource() =>
        new(Principal.ToString(), ClientHost, ListenerName, ClientId) { IsForwarded = IsForwarded };

    /// <summary>Resets the state for a new request.</summary>
    public void BeginRequest(int frameBytes)
    {
        FrameBytes = frameBytes;
        ThrottleMs = 0;
        IsInterBroker = false;
    }

    /// <summary>Called when the handler has ended normally, and the response is encoded or queued.</summary>
    public void EndRequest()
    {
        Request = null;
        ReleaseResponseMemory();
        Arenas.Release(Arena);
        Arena = RequestArena.None;
    }

    /// <summary>Charges the request's size to the produce quota, whether or not its records were appended.</summary>
    public void ApplyProduceQuota()
    {
        if (Quotas?.HasQuota(QuotaKind.Produce) == true)
            Throttle(QuotaKind.Produce, Quotas.RecordProduce(Principal.Name, ClientId, FrameBytes));
    }

    /// <summary>Throttles the client for at least this long.</summary>
    public void Throttle(QuotaKind? kind, int ms)
    {
        if (ms > ThrottleMs)
            (ThrottleMs, ThrottledBy) = (ms, kind);
    }

    /// <summary>Awaits a task, or returns the fallback if the client disconnects or the node stops first.</summary>
    public async ValueTask<T> AwaitOrFallback<T>(Task<T> task, Func<T> fallback)
    {
        if (task.IsCompleted)
            return await task.ConfigureAwait(false);
        try
        {
            return await task.WaitAsync(RequestAborted).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (RequestAborted.IsCancellationRequested)
        {
            return fallback();
        }
    }

    /// <summary>
    /// Describes the caller for the coordinators. The host has a leading slash, as Java prints addresses and Kafka's
    /// tools show them.
    /// </summary>
    public Caller ToCoordinatorCaller() =>
        // IsOneOfMany tells the coordinator that this thread has other connections to serve in its polling round.
        new(ClientId ?? "", _formattedHost ??= "/" + ClientHost, ApiVersion, ApiKey, IsOneOfMany: PollRound is not null)
        {
            MayDescribeTopic = Access?.MayDescribeTopic,
            User = Principal.Name,
            RequestBytes = FrameBytes,
            Arena = Arena,
        };

    /// <summary>Raised when the connection closes, to clean up the state that is tied to it.</summary>
    public event Action? Closed;

    /// <summary>Called when the connection has closed.</summary>
    public void Dispose()
    {
        Closed?.Invoke();
        ReleaseResponseMemory();
        Arenas.AbandonAll();
        Timer?.EndWait();
        _abortSource?.Dispose();
    }

    private void ReleaseResponseMemory()
    {
        ResponseMemory?.Release();
        ResponseMemory = null;
    }
}
