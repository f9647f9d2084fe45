using System.Text;
using Ottla.Cli.Tools.Comparing;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.Testing;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

public sealed class CompareReplicasTests
{
    private static readonly Dictionary<string, string> _compacted = new() { ["cleanup.policy"] = "compact" };

    [Theory]
    [InlineData(1000)]
    [InlineData(3)]
    public void Only_the_latest_values_count_however_little_memory_there_is(int keysMax)
    {
        var common = Enumerable.Range(0, 50).Select(offset => Record(offset, $"k{offset}", "1")).ToList();
        ConsumedRecord[] leader =
        [
            .. common,
            Record(53, "changed", "2"),
            Record(55, "lost", ""),
            Record(100, "later", "2"),
        ];
        ConsumedRecord[] follower =
        [
            .. common,
            Record(50, "deleted", "1"),
            Record(51, "deleted", null),
            Record(52, "changed", "1"),
            Record(54, "returned", "1"),
            Record(56, "later", "1"),
        ];
        var values = new LatestValueComparer(new(1, 2), endOffset: new(100), keysMax);
        var passes = 0;
        do
        {
            passes++;
            foreach (var record in leader)
                values.Add(record, isLeader: true);
            foreach (var record in follower)
                values.Add(record, isLeader: false);
        } while (!values.EndPassAndCheckIfDone());

        Assert.Equal(new KeyDifferences(1, 1, 1, new(53)), values.Differences);
        Assert.True(passes * keysMax >= 55);
    }

    [Fact]
    public async Task A_replica_that_missed_a_tombstone_is_named_and_two_reassignments_repair_it()
    {
        await using var kafka = await EmbeddedKafka.StartAsync(options =>
            (options.Brokers, options.UseTemporaryDirectory) = (2, true)
        );
        await kafka.CreateTopicAsync("table", config: _compacted);
        await kafka.ProduceAsync("table", "erased", "address");
        await kafka.ProduceAsync("table", "erased", null);
        await kafka.ProduceAsync("table", "kept", "1");
        await Until(kafka, 0, "1 equal to the leader, 0 different");

        await kafka.GetBroker(2).StopAsync();
        await Until(kafka, 1, "table-0: broker 2 was not checked");
        RemoveSecondBatch(
            Directory
                .GetFiles(Path.Combine(kafka.DataDirectory!, "node-2"), "*.log", SearchOption.AllDirectories)
                .Single(path => path.Contains("table-0"))
        );
        await kafka.GetBroker(2).StartAsync();
        await Until(
            kafka,
            1,
            "table-0: broker 2 differs from the leader, broker 1. Keys only on broker 1: 0, only on broker 2: 1"
        );

        await Reassign(kafka, "1");
        await TestWait.Until(
            () => Run(kafka, "log-dirs", "--describe", "--broker-list", "2"),
            run => !run.Out.Contains("table-0")
        );
        await Reassign(kafka, "1,2");
        await Until(kafka, 0, "1 equal to the leader, 0 different");
        Assert.Equal(1, (await Run(kafka, "compare-replicas", "--topics", "tabel")).Status);
    }

    [Fact]
    public async Task Doctor_and_the_metrics_name_the_replica_that_compaction_waits_for()
    {
        await using var cluster = new GrowingCluster();
        await cluster.GrowTo(2);
        await cluster.Create("events", [1, 2]);
        await cluster.Create("table", [1, 2]);
        await cluster.Configure(ConfigResourceType.Topic, "table", "cleanup.policy", "compact");
        Assert.Equal(0, await cluster.Metric("ottla_log_cleaner_waiting_partitions"));
        await cluster.StopLast();
        Assert.Contains("broker 2 is offline\n", (await cluster.Run("doctor")).Out);
        Assert.Equal(
            1,
            await cluster.Metric("""ottla_log_cleaner_awaited_replica{topic="table",partition="0",broker="2"}""")
        );
    }

    private static ConsumedRecord Record(long offset, string key, string? value) =>
        new("table", 0, new(offset))
        {
            Key = Encoding.UTF8.GetBytes(key),
            Value = value is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(value),
        };

    private static void RemoveSecondBatch(string segment)
    {
        var bytes = File.ReadAllBytes(segment);
        var reader = new BatchReader(bytes);
        Assert.True(reader.Next() && reader.Next());
        File.WriteAllBytes(segment, [.. bytes[..reader.CurrentPosition], .. bytes[reader.Position..]]);
    }

    private static Task<ToolRun> Run(EmbeddedKafka kafka, string verb, params string[] args) =>
        ToolRun.Of(verb, ["--bootstrap-server", kafka.GetBroker(1).Address, .. args]);

    private static async Task Until(EmbeddedKafka kafka, int status, string text) =>
        await TestWait.Until(
            () => Run(kafka, "compare-replicas", "--topics", "table"),
            run => run.Status == status && run.Out.Contains(text)
        );

    private static async Task Reassign(EmbeddedKafka kafka, string replicas)
    {
        var plan = $$"""{"version":1,"partitions":[{"topic":"table","partition":0,"replicas":[{{replicas}}]}]}""";
        var run = await new ToolRunner()
            .WithFile("/plan.json", plan)
            .Run(
                "reassign-partitions",
                "--bootstrap-server",
                kafka.BootstrapServers,
                "--reassignment-json-file",
                "/plan.json",
                "--execute"
            );
        Assert.Equal(0, run.Status);
    }
}
