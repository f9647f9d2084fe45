using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Ottla.Runtime.Network;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>Opens outgoing connections on the poller, so that .NET needs no socket thread of its own.</summary>
internal static class PolledConnector
{
    private const int InProgress = 115;
    private const int Refused = 111;
    private const int ConnectionReset = 104;

    /// <summary>Connects to one address.</summary>
    /// <exception cref="ConnectException">The connection was refused, or the address is unreachable.</exception>
    public static async ValueTask<IByteStream> Connect(
        IPEndPoint to,
        TcpOptions options,
        Poller poller,
        CancellationToken cancellation
    )
    {
        var address = to.Serialize();
        var socket = LinuxSocketCalls.NewSocket(to.AddressFamily == AddressFamily.InterNetworkV6);
        PolledStream? stream = null;
        try
        {
            LinuxSocketCalls.Configure(socket, options);
            var error = LinuxSocketCalls.TryConnect(socket, address.Buffer.Span[..address.Size]);
            if (error != 0 && error != InProgress)
                throw Failed(to, error);
            stream = new PolledStream(socket, poller, to.Address.ToString(), to.Port);
            using (cancellation.UnsafeRegister(static it => ((PolledStream)it!).Dispose(), stream))
            {
                if (error == InProgress)
                    error = await stream.WaitForConnect().ConfigureAwait(false);
            }

            cancellation.ThrowIfCancellationRequested();
            if (error != 0)
                throw Failed(to, error);
            // TCP self-connect: if nothing listens on an ephemeral port, the system can pick it as this socket's local
            // port.
            if (LinuxSocketCalls.IsConnectedToItself(socket, address.Buffer.Span[..address.Size]))
                throw Failed(to, Refused);
            return stream;
        }
        catch (Exception failed)
        {
            stream?.Dispose();
            socket.Dispose();
            if (failed is IOException && cancellation.IsCancellationRequested)
                throw new OperationCanceledException(cancellation);
            throw;
        }
    }

    private static ConnectException Failed(IPEndPoint to, int error) =>
        new(FaultOf(error), $"Cannot connect to {to}: {Marshal.GetPInvokeErrorMessage(error)}");

    private static ConnectFault FaultOf(int error) =>
        error switch
        {
            Refused => ConnectFault.Refused,
            ConnectionReset => ConnectFault.Reset,
            _ => ConnectFault.Unreachable,
        };
}
