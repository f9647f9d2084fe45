using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Ottla.Network.Links;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Network;

namespace Ottla.Network.Connections;

/// <summary>Splits a connection's input into frames, each with a four-byte length prefix.</summary>
/// <remarks>
/// Owned by the receive loop. The caller owns the returned frames. One read can yield several small frames. Only the
/// start and the end of a large frame are copied, and the rest is received in place.
/// </remarks>
/// <param name="hasMemoryFor">Decides whether a response of a given length may be received. Null admits all.</param>
internal sealed class ResponseFrameReader(
    IByteStream stream,
    int frameBytesMax,
    Func<int, bool>? hasMemoryFor,
    ResponseBufferPool bufferPool,
    int bufferBytes,
    IResponseMemory? sharedMemory
) : IDisposable
{
    private const int LengthBytes = 4;

    /// <summary>The shortest response consists of a correlation ID.</summary>
    private const int FrameBytesMin = 4;

    private readonly byte[] _buffer = new byte[bufferBytes];
    private readonly CancellationTokenSource? _closed = sharedMemory is null ? null : new();
    private int _unreadStart;
    private int _unreadEnd;
    private bool _isFirstFrame = true;

    /// <summary>Reads the next frame. Returns null if the peer closed the connection between two frames.</summary>
    /// <exception cref="MalformedMessageException">The frame length is out of range.</exception>
    /// <exception cref="OtherProtocolException">The peer's first bytes belong to another protocol.</exception>
    /// <exception cref="EndOfStreamException">The peer closed the connection in the middle of a frame.</exception>
    /// <exception cref="IOException">The connection broke, or the frame was not admitted.</exception>
    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder<>))]
    public async ValueTask<ResponseFrame?> ReadFrame()
    {
        while (_unreadEnd - _unreadStart < LengthBytes)
        {
            MoveUnreadToFront();
            var count = await stream.Receive(_buffer.AsMemory(_unreadEnd)).ConfigureAwait(false);
            if (count == 0 && _unreadEnd > _unreadStart)
                throw new EndOfStreamException("closed in the middle of a frame");
            if (count == 0)
                return null;
            _unreadEnd += count;
        }

        var length = ReadFrameLength();
        var lease = sharedMemory is null ? null : await Reserve(length).ConfigureAwait(false);
        var frame = Allocate(length, lease);
        try
        {
            await Fill(frame).ConfigureAwait(false);
            return frame;
        }
        catch
        {
            frame.Dispose();
            throw;
        }
    }

    /// <summary>Ends a wait for memory. Any thread.</summary>
    public void Dispose() => _closed?.Cancel();

    /// <summary>Other buffers can fill the heap for a moment, so a large response is then requested again.</summary>
    private ResponseFrame Allocate(int length, IDisposable? lease)
    {
        try
        {
            return new ResponseFrame(length, bufferPool, lease);
        }
        catch (OutOfMemoryException) when (lease is not null)
        {
            lease.Dispose();
            throw new IOException($"this node's heap has no room for a response of {length:N0} bytes at the moment");
        }
    }

    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder<>))]
    private async ValueTask<IDisposable?> Reserve(int length)
    {
        try
        {
            return await sharedMemory!.Reserve(length, _closed!.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            throw new IOException("closed while a response waited for memory");
        }
    }

    /// <summary>Consumes the length prefix from the buffer, and throws if such a frame must not be received.</summary>
    private int ReadFrameLength()
    {
        var prefix = _buffer.AsSpan(_unreadStart, LengthBytes);
        if (_isFirstFrame && ProtocolDetector.DescribeOtherProtocol(prefix) is { } otherProtocol)
            throw new OtherProtocolException(otherProtocol);
        _isFirstFrame = false;

        var length = BinaryPrimitives.ReadInt32BigEndian(prefix);
        if (length < FrameBytesMin || length > frameBytesMax)
            throw new MalformedMessageException(
                $"a response of {length:N0} bytes; the allowed range is {FrameBytesMin} to {frameBytesMax:N0}"
            );
        if (hasMemoryFor?.Invoke(length) == false)
            throw new IOException($"not enough memory for a response of {length:N0} bytes");
        _unreadStart += LengthBytes;
        return length;
    }

    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder))]
    private async ValueTask Fill(ResponseFrame frame)
    {
        while (!frame.IsComplete)
        {
            var destination = frame.FreeSpace;
            int count;
            if (_unreadEnd > _unreadStart)
            {
                count = Math.Min(destination.Length, _unreadEnd - _unreadStart);
                _buffer.AsSpan(_unreadStart, count).CopyTo(destination.Span);
                _unreadStart += count;
            }
            else if (destination.Length < _buffer.Length)
            {
                // Receive the frame's last bytes through the larger read buffer. If that buffer is not filled, the
                // stream knows that the socket is empty, and skips the next system call.
                _unreadStart = 0;
                _unreadEnd = ThrowIfClosed(await stream.Receive(_buffer).ConfigureAwait(false));
                continue;
            }
            else
            {
                count = ThrowIfClosed(await stream.Receive(destination).ConfigureAwait(false));
            }

            frame.Advance(count);
        }
    }

    private static int ThrowIfClosed(int received) =>
        received > 0 ? received : throw new EndOfStreamException("closed in the middle of a frame");

    private void MoveUnreadToFront()
    {
        if (_unreadStart > 0)
            _buffer.AsSpan(_unreadStart, _unreadEnd - _unreadStart).CopyTo(_buffer);
        _unreadEnd -= _unreadStart;
        _unreadStart = 0;
    }
}
