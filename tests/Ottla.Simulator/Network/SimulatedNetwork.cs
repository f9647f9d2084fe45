using Ottla.Simulator.World;

namespace Ottla.Simulator.Network;

/// <summary>The simulated network, with its listeners, latencies and partitions.</summary>
/// <remarks>
/// It behaves like TCP over a faulty network: bytes arrive in order, or the connection ends. Packets on a cut link or
/// to a powered-off machine are held until the fault ends, which models retransmission. A machine that has rebooted
/// resets its older connections.
/// </remarks>
internal sealed class SimulatedNetwork(Simulation simulation)
{
    private const long LatencyTicksMin = Simulation.TicksPerMs / 20;
    private const long LatencyTicksMax = Simulation.TicksPerMs;

    /// <summary>One in this many packets is delayed much longer, as if it were lost and retransmitted.</summary>
    private const int LateOneOf = 200;
    private const long LateTicksMax = 250 * Simulation.TicksPerMs;

    /// <summary>Represents all client machines, which are those that never had a listener.</summary>
    private const string AllClients = "outside";

    private readonly Dictionary<(string Host, int Port), SimulatedServerSocket> _listening = [];
    private readonly HashSet<string> _servers = [];
    private readonly Dictionary<(string From, string To), long> _extraLatencies = [];
    private readonly HashSet<(string From, string To)> _cut = [];
    private readonly HashSet<string> _poweredOff = [];
    private readonly List<(string From, string To, Action Arrive)> _held = [];
    private readonly List<SimulatedStream> _streams = [];
    private int _nextPort = 40_000;

    public Simulation Simulation => simulation;

    public bool HasLatePackets { get; set; } = true;

    public int NextPort() => _nextPort++;

    /// <summary>Cuts the link in one direction.</summary>
    public void Cut(string from, string to) => _cut.Add((from, to));

    public void Heal(string from, string to)
    {
        if (_cut.Remove((from, to)))
            RetransmitHeld();
    }

    /// <summary>Cuts the links from these machines to all clients.</summary>
    public void CutFromClients(IEnumerable<string> hosts)
    {
        foreach (var host in hosts)
            Cut(host, AllClients);
    }

    /// <summary>Ends <see cref="CutFromClients"/>.</summary>
    public void HealToClients(IEnumerable<string> hosts)
    {
        foreach (var host in hosts)
            Heal(host, AllClients);
    }

    /// <summary>Adds latency to a link in one direction.</summary>
    public void AddLatency(string from, string to, int ms) => _extraLatencies[(from, to)] = ms * Simulation.TicksPerMs;

    public void HealAll()
    {
        _cut.Clear();
        _extraLatencies.Clear();
        RetransmitHeld();
    }

    /// <summary>A powered-off machine does not respond at all, not even by refusing connections.</summary>
    public void PowerOff(string host) => _poweredOff.Add(host);

    public void PowerOn(string host)
    {
        if (_poweredOff.Remove(host))
            RetransmitHeld();
    }

    /// <summary>Sends a packet. <paramref name="arrive"/> runs when it reaches its destination.</summary>
    public void Transmit(string from, string to, Action arrive)
    {
        var latency =
            HasLatePackets && simulation.Random.Next(LateOneOf) == 0
                ? simulation.Between(LatencyTicksMax, LateTicksMax)
                : simulation.Between(LatencyTicksMin, LatencyTicksMax);
        if (_extraLatencies.Count > 0)
            latency += _extraLatencies.GetValueOrDefault((from, to));
        simulation.After(latency, null, () =>
        {
            if (IsCut(from, to) || _poweredOff.Contains(to))
                _held.Add((from, to, arrive));
            else
                arrive();
        });
    }

    public void Add(SimulatedServerSocket socket)
    {
        _servers.Add(socket.Owner.Host);
        if (!_listening.TryAdd((socket.Owner.Host, socket.Port), socket))
            throw new IOException($"Cannot listen on {socket.Owner.Host}:{socket.Port}: the address is in use");
    }

    public void Remove(SimulatedServerSocket socket)
    {
        if (_listening.GetValueOrDefault((socket.Owner.Host, socket.Port)) == socket)
            _listening.Remove((socket.Owner.Host, socket.Port));
    }

    public SimulatedServerSocket? Find(string host, int port) => _listening.GetValueOrDefault((host, port));

    public void Add(SimulatedStream stream) => _streams.Add(stream);

    /// <summary>Closes the listeners and connections of a dead process, as the operating system does.</summary>
    /// <param name="isPowerLoss">The machine lost power, so its peers are not notified.</param>
    public void CloseSocketsOf(Process process, bool isPowerLoss)
    {
        foreach (var socket in _listening.Values.Where(socket => socket.Owner == process).ToList())
            Remove(socket);
        foreach (var stream in _streams.Where(stream => stream.Owner == process))
            stream.Abandon(notifyPeer: !isPowerLoss);
        _streams.RemoveAll(stream => stream.Owner == process || stream.HasEnded);
    }

    /// <summary>Resets a random share of the connections, like a router that has lost its state.</summary>
    public void ResetSome(double share)
    {
        _streams.RemoveAll(stream => stream.HasEnded);
        foreach (var stream in _streams.ToList())
        {
            if (simulation.Random.NextDouble() < share)
                stream.Reset();
        }
    }

    private bool IsCut(string from, string to) =>
        _cut.Count > 0 && (_cut.Contains((from, to)) || !_servers.Contains(to) && _cut.Contains((from, AllClients)));

    private void RetransmitHeld()
    {
        var held = _held.ToList();
        _held.Clear();
        foreach (var (from, to, arrive) in held)
            Transmit(from, to, arrive);
    }
}
