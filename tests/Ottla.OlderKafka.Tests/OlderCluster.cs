using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.TestSupport.Processes;

namespace Ottla.OlderKafka.Tests;

/// <summary>
/// Brokers 1 and 2 of an older Apache Kafka, as processes on loopback. The controller is ZooKeeper's choice, or node 1.
/// </summary>
/// <remarks>It starts nothing if the release is not installed.</remarks>
public abstract class OlderCluster(ClusterKind kind) : IAsyncLifetime
{
    private const string PlainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required";

    /// <summary>The client properties of the user alice, for <see cref="SaslAddress"/>.</summary>
    public const string Login = $"""
        security.protocol=SASL_PLAINTEXT
        sasl.mechanism=PLAIN
        sasl.jaas.config={PlainLogin} username="alice" password="secret";
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-older-").FullName;
    private readonly int _metadataPort = ReservedPort.Next();
    private readonly Broker[] _brokers = [new(1), new(2)];
    private ChildProcess? _zooKeeper;
    private KafkaClient? _client;

    public ClusterKind Kind => kind;

    /// <summary>The broker that was not the controller at the start. With ZooKeeper, it forwards nothing.</summary>
    public string Address { get; private set; } = "";

    public string SaslAddress => $"127.0.0.1:{_brokers[0].SaslPort}";

    /// <summary>The controller's listener, in a cluster without ZooKeeper.</summary>
    public string ControllerAddress => $"127.0.0.1:{_metadataPort}";

    public string ZooKeeperAddress => $"127.0.0.1:{_metadataPort}";

    public AdminClient Admin { get; private set; } = null!;

    /// <summary>The environment of Kafka's scripts, which end before the optimizing compiler pays off.</summary>
    public static (string Name, string Value)[] JvmVariables(string logFolder) =>
        [("KAFKA_OPTS", "-XX:TieredStopAtLevel=1"), ("KAFKA_HEAP_OPTS", "-Xmx384m"), ("LOG_DIR", logFolder)];

    public void SkipIfMissing() => kind.SkipIfMissing();

    public async ValueTask InitializeAsync()
    {
        if (kind.Home is null)
            return;
        if (kind.UsesZooKeeper)
            _zooKeeper = Start("zookeeper-server-start.sh", await Write("zookeeper", ZooKeeperProperties()));
        await Task.WhenAll(_brokers.Select(broker => StartBroker(broker, changes: [])));

        _client = new KafkaClient($"127.0.0.1:{_brokers[0].Port}");
        Admin = _client.CreateAdminClient();
        var cluster = await TestWait.Until(
            () => Admin.DescribeCluster(),
            found => found.Brokers.Count == _brokers.Length && found.ControllerId >= 0
        );
        var controller = kind.UsesZooKeeper ? cluster.ControllerId : 1;
        Address = $"127.0.0.1:{_brokers.First(broker => broker.Id != controller).Port}";
    }

    public async Task Kill(int brokerId)
    {
        var broker = _brokers[brokerId - 1];
        if (broker.Process is { } process)
            await process.DisposeAsync();
        broker.Process = null;
    }

    public string DataDirectoryOf(int brokerId) => Path.Combine(_folder, $"data-{brokerId}");

    /// <summary>Stops a broker gracefully, so that ZooKeeper accepts it again at once.</summary>
    public async Task Stop(int brokerId)
    {
        var process = _brokers[brokerId - 1].Process!.Process;
        ChildProcess.Signal(process.Id);
        await process.WaitForExitAsync().WaitAsync(TestWait.Timeout);
        await Kill(brokerId);
    }

    /// <summary>Starts a stopped broker.</summary>
    /// <param name="changes">Lines that replace the original configs. A name without a value removes one.</param>
    public Task Restart(int brokerId, params string[] changes) => StartBroker(_brokers[brokerId - 1], changes);

    /// <summary>Creates a topic with a replica on both brokers, and waits until its partitions have leaders.</summary>
    public async Task CreateTopic(string name, int partitions = 1)
    {
        var created = await Admin.CreateTopics([new(name) { Partitions = partitions, ReplicationFactor = 2 }]);
        created[0].ThrowIfFailed();
        foreach (var broker in _brokers.Where(broker => broker.Process is not null))
        {
            await using var client = new KafkaClient($"127.0.0.1:{broker.Port}");
            using var admin = client.CreateAdminClient();
            await TestWait.Until(
                () => admin.DescribeTopics([name]),
                topics => topics[0].Partitions.Count(partition => partition.Leader >= 0) == partitions
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        Admin?.Dispose();
        if (_client is not null)
            await _client.DisposeAsync();
        foreach (var broker in _brokers)
            await Kill(broker.Id);
        if (_zooKeeper is not null)
            await _zooKeeper.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
        GC.SuppressFinalize(this);
    }

    private async Task StartBroker(Broker broker, string[] changes)
    {
        var lines = changes.UnionBy(PropertiesOf(broker), line => line.Split('=')[0]).Where(line => line.Contains('='));
        var properties = await Write($"broker-{broker.Id}", lines);
        if (!kind.UsesZooKeeper && !Directory.Exists(DataDirectoryOf(broker.Id)))
        {
            await using var format = Start(
                "kafka-storage.sh",
                "format",
                "-t",
                "abcdefghijklmnopqrstuA",
                "-c",
                properties
            );
            await format.Process.WaitForExitAsync();
            Assert.True(format.Process.ExitCode == 0, format.Output);
        }

        broker.Process = Start("kafka-server-start.sh", properties);
        await using var client = new KafkaClient($"127.0.0.1:{broker.Port}");
        using var admin = client.CreateAdminClient();
        await TestWait.Until(IsServing, isServing => isServing, $"broker {broker.Id} serves", 3 * TestWait.Timeout);

        async Task<bool> IsServing()
        {
            Assert.False(broker.Process.Process.HasExited, broker.Process.Output);
            try
            {
                return (await admin.DescribeCluster()).Brokers.ContainsKey(broker.Id);
            }
            catch (BrokerException starting) when (starting.IsRetriable)
            {
                return false;
            }
        }
    }

    private ChildProcess Start(string script, params string[] arguments) =>
        new(
            ["bash", Path.Combine(kind.Home!, "bin", script), .. arguments],
            JvmVariables(Path.Combine(_folder, "logs"))
        );

    private async Task<string> Write(string name, IEnumerable<string> lines)
    {
        var file = Path.Combine(_folder, $"{name}.properties");
        await File.WriteAllLinesAsync(file, lines);
        return file;
    }

    private string[] ZooKeeperProperties() =>
        [
            $"dataDir={_folder}/zookeeper",
            "clientPortAddress=127.0.0.1",
            $"clientPort={_metadataPort}",
            "admin.enableServer=false",
            "forceSync=no",
        ];

    private List<string> PropertiesOf(Broker broker)
    {
        var isController = !kind.UsesZooKeeper && broker.Id == 1;
        var listeners = $"PLAINTEXT://127.0.0.1:{broker.Port},SASL_PLAINTEXT://127.0.0.1:{broker.SaslPort}";
        List<string> lines =
        [
            $"listeners={listeners}{(isController ? $",CONTROLLER://127.0.0.1:{_metadataPort}" : "")}",
            $"advertised.listeners={listeners}",
            $"log.dirs={DataDirectoryOf(broker.Id)}",
            "sasl.enabled.mechanisms=PLAIN",
            $"listener.name.sasl_plaintext.plain.sasl.jaas.config={PlainLogin} user_alice=\"secret\";",
            "delegation.token.secret.key=secret",
            "super.users=User:ANONYMOUS",
            "offsets.topic.num.partitions=2",
            "offsets.topic.replication.factor=2",
            "transaction.state.log.num.partitions=2",
            "transaction.state.log.replication.factor=2",
            "transaction.state.log.min.isr=1",
            "group.initial.rebalance.delay.ms=0",
            "log.cleaner.dedupe.buffer.size=4194304",
        ];
        if (!kind.HasTopicIds)
            lines.Add("inter.broker.protocol.version=2.7");
        string[] ofZooKeeper =
        [
            $"broker.id={broker.Id}",
            $"zookeeper.connect={ZooKeeperAddress}",
            "zookeeper.connection.timeout.ms=120000",
            "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
        ];
        string[] ofKRaft =
        [
            $"node.id={broker.Id}",
            $"process.roles={(isController ? "broker,controller" : "broker")}",
            $"controller.quorum.voters=1@127.0.0.1:{_metadataPort}",
            "controller.listener.names=CONTROLLER",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "initial.broker.registration.timeout.ms=150000",
            "broker.session.timeout.ms=18000",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ];
        return [.. lines, .. kind.UsesZooKeeper ? ofZooKeeper : ofKRaft];
    }

    private sealed class Broker(int id)
    {
        public int Id => id;

        public int Port { get; } = ReservedPort.Next();

        public int SaslPort { get; } = ReservedPort.Next();

        public ChildProcess? Process { get; set; }
    }
}
