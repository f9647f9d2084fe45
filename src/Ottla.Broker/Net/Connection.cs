using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Security;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>Reads one client's requests, and sends their responses in the same order.</summary>
/// <remarks>
/// <para>
/// One handler runs at a time, on the thread that polls the socket. A Produce request has a second stage: once its
/// batches are in their logs, it can wait for their commit in the <see cref="ResponseSender"/> while the next Produce
/// request is appended. Any other API, a reauthentication and a quota's mute wait until the sender is idle.
/// </para>
/// <para>
/// A handler borrows its frame (the buffer with the request's bytes), so this object lives until the handler has ended,
/// even if the socket is closed.
/// </para>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Serve disposes of what the connection owns.")]
internal sealed class Connection
{
    private readonly IByteStream _stream;

    /// <summary>The listener's request handlers, by API key.</summary>
    private readonly Endpoints _endpoints;
    private readonly RequestContext _context;
    private readonly ConnectionLimits _limits;
    private readonly TimeProvider _time;
    private readonly MalformedRequestLog _malformedRequests;
    private readonly ResponseSender _responses;
    private readonly RequestDispatcher _dispatcher;
    private volatile State _state;
    private volatile Authentication? _login;

    /// <summary>The bytes that the stream had transferred at the last idle check, or -1 before the first.</summary>
    private long _bytesAtLastCheck = -1;
    private long _idleSince;
    private long _requestCount;
    private long _receivedBytes;

    public Connection(
        IByteStream stream,
        Endpoints endpoints,
        RequestContext context,
        ConnectionLimits limits,
        TimeProvider time,
        MalformedRequestLog malformedRequests,
        ILogger log
    )
    {
        _stream = stream;
        _endpoints = endpoints;
        _context = context;
        _limits = limits;
        _time = time;
        _malformedRequests = malformedRequests;
        var buffer = new ResponseBuffer(
            stream,
            limits.Memory,
            context.Timer is { } requestTimer ? requestTimer.RecordError : null
        )
        {
            ServesNode = () => ServesOnlyNodes || context.IsInterBroker,
        };
        _responses = new ResponseSender(buffer, stream, CloseIfStoppingAndIdle);
        _dispatcher = new RequestDispatcher(
            endpoints,
            context,
            _responses,
            limits.Memory.RemoteRecordCopies,
            time,
            log
        );
        context.MayPipeline = stream is not IUnpipelinedStream;
    }

    private enum State
    {
        Reading,
        Handling,
        Sending,
        Muted,
    }

    public string ClientHost => _context.ClientHost;

    public string User => _context.Principal.Name;

    /// <inheritdoc cref="Authentication.IsRevoked"/>
    public bool HasRevokedLogin => _login?.IsRevoked == true;

    /// <summary>Null on a PLAINTEXT listener.</summary>
    public ListenerSecurity? Security { get; init; }

    /// <summary>
    /// This connection's place in the limits on pending logins and on connections per user. Null on a PLAINTEXT
    /// listener.
    /// </summary>
    public ConnectionSlot? Slot { get; init; }

    /// <summary>Whether the listener is a controller's.</summary>
    public bool ServesOnlyNodes { get; init; }

    /// <summary>Null unless the connection was admitted although the memory for connections is used up.</summary>
    public ConnectionReserve.Place? ReservedPlace { get; init; }

    /// <inheritdoc cref="RequestContext.Software"/>
    public (string Name, string Version) Software => _context.Software;

    /// <summary>The totals so far. Any thread.</summary>
    public WireTraffic Traffic => new(_requestCount, _receivedBytes, _responses.Total.Count, _responses.Total.Bytes);

    /// <summary>The quota for which the connection is muted; null if it is not.</summary>
    public QuotaKind? MutedBy => _state == State.Muted ? _context.ThrottledBy : null;

    /// <summary>
    /// The API of the request that the broker is working on or committing. Null if the connection is only waiting for
    /// the client to send or read.
    /// </summary>
    public ApiKey? ActiveApi
    {
        get
        {
            var awaitsCommit = _responses.Pending is [{ Ready.IsCompleted: false }, ..];
            if (awaitsCommit)
                return ApiKey.Produce;
            return _state == State.Handling && _responses.IsIdle ? _context.ApiKey : null;
        }
    }

