using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;
using static Ottla.Cli.Tests.RecordSets.RecordsCluster;

namespace Ottla.Cli.Tests.RecordSets;

/// <summary>`ottla records` with keys that other clients have placed, and against Apache Kafka.</summary>
[Long]
public sealed class OtherProgramsTests
{
    private static readonly string[] _keys = [.. Enumerable.Range(10, 10).Select(number => $"c{number}")];

    private static string Lines => string.Concat(_keys.Select(key => $"{key}:value\n"));

    [Fact]
    public async Task Keys_that_librdkafka_has_placed_are_copied_and_erased_in_their_partitions()
    {
        ChildProcess.SkipWithout("kcat");
        await using var cluster = await Start();
        await cluster.Create("people", partitions: 6, "cleanup.policy=compact");
        Assert.Equal(
            0,
            (await ToolProcess.Run(["kcat", "-P", "-b", cluster.Servers, "-t", "people", "-K:"], Lines)).Status
        );
        Assert.Contains(await cluster.Read("people"), record =>
            (Client.Producing.Murmur2.Hash(record.Key!.Value.Span) & int.MaxValue) % 6 != record.Partition
        );
        await AssertCopiedAndErased(cluster);
    }

    [Fact]
    [Trait("Needs", "Kafka")]
    public async Task All_actions_work_on_Apache_Kafka_with_keys_that_Java_has_placed()
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        var folder = Directory.CreateTempSubdirectory("ottla-records-");
        try
        {
            var (server, controller) = ($"127.0.0.1:{ReservedPort.Next()}", $"127.0.0.1:{ReservedPort.Next()}");
            await using var node = new NodeProcess(folder.FullName, new Dictionary<string, string>());
            await node.StartKafkaWith(
                [
                    "node.id=1",
                    "process.roles=broker,controller",
                    $"listeners=PLAINTEXT://{server},CONTROLLER://{controller}",
                    $"controller.quorum.voters=1@{controller}",
                    "offsets.topic.replication.factor=1",
                    "offsets.topic.num.partitions=1",
                    "transaction.state.log.replication.factor=1",
                    "transaction.state.log.min.isr=1",
                    "transaction.state.log.num.partitions=1",
                    "log.cleaner.dedupe.buffer.size=16777216",
                ],
                ("LOG_DIR", folder.FullName)
            );
            await using var cluster = new RecordsCluster(new() { ["bootstrap.servers"] = server }, embedded: null);
            await cluster.Create("people", partitions: 6, "cleanup.policy=compact");
            string[] producer =
            [
                .. NodeProcess.Script("kafka-console-producer.sh"),
                "--bootstrap-server",
                server,
                "--topic",
                "people",
            ];
            string[] keyed = ["--reader-property", "parse.key=true", "--reader-property", "key.separator=:"];
            Assert.Equal(0, (await ToolProcess.Run([.. producer, .. keyed], Lines)).Status);
            await AssertCopiedAndErased(cluster);
            await AssertFound(cluster);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task AssertCopiedAndErased(RecordsCluster cluster)
    {
        await cluster.Create("copied", partitions: 6);
        await cluster.Create("imported", partitions: 6);
        await cluster.Succeed("copy", "--topic people --to-topic copied --execute");
        await cluster.Succeed("export", "--topic people --from 1h --file /out");
        await cluster.Succeed("import", "--file /out --to-topic imported --execute");
        var expected = await cluster.Dump("people");
        Assert.Equal(_keys.Length, expected.Count);
        Assert.Equal(expected, await cluster.Dump("copied"));
        Assert.Equal(expected, await cluster.Dump("imported"));

        await cluster.Succeed("erase", $"--topic people --execute --key {string.Join(" --key ", _keys)}");
        var byPlace = (await cluster.Read("people")).GroupBy(record => (Text(record.Key), record.Partition));
        Assert.All(byPlace, records => Assert.Equal(["value", "null"], records.Select(record => Text(record.Value))));
    }

    private static async Task AssertFound(RecordsCluster cluster)
    {
        await cluster.Create("orders");
        await cluster.Abort(Record("orders", 0, "a", "4711"));
        await using var open = await cluster.BeginTransaction("open", Record("orders", 0, "b", "4711"));
        await cluster.Admin.Groups.AlterOffsets(
            "billing",
            new Dictionary<TopicPartition, Offset> { [new("orders", 0)] = new(2) }
        );
        var found = await cluster.Succeed("find", "--topics .* --filter 4711");
        Assert.Matches(
            "(?s)transaction: aborted.*skipped the record is unknown.*transaction: still open.*still ahead of it",
            found.Out
        );
    }
}
