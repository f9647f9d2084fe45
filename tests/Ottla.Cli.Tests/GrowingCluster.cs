using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Metadata.Formatting;
using Ottla.Network;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests;

/// <summary>
/// Brokers in this process that can be added and stopped one by one. Each has two log directories in memory, and broker
/// 1 is the controller.
/// </summary>
internal sealed class GrowingCluster(params (string Name, string Value)[] configs) : IAsyncDisposable
{
    private readonly OsTransport _transport = new();
    private readonly List<BrokerServer> _brokers = [];
    private readonly ConcurrentDictionary<int, MemoryFileSystem> _disks = [];

    /// <summary>A restarted broker continues its sequence, so that it gets a new incarnation ID.</summary>
    private readonly ConcurrentDictionary<int, Random> _randoms = [];
    private readonly int _controllerPort = ReservedPort.Next();
    private AdminClient? _admin;
    private volatile int _brokerWithFailedDisk;

    public string Address => _brokers[0].Listeners[0].Split("://")[1];

    public ClientOptions Client => new() { BootstrapServers = BootstrapServers.Parse(Address) };

    public NetworkPlatform Platform => new(_transport, TimeProvider.System, new Random(1));

    public AdminClient Admin => _admin ??= new AdminClient(Client, Platform);

    public (string Name, string Value)[] ConfigsOfNewBrokers { get; set; } = [];

    /// <summary>If it is set, the brokers use it and keep a history.</summary>
    public SkippingClock? HistoryClock { get; init; }

    public async Task GrowTo(int brokers)
    {
        if (_brokers.Count == 0)
            _brokers.Add(await Start(1));
        _brokers.AddRange(
            await Task.WhenAll(Enumerable.Range(_brokers.Count + 1, brokers - _brokers.Count).Select(Start))
        );
        await TestWait.Until(() => Admin.DescribeCluster(), cluster => cluster.Brokers.Count == brokers);
    }

    public async Task StopLast()
    {
        await _brokers[^1].DisposeAsync();
        _brokers.RemoveAt(_brokers.Count - 1);
        await TestWait.Until(() => Admin.DescribeCluster(), cluster => cluster.Brokers.Count == _brokers.Count);
    }

    /// <summary>Every later operation in the broker's log directory /b fails.</summary>
    public void FailDisk(int broker) => _brokerWithFailedDisk = broker;

    public void SetFreeSpace(int broker, long bytes) => _disks[broker].CapacityBytes = _disks[broker].UsedBytes + bytes;

    public Task<ToolRun> Run(string verb, string args = "", ToolRunner? runner = null) =>
        (runner ?? new ToolRunner()).Run(
            verb,
            ["--bootstrap-server", Address, .. args.Split(' ', StringSplitOptions.RemoveEmptyEntries)]
        );

    /// <summary>Runs a tool whose options follow the name of an action.</summary>
    public Task<ToolRun> Run(string verb, string action, string args, ToolRunner runner) =>
        runner.Run(
            verb,
            [action, "--bootstrap-server", Address, .. args.Split(' ', StringSplitOptions.RemoveEmptyEntries)]
        );

    public async Task DeleteThrough(int broker, string topic)
    {
        using var client = await WireClient.Connect(int.Parse(_brokers[broker - 1].Listeners[0].Split(':')[^1]));
        await client.Call<DeleteTopicsResponse>(
            new DeleteTopicsRequest { TopicNames = [topic], TimeoutMs = 30_000 },
            5
        );
    }

    /// <summary>Returns when every broker knows the topic and has created its replicas.</summary>
    public async Task Create(string topic, params int[][] replicas)
    {
        (await Admin.CreateTopics([new NewTopic(topic) { Assignment = replicas }]))[0].ThrowIfFailed();
        await TestWait.Until(
            () => Admin.Replicas.DescribeLogDirs([.. Enumerable.Range(1, _brokers.Count)]),
            described =>
                described
                    .Values.SelectMany(directories => directories)
                    .SelectMany(directory => directory.Replicas)
                    .Count(replica => replica.Partition.Topic == topic) == replicas.Sum(brokers => brokers.Length)
        );
        await WaitForMetadata();
    }

    /// <summary>Waits until every broker has applied the metadata that the controller has now.</summary>
    public async Task WaitForMetadata()
    {
        const string series = "kafka_server_broker_metadata_metrics_last_applied_record_offset";
        var offset = await Metric("kafka_controller_kafkacontroller_lastappliedrecordoffset");
        foreach (var id in Enumerable.Range(1, _brokers.Count))
            await TestWait.Until(() => Metric(series, id), applied => applied >= offset);
    }