    /// <summary>Returns the requests that have no response yet. The caller may keep them. Any thread.</summary>
    public IMessage[] RetainActiveRequests() =>
        _context.Arenas.Retain(() =>
        {
            var current = _context.Request;
            var pipelined = Array.ConvertAll(_responses.Pending, response => response.Request);
            return current is null ? pipelined : [current, .. pipelined];
        });

    /// <summary>
    /// Returns how long the connection has had no traffic and no request in progress. It compares the byte count with
    /// that of the previous call, so only one periodic check may call it.
    /// </summary>
    public TimeSpan SampleIdleTime()
    {
        var transferredBytes = _stream.Moved;
        if (ActiveApi is null && MutedBy is null && transferredBytes == _bytesAtLastCheck)
            return _time.GetElapsedTime(_idleSince);
        _bytesAtLastCheck = transferredBytes;
        _idleSince = _time.GetTimestamp();
        return TimeSpan.Zero;
    }

    public void Close() => _stream.Close();

    /// <summary>
    /// Fails a stuck request (for example, on a hung disk) with the given error, unless it has completed meanwhile. Any
    /// thread.
    /// </summary>
    public void Interrupt(IMessage request, ErrorCode error)
    {
        // The request is either still in its handler or already pipelined, so try both.
        _dispatcher.Interrupt(request, error, Close);
        Array.Find(_responses.Pending, response => response.Request == request)?.Commit.Fail(error);
    }

    /// <summary>
    /// Closes the connection during shutdown if it is idle. A connection with requests in progress ends by itself after
    /// them.
    /// </summary>
    public void CloseIfNoRequestInProgress()
    {
        if (_state == State.Reading && _responses.IsIdle)
            Close();
    }

    /// <summary>Serves the connection until it ends, and then disposes of its stream and buffers.</summary>
    public async Task Serve()
    {
        using var frames = new FrameReader(_stream, _limits.Memory, _limits.FrameBytesMax)
        {
            LoginMemory = Security?.LoginMemory,
        };
        using var login = Security is null
            ? null
            : new Authentication(Security, _stream, _context, _endpoints) { Slot = Slot };
        _login = login;
        _context.FrameReader = frames;
        try
        {
            var hasLoggedError = await AwaitAndHandleErrors(ReadAndRespond(frames, login)).ConfigureAwait(false);
            if (!_responses.IsIdle)
                await _responses.Abort().ConfigureAwait(false);
            _responses.Dispose();

            // A failure of the sender closes the stream, so the reader may have ended without seeing its cause.
            if (!hasLoggedError)
                await AwaitAndHandleErrors(_responses.WhenIdle()).ConfigureAwait(false);
        }
        finally
        {
            _stream.Dispose();
            _context.Dispose();
        }
    }

