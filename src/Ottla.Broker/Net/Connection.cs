using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Security;
using Ottla.Configuration.Definitions;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>One client's connection: frames in, handlers, answers out, in order.</summary>
/// <remarks>
/// One request at a time, as Kafka does it: the order of a producer's batches is the order of its requests. Requests that have come
/// together are answered together.
/// It runs on the thread that polls its socket; a handler that has to wait gives that thread back.
/// A request borrows its frame (<see cref="FrameReader"/> owns it) until its handler has ended. So whatever breaks meanwhile (the peer is gone, the
/// node stops, an answer can't be sent), the connection lives until then; its socket need not.
/// Failure: malformed bytes end the connection with one line in the log. A handler that throws, or whose answer can't be encoded, is answered with
/// UNKNOWN_SERVER_ERROR in its API's form, and nobody else notices; where there is no such form the connection is closed. Only a broken invariant
/// goes further.
/// </remarks>
internal sealed partial class Connection(
    IByteStream stream, Endpoints endpoints, RequestContext context, ConnectionLimits limits, TimeProvider time, BadInput badInput, ILogger log)
{
    private readonly EarlyResponse _early = new();
    private AnswerQueue? _answers;
    private RequestHeader _header;
    private volatile State _state;
    private long _movedSeen = -1;
    private long _idleSince;
    private long _requests;
    private long _bytesIn;
    private long _responses;
    private long _bytesOut;

    private enum State
    {
        Reading,
        AtWork,
        Sending,
        Muted,
    }

    public string ClientHost => context.ClientHost;

    /// <summary>Null on a PLAINTEXT listener.</summary>
    public ListenerSecurity? Security { get; init; }

    /// <summary>Null on a PLAINTEXT listener.</summary>
    public ConnectionSlot? Slot { get; init; }

    /// <inheritdoc cref="RequestContext.Software"/>
    public (string Name, string Version) Software => context.Software;

    /// <summary>So far. Any thread.</summary>
    public WireTraffic Traffic => new(Volatile.Read(ref _requests), Volatile.Read(ref _bytesIn), Volatile.Read(ref _responses), Volatile.Read(ref _bytesOut));

    /// <summary>The quota for which nothing is read of the client now; null where he is not held back.</summary>
    public QuotaKind? MutedBy => _state == State.Muted ? context.ThrottledBy : null;

    /// <summary>The API of the request at work; null where there is none.</summary>
    public ApiKey? AtWork => _state == State.AtWork ? context.ApiKey : null;

    /// <inheritdoc cref="RequestContext.Request"/>
    public IMessage? Request => context.Request;

    /// <summary>How long no byte has gone either way, as far as one look after the other tells; zero while a request is at work or its client is held
    /// back. For one caller.</summary>
    public TimeSpan IdleFor()
    {
        var moved = stream.Moved;
        if (_state is State.Reading or State.Sending && moved == _movedSeen) return time.GetElapsedTime(_idleSince);
        _movedSeen = moved;
        _idleSince = time.GetTimestamp();
        return TimeSpan.Zero;
    }

    public void Close() => stream.Close();

    /// <summary>Responds with an error in place of a handler that is stuck, if this request is still in progress. Any thread.</summary>
    /// <remarks>
    /// The handler keeps the frame until it ends, because the kernel may still be reading it. The socket is closed, so the client sends its
    /// later requests again, and they cannot overtake this one.
    /// </remarks>
    public void Interrupt(IMessage request, ErrorCode error) => _early.Begin(request, async () =>
    {
        context.IsInterrupted = true;
        try
        {
            if (endpoints.Find(_header.ApiKey)!.Refuse(context, error) is { } refusal) Add(_answers!, _header, refusal);
            await _answers!.Flush().ConfigureAwait(false);
        }
        finally
        {
            Close();
        }
    });

    /// <summary>The node stops, as <see cref="RequestContext.Stopping"/> says already: what is at work is answered, then the connection ends.</summary>
    public void Finish()
    {
        if (_state == State.Reading) Close();
    }

    public async Task Serve()
    {
        using var frames = new FrameReader(stream, limits.Memory, limits.FrameBytesMax) { LoginMemory = Security?.LoginMemory };
        using var answers = new AnswerQueue(stream, limits.Memory, context.Clock is { } clock ? clock.Failed : null);
        using var login = Security is null ? null : new Authentication(Security, stream, context, endpoints) { Slot = Slot };
        context.Frames = frames;
        _answers = answers;
        try
        {
            if (login is not null && !await login.Begin().ConfigureAwait(false)) return;
            frames.LoginBytesMax = login?.LoginBytesMax;
            while (true)
            {
                if (!frames.HasNext || answers.IsFull)
                {
                    _state = State.Sending;
                    await Send(answers).ConfigureAwait(false);
                    _state = State.Reading;
                    if (context.Stopping.IsCancellationRequested) break;
                }

                if (frames.IsDrained && !frames.Took(await frames.Receive().ConfigureAwait(false))) break;
                if (await frames.Next().ConfigureAwait(false) is not { } frame) break;
                _state = State.AtWork;
                if (login is null || login.Admits(frame.Span))
                {
                    await Answer(frame, answers).ConfigureAwait(false);
                }
                else if (await login.Step(frame, answers).ConfigureAwait(false))
                {
                    frames.LoginBytesMax = login.LoginBytesMax;
                    context.Begin(frame.Length);
                }
                else
                {
                    _state = State.Sending;
                    await answers.Flush().ConfigureAwait(false);
                    break;
                }

                frames.Release();
                context.Request = null;
                if (context.ThrottleMs > 0) await Mute(answers).ConfigureAwait(false);
            }
        }
        catch (MalformedMessageException malformed)
        {
            badInput.Report(context, malformed.Message);
            await TryFlush(answers).ConfigureAwait(false);
        }
        catch (Exception gone) when (gone is IOException or OperationCanceledException)
        {
            // the peer is gone, the node stops, or a file could not be read, which its partition was told: nobody is left to tell
        }
        catch (Exception fault) when (IsOurs(fault))
        {
            Log(fault);
        }
        finally
        {
            stream.Dispose();
            context.Dispose();
        }
    }

    /// <summary>The client is over one of his quotas, as the answer tells him: it goes out now, and nothing of his is read for so long
    /// (KIP-219). He holds no memory meanwhile but his connection's.</summary>
    private async ValueTask Mute(AnswerQueue answers)
    {
        _state = State.Sending;
        await answers.Flush().ConfigureAwait(false);
        _state = State.Muted;
        await Task.Delay(TimeSpan.FromMilliseconds(context.ThrottleMs), time, context.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _state = State.Reading;
    }

    private ValueTask Send(AnswerQueue answers)
    {
        var sending = answers.Flush();
        return sending.IsCompleted || context.Clock is not { } clock ? sending : clock.Sending(sending);
    }

    /// <summary>What came whole before the bytes that were no request has been served and is answered.</summary>
    private static async ValueTask TryFlush(AnswerQueue answers)
    {
        try
        {
            await answers.Flush().ConfigureAwait(false);
        }
        catch (IOException)
        {
            // the peer is gone: nobody is left to tell
        }
    }

    private async ValueTask Answer(ReadOnlyMemory<byte> frame, AnswerQueue answers)
    {
        context.Begin(frame.Length);
        _requests++;
        _bytesIn += sizeof(int) + frame.Length;
        var begun = context.Quotas?.Has(QuotaKind.RequestTime) == true ? time.GetTimestamp() : 0;
        var endpoint = Read(frame, out var header);
        if (endpoint is null)
        {
            Add(answers, header, endpoints.VersionsForTooNewClient());
            return;
        }

        context.Clock?.Begin(context.ApiKey, context.Request);
        IMessage? response;
        ExceptionDispatchInfo? broken = null;
        var worked = TimeSpan.Zero;
        Task? early = null;
        _header = header;
        try
        {
            _early.Allow(context.Request!);
            var pending = endpoint.Run(context);
            if (begun != 0) worked = time.GetElapsedTime(begun);
            if (!pending.IsCompleted && (early = _early.Forbid()) is null)
            {
                broken = await FlushBeside(answers).ConfigureAwait(false);
                _early.Allow(context.Request!);
            }

            // also where nobody is left to be answered: the request borrows the frame until its handler has ended
            response = await pending.ConfigureAwait(false);
        }
        catch (Exception fault) when (IsOurs(fault))
        {
            response = Refused(endpoint, fault);
        }
        finally
        {
            early ??= _early.Forbid();
            if (early is not null) await early.ConfigureAwait(false);
        }

        if (early is not null) throw new IOException("The request got an early response");

        // also who wants no answer (acks=0) is held back
        if (begun != 0 && !context.IsOfNode) context.Throttle(QuotaKind.RequestTime, context.Quotas!.Worked(context.Principal.Name, context.ClientId, worked));
        if (response is not null)
        {
            TellThrottle(response);
            Add(answers, header, endpoint, response);
        }

        context.Clock?.End(context.ApiVersion, frame.Length, context.ThrottleMs);
        broken?.Throw();
    }

    /// <summary>Also the controller may have said that the client has to wait.</summary>
    private void TellThrottle(IMessage response)
    {
        if (response is not IThrottledResponse throttled) return;
        context.Throttle(QuotaKind.Mutations, throttled.ThrottleTimeMs);
        if (context.ThrottleMs > 0) throttled.ThrottleTimeMs = context.ThrottleMs;
    }

    /// <summary>Who serves the request, which is read; null for an ApiVersions that is too new.</summary>
    private Endpoint? Read(ReadOnlyMemory<byte> frame, out RequestHeader header)
    {
        var reader = new MessageReader(frame);
        header = RequestHeader.Read(ref reader);
        var endpoint = endpoints.Find(header.ApiKey);
        if (endpoint is null) throw new MalformedMessageException($"API key {(short)header.ApiKey}, which is not served on listener {context.ListenerName}");
        if (!endpoint.Versions.Contains(header.ApiVersion))
        {
            if (header.ApiKey != ApiKey.ApiVersions)
                throw new MalformedMessageException($"{header.ApiKey} version {header.ApiVersion}; served: {endpoint.Versions}");
            // KIP-511: a client that is too new is answered in the form of version 0, which tells it what there is
            header = header with { ApiVersion = 0 };
            return null;
        }

        context.ApiKey = header.ApiKey;
        context.ApiVersion = header.ApiVersion;
        context.ClientId = header.ClientId;
        endpoint.Read(ref reader, context);
        return endpoint;
    }

    private void Add(AnswerQueue answers, in RequestHeader header, IMessage response)
    {
        _bytesOut += answers.Add(header.CorrelationId, HeaderVersions.OfResponse(header.ApiKey, header.ApiVersion) > 0, header.ApiVersion, response);
        _responses++;
    }

    private void Add(AnswerQueue answers, in RequestHeader header, Endpoint endpoint, IMessage response)
    {
        try
        {
            Add(answers, header, response);
        }
        catch (Exception fault) when (IsOurs(fault))
        {
            if (Refused(endpoint, fault) is not { } refusal) return;
            try
            {
                Add(answers, header, refusal);
            }
            catch (InvalidOperationException unsayable)
            {
                // it names what the request names, and that is too long to be sent back
                throw new IOException("Cannot encode the response", unsayable);
            }
        }
    }

    /// <summary>A bug, of which the request's client hears and nobody else, unless it says that the node's state is no more what it must be.</summary>
    private static bool IsOurs(Exception fault) => fault is not (InvariantException or MalformedMessageException or IOException or OperationCanceledException);

    private IMessage? Refused(Endpoint endpoint, Exception fault)
    {
        var refusal = endpoint.Refuse(context, ErrorCode.UnknownServerError);
        Log(fault);
        return refusal ?? throw new IOException("The response has no field for this error", fault);
    }

    private void Log(Exception fault) =>
        LogFault(log, context.ApiKey, context.ApiVersion, Quote.Of(context.ClientId), context.ClientHost, FaultText.Of(fault));

    /// <summary>Sends what is ready while a request is at work; what fails is thrown when that has ended.</summary>
    private static async ValueTask<ExceptionDispatchInfo?> FlushBeside(AnswerQueue answers)
    {
        try
        {
            await answers.Flush().ConfigureAwait(false);
            return null;
        }
#pragma warning disable CA1031 // thrown by the caller
        catch (Exception fault)
#pragma warning restore CA1031
        {
            return ExceptionDispatchInfo.Capture(fault);
        }
    }

    [LoggerMessage(EventId = 1101, Level = LogLevel.Error, Message =
        "Internal error in {ApiKey} v{Version} from client {Client} at {Host}; other clients are not affected. Please report it: {Fault}")]
    private static partial void LogFault(ILogger logger, ApiKey apiKey, short version, string? client, string host, string fault);
}
