using System.Text;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Settings;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Processes;
using static Ottla.Mirroring.Tests.KafkaClusters;

namespace Ottla.Mirroring.Tests;

/// <summary>
/// Kafka Streams loses its Apache Kafka cluster while the mirror lags, and continues at the destination.
/// </summary>
[Trait("Category", "Toolchain")]
[Trait("Needs", "Kafka")]
public sealed class StreamsTests(ITestOutputHelper output)
{
    private const int Words = 1_500;

    private static readonly TopicPartition _repartition = new("t-count-words-repartition", 0);

    [Fact]
    public async Task Every_word_is_counted_at_least_once_after_a_failover()
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        await using var pair = new ProcessPair();
        await Task.WhenAll(StartKafka(pair.Source), StartOttla(pair.Destination));
        using var source = Connect(pair.SourceServers);
        using var destination = Connect(pair.DestinationServers);
        await source.CreateTopics([new("t"), new("t-out")]);
        await TestWait.Until(() => source.DescribeAll(), all => all.Topic("t") is not null);
        await TestCluster.Produce(source, "t", Batches.FromProducer(0, Words));
        await File.WriteAllTextAsync(pair.PathOf("source.properties"), $"bootstrap.servers={pair.SourceServers}");
        await Mirror(
            "--create",
            "--source",
            pair.PathOf("source.properties"),
            "--topics",
            "t.*",
            "--sync-interval-ms",
            "200"
        );
        await using (Count(pair.SourceServers, "before"))
        {
            await TestWait.Until(() => StartOf(destination), start => start > 0);
            await Mirror("--pause", "--topics", "t-out");
            var purged = Math.Min(await StartOf(source) + 100, Words);
            await TestWait.Until(() => StartOf(source), start => start >= purged);
            await pair.Source.Kill();
        }

        output.WriteLine(await Mirror("--promote", "--force"));
        await using var moved = Count(pair.DestinationServers, "after");
        var options = new ConsumerOptions { IsolationLevel = IsolationLevel.ReadCommitted };
        await using var reader = new Consumer(destination.Calls.Options, options, TestCluster.Platform);
        reader.Assign(new Dictionary<TopicPartition, StartAt?> { [new("t-out", 0)] = StartAt.Earliest });
        Dictionary<string, int> counts = [];
        for (var seen = 0; seen < Words; )
            seen = await TestWait.Until(Poll, count => count > seen);
        output.WriteLine($"{counts.Values.Sum()} of {Words} words were counted.");

        Task<string> Mirror(params string[] arguments) =>
            OutputOf(
                new([
                    .. OttlaCommand,
                    "mirror",
                    "--bootstrap-server",
                    pair.DestinationServers,
                    "--name",
                    "old",
                    .. arguments,
                ])
            );

        ChildProcess Count(string servers, string state) =>
            KafkaApplication.Start(
                Path.Combine(AppContext.BaseDirectory, "WordCount.java"),
                servers,
                pair.PathOf(state)
            );

        async Task<int> Poll()
        {
            foreach (var record in await reader.Poll(500))
                counts[Encoding.UTF8.GetString(record.Key!.Value.Span)] = int.Parse(record.Value!.Value.Span);
            return counts.Count;
        }
    }

    private static AdminClient Connect(string servers) =>
        new(
            ClientOptions.From(new ClientSettings(new Dictionary<string, string> { ["bootstrap.servers"] = servers })),
            TestCluster.Platform
        );

    private static async Task<long> StartOf(AdminClient cluster) =>
        (await cluster.ListOffsets(new Dictionary<TopicPartition, long> { [_repartition] = -2 }))[_repartition]
            .Offset
            .Value;
}
