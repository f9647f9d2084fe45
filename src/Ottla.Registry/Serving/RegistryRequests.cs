using System.Buffers;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Ottla.Registry.Rest;
using Ottla.Schemas.Remote;
using Ottla.Security;
using Ottla.Security.Tls;
using Ottla.Web;
using Ottla.Web.Serving;

namespace Ottla.Registry.Serving;

/// <summary>Logs the clients of the REST API in, and passes their requests to the registry.</summary>
/// <remarks>A bug in a request gets the status 500 and is logged. It does not end the broker.</remarks>
internal sealed partial class RegistryRequests(
    string host,
    Func<RegistryService> service,
    IRegistrySecurity security,
    RequestDrain drain,
    TimeProvider time,
    ILoggerFactory logs
) : IRequestHandler
{
    /// <summary>
    /// The maximum size of a request body. It must fit the largest schema, with its quotes escaped for JSON.
    /// </summary>
    private const int BodyBytesMax = 8 << 20;
    private const int SmallBodyBytes = 64 << 10;

    /// <summary>Checks the Host and Origin headers against DNS rebinding and cross-site requests.</summary>
    private readonly OriginPolicy _originPolicy = new(host);

    /// <summary>
    /// Bounds the memory of request bodies: four large requests run at once, at most two of them for one user (the
    /// holder). A user whose uploads stall therefore delays only that user's large requests.
    /// </summary>
    private readonly FairQueue _largeRequestQueue = new(runningMax: 4, perHolderMax: 2);

    public async Task Serve(HttpContext context, AcceptedConnection connection)
    {
        // At its own limit, Kestrel would close the connection while the client still sends, which can lose the 413.
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        var client = (Client)(connection.State ??= new Client(connection));
        var (response, keepsAlive) = await Respond(context.Request, client).ConfigureAwait(false);
        connection.Slot.MarkUsed();

        var headers = context.Response.Headers;
        context.Response.StatusCode = response.Status;
        headers.ContentType = ContentTypeFor(context.Request);
        headers.ContentLength = response.Body.Length;
        if (response.Status == StatusCodes.Status401Unauthorized)
            headers.WWWAuthenticate = "Basic realm=\"Ottla\", charset=\"UTF-8\"";
        if (!keepsAlive || drain.IsDraining)
            headers.Connection = "close";
        if (response.Body.Length == 0)
            return;
        using (connection.LimitTransferTime())
            await context.Response.Body.WriteAsync(response.Body).ConfigureAwait(false);
    }

    private async Task<(RestResponse Response, bool KeepsAlive)> Respond(HttpRequest request, Client client)
    {
        drain.BeginRequest();
        try
        {
            if ((CheckOrigin(request) ?? await Authenticate(client, request).ConfigureAwait(false)) is { } refusal)
                return (refusal, KeepsAlive: false);
            return (await ServeOrQueueIfLarge(client, request).ConfigureAwait(false), KeepsAlive: true);
        }
        catch (BadHttpRequestException invalid)
        {
            return (RestResponse.Error(invalid.StatusCode, invalid.Message), KeepsAlive: false);
        }
        catch (IOException broken)
        {
            return (RestResponse.Error(400, broken.Message), KeepsAlive: false);
        }
        catch (OutOfMemoryException)
        {
            const string Message = "The node's heap has no room for this request at the moment. Retry it.";
            return (RestResponse.Error(503, Message), KeepsAlive: false);
        }
#pragma warning disable CA1031 // It is logged, and returns 500.
        catch (Exception bug) when (bug is not OperationCanceledException)
#pragma warning restore CA1031
        {
            LogFault(logs.CreateLogger("SchemaRegistry"), bug, $"{request.Method} {TargetOf(request)}");
            return (RestResponse.Error(500, "Internal error; see Ottla's log for the cause."), KeepsAlive: false);
        }
        finally
        {
            drain.EndRequest();
        }
    }

    /// <summary>Returns an error response if the Host or Origin header is not allowed, and otherwise null.</summary>
    private RestResponse? CheckOrigin(HttpRequest request)
    {
        string? origin = request.Headers.Origin;

        // Without a login, only this check keeps a web page that a local user visits from using the registry. With a
        // login, it applies only to requests that have an Origin header, which browsers send.
        if (security.RequiresLogin && origin is null)
            return null;

        var requestHost = (string?)request.Headers.Host ?? "localhost";
        var isMutating = request.Method is not ("GET" or "HEAD");
        var refusalReason = _originPolicy.Refuses(requestHost, isMutating, origin, fetchSite: null);
        return refusalReason is null ? null : RestResponse.Error(403, refusalReason);
    }

    /// <summary>Returns null if the client is logged in afterwards, and otherwise the error response.</summary>
    private async Task<RestResponse?> Authenticate(Client client, HttpRequest request)
    {
        string? authorization = request.Headers.Authorization;

        // Reuse the connection's last login until the credentials change, or it expires or is revoked.
        var needsLogin =
            client.Login is null
            || client.Authorization != authorization
            || client.Login.IsRevoked?.Invoke() == true
            || time.GetElapsedTime(client.LoggedInAt) >= client.Login.Lifetime;
        if (needsLogin)
        {
            (client.Authorization, client.LoggedInAt) = (authorization, time.GetTimestamp());
            client.Login = await security
                .LogIn(authorization, client.Certificate, client.Host, request.Headers.UserAgent)
                .ConfigureAwait(false);
        }

        return client.Login is not null
            ? null
            : RestResponse.Error(
                401,
                "Unauthorized. Send a Kafka user and password (Basic), an OAuth token (Bearer), or a client certificate."
            );
    }

    private Task<RestResponse> ServeOrQueueIfLarge(Client client, HttpRequest request)
    {
        if (!IsLarge(request))
            return ServeRequest(client, request);
        // Anonymous clients share one user name, so they are queued by their address instead.
        var queueKey = client.Login!.User == Principal.Anonymous.Name ? client.Host : client.Login.User;
        return _largeRequestQueue.Run(
            queueKey,
            () => ServeRequest(client, request),
            request.HttpContext.RequestAborted
        );
    }

    private async Task<RestResponse> ServeRequest(Client client, HttpRequest http)
    {
        var body = await ReadBody(http, client.Connection).ConfigureAwait(false);
        var request = new RestRequest(http.Method == "HEAD" ? "GET" : http.Method, TargetOf(http), body);
        // The audit log also gets the request with its context and alias resolved.
        var resolved = request;
        var access = new SubjectAccess(client.Login!.Access)
        {
            Creator = new(client.Login.User, ClientId: null),
            OnResolved = actual => resolved = actual,
        };
        // At its connection limit, the server closes a connection to accept a new one. Exempt this connection until its
        // response is ready.
        client.Connection.Slot.Protect();
        RestResponse? response = null;
        try
        {
            response = await service().Serve(request, access).ConfigureAwait(false);
            if (SchemaSubmission.Of(resolved, response) is { } submission)
                client.Login.OnSubmission?.Invoke(submission);
            return response;
        }
        finally
        {
            client.Login.Audit?.Record(request, resolved, response);
        }
    }

    /// <exception cref="IOException">The body is invalid or too large, or the connection was closed.</exception>
    private static async Task<ReadOnlyMemory<byte>> ReadBody(HttpRequest request, AcceptedConnection connection)
    {
        // Kestrel renames the length of a chunked request. A proxy may have framed such a request differently.
        if (IsChunked(request) && request.Headers.ContainsKey("X-Content-Length"))
            throw new BadHttpRequestException("A request cannot have both Content-Length and Transfer-Encoding.");
        ThrowIfTooLarge(request.ContentLength ?? 0);

        // It grows with the bytes that arrive, not with the length that the client announces.
        var body = new ArrayBufferWriter<byte>();
        using var timeout = connection.LimitTransferTime();
        while (await request.Body.ReadAsync(body.GetMemory()).ConfigureAwait(false) is > 0 and var count)
        {
            body.Advance(count);
            ThrowIfTooLarge(body.WrittenCount);
        }

        return body.WrittenMemory;
    }

    private static void ThrowIfTooLarge(long bodyBytes)
    {
        if (bodyBytes > BodyBytesMax)
            throw new BadHttpRequestException($"The body is larger than {BodyBytesMax} bytes.", 413);
    }

    /// <summary>The path and the query as they were sent. A subject's name can contain an encoded slash.</summary>
    private static string TargetOf(HttpRequest request) =>
        request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;

    private static bool IsChunked(HttpRequest request) => request.Headers.TransferEncoding.Count > 0;

    /// <summary>A chunked body always counts as large, because its length is unknown.</summary>
    private static bool IsLarge(HttpRequest request) => IsChunked(request) || request.ContentLength > SmallBodyBytes;

    private static string ContentTypeFor(HttpRequest request) =>
        request
            .Headers.Accept.ToString()
            .Split(',')
            .Select(type => type.Split(';')[0].Trim())
            .FirstOrDefault(
                type =>
                    type is RegistryClient.ContentType or "application/vnd.schemaregistry+json" or "application/json",
                RegistryClient.ContentType
            );

    [LoggerMessage(
        EventId = 2102,
        Level = LogLevel.Error,
        Message = "The schema registry failed to serve {Request}. Please report it"
    )]
    private static partial void LogFault(ILogger logger, Exception fault, string request);

    /// <summary>One connection and its last login.</summary>
    private sealed class Client(AcceptedConnection connection)
    {
        public AcceptedConnection Connection => connection;

        public X509Certificate2? Certificate => (connection.Stream as TlsStream)?.PeerCertificate;

        public string Host => connection.Stream.RemoteHost;

        public string? Authorization { get; set; }

        public RegistryLogin? Login { get; set; }

        public long LoggedInAt { get; set; }
    }
}
