using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Network;
using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;

namespace Ottla.Testing;

/// <summary>
/// The Kafka clients behind the helper methods of <see cref="EmbeddedKafka"/>, such as <c>ProduceAsync</c>. Each is
/// created on first use. Thread-safe.
/// </summary>
/// <remarks>
/// They connect to the internal listeners, so injected request faults and security do not apply to them. This class is
/// also their transport. It refuses connections to a broker that the test has frozen or cut off with a network
/// partition, so that the clients neither wait for that broker nor use its stale metadata.
/// </remarks>
internal sealed class HelperClients(EmbeddedCluster cluster) : ITransport
{
    private const int BackoffMs = 5;
    private const int BackoffMaxMs = 100;

    private readonly Lock _lock = new();
    private readonly HashSet<HelperStream> _streams = [];
    private AdminClient? _admin;
    private Producer? _producer;

    public AdminClient Admin
    {
        get
        {
            lock (_lock)
                return _admin ??= new AdminClient(Options(), NewPlatform());
        }
    }

    public Producer Producer
    {
        get
        {
            lock (_lock)
                return _producer ??= new Producer(Options(), ProducerOptions(), NewPlatform());
        }
    }

    public IReadOnlyList<NodeAddress> Addresses =>
        [.. cluster.Brokers.Select(broker => new NodeAddress(ClusterNetwork.Host, broker.Layout.InternalPort))];

    /// <summary>Longer than the cluster's own timeout, which has the better message.</summary>
    private int TimeoutMs => (int)cluster.Health.Timeout.TotalMilliseconds + 10_000;

    public NetworkPlatform NewPlatform() => new(this, TimeProvider.System, Machine.NewRandom());

    public Consumer NewConsumer() =>
        new(
            Options(),
            new ConsumerOptions
            {
                IsolationLevel = IsolationLevel.ReadCommitted,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                AllowAutoCreateTopics = false,
                FetchMaxWaitMs = 50,
            },
            NewPlatform()
        );

    /// <summary>Closes the connections to the brokers that have become unreachable.</summary>
    public void DisconnectUnreachableBrokers()
    {
        HelperStream[] streams;
        lock (_lock)
            streams = [.. _streams];
        foreach (var stream in streams.Where(stream => !IsReachable(stream.RemotePort)))
            stream.Close();
    }

    public async Task Close()
    {
        _admin?.Dispose();
        if (_producer is not null)
            await _producer.Close(new CancellationToken(canceled: true)).ConfigureAwait(false);
    }

    IServerSocket ITransport.Listen(string host, int port, int backlog) =>
        cluster.Network.Sockets.Listen(host, port, backlog);

    async ValueTask<IByteStream> ITransport.Connect(string host, int port, CancellationToken cancellation)
    {
        if (!IsReachable(port))
            throw new ConnectException(
                ConnectFault.Refused,
                $"Cannot connect to {host}:{port}: {cluster.DescribeNodes()}."
            );
        var stream = new HelperStream(
            this,
            await cluster.Network.Sockets.Connect(host, port, cancellation).ConfigureAwait(false)
        );
        lock (_lock)
            _streams.Add(stream);
        // The broker may have become unreachable before the stream was added, in which case
        // DisconnectUnreachableBrokers missed it.
        if (!IsReachable(port))
            stream.Close();
        return stream;
    }

    private bool IsReachable(int port) =>
        cluster.Network.NodeIdOfPort(port) is { } id && cluster.ReachableBrokers.Any(broker => broker.Id == id);

    private ClientOptions Options() =>
        new()
        {
            BootstrapServers = Addresses,
            ClientId = "ottla-testing",
            ApiTimeoutMs = TimeoutMs,
            RetryBackoffMs = BackoffMs,
            RetryBackoffMaxMs = BackoffMaxMs,
            ReconnectBackoffMs = BackoffMs,
            ReconnectBackoffMaxMs = BackoffMaxMs,
            PushesMetrics = false,
        };

    /// <summary>The producer has no size limit of its own, so that only the broker's limit applies.</summary>
    private ProducerOptions ProducerOptions() =>
        new()
        {
            LingerMs = 0,
            MaxBlockMs = TimeoutMs,
            DeliveryTimeoutMs = TimeoutMs,
            MaxRequestSizeBytes = int.MaxValue,
        };

    private sealed class HelperStream(HelperClients owner, IByteStream inner) : ForwardingStream(inner)
    {
        public override void Dispose()
        {
            base.Dispose();
            lock (owner._lock)
                owner._streams.Remove(this);
        }
    }
}
