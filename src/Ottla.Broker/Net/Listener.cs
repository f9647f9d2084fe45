using Microsoft.Extensions.Logging;
using Ottla.Broker.Incidents;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Quotas;
using Ottla.Broker.Security;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;
using Ottla.Security.Sasl;
using Ottla.Security.Tls;
using Principal = Ottla.Security.Principal;

namespace Ottla.Broker.Net;

/// <summary>Accepts and serves the connections of one entry of `listeners`.</summary>
/// <remarks>
/// A connection over a limit is closed, and its client retries. One over the connection rate is delayed, which also
/// delays those behind it. A periodic sweep closes idle connections.
/// </remarks>
internal sealed partial class Listener : IDisposable
{
    /// <summary>
    /// How long shutdown waits for clients to read their last responses, and then for the handlers of closed
    /// connections to finish.
    /// </summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2),
        HandlerTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Limits the refused connections whose close is delayed, because each holds a file descriptor.</summary>
    private const int DelayedClosesMax = 16;

    private static readonly TimeSpan SweepIntervalMin = TimeSpan.FromMilliseconds(50),
        SweepIntervalMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RefusalLogInterval = TimeSpan.FromSeconds(1);

    private readonly IServerSocket _socket;
    private readonly string _name;

    /// <summary>The request handlers of the APIs that this listener serves.</summary>
    private readonly Endpoints _endpoints;
    private readonly ConnectionLimits _limits;
    private readonly ConnectionAdmission _admission;

    /// <summary>
    /// The connections that have not authenticated yet. They are limited in number, and can be evicted for new
    /// connections.
    /// </summary>
    private readonly ConnectionBudget _pendingLogins;
    private readonly ClientQuotas? _quotas;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly MalformedRequestLog _malformedRequests;
    private readonly SparseLog _refusalLogLimiter;
    private readonly CancellationToken _stopping;
    private readonly SharedTable<long, (Connection Connection, Task Serving)> _connections = new();
    private readonly ITimer _idleSweepTimer;
    private readonly Action<Exception> _onFatalError;
    private readonly Lock _trafficLock = new();
    private WireTraffic _trafficOfClosedConnections;
    private ITimer? _revokedLoginSweep;
    private Task _acceptLoop = Task.CompletedTask;
    private long _acceptedCount;
    private int _delayedCloses;
    private long _idleClosedCount;
    private long _acceptDelayMs;

    public Listener(
        IServerSocket socket,
        string name,
        Endpoints endpoints,
        ConnectionLimits limits,
        ConnectionAdmission admission,
        ClientQuotas? quotas,
        TimeProvider time,
        ILoggerFactory logs,
        Action<Exception> fault,
        CancellationToken stopping
    )
    {
        (_socket, _name, _endpoints, _limits, _admission, _quotas) = (
            socket,
            name,
            endpoints,
            limits,
            admission,
            quotas
        );
        (_time, _onFatalError, _stopping) = (time, fault, stopping);
        _log = logs.CreateLogger(nameof(Listener));
        _pendingLogins = new ConnectionBudget(admission.PendingLoginsMax);
        _malformedRequests = new MalformedRequestLog(time, _log);
        _refusalLogLimiter = new SparseLog(time, RefusalLogInterval);
        // A connection is idle if two sweeps find it unchanged, so sweep several times per idle timeout.
        var sweepInterval = TimeSpan.FromTicks(
            Math.Clamp(limits.IdleMax.Ticks / 4, SweepIntervalMin.Ticks, SweepIntervalMax.Ticks)
        );
        _idleSweepTimer = time.CreateTimer(
            static listener => ((Listener)listener!).CloseIdleConnections(),
            this,
            sweepInterval,
            sweepInterval
        );
    }

    /// <summary>Records request metrics. Null if the node exposes no metrics.</summary>
    public RequestMeter? Meter { get; init; }

    /// <summary>Null for PLAINTEXT.</summary>
    public ListenerSecurity? Security { get; init; }

    /// <summary>Null if the node has none.</summary>
    public NodeAuthorizer? Authorizer { get; init; }

    /// <summary>
    /// Tracks the connected clients and their errors (incidents) for diagnostics. Null on a controller's listener.
    /// </summary>
    public ClientRegistry? Clients { get; init; }

    /// <summary>
    /// Null on a controller's listener, which only nodes and tools use, and which memory does not limit.
    /// </summary>
    public ConnectionReserve? Reserve { get; init; }

    public int Port => _socket.Port;

    public string Name => _name;

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => _connections.Count;

    public IEnumerable<Connection> OpenConnections => _connections.Values.Select(static entry => entry.Connection);

