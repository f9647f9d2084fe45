using System.Net;
using System.Net.Sockets;
using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;

namespace Ottla.Testing;

/// <summary>
/// The loopback ports of a cluster's nodes, and the simulated network partitions (splits) between them. Thread-safe.
/// </summary>
/// <remarks>
/// A node keeps its ports across restarts. Each port is reserved by a socket that is bound but does not listen:
/// connections are refused, as for a dead process, and the system does not assign the port elsewhere. Only Linux lets a
/// listener share the port, so on other systems the reservation is released when the node listens.
/// </remarks>
internal sealed class ClusterNetwork : IDisposable
{
    public const string Host = "127.0.0.1";

    private readonly Lock _lock = new();
    private readonly Dictionary<int, int> _nodeOfPort = [];
    private readonly HashSet<int> _expectedPorts = [];
    private readonly Dictionary<int, Socket> _reservations = [];
    private readonly List<(HashSet<int> Side, TaskCompletionSource Healed)> _splits = [];
    private readonly OsTransport _sockets = new(polls: false);

    /// <summary>A transport on .NET's own sockets, so that the cluster needs no polling threads.</summary>
    public ITransport Sockets => _sockets;

    /// <param name="address">Null is the loopback address.</param>
    /// <param name="requestedPort">0 picks a free port.</param>
    /// <exception cref="EmbeddedKafkaException">
    /// The port is in use, or this machine does not have the address.
    /// </exception>
    public int ReservePort(int nodeId, IPAddress? address = null, int requestedPort = 0)
    {
        var endpoint = new IPEndPoint(address ?? IPAddress.Loopback, requestedPort);
        using var locked = _lock.EnterScope();
        var socket = requestedPort == 0 ? BindUnusedPort(endpoint) : Bind(endpoint);
        var port = PortOf(socket);
        (_nodeOfPort[port], _reservations[port]) = (nodeId, socket);
        return port;
    }

    /// <summary>Keeps a port that will be requested later from being picked as a free one.</summary>
    public void ExpectRequestFor(int port)
    {
        lock (_lock)
            _expectedPorts.Add(port);
    }

    private static int PortOf(Socket socket) => ((IPEndPoint)socket.LocalEndPoint!).Port;

    /// <summary>The system may pick one port on two addresses, but a node's listeners need different ports.</summary>
    private Socket BindUnusedPort(IPEndPoint endpoint)
    {
        var socket = Bind(endpoint);
        if (!_nodeOfPort.ContainsKey(PortOf(socket)) && !_expectedPorts.Contains(PortOf(socket)))
            return socket;

        // While this socket stays bound, the system must pick another port, so the search ends.
        using (socket)
            return BindUnusedPort(endpoint);
    }

    private static Socket Bind(IPEndPoint endpoint)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
        }
        catch (SocketException refused)
        {
            socket.Dispose();
            throw new EmbeddedKafkaException(
                $"Cannot listen on {endpoint}: {refused.Message}. Choose another port or address.",
                refused
            );
        }

        return socket;
    }

    public IServerSocket Listen(string host, int port, int backlog, TcpOptions options)
    {
        lock (_lock)
        {
            if (!OperatingSystem.IsLinux() && _reservations.Remove(port, out var reservation))
                reservation.Dispose();
            return _sockets.Listen(host, port, backlog, options);
        }
    }

    public int? NodeIdOfPort(int port)
    {
        lock (_lock)
            return _nodeOfPort.TryGetValue(port, out var id) ? id : null;
    }

    /// <summary>Completes when a split between two nodes is healed; null if there is none.</summary>
    public Task? SplitBetween(int one, int other)
    {
        lock (_lock)
        {
            foreach (var (side, healed) in _splits)
            {
                if (side.Contains(one) != side.Contains(other))
                    return healed.Task;
            }

            return null;
        }
    }

    /// <summary>Separates some nodes from all others, and returns the action that heals the split.</summary>
    public Action Split(IEnumerable<int> side)
    {
        var split = (
            Side: side.ToHashSet(),
            Healed: new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
        );
        lock (_lock)
            _splits.Add(split);
        return () =>
        {
            lock (_lock)
                _splits.Remove(split);
            split.Healed.TrySetResult();
        };
    }

    public void Dispose()
    {
        lock (_lock)
        {
            foreach (var reservation in _reservations.Values)
                reservation.Dispose();
            _reservations.Clear();
        }

        _sockets.Dispose();
    }
}
