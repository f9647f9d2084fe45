using Ottla.Broker.Net;
using Ottla.Races.Scheduling;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Platform.Polling;

namespace Ottla.Races.Networking;

/// <summary>A real poller with real connections, which serve the given handlers.</summary>
internal sealed class Server(Endpoints endpoints) : IDisposable
{
    private const int MemoryBytes = 16 << 20;

    private readonly Poller _poller = new(threadsMin: Chance.Between(1, 2), threadsMax: 3);
    private readonly CancellationTokenSource _stopping = new();
    private readonly RequestMemory _memory = new(
        MemoryBytes,
        MemoryLedger.CreateUnlimited(Scheduler.Time),
        Scheduler.Time,
        FailingLogger.Instance
    );
    private readonly List<(Connection Connection, Task Serving)> _connections = [];

    public Connection[] OpenConnections =>
        [.. _connections.Where(each => !each.Serving.IsCompleted).Select(each => each.Connection)];

    public Peer Connect()
    {
        var peer = new Peer(_poller);
        var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "client",
            Stopping = _stopping.Token,
            Stream = peer.ServerStream,
        };
        var limits = new ConnectionLimits(MemoryBytes, _memory, TimeSpan.MaxValue);
        var malformed = new MalformedRequestLog(Scheduler.Time, FailingLogger.Instance);
        var connection = new Connection(
            peer.ServerStream,
            endpoints,
            context,
            limits,
            Scheduler.Time,
            malformed,
            FailingLogger.Instance
        );
        _connections.Add((connection, connection.Serve()));
        return peer;
    }

    /// <summary>Begins a graceful stop, as a listener does.</summary>
    public void Stop()
    {
        _stopping.Cancel();
        foreach (var connection in OpenConnections)
            connection.CloseIfNoRequestInProgress();
    }

    /// <summary>Waits until every connection has ended by itself.</summary>
    public void Dispose()
    {
        foreach (var (_, serving) in _connections)
            Scheduler.Await(serving);
        _poller.Dispose();
        _stopping.Dispose();
    }
}
