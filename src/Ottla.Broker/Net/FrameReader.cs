using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Net;

/// <summary>Splits the bytes of a connection into frames: an int32 length, followed by that many bytes.</summary>
/// <remarks>
/// <para>
/// Small frames use one pooled buffer of <see cref="SmallBufferBytes"/>, which the connection keeps. Waiting without a
/// buffer would cost an extra receive per request, and 1,000 idle connections hold only 4 MiB.
/// </para>
/// <para>
/// A larger frame, up to `socket.request.max.bytes`, gets its own buffer, and may wait for it
/// (<see cref="LargeFrame"/>).
/// </para>
/// <para>
/// The connection owns this reader, and the reader owns the buffers. A request borrows slices of its frame (`records`,
/// `bytes`) until <see cref="Release"/>. The connection calls that only after the handler has completed, even after a
/// failure, so a frame is never overwritten while its batches wait to be appended. A handler that no longer needs the
/// bytes can release them earlier (<see cref="RequestContext.ReleaseFrame"/>).
/// </para>
/// </remarks>
internal sealed class FrameReader(IByteStream stream, RequestMemory memory, int frameBytesMax) : IDisposable
{
    /// <summary>Enough for all requests except larger Produce and OffsetCommit requests.</summary>
    private const int SmallBufferBytes = 4 << 10;

    private const int LengthBytes = 4;

    private byte[] _smallBuffer = [];

    /// <summary>Created for the connection's first frame that does not fit into the small buffer.</summary>
    private LargeFrame? _largeFrame;

    /// <summary>The part of <see cref="LoginMemory"/> that a large frame holds before authentication.</summary>
    private ConnectionLease? _loginLease;

    // The range of the small buffer that has been received, but not yet returned as a frame.
    private int _unreadStart;
    private int _unreadEnd;

    /// <summary>
    /// The length of the current frame if it is in the small buffer, where it ends at <see cref="_unreadStart"/>;
    /// otherwise 0.
    /// </summary>
    private int _smallFrameBytes;

    /// <summary>
    /// Whether the next frame is already buffered, so that its response can be sent together with the current one.
    /// </summary>
    public bool HasBufferedFrame => UnreadBytes >= LengthBytes && UnreadBytes - LengthBytes >= PeekFrameLength();

    /// <summary>
    /// The maximum frame size during a SASL login, which is stricter than the usual one; null at other times. While it
    /// is set, a frame may also be empty.
    /// </summary>
    public int? LoginBytesMax { get; set; }

    /// <summary>Bounds large frames while <see cref="LoginBytesMax"/> is set.</summary>
    public ConnectionBudget? LoginMemory { get; init; }

    /// <summary>The name of the principal, once the client has logged in.</summary>
    public string? User { get; set; }

    /// <summary>The frame without its length, from <see cref="ReadNextFrame"/> until <see cref="Release"/>.</summary>
    /// <remarks>
    /// Do not copy it into a local of an async method. The copy would keep the buffer from being garbage collected
    /// while the method waits, even after the frame is released.
    /// </remarks>
    public ReadOnlyMemory<byte> Frame { get; private set; }

    /// <summary>Whether no byte of the next frame has arrived.</summary>
    public bool HasNoBufferedBytes => _unreadStart == _unreadEnd;

    private int UnreadBytes => _unreadEnd - _unreadStart;

