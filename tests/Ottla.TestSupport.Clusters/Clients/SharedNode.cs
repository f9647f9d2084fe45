using System.Text;
using Ottla.Client;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Runtime.Platform;
using Ottla.Testing;

namespace Ottla.TestSupport.Clients;

/// <summary>A real in-process node with an in-memory file system, listening on a free loopback port.</summary>
/// <remarks>
/// Set `OTTLA_TEST_CLUSTER=HOST:PORT` to use an empty external cluster instead, such as Apache Kafka.
/// </remarks>
public sealed class SharedNode : IAsyncLifetime
{
    public const string LogDirectory = "/ottla/node-1/logs";

    private readonly OsTransport _transport = new();
    private EmbeddedKafka? _kafka;
    private int _clients;

    public string Address { get; private set; } = "";

    public string RegistryUrl => _kafka?.SchemaRegistryUrl ?? "";

    /// <summary>Gives each client its own random seed, because group members derive their ids from it.</summary>
    public NetworkPlatform Platform =>
        new(_transport, TimeProvider.System, new Random(Interlocked.Increment(ref _clients)));

    public ClientOptions Options(params (string Name, string Value)[] more) => ClientOptions.From(Settings(more));

    public ClientSettings Settings(params (string Name, string Value)[] more)
    {
        var values = more.ToDictionary(setting => setting.Name, setting => setting.Value);
        values["bootstrap.servers"] = Address;
        return new ClientSettings(values);
    }

    public async ValueTask InitializeAsync()
    {
        if (Environment.GetEnvironmentVariable("OTTLA_TEST_CLUSTER") is { Length: > 0 } other)
        {
            Address = other;
            return;
        }

        _kafka = await EmbeddedKafka.StartAsync(options =>
        {
            (options.CollectsMetrics, options.Timeout) = (true, TestWait.Timeout);
            // Tests write fixed timestamps that are past the default retention.
            options.Config["log.initial.task.delay.ms"] = "3600000";
            options.Config["offsets.topic.num.partitions"] = "2";
            options.Config["transaction.state.log.num.partitions"] = "2";
            options.Config["share.coordinator.state.topic.num.partitions"] = "2";
            options.Config["group.share.assignment.interval.ms"] = "0";
            options.Config["group.share.min.heartbeat.interval.ms"] = "100";
            options.Config["group.share.heartbeat.interval.ms"] = "100";
        });
        Address = _kafka.BootstrapServers;
    }

    /// <summary>Returns the node's metrics in Prometheus format.</summary>
    public async Task<string> Metrics()
    {
        var page = new MemoryStream();
        await _kafka!.Brokers[0].Node.Server!.Metrics.Write(page, CancellationToken.None);
        return Encoding.UTF8.GetString(page.ToArray());
    }

    public async ValueTask DisposeAsync()
    {
        if (_kafka is not null)
            await _kafka.DisposeAsync();
        _transport.Dispose();
    }
}
