using Ottla.Testing;
using Ottla.TestSupport.Processes;
using Ottla.Tiering.Tests.Processes;
using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests;

/// <summary>
/// Real processes: an S3 server, Azurite, Apache Kafka, and brokers that are killed. `OTTLA_PROGRAM` selects a
/// published executable.
/// </summary>
public sealed class ProcessTests(S3Server s3) : IClassFixture<S3Server>, IDisposable
{
    private static readonly string[] Ottla = BuiltProgram.OttlaCommand;

    private readonly string _directory = Directory.CreateTempSubdirectory("tiering-").FullName;
    private readonly ClusterNetwork _ports = new();

    public void Dispose()
    {
        _ports.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    [Long]
    public Task Segments_go_to_S3_and_outlast_wrong_credentials_a_kill_and_the_loss_of_their_metadata()
    {
        var configs = new Dictionary<string, string>
        {
            ["rsm.config.storage.backend.class"] = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
            ["rsm.config.storage.s3.endpoint.url"] = s3.Endpoint,
            ["rsm.config.storage.s3.bucket.name"] = S3Server.Bucket,
        };
        string[] rebuildOptions =
        [
            $"--override=rsm.config.storage.aws.access.key.id={S3Server.AccessKey}",
            $"--override=rsm.config.storage.aws.secret.access.key={S3Server.Secret}",
        ];
        return TierThroughFailures(
            s3,
            configs,
            ("AWS_SECRET_ACCESS_KEY", "wrong"),
            "SignatureDoesNotMatch",
            rebuildOptions
        );
    }

    [Fact]
    [Trait("Category", "Toolchain")]
    public async Task Segments_go_to_Azure_and_outlast_wrong_credentials_a_kill_and_the_loss_of_their_metadata()
    {
        await using var azurite = new AzuriteServer();
        await azurite.InitializeAsync();
        var wrongKey = ("KAFKA_RSM_CONFIG_STORAGE_AZURE_ACCOUNT_KEY", AzuriteServer.WrongKey);
        await TierThroughFailures(azurite, ConfigsFor(azurite), wrongKey, "access with the account key was denied", []);
    }

    [Fact]
    [Trait("Category", "Toolchain")]
    public async Task During_an_outage_of_Azure_segments_stay_local_and_a_consumer_of_remote_ones_waits()
    {
        await using var azurite = new AzuriteServer();
        await azurite.InitializeAsync();
        var port = _ports.ReservePort(1);
        await using var node = Node(1, port, _ports.ReservePort(1), ConfigsFor(azurite));
        await node.StartOttla(Ottla);
        using var topic = new TieredTopic($"127.0.0.1:{port}");
        await topic.Create([1]);
        await topic.Write(20);
        await topic.WaitUntilTiered();

        var reading = Task.CompletedTask;
        await azurite.DuringOutage(async () =>
        {
            await topic.Write(20);
            await node.Running.WaitForOutput("copying to remote storage failed");
            Assert.InRange(await topic.OffsetAt(EarliestLocal), 1, 20);
            await topic.AssertReadable(from: 20);
            reading = topic.AssertReadable();
            await node.Running.WaitForOutput("reading from remote storage failed");
            Assert.False(reading.IsCompleted);
        });

        await reading;
        await topic.WaitUntilTiered();
        await topic.AssertReadable();
    }

    [Fact]
    [Long]
    public async Task An_error_whose_body_comes_after_its_headers_is_logged_with_its_code()
    {
        using var server = new ThrottlingServer();
        var port = _ports.ReservePort(1);
        await using var node = Node(
            1,
            port,
            _ports.ReservePort(1),
            new()
            {
                ["rsm.config.storage.s3.endpoint.url"] = server.Endpoint,
                ["rsm.config.storage.s3.bucket.name"] = S3Server.Bucket,
                ["rsm.config.storage.aws.access.key.id"] = S3Server.AccessKey,
                ["rsm.config.storage.aws.secret.access.key"] = S3Server.Secret,
            }
        );
        await node.StartOttla(Ottla);
        using var topic = new TieredTopic($"127.0.0.1:{port}") { ValueBytes = 200_000 };
        await topic.Create([1]);
        await topic.Write(10);
        await node.Running.WaitForOutput(".log: SlowDown: Reduce your request rate");
        Assert.Equal(0, await topic.OffsetAt(EarliestLocal));
    }

    [Fact]
    [Long]
    [Trait("Needs", "Kafka")]
    public async Task Ottla_and_Apache_Kafka_each_read_and_continue_what_the_other_tiered()
    {
        Assert.SkipUnless(
            Directory.Exists(NodeProcess.KafkaHome),
            $"There is no Apache Kafka at {NodeProcess.KafkaHome}; set KAFKA_HOME"
        );
        var (ports, controller) = ((int[])[_ports.ReservePort(1), _ports.ReservePort(2)], _ports.ReservePort(1));
        var root = Directory.CreateDirectory(Path.Combine(_directory, "remote")).FullName;
        var configs = new Dictionary<string, string>
        {
            ["rsm.config.storage.root"] = root,
            ["rlmm.config.remote.log.metadata.topic.replication.factor"] = "2",
            ["rlmm.config.remote.log.metadata.topic.min.isr"] = "1",
            ["rlmm.config.remote.log.metadata.topic.num.partitions"] = "7",
        };
        await using var ottla = Node(1, ports[0], controller, configs);
        await using var kafka = Node(2, ports[1], controller, configs);
        await ottla.StartOttla(Ottla);
        await kafka.StartKafka(("KAFKA_OPTS", "-XX:TieredStopAtLevel=1"), ("KAFKA_HEAP_OPTS", "-Xmx512m"));
        using var topic = new TieredTopic($"127.0.0.1:{ports[0]}") { ValueBytes = 700_000 };
        await topic.Create([2]);

        // Each move leaves the new leader nothing but the tail, so it reads all earlier rounds from remote storage.
        foreach (var next in (int[])[1, 2, 1])
        {
            await topic.WriteTransaction(9, commits: false, beforeEnd: () => topic.Write(3));
            await topic.WriteTransaction(10, commits: true);
            var localStart = await topic.WaitUntilTiered();
            await topic.MoveTo(next);
            Assert.Equal(0, await topic.OffsetAt(Earliest));
            Assert.InRange(await topic.OffsetAt(EarliestLocal), localStart, long.MaxValue);
            await topic.AssertReadable();
            Assert.Equal(10, await topic.OffsetAt(topic.FirstMs + 10));
        }

        // Disabling writes a fence record, which Kafka must skip to find the copies after it.
        (
            await topic.Alter(("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"))
        ).ThrowIfFailed();
        await TestWait.UntilEqual(0, ObjectCount);
        var start = await topic.OffsetAt(Earliest);
        (await topic.Alter(("remote.storage.enable", "true"))).ThrowIfFailed();
        await topic.Write(15);
        await topic.WaitUntilTiered();
        await topic.MoveTo(2);
        await topic.AssertReadable(start);

        await topic.Admin.DeleteTopics([Name]);
        await TestWait.UntilEqual(0, ObjectCount);

        int ObjectCount() => Directory.GetFiles(root, "*", SearchOption.AllDirectories).Length;
    }

    private static Dictionary<string, string> ConfigsFor(AzuriteServer azurite) =>
        new()
        {
            ["rsm.config.storage.backend.class"] = "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage",
            ["rsm.config.storage.azure.endpoint.url"] = azurite.Endpoint,
            ["rsm.config.storage.azure.account.name"] = AzuriteServer.Account,
            ["rsm.config.storage.azure.account.key"] = AzuriteServer.Key,
            ["rsm.config.storage.azure.container.name"] = AzuriteServer.Container,
        };

    /// <param name="wrongSecret">An environment variable that makes the store refuse the broker.</param>
    /// <param name="refusal">What the broker then logs.</param>
    private async Task TierThroughFailures(
        IBucketServer server,
        Dictionary<string, string> configs,
        (string Name, string Value) wrongSecret,
        string refusal,
        string[] rebuildOptions
    )
    {
        var (port, controller) = (_ports.ReservePort(1), _ports.ReservePort(1));
        configs["remote.log.storage.manager.class.name"] = "io.aiven.kafka.tieredstorage.RemoteStorageManager";
        configs["rsm.config.key.prefix"] = "cluster one/";
        await using var node = Node(1, port, controller, configs);

        // A segment has several blocks.
        using var topic = new TieredTopic($"127.0.0.1:{port}") { ValueBytes = 900_000 };
        await Start(wrongSecret);
        await node.Running.WaitForOutput("The store for tiered storage cannot be used: GET");
        await topic.Create([1]);
        await topic.WriteTransaction(10, commits: false);
        await topic.Write(20);
        await node.Running.WaitForOutput($".log: {refusal}");
        Assert.Equal(0, await topic.OffsetAt(EarliestLocal));

        await Start();
        await node.Running.WaitForOutput("copied offsets 0 to");
        await Start();
        await topic.WaitUntilTiered();
        await topic.AssertReadable();
        Assert.Equal(8, await topic.OffsetAt(topic.FirstMs + 8));

        // Seven records fill a segment. A copy that a kill interrupted is removed once its offsets are copied again.
        await TestWait.Until(() => server.Keys("cluster one/events-"), keys => keys.Count == 3 * 4);
        await topic.Admin.DeleteTopics([TieringHost.MetadataTopicName]);
        await node.Running.WaitForOutput("lists no segment for it");
        string[] rebuild = ["remote-metadata", "--bootstrap-server", $"127.0.0.1:{port}", "--rebuild"];
        await ChildProcess.Run([.. Ottla, .. rebuild, "--config", node.Properties, .. rebuildOptions]);
        await topic.Admin.DeleteTopics([Name]);
        await TestWait.Until(() => server.Keys(""), keys => keys.Count == 0);

        async Task Start(params (string Name, string Value)[] overrides)
        {
            await node.Kill();
            await node.StartOttla(Ottla, [.. server.ToolVariables, .. overrides]);
        }
    }

    /// <summary>Node 1 is also the controller.</summary>
    private NodeProcess Node(int id, int port, int controller, Dictionary<string, string> configs) =>
        TieredNode.Create(_directory, id, port, [controller], configs);
}