    /// <summary>
    /// Reads the next <see cref="Frame"/>. Returns false once the peer has closed, even in the middle of a frame.
    /// </summary>
    /// <exception cref="MalformedMessageException">The frame length is invalid.</exception>
    /// <exception cref="IOException">The connection failed.</exception>
    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder<>))]
    public async ValueTask<bool> ReadNextFrame()
    {
        Invariant.That(_smallFrameBytes == 0 && _largeFrame is null or { Buffer: [] });
        while (true)
        {
            if (UnreadBytes >= LengthBytes)
            {
                var length = PeekFrameLength();
                ValidateLength(length);
                if (UnreadBytes - LengthBytes >= length)
                {
                    Frame = _smallBuffer.AsMemory(_unreadStart + LengthBytes, length);
                    _unreadStart += LengthBytes + length;
                    _smallFrameBytes = length;
                    return true;
                }

                var isLarge = LengthBytes + length > SmallBufferBytes;
                if (isLarge && LoginBytesMax is not null)
                    return await ReadLoginFrame(length).ConfigureAwait(false);
                if (isLarge)
                    return await ReadLargeFrame(length).ConfigureAwait(false);
            }

            var isPeerOpen = TryAdvance(await Receive().ConfigureAwait(false));
            if (!isPeerOpen)
                return false;
        }
    }

    private int PeekFrameLength() => BinaryPrimitives.ReadInt32BigEndian(_smallBuffer.AsSpan(_unreadStart));

    private void ValidateLength(int length)
    {
        if (length > (LoginBytesMax ?? frameBytesMax) && IsHttpRequest(length))
            throw new MalformedMessageException(
                $"{HttpMethodPrefix.Description}, but this listener serves the Kafka protocol"
            );

        var isLoggingIn = LoginBytesMax is not null;
        if (isLoggingIn && length > LoginBytesMax)
        {
            throw new MalformedMessageException(
                IsTlsHandshake(length)
                    ? "a TLS handshake, but this listener is SASL_PLAINTEXT. Set security.protocol=SASL_PLAINTEXT in the client"
                    : $"a frame of {length:N0} bytes before authentication; the limit is {LoginBytesMax:N0} (sasl.server.max.receive.size)"
            );
        }

        if (IsTlsHandshake(length) && length > frameBytesMax)
            throw new MalformedMessageException(
                "a TLS handshake, but this listener is PLAINTEXT. Set security.protocol=PLAINTEXT in the client"
            );

        // Only a SASL message may be empty.
        var lengthMin = isLoggingIn ? 0 : 1;
        if (length < lengthMin)
            throw new MalformedMessageException($"a frame of {length} bytes");
        if (length > frameBytesMax)
            throw new MalformedMessageException(
                $"a frame of {length:N0} bytes; the limit is {frameBytesMax:N0} (socket.request.max.bytes)"
            );
    }

    /// <summary>The API key of the next frame, which is not consumed; null if the peer has closed.</summary>
    public async ValueTask<ApiKey?> PeekApiKey()
    {
        while (UnreadBytes < LengthBytes + sizeof(short))
        {
            var isPeerOpen = TryAdvance(await Receive().ConfigureAwait(false));
            if (!isPeerOpen)
                return null;
        }

        return (ApiKey)BinaryPrimitives.ReadInt16BigEndian(_smallBuffer.AsSpan(_unreadStart + LengthBytes));
    }

    /// <summary>
    /// Receives more bytes. Pass their count to <see cref="TryAdvance"/>. Calling this before
    /// <see cref="ReadNextFrame"/> while the reader is drained lets that method complete synchronously, without
    /// allocating, for nearly every request.
    /// </summary>
    /// <exception cref="IOException">The connection broke.</exception>
    public ValueTask<int> Receive() => stream.Receive(GetSmallReceiveBuffer());

    /// <summary>Accounts for the bytes that <see cref="Receive"/> has read.</summary>
    /// <returns>False once the peer has closed.</returns>
    public bool TryAdvance(int count)
    {
        _unreadEnd += count;
        return count > 0;
    }

    /// <summary>
    /// Releases the current frame. Any thread can call it while the connection waits for the frame's request. A second
    /// call does nothing.
    /// </summary>
    public void Release()
    {
        // Checked builds overwrite the frame, so that tests notice any use after its release.
        if (_smallFrameBytes > 0)
            FrameMemory.Poison(_smallBuffer.AsSpan(_unreadStart - _smallFrameBytes, _smallFrameBytes));
        _smallFrameBytes = 0;
        Frame = default;
        ReleaseLargeFrameMemory();
    }

    public void Dispose()
    {
        ReleaseLargeFrameMemory();
        _largeFrame?.Dispose();
        ReturnSmallBuffer();
    }

    /// <summary>Returns the free part of the small buffer, after moving the unread bytes to its start.</summary>
    private Memory<byte> GetSmallReceiveBuffer()
    {
        if (_smallBuffer.Length == 0)
            _smallBuffer = FrameMemory.Rent(SmallBufferBytes);
        if (_unreadStart == _unreadEnd)
            _unreadStart = _unreadEnd = 0;
        else if (_unreadStart > 0)
        {
            Buffer.BlockCopy(_smallBuffer, _unreadStart, _smallBuffer, 0, _unreadEnd - _unreadStart);
            _unreadEnd -= _unreadStart;
            _unreadStart = 0;
        }

        return _smallBuffer.AsMemory(_unreadEnd, SmallBufferBytes - _unreadEnd);
    }

    /// <summary>
    /// Receives a frame that does not fit into the small buffer, and may wait for request memory. Returns false if the
    /// peer closes first.
    /// </summary>
    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder<>))]
    private async ValueTask<bool> ReadLargeFrame(int length)
    {
        var frame = _largeFrame ??= new LargeFrame(stream, memory);
        frame.User = User;

        // The start of the frame has already arrived in the small buffer, and moves to the large one.
        await frame
            .Begin(length, _smallBuffer.AsMemory((_unreadStart + LengthBytes).._unreadEnd))
            .ConfigureAwait(false);
        ReturnSmallBuffer();
        while (frame.ReceivedBytes < length)
        {
            if (frame.ReceivedBytes == frame.Buffer.Length)
                await frame.Grow().ConfigureAwait(false);

            // Asking for more than this frame saves a receive: it either brings the start of the next frame, or shows
            // that the socket is drained.
            var end = (int)Math.Min((long)length + SmallBufferBytes, frame.Buffer.Length);
            var count = await stream.Receive(frame.Buffer.AsMemory(frame.ReceivedBytes..end)).ConfigureAwait(false);
            if (count == 0)
                return false;
            frame.Advance(count);
        }

        KeepForNextFrame(frame.Buffer.AsSpan(length..frame.ReceivedBytes));
        Frame = frame.Buffer.AsMemory(0, length);
        return true;
    }

    /// <summary>
    /// Reads a large frame before authentication. Its whole length is charged to the login budget at once, but the
    /// buffer grows only with the bytes that arrive.
    /// </summary>
    private async ValueTask<bool> ReadLoginFrame(int length)
    {
        _loginLease = LoginMemory!.Acquire(stream, length);
        var frame = _smallBuffer[(_unreadStart + LengthBytes).._unreadEnd];
        ReturnSmallBuffer();
        for (var filled = frame.Length; filled < length; )
        {
            if (filled == frame.Length)
            {
                var grownBytes = Math.Max(SmallBufferBytes, filled * (long)LargeFrame.GrowthFactor);
                Array.Resize(ref frame, (int)Math.Min(length, grownBytes));
            }

            var count = await stream.Receive(frame.AsMemory(filled)).ConfigureAwait(false);
            if (count == 0)
                return false;
            filled += count;
        }

        Frame = frame;
        return true;
    }

    /// <summary>
    /// A TLS handshake record starts with the bytes 22, 3 and a minor version of at most 4. Read as a frame length,
    /// that is 352 MiB.
    /// </summary>
    private static bool IsTlsHandshake(int length) => length >> 8 is >= 0x160300 and <= 0x160304;

    private static bool IsHttpRequest(int length)
    {
        Span<byte> received = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(received, length);
        return HttpMethodPrefix.Matches(received);
    }

    private void KeepForNextFrame(ReadOnlySpan<byte> received)
    {
        if (received.IsEmpty)
            return;
        received.CopyTo(GetSmallReceiveBuffer().Span);
        _unreadEnd += received.Length;
    }

    private void ReturnSmallBuffer()
    {
        if (_smallBuffer.Length > 0)
            FrameMemory.Return(_smallBuffer);
        _smallBuffer = [];
        _unreadStart = _unreadEnd = 0;
    }

    private void ReleaseLargeFrameMemory()
    {
        _loginLease?.Dispose();
        _loginLease = null;
        _largeFrame?.Release();
    }
}