    public async Task<long> Metric(string series, int broker = 1)
    {
        using var page = new MemoryStream();
        await _brokers[broker - 1].Metrics.Write(page, CancellationToken.None);
        var line = Encoding.UTF8.GetString(page.ToArray()).Split('\n').Single(line => line.StartsWith(series + " "));
        return long.Parse(line[series.Length..], CultureInfo.InvariantCulture);
    }

    public async Task Configure(ConfigResourceType type, string resource, string name, string value) =>
        (
            await Admin.AlterConfigs(
                new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
                {
                    [new(type, resource)] = [new(name, ConfigOperation.Set, value)],
                }
            )
        )[0]
            .ThrowIfFailed();

    /// <summary>
    /// Waits until the throttle configs of all brokers and of the topic `t` are these, each as `resource name=value`.
    /// </summary>
    public Task WaitForThrottles(params string[] expected) =>
        TestWait.Until(Throttles, found => found.SequenceEqual(expected));

    public async Task<List<string>> Throttles()
    {
        ConfigResource[] resources =
        [
            new(ConfigResourceType.Topic, "t"),
            .. _brokers.Select((_, at) => new ConfigResource(ConfigResourceType.Broker, $"{at + 1}")),
        ];
        var described = await Task.WhenAll(resources.Select(resource => Admin.DescribeConfigs([resource])));
        return
        [
            .. from configs in described
            from entry in configs[0].Entries
            where !entry.IsDefault && (entry.Name.Contains("throttled") || entry.Name.StartsWith("replica.alter"))
            select $"{configs[0].Resource.Name} {entry.Name}={entry.Value}",
        ];
    }

    /// <summary>Waits until each broker has these `replicas/leaders` of the topic.</summary>
    public Task WaitForLoad(string expected, string topic = "t") =>
        TestWait.Until(() => Load(topic), found => found == expected);

    public async Task<string> Load(string topic = "t")
    {
        var partitions = (await Admin.DescribeTopics([topic]))[0].Partitions;
        return string.Join(
            ' ',
            Enumerable
                .Range(1, _brokers.Count)
                .Select(id =>
                    $"{partitions.Count(partition => partition.Replicas.Contains(id))}/{partitions.Count(partition => partition.Leader == id)}"
                )
        );
    }

    public async ValueTask DisposeAsync()
    {
        _admin?.Dispose();
        foreach (var broker in Enumerable.Reverse(_brokers))
            await broker.DisposeAsync();
        _transport.Dispose();
    }

    private Task<BrokerServer> Start(int id)
    {
        var disk = _disks[id] = new MemoryFileSystem();
        Assert.Null(
            StorageFormatter
                .Format(
                    disk,
                    TimeProvider.System,
                    new Random(id),
                    new()
                    {
                        ClusterId = "abcdefghijklmnopqrstuv",
                        NodeId = new BrokerId(id),
                        LogDirs = ["/a", "/b"],
                        MetadataLogDir = "/a",
                        HasStaticVoters = true,
                        IsOneOfSeveral = true,
                        IsController = id == 1,
                    }
                )
                .Error
        );
        var loaded = BrokerSettings.Load(
            StaticConfig.Of([
                ("process.roles", id == 1 ? "broker,controller" : "broker"),
                ("node.id", $"{id}"),
                ("log.dirs", "/a,/b"),
                ("controller.listener.names", "CONTROLLER"),
                (
                    "listeners",
                    $"PLAINTEXT://127.0.0.1:{ReservedPort.Next()}{(id == 1 ? $",CONTROLLER://127.0.0.1:{_controllerPort}" : "")}"
                ),
                ("controller.quorum.voters", $"1@127.0.0.1:{_controllerPort}"),
                ("replica.fetch.wait.max.ms", "50"),
                ("replica.fetch.backoff.ms", "50"),
                .. configs,
                .. ConfigsOfNewBrokers,
            ])
        );
        Assert.Empty(loaded.Errors);
        var files = new FaultyFileSystem(disk, call =>
        {
            if (id == _brokerWithFailedDisk && call.Path.StartsWith("/b"))
                throw new IOException("Input/output error");
        });
        var random = _randoms.GetOrAdd(id, seed => new Random(seed));
        return BrokerServer.Start(
            loaded.Settings!,
            new BrokerHost(
                files,
                _transport,
                HistoryClock ?? TimeProvider.System,
                random,
                NullLoggerFactory.Instance,
                fault => Environment.FailFast(fault.ToString())
            )
            {
                KeepsHistory = HistoryClock is not null,
            }
        );
    }
}
