using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;

namespace Ottla.Broker.Tests.OlderClients;

/// <summary>Runs the scenarios of `OlderClient.java` with real older releases of Kafka's Java client.</summary>
/// <remarks>
/// `OTTLA_JAVA_CLIENTS` names the folder with their jars, which `.ci/kafka` downloads. The logging API and the codecs
/// come from `KAFKA_HOME`.
/// </remarks>
[Trait("Category", "Toolchain"), Trait("Needs", "Kafka")]
public sealed class OlderJavaClientTests
{
    private static readonly string[] Dependencies = ["slf4j-api", "lz4-java", "snappy-java", "zstd-jni"];

    public static TheoryData<string> Releases => ["2.1.1", "3.2.3", "3.4.1", "3.7.2"];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task An_idempotent_producer_writes_with_each_codec_and_a_consumer_reads_it_back(string release) =>
        Assert.Equal(
            [
                .. Enumerable.Range(0, 5).Select(offset => $"wrote {offset}"),
                "read 0 1000 7 key none",
                "read 1 2000 7 key gzip",
                "read 2 3000 7 key snappy",
                "read 3 4000 7 key lz4",
                "read 4 5000 7 key zstd",
                "offset at 2500: 2",
            ],
            await Run(release, "produce")
        );

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Two_members_share_a_topic_and_one_takes_over_at_the_committed_offsets(string release) =>
        Assert.Equal(
            ["[for the first member]", "[for the second member]", "[later, later]"],
            await Run(release, "group")
        );

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Transactions_commit_and_abort_records_and_offsets_and_fence_an_earlier_producer(string release) =>
        Assert.Equal(
            ["ProducerFencedException", "[committed, last]", "[committed, aborted, fenced, last]", "group offset 7"],
            await Run(release, "transactions")
        );

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_admin_client_manages_topics_configs_ACLs_records_and_groups(string release) =>
        Assert.Equal(
            [
                "broker 1",
                "TopicExistsException",
                "DYNAMIC_TOPIC_CONFIG",
                "log start 1",
                "group billing",
                "Empty",
                "group offset 1",
            ],
            await Run(release, "admin")
        );

    /// <summary>Runs a scenario against a new node, and returns the lines that it has printed.</summary>
    private static async Task<IReadOnlyList<string>> Run(string release, string scenario)
    {
        var folder = Environment.GetEnvironmentVariable("OTTLA_JAVA_CLIENTS");
        Assert.SkipWhen(string.IsNullOrEmpty(folder), "OTTLA_JAVA_CLIENTS names no folder with older Java clients.");
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        var dependencies = Dependencies.Select(name =>
            Directory.GetFiles(NodeProcess.KafkaHome, $"{name}-*.jar", SearchOption.AllDirectories).Max()
        );
        var classPath = string.Join(Path.PathSeparator, [$"{folder}/kafka-clients-{release}.jar", .. dependencies]);

        await using var node = await TestNode.Start(
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:ANONYMOUS"),
            ("log.retention.ms", "-1"),
            ("transaction.state.log.num.partitions", "2"),
            ("transaction.state.log.replication.factor", "1"),
            ("transaction.state.log.min.isr", "1")
        );
        using (var client = await node.Connect())
            await client.CreateTopic("orders", partitions: 2);
        var source = Path.Combine(AppContext.BaseDirectory, "OlderClients", "OlderClient.java");
        var run = await ToolProcess.Run(
            ["java", "-XX:TieredStopAtLevel=1", "-cp", classPath, source, $"127.0.0.1:{node.Port}", scenario],
            input: ""
        );
        Assert.True(run.Status == 0, run.Out + run.Error);
        return run.Lines;
    }
}
