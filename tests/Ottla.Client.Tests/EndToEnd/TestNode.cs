using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker;
using Ottla.Client.Settings;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Network;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Client.Tests.EndToEnd;

/// <summary>A real node in this process, on a disk in memory and a free port of the loopback.</summary>
/// <remarks>Or, where `OTTLA_TEST_CLUSTER=HOST:PORT` names one, an empty cluster of anything that speaks the protocol: Apache Kafka.</remarks>
public sealed class TestNode : IAsyncLifetime
{
    private readonly OsTransport _transport = new();
    private BrokerServer? _broker;
    private int _clients;

    public string Address { get; private set; } = "";

    /// <summary>Each client has a chance of its own: members of a group take their ids from it.</summary>
    public NetworkPlatform Platform => new(_transport, TimeProvider.System, new Random(Interlocked.Increment(ref _clients)));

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

        var config = StaticConfig.Of(
            ("process.roles", "broker,controller"), ("node.id", "1"), ("controller.quorum.voters", "1@127.0.0.1:9093"),
                ("controller.listener.names", "CONTROLLER"),
            ("listeners", "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"), ("log.dirs", "/data"),
                ("offsets.topic.replication.factor", "1"),
            ("offsets.topic.num.partitions", "2"), ("transaction.state.log.replication.factor", "1"), ("transaction.state.log.min.isr", "1"),
                ("share.coordinator.state.topic.num.partitions", "2"), ("share.coordinator.state.topic.replication.factor", "1"),
            ("share.coordinator.state.topic.min.isr", "1"), ("group.share.assignment.interval.ms", "0"),
            ("group.share.min.heartbeat.interval.ms", "100"), ("group.share.heartbeat.interval.ms", "100"),
            ("transaction.state.log.num.partitions", "2"), ("group.initial.rebalance.delay.ms", "0"));
        var loaded = BrokerSettings.Load(config);
        Assert.Empty(loaded.Errors);
        var host = new BrokerHost(
            new MemoryFileSystem(), _transport, TimeProvider.System, new Random(1), NullLoggerFactory.Instance, fault =>
                Environment.FailFast(fault.ToString())) { IsMeasured = true };
        _broker = await BrokerServer.Start(loaded.Settings!, host, formatIfNeeded: true);
        Address = _broker.Listeners.Select(listener => listener.Split("://")[1]).First();
    }

    /// <summary>Its page of metrics, as Prometheus reads it.</summary>
    public async Task<string> Metrics()
    {
        var page = new MemoryStream();
        await _broker!.Metrics.Write(page, CancellationToken.None);
        return Encoding.UTF8.GetString(page.ToArray());
    }

    public async ValueTask DisposeAsync()
    {
        if (_broker is not null) await _broker.DisposeAsync();
        _transport.Dispose();
    }
}
