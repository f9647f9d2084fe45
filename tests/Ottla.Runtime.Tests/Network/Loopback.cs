using System.Net;
using System.Net.Sockets;

namespace Ottla.Runtime.Tests.Network;

internal static class Loopback
{
    /// <summary>Whether ::1 exists. Containers often have IPv6 sockets but no IPv6 address.</summary>
    public static bool HasIPv6 { get; } = CanBindIPv6();

    private static bool CanBindIPv6()
    {
        try
        {
            using var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.IPv6Loopback, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
