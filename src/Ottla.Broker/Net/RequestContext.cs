using Ottla.Broker.Coordination;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Quotas;
using Ottla.Broker.Security;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;
using Ottla.Security;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Net;

/// <summary>Who asks, how, and until when: what a handler knows of the connection that a request came by.</summary>
/// <remarks>A connection reuses it for each request, so a handler must not use it after it has ended.</remarks>
internal sealed class RequestContext : IDisposable
{
    private CancellationTokenSource? _ending;
    private string? _printedHost;
    private ClientAccess? _access;
    private IPendingCommit? _commit;

    public required string ListenerName { get; init; }

    public required string ClientHost { get; init; }

    /// <summary>Cancelled when the node stops.</summary>
    public required CancellationToken Stopping { get; init; }

    /// <summary>The connection, for what it tells of its peer and its turns; none in tests of handlers.</summary>
    public IByteStream? Stream { get; init; }

    /// <summary>The frame of the request at work.</summary>
    public FrameReader? Frames { get; set; }

    /// <summary>Takes the time of requests; null where nobody can read it.</summary>
    public RequestClock? Clock { get; init; }

    /// <summary>Null on a controller's listener.</summary>
    public ConnectionTopics? Topics { get; set; }

    public Principal Principal
    {
        get;
        set => (field, _access) = (value, null);
    } = Principal.Anonymous;

    /// <summary>Null if the node has none, and for the node's requests to its own controller.</summary>
    public NodeAuthorizer? Authorizer { get; init; }

    /// <summary>The client's rights; null if everything is allowed.</summary>
    public ClientAccess? Access => Authorizer is null ? null : _access ??= Authorizer.AccessOf(Principal, ClientHost, ForAudit);

    /// <summary>A broker forwarded the request to this controller.</summary>
    public bool IsForwarded { get; init; }

    public ApiKey ApiKey { get; set; }

    public short ApiVersion { get; set; }

    public string? ClientId { get; set; }

    public Creator Creator => new(Principal.Name, ClientId);

    /// <summary>What the client has called itself in ApiVersions (KIP-511); empty where it has not.</summary>
    public (string Name, string Version) Software { get; set; } = ("", "");

    /// <summary>The client's quotas; null where there are none on this listener.</summary>
    public ClientQuotas? Quotas { get; init; }

    /// <summary>The size of the request at work.</summary>
    public int FrameBytes { get; set; }

    /// <summary>For how long the client is held back after this request: told in the answer, and nothing more is read from him
    /// meanwhile.</summary>
    public int ThrottleMs { get; private set; }

    /// <summary>The quota that holds him back longest, where one does.</summary>
    public QuotaKind ThrottledBy { get; private set; }

    /// <summary>The request is a node's, for the cluster's own work, which no quota holds back.</summary>
    public bool IsOfNode { get; set; }

    /// <summary>Why the controller did not deal with the request at all, whatever the answer says in its own form; for whoever can ask
    /// another.</summary>
    public ErrorCode Refusal { get; set; }

    /// <summary>The request at work; nothing between requests, for it may be large.</summary>
    public IMessage? Request { get; set; }

    /// <summary>The client has been told to send the request again, so its handler must not start another write. Any thread.</summary>
    public bool IsInterrupted
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Cancelled when the node stops or the client has gone: whoever waits for more answers with what there is. Whatever waits for
    /// longer than for the disk has to wait for this, too.</summary>
    /// <remarks>A client that has half-closed its socket has not gone (<see cref="ResponseBuffer.ProbePeer"/>).</remarks>
    public CancellationToken Ending =>
        (_ending ??= CancellationTokenSource.CreateLinkedTokenSource(Stopping, Stream?.PeerGone ?? default)).Token;

    /// <summary>The turn to whose end small work may be left; null where it is done at once.</summary>
    public Turn? Turn => Stream?.Turn;

    /// <summary>Whether the handler may call <see cref="NoteAppended"/>.</summary>
    public bool MayPipeline { get; set; }

    /// <summary>All batches of the request are in their logs. The handler's response is held back until the commit has ended.</summary>
    public void NoteAppended(IPendingCommit commit)
    {
        Invariant.That(MayPipeline && _commit is null);
        _commit = commit;
    }

    public IPendingCommit? TakeCommit() => Interlocked.Exchange(ref _commit, null);

    /// <summary>The handler, and all to whom it handed the request, are done with the bytes that it borrows (`records`, `bytes`, unknown
    /// tags): its memory goes to other requests. To be called before a handler waits for others; where it is not, the frame is kept until
    /// the answer is written. Strings and numbers are no part of the frame.</summary>
    public void ReleaseFrame()
    {
        Clock?.Waits();
        Frames?.Release();
    }

    /// <inheritdoc cref="ClientAccess.Authorize"/>
    public bool Authorize(Operation operation, ResourceType type, string name = AclRule.ClusterName) => Access?.Authorize(operation, type, name, ApiKey) ?? true;

    /// <inheritdoc cref="ClientAccess.Allows"/>
    public bool Allows(Operation operation, ResourceType type, string name = AclRule.ClusterName) => Access?.Allows(operation, type, name) ?? true;

    /// <summary>The bits of the operations that the client may do (KIP-430).</summary>
    public int OperationsOn(ResourceType type, string name = AclRule.ClusterName) => AuthorizedOperations.Of(Access, type, name);

    public AuditSource ForAudit() => new(Principal.ToString(), ClientHost, ListenerName, ClientId) { IsForwarded = IsForwarded };

    /// <summary>A new request begins.</summary>
    public void Begin(int frameBytes) => (FrameBytes, ThrottleMs, IsOfNode) = (frameBytes, 0, false);

    /// <summary>The request has brought records, which are taken into account whatever became of them.</summary>
    public void HasProduced()
    {
        if (Quotas?.Has(QuotaKind.Produce) == true) Throttle(QuotaKind.Produce, Quotas.Produced(Principal.Name, ClientId, FrameBytes));
    }

    /// <summary>Holds the client back for so long at least.</summary>
    public void Throttle(QuotaKind kind, int ms)
    {
        if (ms > ThrottleMs) (ThrottleMs, ThrottledBy) = (ms, kind);
    }

    /// <summary>Waits for an answer that others bring about, as long as there is a client to give it to and a node to give it.</summary>
    public async ValueTask<T> Await<T>(Task<T> answer, Func<T> givenUp)
    {
        if (answer.IsCompleted) return await answer.ConfigureAwait(false);
        try
        {
            return await answer.WaitAsync(Ending).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Ending.IsCancellationRequested)
        {
            return givenUp();
        }
    }

    /// <summary>What coordinators want to know of it; a host is written with a slash before it, as Java prints addresses and tools show
    /// them.</summary>
    public Caller ForCoordinators() =>
        new(ClientId ?? "", _printedHost ??= "/" + ClientHost, ApiVersion, ApiKey, IsOneOfMany: Turn is not null)
        {
            MayDescribeTopic = Access?.MayDescribeTopic,
            User = Principal.Name,
            RequestBytes = FrameBytes,
        };

    /// <summary>Raised when the connection has ended, for what lives as long as it does.</summary>
    public event Action? Closed;

    /// <summary>The connection has ended.</summary>
    public void Dispose()
    {
        Closed?.Invoke();
        Clock?.GiveUp();
        _ending?.Dispose();
    }
}
