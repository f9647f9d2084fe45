using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client;
using Ottla.Histories.Clients;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>A machine on which an application runs the typed client, over a slow link to every broker.</summary>
internal sealed class ClientMachine
{
    public const int RoundTripMs = 200;

    /// <summary>
    /// How long a healthy partition's record may wait: a few round trips, a reconnection, and the late packets of the
    /// simulated network.
    /// </summary>
    public const int ProgressMsMax = 15 * RoundTripMs;

    private readonly string _name;

    public ClientMachine(Simulation simulation, Cluster cluster, string name)
    {
        _name = name;
        var (options, platform) = cluster.Client(name);
        BootstrapServers = string.Join(',', options.BootstrapServers);
        Faults = new ResponseFaults(simulation, name);
        Platform = new ClientPlatform(
            new FaultyTransport(platform.Transport, (api, _) => Faults.Pass(api)),
            platform.Time,
            () => new Random(platform.Random.Next())
        );
        foreach (var node in cluster.Nodes)
        {
            cluster.Network.AddLatency(name, node.Host, RoundTripMs / 2);
            cluster.Network.AddLatency(node.Host, name, RoundTripMs / 2);
        }
    }

    public string BootstrapServers { get; }

    public ResponseFaults Faults { get; }

    public ClientPlatform Platform { get; }

    public KafkaClient NewClient(Action<KafkaClientOptions>? configure = null)
    {
        var options = new KafkaClientOptions { BootstrapServers = BootstrapServers, ClientId = _name };
        configure?.Invoke(options);
        return new KafkaClient(options, NullLoggerFactory.Instance, new ShutdownBudget(Platform.Time), Platform);
    }

    /// <summary>Returns the committed values of a topic.</summary>
    public async Task<List<string>> ReadAll(string topic)
    {
        await using var client = NewClient();
        var records = client.CreateConsumer<string, string>(groupId: null).ConsumeToEndAsync(topic);
        return await records.Select(record => record.Value).ToListAsync();
    }
}
