using System.Buffers.Binary;
using Ottla.Broker;
using Ottla.Broker.Net;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Runtime.Network;

namespace Ottla.Testing;

/// <summary>
/// Applies the faults that a test has injected (an error response, a delay or a dropped connection) to the requests on
/// one client connection. It sits between the socket or TLS stream and the broker.
/// </summary>
/// <remarks>
/// <para>
/// The broker receives one request frame at a time from this stream, and sends the response before it reads the next
/// frame. So everything that the broker sends between two frames is the response to the first frame, and an error
/// response injected at a frame boundary keeps the responses in order. A whole frame is buffered only while a fault
/// exists for its API.
/// </para>
/// <para>
/// A fault applies either before or after the broker has processed the request:
/// - Before: a delay holds the request back. An error or a drop takes its place, so the broker never sees it.
/// - After: the fault stays pending while the broker processes the request. A delay then holds the response back. An
///   error or a drop discards the response, and is applied when the broker begins to read the next frame.
/// </para>
/// </remarks>
internal sealed class InterceptedStream(IByteStream inner, EmbeddedNode node, RequestFaults faults)
    : ForwardingStream(inner),
        IUnpipelinedStream
{
    private const int BufferBytes = 4 << 10;

    /// <summary>
    /// The default of <c>socket.request.max.bytes</c>. After a larger or invalid length, the rest of the stream goes to
    /// the broker unchanged.
    /// </summary>
    private const int FrameBytesMax = 100 << 20;

    /// <summary>Shows whether the test has frozen or killed the node.</summary>
    private readonly SimulatedProcess _process = node.Process!;
    private byte[] _buffer = new byte[BufferBytes];
    private int _bufferStart;
    private int _bufferEnd;

    /// <summary>
    /// The bytes of the current frame that the broker has not read yet. <see cref="long.MaxValue"/> passes the rest of
    /// the stream through.
    /// </summary>
    private long _frameBytesLeft;

    /// <summary>The fault that is yet to be applied to the current request, with its error response, if any.</summary>
    private (RequestFault Fault, byte[]? Response)? _pendingFault;

    public override async ValueTask<int> Receive(Memory<byte> buffer)
    {
        while (_frameBytesLeft == 0)
        {
            // The broker is reading again, so it has finished the previous request. Apply a fault that replaces that
            // request's response.
            await ApplyPendingFault().ConfigureAwait(false);
            if (!await BeginFrame().ConfigureAwait(false))
                return 0;
        }

        var count = (int)Math.Min(buffer.Length, _frameBytesLeft);
        if (_bufferStart == _bufferEnd)
        {
            count = await base.Receive(buffer[..count]).ConfigureAwait(false);
        }
        else
        {
            count = Math.Min(count, _bufferEnd - _bufferStart);
            _buffer.AsMemory(_bufferStart, count).CopyTo(buffer);
            _bufferStart += count;
        }

        _frameBytesLeft -= count;
        return count;
    }

    public override async ValueTask Send(ReadOnlyMemory<byte> bytes, bool more = false)
    {
        if (await ShouldForwardResponse().ConfigureAwait(false))
            await base.Send(bytes, more).ConfigureAwait(false);
    }

    public override async ValueTask SendFile(IStorageFile file, long position, int length)
    {
        if (await ShouldForwardResponse().ConfigureAwait(false))
            await base.SendFile(file, position, length).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for a pending delay, and returns whether the broker's response goes to the client. It does not if an error
    /// or a drop is pending.
    /// </summary>
    private async ValueTask<bool> ShouldForwardResponse()
    {
        var isDelayPending = _pendingFault?.Fault.Action.Delay is not null;
        if (isDelayPending)
            await ApplyPendingFault().ConfigureAwait(false);
        return _pendingFault is null;
    }

    /// <summary>
    /// Starts the next request frame, and reads only as much of it as is needed to decide whether a fault applies.
    /// Returns false at the end of the stream.
    /// </summary>
    private async ValueTask<bool> BeginFrame()
    {
        if (!await Fill(sizeof(int)).ConfigureAwait(false))
            return false;
        // A frame starts with its length (4 bytes) and the API key (2 bytes).
        var length = BinaryPrimitives.ReadInt32BigEndian(_buffer.AsSpan(_bufferStart));
        var isValid = length is >= sizeof(short) and <= FrameBytesMax;
        _frameBytesLeft = isValid ? sizeof(int) + length : long.MaxValue;
        if (!isValid || !faults.HasAny)
            return true;

        if (!await Fill(sizeof(int) + sizeof(short)).ConfigureAwait(false))
            return false;
        var api = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(_buffer.AsSpan(_bufferStart + sizeof(int)));
        if (!faults.HasAnyFor(api) || node.Server is not { } server)
            return true;
        if (!await Fill(sizeof(int) + length).ConfigureAwait(false))
            return false;
        await InterceptRequest(server, api, length).ConfigureAwait(false);
        return true;
    }

    /// <summary>
    /// Looks for a fault that matches the buffered request, and applies it now or keeps it for the response.
    /// </summary>
    private async ValueTask InterceptRequest(BrokerServer server, ApiKey api, int length)
    {
        var request = ParsedRequest.Parse(server, _buffer.AsMemory(_bufferStart + sizeof(int), length));
        if (request is null)
            return;

        // A fault applies to a limited number of requests, and a claim uses up one of them.
        if (faults.Claim(api, request.Describe(node.Id)) is not { } fault)
            return;

        var errorResponse = fault.Action.Error is { } error ? request.ErrorResponse(error) : null;
        _pendingFault = (fault, errorResponse);
        if (fault.Action.IsAfterProcessing)
            return;

        await ApplyPendingFault().ConfigureAwait(false);
        if (fault.Action.Delay is null)
        {
            // The fault has responded, so the broker must not see this frame.
            _bufferStart += sizeof(int) + length;
            _frameBytesLeft = 0;
        }
    }

    /// <summary>
    /// Applies the pending fault, if there is one: it waits for the delay, sends the error response, or drops the
    /// connection.
    /// </summary>
    private async ValueTask ApplyPendingFault()
    {
        if (_pendingFault is null)
            return;
        var (fault, response) = _pendingFault.Value;
        _pendingFault = null;
        fault.CountHit();
        if (fault.Action.Delay is { } delay)
        {
            await WaitForDelay(fault, delay).ConfigureAwait(false);
        }
        else if (response is not null)
        {
            await base.Send(response).ConfigureAwait(false);
        }
        else
        {
            Close();
            throw new ConnectionLostException("The connection was dropped by an injected fault");
        }
    }

    /// <summary>Waits for a fault's delay, which ends early if the test removes the fault or kills the node.</summary>
    private async ValueTask WaitForDelay(RequestFault fault, TimeSpan delay)
    {
        using var delayCancellation = new CancellationTokenSource();
        try
        {
            var delayEnded = Task.WhenAny(fault.Removed, _process.Killed, Task.Delay(delay, delayCancellation.Token));
            await WaitWhileOpen(delayEnded).ConfigureAwait(false);
        }
        finally
        {
            await delayCancellation.CancelAsync().ConfigureAwait(false);
        }

        // The test may have frozen the node during the delay. Wait until it resumes.
        while (_process.PendingResume is { } resumed)
            await WaitWhileOpen(resumed).ConfigureAwait(false);

        if (_process.IsKilled)
            throw new ConnectionLostException("The node was killed");
    }

    /// <summary>
    /// Buffers at least <paramref name="count"/> bytes; false at the end of the stream. The buffer grows with the bytes
    /// that arrive, not with the announced length.
    /// </summary>
    private async ValueTask<bool> Fill(int count)
    {
        while (_bufferEnd - _bufferStart < count)
        {
            MakeRoom(count);
            var received = await base.Receive(_buffer.AsMemory(_bufferEnd)).ConfigureAwait(false);
            if (received == 0)
                return false;
            _bufferEnd += received;
        }

        return true;
    }

    /// <summary>
    /// Moves the buffered bytes to the front. It grows a full buffer towards <paramref name="count"/> bytes, and
    /// shrinks an empty one back to its normal size.
    /// </summary>
    private void MakeRoom(int count)
    {
        var buffered = _bufferEnd - _bufferStart;
        var target = _buffer;
        if (buffered == _buffer.Length)
            target = new byte[Math.Min(count, 2 * buffered)];
        else if (buffered == 0 && _buffer.Length > BufferBytes)
            target = new byte[BufferBytes];
        if (_bufferStart > 0 || target != _buffer)
            Array.Copy(_buffer, _bufferStart, target, 0, buffered);
        (_buffer, _bufferStart, _bufferEnd) = (target, 0, buffered);
    }
}
