using System.Text;
using System.Text.Json;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Processes;
using static Ottla.Backup.Tests.TestCluster;

namespace Ottla.Backup.Tests;

/// <summary>
/// Real processes: an S3 server or Azurite, a source of either kind, and commands that are killed. `OTTLA_PROGRAM`
/// selects the executable.
/// </summary>
public sealed class ProcessTests(S3Server s3) : IClassFixture<S3Server>, IDisposable
{
    private const long EarliestLocal = -4;

    private static readonly string[] Program = BuiltProgram.OttlaCommand;

    private static readonly TopicPartition Archive = new("archive", 0);
    private static readonly TopicPartition Users = new("users", 0);
    private static readonly TopicPartition[] Uncompacted = [Archive, new("orders", 0), new("orders", 1)];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("backup-");
    private IBucketServer _bucket = s3;

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("ottla")]
    [InlineData("kafka")]
    [Trait("Needs", "Kafka")]
    [Long]
    public Task A_cluster_under_load_is_saved_to_S3_destroyed_and_restored_although_both_commands_are_killed(
        string kind
    ) => SaveDestroyAndRestore(kind);

    [Fact]
    [Trait("Category", "Toolchain")]
    public async Task A_cluster_under_load_is_saved_to_Azure_destroyed_and_restored_although_both_commands_are_killed()
    {
        await using var azurite = await UseAzurite();
        await SaveDestroyAndRestore("ottla");
    }

    [Fact]
    [Trait("Category", "Toolchain")]
    public async Task An_outage_of_Azure_fails_a_running_backup_and_the_next_one_is_complete()
    {
        await using var azurite = await UseAzurite();
        await using var source = await Start();
        await source.Create("archive", 1);
        for (var i = 0; i < 50; i++)
            await source.Write("archive", $"{i}:{new string('x', 60_000)}");
        var store = azurite.StoreArguments("daily");
        string[] backup = ["backup", "--bootstrap-server", source.Servers, "--to", .. store];

        await using var interrupted = Launch([.. backup, "--throttle", "100000"]);
        await TestWait.Until(() => azurite.Keys("daily/data/"), keys => keys.Count > 0);
        await azurite.DuringOutage(() => interrupted.Process.WaitForExitAsync().WaitAsync(3 * TestWait.Timeout));
        Assert.Equal(1, interrupted.Process.ExitCode);
        Assert.Contains("az://segments/daily/", interrupted.Output);
        Assert.Contains("no complete backup", await Run(1, ["backup", "--verify", "--from", .. store]));

        await Run(0, backup);
        await using var target = await Start();
        await Run(0, ["restore", "--bootstrap-server", target.Servers, "--from", .. store]);
        Assert.Equal(await source.Read(Archive, Describe), await target.Read(Archive, Describe));
    }

    private async Task<AzuriteServer> UseAzurite()
    {
        var azurite = new AzuriteServer();
        await azurite.InitializeAsync();
        _bucket = azurite;
        return azurite;
    }

    private async Task SaveDestroyAndRestore(string kind)
    {
        var isKafka = kind == "kafka";
        Assert.SkipWhen(isKafka && !Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME");
        var (port, registryPort) = (ReservedPort.Next(), ReservedPort.Next());
        string[] store = [.. _bucket.StoreArguments($"{kind}/daily"), "--output", "json"];
        await using var node = Node(port, registryPort);
        await (isKafka ? node.StartKafka() : node.StartOttla(Program));

        // Kafka has no schema registry, so use the registry of a separate cluster.
        await using var external = isKafka ? await Start() : null;
        var registry = external?.Kafka.SchemaRegistryUrl ?? $"http://127.0.0.1:{registryPort}";
        await using var source = new TestCluster(new() { ["bootstrap.servers"] = $"127.0.0.1:{port}" }, registry);
        await Fill(source);
        string[] backup = ["backup", "--bootstrap-server", source.Servers, "--to", .. store];
        if (isKafka)
            backup = [.. backup, "--schema-registry", registry];

        using var stop = new CancellationTokenSource();
        var committed = new List<long>();
        var load = Load(source, committed, stop.Token);
        await TestWait.Until(() => committed.Count > 5 || load.IsCompleted);
        await KillWhen(backup, async () => (await _bucket.Keys($"{kind}/daily/checkpoints/")).Count > 0);
        var committedBefore = committed.Count;
        var underLoad = JsonElement.Parse(await Run(0, backup));
        Assert.True(Bytes(underLoad, "copiedBytes") < Bytes(underLoad, "bytes"), $"Nothing was reused: {underLoad}");
        await stop.CancelAsync();
        await load;
        var last = JsonElement.Parse(await Run(0, backup));
        await Run(0, ["backup", "--verify", "--from", .. store]);
        if (isKafka)
            Assert.Contains(
                "runs Apache Kafka",
                await Run(1, ["restore", "--bootstrap-server", source.Servers, "--from", .. store])
            );
        var expected = await Contents(source);
        await node.Kill();
        Directory.Delete(node.DataDirectory, recursive: true);

        await using var target = await Start(options => options.Brokers = 3);
        string[] restore =
        [
            "restore",
            "--bootstrap-server",
            target.Servers,
            "--replication-factor",
            "3",
            "--from",
            .. store,
        ];
        await KillWhen(restore, () => HasRestoredRecords(target));
        Assert.InRange(Bytes(JsonElement.Parse(await Run(0, restore)), "copiedBytes"), 1, Bytes(last, "bytes") - 1);
        Assert.Equal(expected, await Contents(target));

        // The group's offset counts the committed transactions, so it must not be ahead of their output.
        await Run(
            0,
            [
                .. restore,
                "--backup",
                $"{underLoad.GetProperty("backup")}",
                "--topics",
                "orders",
                "--rename",
                "orders=earlier",
            ]
        );
        var earlier = await target.Read(new("earlier", 0), record => record.Offset.Value);
        Assert.Equal(committed.Take(earlier.Count), earlier);
        Assert.InRange(
            (await target.Admin.Groups.Offsets("app"))[new("earlier", 0)].Offset.Value,
            committedBefore,
            earlier.Count
        );
    }

    private static long Bytes(JsonElement report, string name) => report.GetProperty(name).GetInt64();

    private ChildProcess Launch(string[] args) => new([.. Program, .. args], _bucket.ToolVariables);

    private async Task<string> Run(int status, string[] args)
    {
        await using var command = Launch(args);
        await command.Process.WaitForExitAsync().WaitAsync(3 * TestWait.Timeout);
        Assert.True(command.Process.ExitCode == status, command.Output);
        return string.Join(
            '\n',
            command.Output.Split('\n').Where(line => !line.StartsWith("ottla:", StringComparison.Ordinal))
        );
    }

    private async Task KillWhen(string[] args, Func<Task<bool>> condition)
    {
        await using var command = Launch([.. args, "--throttle", "100000"]);
        await TestWait.Until(condition, holds => holds || command.Process.HasExited);
        Assert.False(command.Process.HasExited, command.Output);
    }

    private static async Task<bool> HasRestoredRecords(TestCluster target) =>
        await target.Config(Archive.Topic, "ottla.import") is { } owner
        && (await new ClusterCopy.Importing.ImportClient(target.Admin, owner).ReadPositions([Archive], default))[
            Archive
        ].End > Offset.Zero;

    private static async Task Fill(TestCluster source)
    {
        await source.Create(
            "archive",
            1,
            "remote.storage.enable=true",
            "segment.bytes=1048576",
            "local.retention.bytes=1"
        );
        await source.Create("orders", 2);
        await source.Create("users", 1, "cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0");
        await source.Register("old-value", "Old");
        await source.Rest("DELETE", "/subjects/old-value");
        await source.Register("orders-value", "Order");
        for (var i = 0; i < 100; i++)
            await source.Write("archive", $"{i}:{new string('x', 60_000)}");
        await source.Admin.Groups.AlterOffsets("audit", At("archive", 42));
        await TestWait.Until(() => source.OffsetAt(Archive, EarliestLocal), offset => offset > 50);
    }

    /// <summary>Aborts every third transaction and records the orders-0 offset of each committed one.</summary>
    private static async Task Load(TestCluster source, List<long> committed, CancellationToken stop)
    {
        var producer = source.NewProducer(new() { TransactionalId = "app", Compression = CompressionType.Lz4 });
        var none = CancellationToken.None;
        await producer.InitTransactions(none);
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            producer.BeginTransaction();
            var order = await producer.Send(
                RecordOf("orders", $"{i}:order") with
                {
                    Headers = [new("trace", [(byte)i])],
                },
                none
            );
            await producer.Send(RecordOf("orders", $"{i}:payment", partition: 1), none);
            await producer.Send(RecordOf("users", i % 5 == 0 ? $"{i % 7}:" : $"{i % 7}:{i}"), none);
            await producer.SendOffsets(At("orders", committed.Count + 1), new("app"), none);
            await (i % 3 == 2 ? producer.AbortTransaction(none) : producer.CommitTransaction(none));
            if (i % 3 != 2)
                committed.Add(order.Offset.Value);
        }
    }

    private static async Task<List<string>> Contents(TestCluster cluster)
    {
        List<string> contents =
        [
            await cluster.Offsets("app"),
            await cluster.Offsets("audit"),
            .. await cluster.Schemas(),
        ];
        foreach (var partition in Uncompacted)
            contents.AddRange(await cluster.Read(partition, Describe));
        foreach (var topic in await cluster.Topics())
            contents.Add($"{topic} {await cluster.Range(topic)}");
        var users = await cluster.Read(Users, record => (Key: Text(record.Key), Line: Describe(record)));
        return [.. contents, .. Enumerable.Reverse(users).DistinctBy(user => user.Key).Select(user => user.Line)];
    }

    private static string Text(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } some ? Encoding.Latin1.GetString(some.Span) : "null";

    private static string Describe(ConsumedRecord record) =>
        $"{record.Topic}-{record.Partition} {record.Offset} {record.TimestampMs} "
        + $"{Text(record.Key)} {string.Concat(record.Headers.Select(header => header.Key + Text(header.Value)))} {Text(record.Value)}";

    private NodeProcess Node(int port, int registryPort)
    {
        var controller = ReservedPort.Next();
        var configs = new Dictionary<string, string>
        {
            ["process.roles"] = "broker,controller",
            ["listeners"] = $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}",
            ["controller.quorum.voters"] = $"1@127.0.0.1:{controller}",
            ["ottla.registry.listener"] = $"127.0.0.1:{registryPort}",
            ["remote.log.storage.system.enable"] = "true",
            ["rsm.config.storage.root"] = _directory.CreateSubdirectory("remote").FullName,
        };
        const string metadata = "rlmm.config.remote.log.metadata.topic";
        string[] ones =
        [
            "node.id",
            "offsets.topic.num.partitions",
            "offsets.topic.replication.factor",
            "transaction.state.log.num.partitions",
            "transaction.state.log.replication.factor",
            "transaction.state.log.min.isr",
            $"{metadata}.num.partitions",
            $"{metadata}.replication.factor",
            $"{metadata}.min.isr",
            "log.initial.task.delay.ms",
        ];
        string[] intervals =
        [
            "remote.log.manager.task.interval.ms",
            "log.retention.check.interval.ms",
            "log.cleaner.backoff.ms",
        ];
        foreach (var name in ones)
            configs[name] = "1";
        foreach (var name in intervals)
            configs[name] = "500";
        return new(_directory.FullName, configs);
    }
}
