using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Files;
using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;

namespace Ottla.Testing;

/// <summary>One node in this process, which can be started, stopped, frozen and killed any number of times.</summary>
/// <remarks>
/// Each run has its own <see cref="SimulatedProcess"/>, which holds the node's work during a freeze,
/// and closes its resources at a kill. The disk outlives the runs. One caller at a time may start or stop it.
/// </remarks>
/// <param name="onFatalError">
/// Receives the exceptions that would end a real node's process. The node is not killed automatically.
/// </param>
internal sealed class EmbeddedNode(
    int id,
    IFileSystem disk,
    ClusterNetwork network,
    TimeProvider clock,
    ILoggerFactory logs,
    Action<Exception> onFatalError
)
{
    private volatile SimulatedProcess? _process;
    private volatile BrokerServer? _server;

    public int Id => id;

    public IFileSystem Disk => disk;

    /// <summary>Null unless the node has started and is neither stopped nor killed.</summary>
    public BrokerServer? Server => _server;

    /// <summary>Null before the first start.</summary>
    public SimulatedProcess? Process => _process;

    /// <summary>Wraps an accepted connection, given the listener's port.</summary>
    public Func<int, IByteStream, IByteStream>? DecorateConnection { get; set; }

    /// <summary>Called before each file operation. It can throw to simulate a disk error.</summary>
    public Action<FileCall>? BeforeFileCall { get; set; }

    /// <summary>Simulates a slow disk by delaying every write. A stop or a kill removes the delay.</summary>
    public DiskDelay DiskDelay { get; } = new();

    /// <summary>Whether the node collects metrics.</summary>
    public bool CollectsMetrics { get; init; }

    /// <exception cref="BrokerStartException">
    /// The node cannot start. It is left killed, as after any other exception.
    /// </exception>
    public async Task Start(BrokerSettings settings, bool formatIfNeeded, CancellationToken cancellationToken)
    {
        var process = _process = new SimulatedProcess();
        var host = NewHost(process);
        try
        {
            // Run on the thread pool, because startup has long synchronous parts and the nodes of a cluster start
            // concurrently.
            var starting = Task.Run(
                () => BrokerServer.Start(settings, host, formatIfNeeded, CancellationToken.None),
                CancellationToken.None
            );
            await Task.WhenAny(starting, process.Killed).WaitAsync(cancellationToken).ConfigureAwait(false);
            if (process.IsKilled)
                throw new BrokerStartException($"Node {id} was killed while it was starting.");
            _server = await starting.ConfigureAwait(false);
        }
        catch
        {
            await Kill().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Shuts the node down gracefully. It is killed if the token is cancelled first.</summary>
    public async Task Stop(CancellationToken cancellationToken)
    {
        var (server, process) = (_server, _process);
        _server = null;
        try
        {
            if (server is null || process is null)
                return;
            // A frozen node, or one whose disk hangs, could not shut down.
            process.Resume();
            DiskDelay.PerWrite = TimeSpan.Zero;
            var stopping = Task.Run(() => server.DisposeAsync().AsTask(), CancellationToken.None);
            var finished = await Task.WhenAny(stopping, process.Killed)
                .WaitAsync(cancellationToken)
                .ConfigureAwait(false);
            await finished.ConfigureAwait(false);
        }
        finally
        {
            // The simulated process also ends after a graceful shutdown, which closes whatever is still open.
            await Kill().ConfigureAwait(false);
        }
    }

    public Task Kill()
    {
        _server = null;
        var killed = _process?.Kill() ?? Task.CompletedTask;
        DiskDelay.PerWrite = TimeSpan.Zero;
        return killed;
    }

    /// <summary>
    /// Builds the broker's environment: its files, sockets, timers, logs and event loops. Each is wrapped so that a
    /// freeze or kill of the simulated process affects it.
    /// </summary>
    private BrokerHost NewHost(SimulatedProcess process)
    {
        var files = new FaultyFileSystem(disk, CheckFileCall)
        {
            Opened = file => process.DisposeOnKill(file),
            Closed = process.Unregister,
        };
        var transport = new FreezableTransport(id, process, network, DecorateConnection);
        var time = new FreezableTimeProvider(clock, process, ReportUnlessKilled);
        return new BrokerHost(
            files,
            transport,
            time,
            Machine.NewRandom(),
            new NodeLoggerFactory(logs, $"Ottla.Node{id}.", process),
            ReportUnlessKilled
        )
        {
            Loops = new FreezableLoops(process),
            // Broker sessions use real time, so that advancing the test's clock does not fence brokers.
            SteadyClock = new FreezableTimeProvider(TimeProvider.System, process, ReportUnlessKilled),
            IsMeasured = CollectsMetrics,
        };

        void CheckFileCall(FileCall call)
        {
            if (call.Operation is FileOperation.Write or FileOperation.Replace)
                DiskDelay.Block();
            // Code of a killed node may still be running, and must not touch the disk any more.
            if (process.IsKilled)
                throw DiskFault.Broken(call.Path);
            BeforeFileCall?.Invoke(call);
        }

        void ReportUnlessKilled(Exception failure)
        {
            if (!process.IsKilled)
                onFatalError(failure);
        }
    }
}
