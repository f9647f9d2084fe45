using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Metrics.Recording;
using Ottla.Configuration.Definitions;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Net;

/// <summary>
/// Parses one connection's requests, runs their handlers one at a time, and passes their responses to the
/// <see cref="ResponseSender"/>.
/// </summary>
/// <remarks>
/// An <see cref="Endpoint"/> is the parser and handler of one API. If a handler throws or its response cannot be
/// encoded, the client gets UNKNOWN_SERVER_ERROR, or is disconnected if the API has no field for that. Only a broken
/// invariant affects other connections.
/// </remarks>
internal sealed partial class RequestDispatcher(
    Endpoints endpoints,
    RequestContext context,
    ResponseSender responses,
    RemoteRecordCopies remoteCopies,
    TimeProvider time,
    ILogger log
)
{
    /// <summary>In place of a start timestamp: there is no request quota, so the handler is not timed.</summary>
    private const long NotTimed = 0;

    /// <summary>Ensures that either the handler or an interrupting thread responds, but never both.</summary>
    private readonly EarlyResponseGate _earlyResponseGate = new();
    private RequestHeader _currentHeader;

    /// <summary>Whether the exception is a bug that concerns only this request.</summary>
    public static bool IsInternalError(Exception fault) =>
        fault is not (InvariantException or MalformedMessageException or IOException or OperationCanceledException);

    /// <summary>
    /// Completes when the frame is no longer in use, and the sender has the response.
    /// </summary>
    public ValueTask Dispatch(ReadOnlyMemory<byte> frame)
    {
        var hasRequestQuota = context.Quotas?.HasQuota(QuotaKind.RequestTime) == true;
        var startTimestamp = hasRequestQuota ? time.GetTimestamp() : NotTimed;
        if (ParseIntoContext(frame) is not { } endpoint)
        {
            // The client's ApiVersions version is too new, so report the supported versions.
            responses.Add(_currentHeader, endpoints.VersionsForTooNewClient());
            return default;
        }

        return Handle(endpoint, startTimestamp);
    }

    /// <summary>
    /// Runs the handler and queues its response. The frame is not a parameter, so that this method does not keep it
    /// alive once the handler has released it.
    /// </summary>
    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder))]
    private async ValueTask Handle(Endpoint endpoint, long startTimestamp)
    {
        context.Timer?.Begin(context.ApiKey, context.Request);
        HandlerResult result;
        var busyTime = TimeSpan.Zero;
        var hasWaited = false;
        Task? earlyResponse;
        try
        {
            _earlyResponseGate.Allow(context.Request!);
            var handling = endpoint.Run(context);
            // Only the handler's synchronous part counts toward the request quota, not its waits.
            if (startTimestamp != NotTimed)
                busyTime = time.GetElapsedTime(startTimestamp);
            hasWaited = !handling.IsCompleted;
            if (hasWaited)
                responses.BeginHandlerWait(willRespond: context.Request is not ProduceRequest { Acks: 0 });
            result = await handling.ConfigureAwait(false);
        }
        catch (Exception fault) when (GetsErrorResponse(fault))
        {
            result = new HandlerResult(LogAndBuildErrorResponse(endpoint, fault));
        }
        finally
        {
            if (hasWaited)
                responses.EndHandlerWait();
            earlyResponse = _earlyResponseGate.ForbidAndGetStartedResponse();
            if (earlyResponse is not null)
                await earlyResponse.ConfigureAwait(false);
        }

        if (earlyResponse is not null)
            throw new IOException("The request got an early response");
        ApplyQuotas(result.Response, startTimestamp == NotTimed ? null : busyTime);
        await QueueResponse(endpoint, result).ConfigureAwait(false);
    }

    /// <summary>Puts the response behind all earlier ones.</summary>
    private async ValueTask QueueResponse(Endpoint endpoint, HandlerResult result)
    {
        if (result.Commit is not null)
        {
            Invariant.That(context.MayPipeline && result.Response is not null);
            context.Arenas.AddHolder(context.Arena);
            responses.AddPending(new PendingResponse(_currentHeader, result.Response, result.Commit, context));
            return;
        }

        var earlier = responses.WhenIdle();
        if (!earlier.IsCompleted)
        {
            // A Produce response does not refer to the frame, so the frame is freed before a wait for earlier commits.
            if (endpoint.Key == ApiKey.Produce)
                context.ReleaseFrame();
            var waiting = context.WaitInQueue(ConnectionQueue.Responses, earlier).AsTask();
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (RemoteRecordCopies.BytesOf(result.Response) is > 0 and var copiedBytes)
            await SendRemoteRecords(endpoint, result.Response!, copiedBytes).ConfigureAwait(false);
        else if (result.Response is not null)
            Encode(endpoint, result.Response);
        context.Timer?.End(context.ApiVersion, context.FrameBytes, context.ThrottleMs);

        // A failure to send is thrown only now that the sender owns the files of this response.
        await earlier.ConfigureAwait(false);
    }

    /// <summary>Responds in place of a handler that is stuck, after the earlier responses. Any thread.</summary>
    /// <remarks>
    /// The handler keeps the frame until it ends, because the kernel may still be reading it. The socket is closed, so
    /// the client sends its later requests again, and they cannot overtake this one.
    /// </remarks>
    public void Interrupt(IMessage request, ErrorCode error, Action close) =>
        _earlyResponseGate.Begin(request, async () =>
        {
            context.IsInterrupted = true;
            try
            {
                if (endpoints.Find(_currentHeader.ApiKey)!.Refuse(context, error) is { } refusal)
                    responses.AddEarly(_currentHeader, refusal);
                await responses.Flush().ConfigureAwait(false);
            }
            finally
            {
                close();
            }
        });

    public void LogInternalError(Exception fault)
    {
        var client = Quote.Of(context.ClientId);
        if (fault is OutOfMemoryException)
            LogHeapFull(log, client, context.ClientHost, FaultText.Of(fault));
        else
            LogFault(log, context.ApiKey, context.ApiVersion, client, context.ClientHost, FaultText.Of(fault));
    }

    /// <summary>
    /// A full heap closes the connection instead, because clients retry after that, but not after UNKNOWN_SERVER_ERROR.
    /// </summary>
    private static bool GetsErrorResponse(Exception fault) =>
        IsInternalError(fault) && fault is not OutOfMemoryException;

    /// <summary>
    /// Parses the request into <see cref="_currentHeader"/> and the context, and returns its endpoint. Returns null for
    /// an ApiVersions request that is too new.
    /// </summary>
    private Endpoint? ParseIntoContext(ReadOnlyMemory<byte> frame)
    {
        var reader = new MessageReader(frame);

        // Drop the unknown tags, because they point into the frame, and the header is kept after the frame is released.
        _currentHeader = RequestHeader.ReadNext(ref reader, context.ClientId) with { UnknownTags = null };
        var (key, version) = (_currentHeader.ApiKey, _currentHeader.ApiVersion);
        var endpoint = endpoints.Find(key)
            ?? throw new MalformedMessageException(
                $"API key {(short)key}, which is not served on listener {context.ListenerName}"
            );
        if (!endpoint.Versions.Contains(version))
        {
            if (key != ApiKey.ApiVersions)
                throw new MalformedMessageException($"{key} version {version}; served: {endpoint.Versions}");

            // Every client can read version 0 (KIP-511).
            _currentHeader = _currentHeader with { ApiVersion = 0 };
            return null;
        }

        context.ApiKey = key;
        context.ApiVersion = version;
        context.ClientId = _currentHeader.ClientId;
        context.Arena = context.Arenas.Rent(endpoints.ArenasOf(endpoint));
        reader.Arena = context.Arena;
        endpoint.Read(ref reader, context);
        return endpoint;
    }

    /// <summary>
    /// Charges the request quota, and puts the throttle time into the response. A request without a response is
    /// throttled too. The response to a forwarded request may already hold the controller's throttle time for the
    /// mutation quota.
    /// </summary>
    private void ApplyQuotas(IMessage? response, TimeSpan? busyTime)
    {
        if (busyTime is { } used && !context.IsInterBroker)
            context.Throttle(
                QuotaKind.RequestTime,
                context.Quotas!.RecordRequestTime(context.Principal.Name, context.ClientId, used)
            );
        if (response is not IThrottledResponse throttled)
            return;
        context.Throttle(QuotaKind.Mutations, throttled.ThrottleTimeMs);
        if (context.ThrottleMs > 0)
            throttled.ThrottleTimeMs = context.ThrottleMs;
    }

    private async ValueTask SendRemoteRecords(Endpoint endpoint, IMessage response, long copiedBytes)
    {
        using var loan = await remoteCopies.Borrow(copiedBytes).ConfigureAwait(false);
        var turn = await remoteCopies.TakeTurn(copiedBytes).ConfigureAwait(false);
        try
        {
            Encode(endpoint, response);
        }
        finally
        {
            turn.Release();
        }

        await responses.Flush().ConfigureAwait(false);
    }

    private void Encode(Endpoint endpoint, IMessage response)
    {
        try
        {
            var error = responses.Add(_currentHeader, response);
            if (error != ErrorCode.None && !context.IsInterBroker)
                context.RecordErrors(_currentHeader.ApiKey, context.Request!, response, error);
        }
        catch (Exception fault) when (GetsErrorResponse(fault))
        {
            EncodeError(LogAndBuildErrorResponse(endpoint, fault));
        }
    }

    private void EncodeError(IMessage error)
    {
        try
        {
            responses.Add(_currentHeader, error);
        }
        catch (InvalidOperationException tooLong)
        {
            // The error response repeats the request's names, which can be too long to encode.
            throw new IOException("Cannot encode the response", tooLong);
        }
    }

    private IMessage LogAndBuildErrorResponse(Endpoint endpoint, Exception fault)
    {
        var error = endpoint.Refuse(context, ErrorCode.UnknownServerError);
        LogInternalError(fault);
        return error ?? throw new IOException("The response has no field for this error", fault);
    }

    [LoggerMessage(
        EventId = 1121,
        Level = LogLevel.Warning,
        Message = "Closing the connection of client {Client} at {Host}, because the heap has no room for its request at the "
            + "moment. The client retries. If this continues, give the node more memory: {Fault}"
    )]
    private static partial void LogHeapFull(ILogger logger, string? client, string host, string fault);

    [LoggerMessage(
        EventId = 1101,
        Level = LogLevel.Error,
        Message = "Internal error in {ApiKey} v{Version} from client {Client} at {Host}; other clients are not affected. Please report it: {Fault}"
    )]
    private static partial void LogFault(
        ILogger logger,
        ApiKey apiKey,
        short version,
        string? client,
        string host,
        string fault
    );
}
