using System.Security.Cryptography;
using Ottla.Client;
using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;

namespace Ottla.OlderKafka.Tests;

/// <summary>Starts Ottla on the directories of a cluster that still depends on ZooKeeper.</summary>
[Trait("Category", "OlderKafka")]
public sealed class RefusedStartTests : IDisposable
{
    private const int BrokerId = 2;
    private const int ControllerId = 100;
    private const string Topic = "kept";
    private const string MigrationConfig = "zookeeper.metadata.migration.enable";

    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-refused-").FullName;
    private readonly int _controllerPort = ReservedPort.Next();
    private readonly int _brokerPort = ReservedPort.Next();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private string Voters => $"{ControllerId}@127.0.0.1:{_controllerPort}";

    /// <summary>What a broker needs to reach the controller.</summary>
    private string[] QuorumConfigs =>
        [
            $"controller.quorum.voters={Voters}",
            "controller.listener.names=CONTROLLER",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        ];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(typeof(ZooKeeper39Cluster))]
    [InlineData(typeof(WithoutTopicIdsCluster))]
    [InlineData(typeof(ZooKeeper28Cluster))]
    public async Task The_directory_of_a_ZooKeeper_broker_is_refused_and_stays_usable(Type clusterType)
    {
        await using var cluster = (OlderCluster)Activator.CreateInstance(clusterType)!;
        await StartAndFill(cluster);
        await cluster.Stop(BrokerId);

        await AssertRefused(await WriteBrokerFile(cluster), cluster.DataDirectoryOf(BrokerId), "in ZooKeeper mode");

        await cluster.Restart(BrokerId);
        await AssertHasRecord(cluster.Address);
    }

    /// <summary>Follows the steps of Kafka's own migration to KRaft.</summary>
    [Fact]
    public async Task A_node_is_refused_until_the_migration_from_ZooKeeper_is_finished()
    {
        await using var cluster = new ZooKeeper39Cluster();
        await StartAndFill(cluster);
        NodeProcess.KafkaHome = cluster.Kind.Home!;
        var clusterId = (await cluster.Admin.DescribeCluster(Cancellation)).ClusterId;
        var configs = new Dictionary<string, string>
        {
            ["node.id"] = $"{ControllerId}",
            ["process.roles"] = "controller",
            ["listeners"] = $"CONTROLLER://127.0.0.1:{_controllerPort}",
            ["controller.quorum.voters"] = Voters,
        };
        // Of two cluster IDs, the storage tool uses the last.
        await using var controller = new NodeProcess(_folder, configs)
        {
            FormatArguments = [$"--cluster-id={clusterId}"],
        };
        var variables = OlderCluster.JvmVariables(Path.Combine(_folder, "logs"));
        string[] migrating = [$"{MigrationConfig}=true", $"zookeeper.connect={cluster.ZooKeeperAddress}"];
        await controller.StartKafkaWith([.. migrating, "inter.broker.listener.name=PLAINTEXT"], variables);
        await RestartBrokers(cluster, _ => [.. migrating, .. QuorumConfigs, "inter.broker.protocol.version=3.9"]);
        await controller.Running.WaitForOutput("Completed migration of metadata from ZooKeeper to KRaft");
        await RestartBrokers(cluster, InKRaftMode);

        // The brokers have left ZooKeeper, but the controller still writes to it.
        await cluster.Stop(BrokerId);
        await controller.Kill();
        var (brokerFile, controllerFile) = (await WriteBrokerFile(cluster), Path.Combine(_folder, "ottla.properties"));
        await File.WriteAllLinesAsync(
            controllerFile,
            File.ReadLines(controller.Properties).Except(migrating),
            Cancellation
        );
        await AssertRefused(brokerFile, cluster.DataDirectoryOf(BrokerId), "is not finished");
        await AssertRefused(controllerFile, controller.DataDirectory, "is not finished");

        // The broker learns from the controller's log that the migration has ended.
        await controller.StartKafkaWith([], variables);
        await cluster.Restart(BrokerId, InKRaftMode(BrokerId));
        await cluster.Stop(BrokerId);
        await using var ottla = new ChildProcess([.. BuiltProgram.OttlaCommand, "start", brokerFile]);
        await ottla.WaitForOutput(" started: node ");
        await AssertHasRecord($"127.0.0.1:{_brokerPort}");
    }

    /// <summary>Writes a record whose only replica is in the directory that Ottla will get.</summary>
    private static async Task StartAndFill(OlderCluster cluster)
    {
        cluster.SkipIfMissing();
        await cluster.InitializeAsync();
        int[] replicas = [BrokerId];
        var created = await cluster.Admin.CreateTopics(
            [new(Topic) { Assignment = [replicas] }],
            cancellation: Cancellation
        );
        created[0].ThrowIfFailed();
        await using var client = new KafkaClient(cluster.Address);
        await using var producer = client.CreateProducer<string, string>();
        await producer.SendAsync(Topic, "a record", Cancellation);
    }

    private static Task RestartBrokers(OlderCluster cluster, Func<int, string[]> changesOf)
    {
        return Task.WhenAll(Restart(1), Restart(2));

        async Task Restart(int id)
        {
            await cluster.Stop(id);
            await cluster.Restart(id, changesOf(id));
        }
    }

    private static async Task AssertRefused(string properties, string directory, string reason)
    {
        var before = ContentsOf(directory);

        await using var start = new ChildProcess([.. BuiltProgram.OttlaCommand, "start", properties]);
        await start.Process.WaitForExitAsync(Cancellation).WaitAsync(TestWait.Timeout, Cancellation);

        Assert.Contains(reason, start.Output);
        Assert.Equal(1, start.Process.ExitCode);
        Assert.Equal(before, ContentsOf(directory));
    }

    private static List<string> ContentsOf(string directory) =>
        [
            .. from path in Directory.GetFileSystemEntries(directory, "*", SearchOption.AllDirectories).Order()
            let hash = File.Exists(path) ? SHA256.HashData(File.ReadAllBytes(path)) : []
            select $"{Path.GetRelativePath(directory, path)} {Convert.ToHexString(hash)}",
        ];

    private static async Task AssertHasRecord(string address)
    {
        var arguments = $"--bootstrap-server {address} --topic {Topic} --partition 0 --offset 0 --max-messages 1";
        var consumed = await ToolRun
            .Of("console-consumer", arguments.Split(' '))
            .WaitAsync(TestWait.Timeout, Cancellation);
        Assert.Equal(["a record"], consumed.Lines);
    }

    private string[] InKRaftMode(int id) =>
        [
            $"node.id={id}",
            "process.roles=broker",
            "broker.id",
            "zookeeper.connect",
            "authorizer.class.name",
            .. QuorumConfigs,
        ];

    /// <summary>Writes the properties that an operator would give Ottla for this broker's directory.</summary>
    private async Task<string> WriteBrokerFile(OlderCluster cluster)
    {
        var file = Path.Combine(_folder, "broker.properties");
        string[] lines =
        [
            $"node.id={BrokerId}",
            "process.roles=broker",
            $"listeners=PLAINTEXT://127.0.0.1:{_brokerPort}",
            $"log.dirs={cluster.DataDirectoryOf(BrokerId)}",
            "ottla.http.listener=",
            "ottla.registry.listener=",
            .. QuorumConfigs,
        ];
        await File.WriteAllLinesAsync(file, lines, Cancellation);
        return file;
    }
}
