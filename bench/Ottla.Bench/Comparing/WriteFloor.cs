using System.Net;
using System.Net.Sockets;

namespace Ottla.Bench.Comparing;

/// <summary>The least that a broker must do: receive 1 GiB over loopback, and append it to a file.</summary>
internal static class WriteFloor
{
    private const int ChunkBytes = 1 << 20;
    private const int Chunks = 1 << 10;

    /// <summary>Returns the CPU seconds of the receiving thread.</summary>
    public static double Measure(RecycledMemory? memory)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var sending = Task.Run(() => Send((IPEndPoint)listener.LocalEndpoint, memory));
        using var received = new NetworkStream(listener.AcceptSocket(), ownsSocket: true);
        using var file = ScratchFile.Create();
        var (chunk, before) = (new byte[ChunkBytes], ThreadSeconds());
        for (var count = 0; count < Chunks; count++)
        {
            received.ReadExactly(chunk);
            file.Write(chunk);
        }

        sending.GetAwaiter().GetResult();
        return ThreadSeconds() - before;
    }

    private static void Send(IPEndPoint to, RecycledMemory? memory)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(to);
        var chunk = new byte[ChunkBytes];
        for (var count = 0; count < Chunks; count++)
        {
            memory?.Release(ChunkBytes);
            socket.Send(chunk);
        }
    }

    private static double ThreadSeconds() => ProcessStat.Read("/proc/thread-self").CpuSeconds;
}