    /// <summary>The traffic of all connections since startup.</summary>
    public WireTraffic Traffic
    {
        get
        {
            lock (_trafficLock)
                return OpenConnections.Aggregate(_trafficOfClosedConnections, static (sum, connection) =>
                    sum + connection.Traffic
                );
        }
    }

    /// <summary>The number of connections accepted since startup.</summary>
    public long AcceptedCount => Volatile.Read(ref _acceptedCount);

    /// <summary>The number of connections closed for being idle.</summary>
    public long IdleClosedCount => Volatile.Read(ref _idleClosedCount);

    /// <summary>How long accepting has been paused for the connection rate limits since startup.</summary>
    public TimeSpan AcceptDelay => TimeSpan.FromMilliseconds(Volatile.Read(ref _acceptDelayMs));

    private int ConnectionBytes
    {
        get
        {
            if (Reserve is null)
                return 0;
            return Security?.Tls is null
                ? ConnectionMemory.PlaintextBytes
                : ConnectionMemory.TlsBytesIn(_limits.Memory.Ledger.Budget);
        }
    }

    public void StartAccepting()
    {
        Invariant.That(_acceptLoop.IsCompleted);
        if (Security?.Mechanisms.Any(static mechanism => ScramHash.Of(mechanism.Name) is not null) == true)
            _revokedLoginSweep = RevokedLoginSweep.Start(() => OpenConnections, _time, _log);
        _acceptLoop = RunAcceptLoop();
    }

    /// <summary>
    /// Stops accepting, lets requests in progress respond, and closes all connections. It waits for their handlers,
    /// because they borrow memory and use the logs, which are closed next.
    /// </summary>
    public async Task Stop()
    {
        Dispose();
        // Wait for the accept loop, so that a connection that is being accepted is included.
        await _acceptLoop.ConfigureAwait(false);
        foreach (var (connection, _) in _connections.Values)
            connection.CloseIfNoRequestInProgress();
        var served = Task.WhenAll(_connections.Values.Select(s => s.Serving));
        if (await CompletesWithin(served, DrainTimeout).ConfigureAwait(false))
            return;
        foreach (var (connection, _) in _connections.Values)
            connection.Close();
        if (await CompletesWithin(served, HandlerTimeout).ConfigureAwait(false))
            return;
        var stuckApis = _connections
            .Values.Select(s => s.Connection.ActiveApi)
            .Where(api => api is not null)
            .Distinct()
            .Order();
        LogStuck(_log, string.Join(", ", stuckApis));
    }

    /// <summary>
    /// Closes the listening socket and stops the sweeps. Open connections stay; <see cref="Stop"/> ends them.
    /// </summary>
    public void Dispose()
    {
        _idleSweepTimer.Dispose();
        _revokedLoginSweep?.Dispose();
        _socket.Dispose();
    }