    /// <summary>Returns true if it has logged an internal error.</summary>
    private async Task<bool> AwaitAndHandleErrors(Task serving)
    {
        try
        {
            await serving.ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is IOException or OperationCanceledException)
        {
            // The client has gone, the node is stopping, or a file could not be read, which its partition has reported.
        }
        catch (Exception fault) when (RequestDispatcher.IsInternalError(fault))
        {
            _dispatcher.LogInternalError(fault);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Serves requests until the connection ends. If one is malformed, the earlier ones still get their responses.
    /// </summary>
    private async Task ReadAndRespond(FrameReader frames, Authentication? login)
    {
        try
        {
            var mayRead = login is null || await login.Begin().ConfigureAwait(false);
            if (mayRead)
                await ReadRequests(frames, login).ConfigureAwait(false);
        }
        catch (MalformedMessageException malformed)
        {
            _malformedRequests.Report(_context, malformed.Message);
            // A refused Produce with acks=0 ends here too, and has recorded its real error.
            if (_context.Request is not ProduceRequest)
                _context.RecordIncident(
                    new IncidentCause(IncidentKind.InvalidRequest, _context.ListenerName),
                    malformed.Message
                );
        }

        frames.Release();
        await DrainPipelineAndFlush().ConfigureAwait(false);
        _state = State.Reading;
    }

    private async Task ReadRequests(FrameReader frames, Authentication? login)
    {
        // Frames have a lower size limit during a login. It is null once the client has authenticated.
        frames.LoginBytesMax = login?.LoginBytesMax;
        while (true)
        {
            // Requests that arrived together get their responses in one write.
            var canDeferFlush = frames.HasBufferedFrame && _responses.CanDeferFlush;
            if (!canDeferFlush)
            {
                // A sender that is not idle flushes by itself, and the reader must not wait for its commits.
                if (_responses.IsIdle)
                    await Flush().ConfigureAwait(false);

                // A stop cancels the token and then reads the state. With a full fence here, one side sees the other.
                Interlocked.Exchange(ref _state, State.Reading);
                if (_context.Stopping.IsCancellationRequested)
                    return;
            }

            // If no bytes are buffered, receive them here. ReadNextFrame can then usually complete synchronously,
            // without an allocation.
            if (frames.HasNoBufferedBytes)
            {
                var received = await frames.Receive().ConfigureAwait(false);
                var isEndOfStream = !frames.TryAdvance(received);
                if (isEndOfStream)
                    return;
            }

            if (!_responses.IsIdle)
                await WaitForPipeline(frames).ConfigureAwait(false);
            if (!await frames.ReadNextFrame().ConfigureAwait(false))
                return;
            _state = State.Handling;
            _context.BeginRequest(frames.Frame.Length);
            if (login is null || login.AdmitToHandler(frames.Frame.Span))
            {
                if (ReservedPlace?.Admits(frames.Frame) == false)
                    return;
                _requestCount++;
                _receivedBytes += sizeof(int) + frames.Frame.Length;
                await _dispatcher.Dispatch(frames.Frame).ConfigureAwait(false);
            }
            else
            {
                await _responses.WhenIdle().ConfigureAwait(false);
                if (!await login.HandleLoginFrame(frames.Frame, _responses).ConfigureAwait(false))
                    return;
                frames.LoginBytesMax = login.LoginBytesMax;
            }

            _context.CoordinatorUse.Observe(_context.Request);
            frames.Release();
            _context.EndRequest();
            if (_context.ThrottleMs > 0)
                await Mute().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Waits until the next request may run: Produce needs room in the pipeline, and any other API an empty one. The
    /// frame is not read yet, so a waiting request holds no shared memory.
    /// </summary>
    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder))]
    private async ValueTask WaitForPipeline(FrameReader frames)
    {
        var isProduce = await frames.PeekApiKey().ConfigureAwait(false) == ApiKey.Produce;
        var turn = isProduce ? _responses.WaitForCapacity() : _responses.WhenIdle();
        await _context.WaitInQueue(ConnectionQueue.Requests, turn).ConfigureAwait(false);
    }

    /// <summary>
    /// A client that exceeds a quota gets its responses, and then nothing is read for the throttle time (KIP-219).
    /// </summary>
    private async ValueTask Mute()
    {
        await DrainPipelineAndFlush().ConfigureAwait(false);
        _state = State.Muted;
        if (_context is { ThrottledBy: { } kind, Quotas: { } quotas })
        {
            var (quota, limit) = quotas.Describe(kind, _context.Principal.Name, _context.ClientId);
            _context.RecordIncident(new IncidentCause(IncidentKind.Throttling, quota), limit);
        }

        var throttle = TimeSpan.FromMilliseconds(_context.ThrottleMs);
        await Task.Delay(throttle, _time, _context.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _state = State.Reading;
    }

    private async ValueTask DrainPipelineAndFlush()
    {
        _state = State.Sending;
        await _responses.WhenIdle().ConfigureAwait(false);
        await Flush().ConfigureAwait(false);
    }

    private ValueTask Flush()
    {
        _state = State.Sending;
        var sending = new ValueTask(_responses.Flush());
        if (sending.IsCompleted || _context.Timer is not { } timer)
            return sending;
        return timer.TimeSend(sending);
    }

    private void CloseIfStoppingAndIdle()
    {
        // The sender has just become idle, which a concurrent stop must see unless this thread sees the stop.
        Interlocked.MemoryBarrier();
        if (_context.Stopping.IsCancellationRequested)
            CloseIfNoRequestInProgress();
    }
}
