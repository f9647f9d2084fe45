using Ottla.Configuration.Settings;
using Ottla.Log;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Quotas;

/// <summary>Whether a new connection is accepted.</summary>
/// <param name="Refusal">The reason if it is refused, otherwise null.</param>
/// <param name="DelayMs">
/// The delay before it is served or closed. Delaying an accepted connection also delays the listener's later ones.
/// </param>
internal readonly record struct Admission(string? Refusal, int DelayMs)
{
    /// <summary>
    /// Whether the connection was refused by a limit of the node or listener, as opposed to a per-address limit.
    /// </summary>
    public bool IsNodeFull { get; init; }

    /// <summary>Whether only the memory for connections is used up.</summary>
    public bool LacksMemory { get; init; }
}

/// <summary>
/// Enforces the limits on connection count and creation rate per node, listener and address (KIP-402, KIP-612).
/// </summary>
/// <remarks>
/// A connection over a count limit is closed immediately, and its client retries. Dedicated inter-broker and controller
/// listeners are exempt from the node-wide and per-address configs, so that clients cannot crowd other nodes out. The
/// open file limit and the memory still apply. Thread-safe.
/// </remarks>
/// <param name="limits">Returns the current settings.</param>
/// <param name="connectionsByFileLimit">The number of connections that the open file limit allows.</param>
/// <param name="memory">The node's memory, in which the connections count.</param>
/// <param name="interNodeListeners">The listeners that only other nodes use.</param>
/// <param name="hosts">The per-address connection limits.</param>
/// <param name="quotas">The per-address connection rate quotas.</param>
/// <param name="time">The clock.</param>
internal sealed class ConnectionAdmission(
    Func<NetworkSettings> limits,
    int connectionsByFileLimit,
    MemoryLedger memory,
    IReadOnlyCollection<string> interNodeListeners,
    HostLimits hosts,
    ClientQuotas? quotas,
    TimeProvider time
)
{
    /// <summary>
    /// The extra connections that other nodes may open: two each for a dozen nodes, which fit into the file descriptor
    /// reserve.
    /// </summary>
    private const int InterNodeReserve = 24;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _connectionsByHost = [];
    private readonly Dictionary<string, int> _connectionsByListener = [];

    /// <summary>
    /// The connection creation rates by listener name. The empty name holds the rate of the whole node.
    /// </summary>
    private readonly Dictionary<string, QuotaMeter> _creationRates = [];
    private readonly long _startedAt = time.GetTimestamp();
    private int _connectionCount;
    private long _usedBytes;

    /// <summary>
    /// Divides the connections that the memory and the open file limit allow among the logged-in users, so that one
    /// user cannot take them all. Its unit is that of <see cref="ShareOf"/>.
    /// </summary>
    public FairShare<string> ConnectionSharesByUser =>
        LazyInitializer.EnsureInitialized(ref field, () => new(SharedBytes));

    private long SharedBytes =>
        Math.Min(memory.Budget.ConnectionBytes, (long)connectionsByFileLimit * ConnectionMemory.TlsBytes);

    /// <summary>
    /// A connection counts with its memory or with its part of the open file limit, whichever is more.
    /// </summary>
    public long ShareOf(int connectionBytes) =>
        Math.Max(Math.Max(1, connectionBytes), SharedBytes / connectionsByFileLimit);

    /// <summary>
    /// How many connections of a listener may be in their handshake or login. Each holds up to 60 KiB.
    /// </summary>
    public int PendingLoginsMax => (int)Math.Clamp(SharedBytes / ConnectionMemory.TlsBytes / 4, 1, 2_048);

    /// <summary>Counts one more connection, unless it is refused.</summary>
    /// <param name="listener">The listener's name.</param>
    /// <param name="host">The client's address.</param>
    /// <param name="bytes">The connection's <see cref="ConnectionMemory"/>, or 0 if that is limited otherwise.</param>
    /// <param name="replacesAnother">
    /// Whether the listener has just closed an unauthenticated connection to make room for this one. The closed
    /// connection is still counted, so the limits of the node and listener are skipped.
    /// </param>
    public Admission Admit(string listener, string host, int bytes, bool replacesAnother = false)
    {
        var settings = limits();
        var listenerLimits = settings.OfListener(listener);
        var isInterNode = interNodeListeners.Contains(listener);
        lock (_gate)
        {
            var hostConnections = _connectionsByHost.GetValueOrDefault(host);
            if (!isInterNode && hostConnections >= hosts.ConnectionsMaxOf(host, settings))
                return new Admission(
                    Refusal: $"{hostConnections} connections from this host are open (max.connections.per.ip)",
                    DelayMs: 0
                );
            if (!replacesAnother && GetReasonIfFull(settings, listenerLimits, listener, isInterNode) is { } reason)
                return new Admission(reason, DelayMs: 0) { IsNodeFull = true };
            if (!replacesAnother && bytes > 0 && GetReasonIfNoMemory(bytes) is { } lack)
            {
                memory.Shortages.Record(MemoryUse.Connections);
                return new Admission(lack, DelayMs: 0) { IsNodeFull = true, LacksMemory = true };
            }

            if (!isInterNode && quotas is not null)
            {
                var throttleMs = quotas.RecordConnection(host);
                if (throttleMs > 0)
                    return new Admission(
                        Refusal: "this host exceeded its connection rate (connection_creation_rate)",
                        DelayMs: throttleMs
                    );
            }

            _connectionsByHost[host] = _connectionsByHost.GetValueOrDefault(host) + 1;
            _connectionsByListener[listener] = _connectionsByListener.GetValueOrDefault(listener) + 1;
            _connectionCount++;
            _usedBytes += bytes;
            memory.AddHeldBytes(bytes);
            // Exceeding the creation rate of the node or listener only delays the connection.
            const string wholeNode = "";
            var nodeDelayMs = isInterNode
                ? 0
                : RecordCreationAndGetDelayMs(settings, wholeNode, settings.MaxConnectionCreationRate);
            var listenerDelayMs = RecordCreationAndGetDelayMs(settings, listener, listenerLimits.MaxCreationRate);
            return new Admission(Refusal: null, Math.Max(nodeDelayMs, listenerDelayMs));
        }
    }

    /// <summary>Removes an admitted connection from the counts, after it has closed.</summary>
    public void Release(string listener, string host, int bytes)
    {
        lock (_gate)
        {
            _connectionCount--;
            _usedBytes -= bytes;
            memory.AddHeldBytes(-bytes);
            _connectionsByListener[listener]--;
            var remaining = _connectionsByHost[host] - 1;
            if (remaining == 0)
                _connectionsByHost.Remove(host);
            else
                _connectionsByHost[host] = remaining;
        }
    }

    private string? GetReasonIfNoMemory(int bytes)
    {
        const string Remedy = "Give the node more memory";
        var bytesMax = memory.Budget.ConnectionBytes;
        if (_usedBytes + bytes > bytesMax)
            return $"{_connectionCount} connections are open, and fill their {bytesMax >> 20} MiB, a third of the heap. {Remedy}";
        if (!memory.HasRoomForConnection(bytes))
            return $"partitions, groups, buffers and {_connectionCount} connections fill the heap of {memory.Budget.HeapBytes >> 20} MiB. {Remedy}";
        return null;
    }

    /// <summary>Returns the reason to refuse a connection if the node or listener is full, otherwise null.</summary>
    private string? GetReasonIfFull(
        NetworkSettings settings,
        ListenerLimits listenerLimits,
        string listener,
        bool isInterNode
    )
    {
        var connectionsMax = isInterNode ? connectionsByFileLimit + (long)InterNodeReserve : connectionsByFileLimit;
        if (_connectionCount >= connectionsMax)
            return $"{_connectionCount} connections are open, and the open file limit is reached (ulimit -n)";
        if (!isInterNode && _connectionCount >= settings.MaxConnections)
            return $"{_connectionCount} connections are open (max.connections)";
        if (_connectionsByListener.GetValueOrDefault(listener) >= listenerLimits.MaxConnections)
            return $"{listenerLimits.MaxConnections} connections are open (listener.name.{listener.ToLowerInvariant()}.max.connections)";
        return null;
    }

    /// <summary>
    /// Records a connection against a creation rate, and returns its delay in ms. As in Kafka, that is at most one
    /// sample window.
    /// </summary>
    private int RecordCreationAndGetDelayMs(NetworkSettings settings, string listener, int rateMax)
    {
        // The default, int.MaxValue, means no limit.
        if (rateMax == int.MaxValue)
            return 0;
        var window = QuotaWindow.Of(settings.QuotaWindowNum, settings.QuotaWindowSizeSeconds);
        if (!_creationRates.TryGetValue(listener, out var rate))
            _creationRates.Add(listener, rate = new QuotaMeter(window));
        var nowMs = (long)time.GetElapsedTime(_startedAt).TotalMilliseconds;
        var throttleMs = rate.Record(1, rateMax, nowMs);
        return (int)Math.Min(window.SampleMs, throttleMs);
    }
}