    private async Task<bool> CompletesWithin(Task served, TimeSpan within)
    {
        using var timeout = new CancellationTokenSource(within, _time);
        try
        {
            await served.WaitAsync(timeout.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task RunAcceptLoop()
    {
        try
        {
            while (await _socket.Accept().ConfigureAwait(false) is { } stream)
                await Admit(stream).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // handed to the fault handler, which ends the process
        catch (Exception fault)
#pragma warning restore CA1031
        {
            _onFatalError(fault);
        }
    }

    /// <summary>Checks a new connection against the limits, and then starts serving it or closes it.</summary>
    private async ValueTask Admit(IByteStream stream)
    {
        var admission = _admission.Admit(_name, stream.RemoteHost, ConnectionBytes);
        ConnectionReserve.Place? reservedPlace = null;
        // At the connection limit, a new connection replaces one that has not authenticated yet.
        if (admission.IsNodeFull && _pendingLogins.TryEvict())
        {
            admission = _admission.Admit(_name, stream.RemoteHost, ConnectionBytes, replacesAnother: true);
        }
        else if (admission is { LacksMemory: true, Refusal: { } lack })
        {
            reservedPlace = Reserve!.Take(stream, onRefused: () => ReportRefusal(stream.RemoteHost, lack));
            admission = _admission.Admit(_name, stream.RemoteHost, bytes: 0);
        }

        var (refusal, delayMs) = admission;
        if (refusal is null)
        {
            if (delayMs > 0)
            {
                await Delay(delayMs).ConfigureAwait(false);
                Interlocked.Add(ref _acceptDelayMs, delayMs);
            }

            StartConnection(stream, reservedPlace);
            return;
        }

        reservedPlace?.Dispose();
        Refuse(stream, refusal, delayMs);
    }

    /// <summary>Reports why a connection is refused, and closes it, after the delay if there is one.</summary>
    private void Refuse(IByteStream stream, string refusal, int delayMs)
    {
        ReportRefusal(stream.RemoteHost, refusal);
        if (delayMs > 0 && _delayedCloses < DelayedClosesMax)
            Unawaited.Watch(CloseLater(stream, delayMs), _onFatalError);
        else
            stream.Dispose();
    }

    private void ReportRefusal(string host, string refusal)
    {
        var source = new IncidentSource(Principal.Anonymous.ToString(), host, ClientId: "");
        Clients?.Incidents.Record(source, new IncidentCause(IncidentKind.RefusedConnection, _name), refusal);
        var shouldLog = _refusalLogLimiter.MaySay(out var suppressed);
        if (shouldLog)
            LogRefused(_log, host, refusal, suppressed);
    }

    /// <summary>Delays the refusal of a host that reconnects too often.</summary>
    private async Task CloseLater(IByteStream stream, int delayMs)
    {
        Interlocked.Increment(ref _delayedCloses);
        await Delay(delayMs).ConfigureAwait(false);
        stream.Dispose();
        Interlocked.Decrement(ref _delayedCloses);
    }

    private async Task Delay(int ms) =>
        await Task.Delay(TimeSpan.FromMilliseconds(ms), _time, _stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void StartConnection(IByteStream stream, ConnectionReserve.Place? reservedPlace)
    {
        var connectionId = Interlocked.Increment(ref _acceptedCount);
        var slot = Security is null || reservedPlace is not null ? null : CreateSlot(stream);
        // A test's transport can intercept requests and responses. It needs the decrypted bytes, so its filter is
        // applied after TLS.
        var filter = stream as IPlaintextFilter;
        if (Security?.Tls is not null)
            stream = new TlsStream(stream, _limits.Memory.TlsBuffers);
        var context = new RequestContext
        {
            ListenerName = _name,
            ClientHost = stream.RemoteHost,
            Stopping = _stopping,
            Stream = stream,
            Quotas = _quotas,
            Authorizer = Authorizer,
            Incidents = Clients?.Incidents,
            Timer = Meter is null ? null : new RequestTimer(Meter),
        };
        Clients?.Open(context, stream.RemotePort);
        if (filter is not null)
            stream = filter.Wrap(stream);
        var connection = new Connection(stream, _endpoints, context, _limits, _time, _malformedRequests, _log)
        {
            Security = Security,
            Slot = slot,
            ServesOnlyNodes = Reserve is null,
            ReservedPlace = reservedPlace,
        };

        // Serve waits for `started`, for two reasons. The table entry must exist before the connection can end and
        // remove it. And the first request may block, so it must not run inside the accept loop.
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _connections[connectionId] = (connection, Serve(connectionId, connection, started.Task));
        started.SetResult();
    }

    /// <summary>
    /// On a secured listener, a connection counts as a pending login, and after the login toward its user's share of
    /// the connections.
    /// </summary>
    private ConnectionSlot CreateSlot(IByteStream stream) =>
        new(_pendingLogins.Acquire(stream)!, _admission.ConnectionSharesByUser, _admission.ShareOf(ConnectionBytes))
        {
            TryReserve = clientId => Reserve?.TryTakeForNode(stream, clientId),
        };

    private async Task Serve(long connectionId, Connection connection, Task started)
    {
        await started.ConfigureAwait(false);
        try
        {
            await connection.Serve().ConfigureAwait(false);
        }
#pragma warning disable CA1031 // handed to the fault handler, which ends the process
        catch (Exception fault)
#pragma warning restore CA1031
        {
            _onFatalError(fault);
        }
        finally
        {
            RemoveConnection(connectionId, connection);
        }
    }

    private void RemoveConnection(long connectionId, Connection connection)
    {
        connection.Slot?.Dispose();
        connection.ReservedPlace?.Dispose();
        _admission.Release(_name, connection.ClientHost, connection.ReservedPlace is null ? ConnectionBytes : 0);
        lock (_trafficLock)
        {
            _trafficOfClosedConnections += connection.Traffic;
            _connections.TryRemove(connectionId, out _);
        }
    }

    private void CloseIdleConnections()
    {
        foreach (var (connection, _) in _connections.Values)
        {
            if (connection.SampleIdleTime() <= _limits.IdleMax)
                continue;
            Interlocked.Increment(ref _idleClosedCount);
            connection.Close();
        }
    }

    [LoggerMessage(
        EventId = 1103,
        Level = LogLevel.Warning,
        Message = "Refused a connection from {Host}: {Why} ({Unsaid} similar messages suppressed)"
    )]
    private static partial void LogRefused(ILogger logger, string host, string why, int unsaid);

    [LoggerMessage(
        EventId = 1105,
        Level = LogLevel.Error,
        Message = "Closing a listener with requests still pending ({Apis}). Please report it if the node was stopping"
    )]
    private static partial void LogStuck(ILogger logger, string apis);
}
