using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Processes;
using static Ottla.Mirroring.Tests.KafkaClusters;

namespace Ottla.Mirroring.Tests;

/// <summary>
/// A migration from Apache Kafka with Java applications and the real tool. `OTTLA_PROGRAM` selects a published
/// executable.
/// </summary>
[Long]
[Trait("Needs", "Kafka")]
public sealed class KafkaTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Applications_move_from_a_secured_Kafka_despite_kills_and_Kafka_opens_the_result()
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        await using var clusters = new KafkaClusters();
        await Task.WhenAll(clusters.Source.Select(StartKafka).Concat(clusters.Destination.Select(StartOttla)));
        await Prepare(clusters);
        var before = await Run(clusters, "app", drains: false, applications => MirrorWithKills(clusters, applications));

        var interrupted = clusters.Mirror("--promote", "--name", "old");
        await Task.WhenAny(interrupted, clusters.Mirror("--describe"));
        await clusters.Destination[0].Kill();
        output.WriteLine(await interrupted);
        await StartOttla(clusters.Destination[0]);
        Assert.Contains("Promoted 3 topic(s)", await clusters.Mirror("--promote", "--name", "old"));
        var original = await Dump(clusters, "app");
        Assert.Equal(original, await Dump(clusters, "moved"));
        output.WriteLine($"{original.Count} lines are equal.\n{await clusters.Mirror("--describe")}");
        Assert.DoesNotContain(clusters.Destination, node => node.Running.Output.Contains(Password));
        foreach (var node in clusters.Source)
            await node.Kill();

        var after = await Run(clusters, "moved", drains: true, WaitForMoreTransactions);
        var final = await Dump(clusters, "moved");
        var inputs = Values(final, "read_committed app-in ");
        Assert.Equal(inputs, Values(final, "read_committed app-out "));
        Assert.Equal(inputs, before.Distinct().Concat(after).Order(StringComparer.Ordinal));

        await clusters.Destination[2].Kill();
        await StartKafka(clusters.Destination[2]);
        await TestWait.Until(() => Create(clusters, "mixed"), text => text.Contains("Broker 3 runs Apache Kafka"));
        foreach (var node in clusters.Destination[..2])
            await node.Kill();
        await Task.WhenAll(clusters.Destination[..2].Select(StartKafka));
        Assert.Equal(final, await Dump(clusters, "moved"));
        Assert.Contains("runs Apache Kafka", await Create(clusters, "kafka"));
    }

    private static Task<string> Create(KafkaClusters clusters, string name) =>
        clusters.Mirror("--create", "--name", name, "--source", clusters.PathOf("mirror"), "--topics", "app-.*");

    private static List<string> Values(IEnumerable<string> lines, string prefix) =>
        [
            .. lines
                .Where(line => line.StartsWith(prefix))
                .Select(line => line.Split(' ')[^1])
                .Order(StringComparer.Ordinal),
        ];

    private static async Task<List<string>> Dump(KafkaClusters clusters, string properties)
    {
        var lines = (await OutputOf(clusters.Java("dump", properties))).Split('\n');
        Assert.Contains(lines, line => line.StartsWith("read_committed app-out"));
        return [.. lines.Where(line => line.StartsWith("read_")).Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns what the consumer group has read.</summary>
    private static async Task<List<string>> Run(
        KafkaClusters clusters,
        string properties,
        bool drains,
        Func<ChildProcess, Task> whileRunning
    )
    {
        var stop = clusters.PathOf($"stop-{properties}");
        await using var applications = clusters.Java("run", properties, stop, $"{drains}");
        await applications.WaitForOutput("processed");
        await whileRunning(applications);
        await File.WriteAllTextAsync(stop, "");
        await applications.Process.WaitForExitAsync().WaitAsync(3 * TestWait.Timeout);
        return Values(applications.Output.Split('\n'), "read ");
    }

    private static Task WaitForMoreTransactions(ChildProcess applications)
    {
        var targetCount = Count() + 20;
        return TestWait.Until(() => Count() >= targetCount);

        int Count() => applications.Output.AsSpan().Count("processed");
    }

    /// <summary>`app-table` starts inside a batch, and Kafka's cleaner leaves gaps in it.</summary>
    /// <remarks>
    /// Its broker is not killed, because Kafka would forget the log start offset and serve the deleted record again.
    /// </remarks>
    private static async Task Prepare(KafkaClusters clusters)
    {
        using var admin = clusters.ConnectToSource();
        Dictionary<string, string?> compacted = new()
        {
            ["cleanup.policy"] = "compact,delete",
            ["segment.ms"] = "1",
            ["min.cleanable.dirty.ratio"] = "0",
        };
        NewTopic[] topics =
        [
            new("app-in") { Partitions = 3, ReplicationFactor = 3 },
            new("app-out") { Partitions = 3, ReplicationFactor = 3 },
            new("app-table")
            {
                Assignment =
                [
                    [3],
                ],
                Configs = compacted,
            },
        ];
        foreach (var result in await admin.CreateTopics(topics))
            result.ThrowIfFailed();
        await admin.Acls.Create([
            Allow(AclResourceType.Topic, AclOperation.Read),
            Allow(AclResourceType.Topic, AclOperation.DescribeConfigs),
            Allow(AclResourceType.Group, AclOperation.Describe),
        ]);
        await TestWait.Until(() => admin.DescribeAll(), all => all.Topic("app-table") is not null);
        foreach (var firstKey in new[] { 0, 10, 10, 11, 20 })
            await TestCluster.Produce(admin, "app-table", Batches.FromProducer(firstKey, 3));
        await admin.DeleteRecords(new Dictionary<TopicPartition, Offset> { [new("app-table", 0)] = new(1) });
        await TestWait.Until(() => CountTable(admin), count => count == 9);

        static Acl Allow(AclResourceType type, AclOperation operation) =>
            new(new(type, "*", AclPatternType.Literal), new("User:mirror", "*", operation, AclPermission.Allow));

        static async Task<int> CountTable(AdminClient admin)
        {
            await using var consumer = new Consumer(admin.Calls.Options, new(), TestCluster.Platform);
            consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [new("app-table", 0)] = StartAt.Earliest });
            List<ConsumedRecord> records = [];
            while (records is not [.., { Offset.Value: 14 }])
                records.AddRange(await consumer.Poll(500));
            return records.Count;
        }
    }

    private static async Task MirrorWithKills(KafkaClusters clusters, ChildProcess applications)
    {
        Assert.Contains("Created mirror old with 3 topic(s).", await Create(clusters, "old"));
        foreach (var (source, destination) in clusters.Source.Zip(clusters.Destination).Take(2))
        {
            await WaitForMoreTransactions(applications);
            await source.Kill();
            await destination.Kill();
            await WaitForMoreTransactions(applications);
            await Task.WhenAll(StartKafka(source), StartOttla(destination));
            using var admin = clusters.ConnectToSource();
            await TestWait.Until(
                () => admin.DescribeAll(),
                all =>
                    all.Topics.Values.SelectMany(topic => topic.Partitions)
                        .All(partition => partition.InSyncReplicas.Count == partition.Replicas.Count)
            );
        }

        await TestWait.Until(
            () => clusters.Mirror("--describe"),
            text => text.Contains("The copied group offsets are")
        );
        Assert.Contains("still growing", await clusters.Mirror("--promote", "--name", "old"));
    }
}
