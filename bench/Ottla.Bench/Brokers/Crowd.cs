using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Ottla.Network.Connections;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Bench.Brokers;

/// <summary>Many connections that ask in step, on one thread: all send, then all read. Real members have machines of their own; here what
/// they cost is in the time, so it is little more than two calls of the system each.</summary>
internal sealed class Crowd(IPEndPoint broker, int count) : IDisposable
{
    private const int LengthBytes = 4;

    private readonly NetworkStream[] _streams = [.. Enumerable.Range(0, count).Select(_ => Connect(broker))];
    private readonly byte[] _answer = new byte[1 << 20];

    /// <summary>The answers to one request of each of those connections; their bytes are overwritten by later ones.</summary>
    public TResponse[] Ask<TRequest, TResponse>(Api<TRequest, TResponse> api, short version, Range who, Func<int, TRequest> requestOf)
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse>
    {
        var (first, length) = who.GetOffsetAndLength(_streams.Length);
        for (var i = first; i < first + length; i++)
        {
            using var frame = RequestFrame.Write(api, version, "bench", requestOf(i));
            _streams[i].Write(frame.Bytes.Span);
        }

        // the last first: who waits for each in turn is woken for each
        var answers = new TResponse[length];
        for (var i = length - 1; i >= 0; i--)
        {
            var read = _streams[first + i].ReadAtLeast(_answer, LengthBytes);
            var end = LengthBytes + BinaryPrimitives.ReadInt32BigEndian(_answer);
            _streams[first + i].ReadExactly(_answer.AsSpan(read..end));
            var reader = new MessageReader(_answer.AsMemory(LengthBytes..end));
            ResponseHeader.Read(ref reader, HeaderVersions.OfResponse(api.Key, version) > 0);
            answers[i] = api.Read(ref reader, version);
        }

        return answers;
    }

    public void Dispose() => Array.ForEach(_streams, stream => stream.Dispose());

    private static NetworkStream Connect(IPEndPoint broker)
    {
        var socket = new Socket(broker.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 120_000 };
        socket.Connect(broker);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
