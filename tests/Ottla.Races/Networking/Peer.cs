using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Ottla.Protocol.Wire;
using Ottla.Races.Rewriting;
using Ottla.Races.Scheduling;
using Ottla.Runtime.Platform.Polling;

namespace Ottla.Races.Networking;

/// <summary>The client's end of a connection whose other end a real poller serves.</summary>
/// <remarks>
/// It is a Unix socket pair. Unlike TCP, that delivers data within the system call, so runs are repeatable.
/// </remarks>
internal sealed partial class Peer : IDisposable
{
    private const int UnixFamily = 1;
    private const int NonBlockingStream = 0x801;
    private const int SendingSide = 1;
    private const int SocketLevel = 1;
    private const int SendBufferOption = 7;

    private readonly Descriptor _socket;

    public Peer(Poller poller)
    {
        Span<int> ends = stackalloc int[2];
        Scheduler.Check(SocketPair(UnixFamily, NonBlockingStream, 0, ends) == 0, "Cannot create a socket pair.");
        // With the smallest buffer, a response of a few KiB already has to wait for the client.
        Scheduler.Check(
            SetOption(ends[1], SocketLevel, SendBufferOption, 1, sizeof(int)) == 0,
            "Cannot set the buffer size."
        );
        _socket = new Descriptor(ends[0]);
        ServerStream = new PolledStream(new Descriptor(ends[1]), poller, "client", remotePort: 1);
    }

    public PolledStream ServerStream { get; }

    /// <summary>Does nothing if the connection is closed. The bytes must fit into the socket's buffer.</summary>
    public void Send(ReadOnlySpan<byte> bytes)
    {
        if (!_socket.IsClosed)
            LinuxSocketCalls.Send(_socket, bytes, bytes.Length, LinuxSocketCalls.MsgNoSignal);
    }

    public void Send(RequestHeader header, IMessage request)
    {
        using var writer = new MessageWriter();
        writer.WriteInt32(0);
        header.Write(writer);
        request.Write(writer, header.ApiVersion);
        writer.PatchInt32(0, writer.Length - sizeof(int));
        Send(writer.WrittenSpan);
    }

    /// <summary>Returns null if the connection ends first.</summary>
    public byte[]? Receive(int length)
    {
        var bytes = new byte[length];
        for (var filled = 0; filled < length; )
        {
            Scheduler.WaitUntil(() => _socket.IsClosed || Replacements.IsReadable(_socket));
            var count = _socket.IsClosed
                ? 0
                : LinuxSocketCalls.Receive(_socket, bytes.AsSpan(filled), length - filled, 0);
            if (count <= 0)
                return null;
            filled += (int)count;
        }

        return bytes;
    }

    /// <summary>
    /// Receives the next response, which must belong to this request. Returns null if the connection ends.
    /// </summary>
    public T? Receive<T>(RequestHeader request)
        where T : class, IResponse<T>
    {
        if (
            Receive(sizeof(int)) is not { } length
            || Receive(BinaryPrimitives.ReadInt32BigEndian(length)) is not { } frame
        )
            return null;

        var reader = new MessageReader(frame);
        var header = ResponseHeader.Read(ref reader, HeaderVersions.OfResponse(request.ApiKey, request.ApiVersion) > 0);
        Scheduler.Check(
            header.CorrelationId == request.CorrelationId,
            "A response is missing, repeated or out of order."
        );
        var response = T.Read(ref reader, request.ApiVersion);
        Scheduler.Check(reader.Remaining == 0, "A response has the wrong length.");
        return response;
    }

    public void FinishSending()
    {
        if (!_socket.IsClosed)
            _ = Shutdown(_socket, SendingSide);
    }

    public void Dispose() => _socket.Dispose();

    [LibraryImport("libc", EntryPoint = "socketpair")]
    private static partial int SocketPair(int family, int type, int protocol, Span<int> ends);

    [LibraryImport("libc", EntryPoint = "setsockopt")]
    private static partial int SetOption(int socket, int level, int option, in int value, int length);

    [LibraryImport("libc", EntryPoint = "shutdown")]
    private static partial int Shutdown(SafeHandle socket, int side);
}
