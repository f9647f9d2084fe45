using System.Diagnostics.CodeAnalysis;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Testing;

/// <summary>One broker of an <see cref="EmbeddedKafka"/>. It keeps its address and its data across restarts.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
public sealed class EmbeddedBroker
{
    private readonly EmbeddedCluster _cluster;
    private readonly HelperClients _clients;
    private readonly ClusterNode _clusterNode;
    private readonly SemaphoreSlim _lifecycleLock = new(1, 1);

    internal EmbeddedBroker(EmbeddedCluster cluster, HelperClients clients, ClusterNode member) =>
        (_cluster, _clients, _clusterNode) = (cluster, clients, member);

    /// <summary>The broker's ID, from 1.</summary>
    public int Id => _clusterNode.Id;

    /// <summary>The port that clients connect to.</summary>
    public int Port => _clusterNode.Layout.ClientPort;

    /// <summary>The address that clients connect to, as <c>host:port</c>.</summary>
    public string Address => $"{_clusterNode.Layout.AdvertisedHost}:{Port}";

    /// <summary>The URL at which this broker serves the schema registry.</summary>
    public string SchemaRegistryUrl =>
        $"{(_cluster.Security.UsesTls ? "https" : "http")}://{_clusterNode.Layout.AdvertisedHost}:{_clusterNode.Layout.RegistryPort}";

    /// <summary>
    /// Whether the broker has started and was neither stopped nor killed. A frozen broker counts as running.
    /// </summary>
    public bool IsRunning => Node.Server is not null;

    /// <summary>The broker's server and its simulated process, which can be frozen and killed.</summary>
    internal EmbeddedNode Node => _clusterNode.Node;

    /// <summary>
    /// Kills the broker like <c>kill -9</c>: its connections close, there is no controlled shutdown, and none of its
    /// work continues.
    /// </summary>
    /// <remarks>What it has written stays, and its next start recovers the logs.</remarks>
    public Task KillAsync(CancellationToken cancellationToken = default) =>
        RunLifecycleChange("kill", _ => Node.Kill(), cancellationToken);

    /// <summary>
    /// Stops the broker gracefully, after moving the leadership of its partitions to other brokers where possible.
    /// </summary>
    public Task StopAsync(CancellationToken cancellationToken = default) =>
        RunLifecycleChange("stop", call => Node.Stop(call.Token), cancellationToken);

    /// <summary>
    /// Starts the broker unless it is running, and waits until it appears in the other brokers' metadata.
    /// </summary>
    /// <remarks>
    /// Its replicas may still be catching up; see <see cref="EmbeddedKafka.WaitForReplicationAsync"/>.
    /// </remarks>
    public Task StartAsync(CancellationToken cancellationToken = default) =>
        RunLifecycleChange("start", Start, cancellationToken);

    /// <summary>Stops the broker gracefully if it is running, and starts it.</summary>
    public Task RestartAsync(CancellationToken cancellationToken = default) =>
        RunLifecycleChange(
            "restart",
            async call =>
            {
                await Node.Stop(call.Token).ConfigureAwait(false);
                await Start(call).ConfigureAwait(false);
            },
            cancellationToken
        );

    /// <summary>
    /// Freezes the broker like <c>kill -STOP</c>: its connections stay open, but it does nothing until
    /// <see cref="Resume"/>.
    /// </summary>
    /// <remarks>In a cluster, it is fenced after <c>broker.session.timeout.ms</c>, which is 4 seconds here.</remarks>
    /// <exception cref="InvalidOperationException">The broker is not running.</exception>
    public void Freeze()
    {
        _cluster.Health.ThrowIfFailedOrDisposed();
        if (!IsRunning)
            throw new InvalidOperationException($"Broker {Id} is not running, so it cannot be frozen.");
        Node.Process!.Freeze();

        // Disconnect the clients of helper methods such as ProduceAsync, so that they do not wait for the frozen
        // broker.
        _clients.DisconnectUnreachableBrokers();
    }

    /// <summary>Lets a frozen broker continue.</summary>
    public void Resume() => Node.Process?.Resume();

    /// <summary>
    /// Makes every write to the broker's partitions fail with "no space left on device", until <see cref="FreeDisk"/>.
    /// </summary>
    /// <remarks>Producers get the retriable KAFKA_STORAGE_ERROR, and consumers can still read.</remarks>
    public void FillDisk() =>
        Node.BeforeFileCall = call =>
        {
            var isWrite = call.Operation is FileOperation.Write or FileOperation.Replace;
            if (isWrite && call.Path.StartsWith(_clusterNode.Layout.LogDirectory, StringComparison.Ordinal))
                throw DiskFault.Full(call.Path);
        };

    /// <summary>Ends <see cref="FillDisk"/>.</summary>
    public void FreeDisk() => Node.BeforeFileCall = null;

    /// <summary>
    /// Makes each write of the broker take this long, until <see cref="HealDisk"/> or until the broker stops.
    /// </summary>
    /// <remarks>
    /// In a cluster, if a broker's writes take more than 100 ms, the leadership of its partitions moves to other
    /// brokers after about three seconds.
    /// </remarks>
    /// <param name="perWrite">The delay of each write, in real time rather than by the cluster's clock.</param>
    /// <exception cref="InvalidOperationException">The broker is not running.</exception>
    public void SlowDisk(TimeSpan perWrite)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(perWrite, TimeSpan.Zero);
        _cluster.Health.ThrowIfFailedOrDisposed();
        if (!IsRunning)
            throw new InvalidOperationException($"Broker {Id} is not running, so its disk cannot be slowed down.");

        // The delayed writes block thread pool threads, which the other brokers in this process need too.
        PoolScheduler.AllowBlocking();
        Node.DiskDelay.PerWrite = perWrite;
    }

    /// <summary>Makes each write of the broker hang, until <see cref="HealDisk"/> or until the broker stops.</summary>
    /// <exception cref="InvalidOperationException">The broker is not running.</exception>
    public void HangDisk() => SlowDisk(TimeSpan.MaxValue);

    /// <summary>Ends <see cref="SlowDisk"/> and <see cref="HangDisk"/>. The waiting writes complete.</summary>
    public void HealDisk() => Node.DiskDelay.PerWrite = TimeSpan.Zero;

    private async Task Start(ClusterHealth.HelperCall call)
    {
        if (IsRunning)
            return;
        await Node.Start(_clusterNode.Settings, formatIfNeeded: false, call.Token).ConfigureAwait(false);

        // The wait ends when the description is null, which means that this broker is active.
        await _cluster
            .WaitForMetadata(call, image => EmbeddedCluster.DescribeInactiveBroker(image, [Id]))
            .ConfigureAwait(false);
    }

    /// <summary>Runs a start, stop or kill within the helpers' timeout, one at a time for this broker.</summary>
    private Task RunLifecycleChange(
        string verb,
        Func<ClusterHealth.HelperCall, Task> change,
        CancellationToken cancellationToken
    ) =>
        _cluster.Health.RunWithTimeout(
            $"{verb} broker {Id}",
            async call =>
            {
                // If the change times out, the error message shows the state of the brokers before it.
                var before = _cluster.DescribeNodes();
                call.DescribeLastState = () => before;
                await _lifecycleLock.WaitAsync(call.Token).ConfigureAwait(false);
                try
                {
                    await change(call).ConfigureAwait(false);
                }
                finally
                {
                    _lifecycleLock.Release();
                }
            },
            cancellationToken
        );
}
