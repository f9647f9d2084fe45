using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Metrics.Recording;
using Ottla.Configuration.Definitions;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Net;

/// <summary>
/// Parses one connection's requests, runs their handlers one at a time, and queues their responses in order. A finished
/// response goes to the response buffer. The response of a Produce request that still waits for replication goes to the
/// pipeline, which sends it later.
/// </summary>
/// <remarks>
/// <para>
/// An <see cref="Endpoint"/> is the parser and handler of one API. If a handler throws or its response cannot be
/// encoded, the client gets UNKNOWN_SERVER_ERROR, or is disconnected if the API has no field for that. Only a broken
/// invariant affects other connections.
/// </para>
/// <para>The response buffer has no lock. These four writers take turns:</para>
/// <list type="bullet">
/// <item>The pipeline, while it has responses to send. All other writers then wait for it or do nothing.</item>
/// <item>
/// This class. It flushes the earlier responses when a handler begins to wait (<see cref="PrepareToWait"/>), and adds
/// the response after the handler has ended (<see cref="ReclaimResponseBuffer"/>).
/// </item>
/// <item>
/// A probe, while the handler waits. It sends the first byte of the response in advance, to find out whether a peer
/// that has closed its sending side still reads. That byte is known, because it is the top byte of the length.
/// </item>
/// <item>
/// An early response, at any time during the handler except for that flush. It is the error that
/// <see cref="Interrupt"/> sends from another thread if the handler is stuck, for example on a hung disk. It cancels
/// the probe, and ends the connection.
/// </item>
/// </list>
/// </remarks>
internal sealed partial class RequestDispatcher(
    Endpoints endpoints,
    RequestContext context,
    ResponseBuffer responses,
    ResponsePipeline pipeline,
    TimeProvider time,
    ILogger log
)
{
    /// <summary>In place of a start timestamp: there is no request quota, so the handler is not timed.</summary>
    private const long NotTimed = 0;

    /// <summary>Ensures that either the handler or an interrupting thread responds, but never both.</summary>
    private readonly EarlyResponseGate _earlyResponseGate = new();
    private RequestHeader _currentHeader;

    /// <summary>
    /// The callback that sends a probe if the peer closes its side while the handler waits. Disposing of the
    /// registration waits for a callback that is already running.
    /// </summary>
    private CancellationTokenRegistration _probeRegistration;

    /// <summary>
    /// The early response that another thread has begun in <see cref="Interrupt"/>, or null. It ends the connection.
    /// </summary>
    private Task? _startedEarlyResponse;

    /// <summary>
    /// The failure of a flush during the handler's wait. It is thrown only after the handler has stopped using the
    /// frame, and ends the connection.
    /// </summary>
    private ExceptionDispatchInfo? _sendFailure;

    /// <summary>Whether the exception is a bug that concerns only this request.</summary>
    public static bool IsInternalError(Exception fault) =>
        fault is not (InvariantException or MalformedMessageException or IOException or OperationCanceledException);

    /// <summary>
    /// Completes when the frame is no longer in use, and the response is in the buffer or the pipeline.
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
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask Handle(Endpoint endpoint, long startTimestamp)
    {
        context.Timer?.Begin(context.ApiKey, context.Request);
        HandlerResult result;
        var busyTime = TimeSpan.Zero;
        try
        {
            _earlyResponseGate.Allow(context.Request!);
            var handling = endpoint.Run(context);
            // Only the handler's synchronous part counts toward the request quota, not its waits.
            if (startTimestamp != NotTimed)
                busyTime = time.GetElapsedTime(startTimestamp);
            if (!handling.IsCompleted)
                await PrepareToWait().ConfigureAwait(false);
            result = await handling.ConfigureAwait(false);
        }
        catch (Exception fault) when (IsInternalError(fault))
        {
            result = new HandlerResult(LogAndBuildErrorResponse(endpoint, fault));
        }
        finally
        {
            await ReclaimResponseBuffer().ConfigureAwait(false);
        }

        if (_startedEarlyResponse is not null)
            throw new IOException("The request got an early response");
        ApplyQuotas(result.Response, startTimestamp == NotTimed ? null : busyTime);
        await QueueResponse(endpoint, result).ConfigureAwait(false);
    }

    /// <summary>
    /// Called when the handler has to wait. Sends the responses of previous requests, so that they do not wait too, and
    /// watches for the peer closing its side.
    /// </summary>
    private async ValueTask PrepareToWait()
    {
        // No early response may write to the buffer during the flush. If one has already begun, it owns the buffer.
        _startedEarlyResponse = _earlyResponseGate.ForbidAndGetStartedResponse();
        if (_startedEarlyResponse is not null)
            return;

        // A busy pipeline owns the buffer, and flushes it itself.
        if (pipeline.IsIdle)
            _sendFailure = await FlushEarlierResponses().ConfigureAwait(false);
        if (_sendFailure is null)
            ProbeWhenPeerCloses();
        _earlyResponseGate.Allow(context.Request!);
    }

    /// <summary>Completes when neither a probe nor an early response can write to the response buffer.</summary>
    private Task ReclaimResponseBuffer()
    {
        _probeRegistration.Dispose();
        _startedEarlyResponse ??= _earlyResponseGate.ForbidAndGetStartedResponse();
        return _startedEarlyResponse ?? Task.CompletedTask;
    }

    /// <summary>
    /// Puts the response behind all earlier ones: into the pipeline if it awaits a commit, or else into the buffer.
    /// </summary>
    private async ValueTask QueueResponse(Endpoint endpoint, HandlerResult result)
    {
        if (result.Commit is not null)
        {
            Invariant.That(context.MayPipeline && result.Response is not null);
            _sendFailure?.Throw();
            context.Arenas.AddHolder(context.Arena);
            pipeline.Add(new PendingResponse(_currentHeader, result.Response, result.Commit, context));
            return;
        }

        if (!pipeline.IsIdle)
        {
            // This is a Produce request with nothing to commit, behind others that still await their commit. Its
            // response does not refer to the frame, so the frame is freed before the wait.
            context.ReleaseFrame();
            await context.WaitInQueue(ConnectionQueue.Responses, pipeline.Drained).ConfigureAwait(false);
        }

        if (result.Response is not null)
            Encode(endpoint, result.Response);
        context.Timer?.End(context.ApiVersion, context.FrameBytes, context.ThrottleMs);
        _sendFailure?.Throw();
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
            _probeRegistration.Dispose();
            try
            {
                await pipeline.Drained.ConfigureAwait(false);
                if (endpoints.Find(_currentHeader.ApiKey)!.Refuse(context, error) is { } refusal)
                    responses.Add(_currentHeader, refusal);
                await responses.Flush().ConfigureAwait(false);
            }
            finally
            {
                close();
            }
        });

    public void LogInternalError(Exception fault) =>
        LogFault(
            log,
            context.ApiKey,
            context.ApiVersion,
            Quote.Of(context.ClientId),
            context.ClientHost,
            FaultText.Of(fault)
        );

    private void ProbeWhenPeerCloses()
    {
        // A probe needs a response to follow, and acks=0 has none.
        if (context.Stream is not { } stream || context.Request is ProduceRequest { Acks: 0 })
            return;
        _probeRegistration = stream.PeerClosed.UnsafeRegister(
            static dispatcher => ((RequestDispatcher)dispatcher!).ProbeHalfClosedPeer(),
            this
        );
    }

    /// <summary>
    /// Sends a probe, unless the pipeline is busy. The pipeline then owns the buffer, and sends its own probe.
    /// </summary>
    private void ProbeHalfClosedPeer()
    {
        if (pipeline.IsIdle)
            responses.ProbeHalfClosedPeer();
    }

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

    private void Encode(Endpoint endpoint, IMessage response)
    {
        try
        {
            var error = responses.Add(_currentHeader, response);
            if (error != ErrorCode.None && !context.IsInterBroker)
                context.RecordErrors(_currentHeader.ApiKey, context.Request!, response, error);
        }
        catch (Exception fault) when (IsInternalError(fault))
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

    /// <summary>Returns a failure instead of throwing it, because the handler still uses the frame.</summary>
    private async ValueTask<ExceptionDispatchInfo?> FlushEarlierResponses()
    {
        try
        {
            await responses.Flush().ConfigureAwait(false);
            return null;
        }
#pragma warning disable CA1031 // The caller throws it.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            return ExceptionDispatchInfo.Capture(fault);
        }
    }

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
