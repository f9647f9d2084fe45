using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests;

public sealed class RecoveryTests
{
    private const string Missing = "is only in remote storage, but __remote_log_metadata lists no segment";

    [Fact]
    public async Task A_broker_keeps_its_segments_when_the_metadata_topic_is_deleted_and_the_tool_lists_them_again()
    {
        await using var cluster = await TieredCluster.Start();
        var (topic, broker) = (cluster.Topic, cluster.Kafka.Brokers[0]);
        await topic.Create([1]);
        await topic.WriteTransaction(9, commits: false);

        // The abort marker is written after the response, and its offset decides where the segments end.
        await TestWait.Until(() => topic.OffsetAt(Latest), end => end == 10);
        await topic.Write(20);
        await LoseMetadata(cluster, localStart: 29);
        await broker.RestartAsync();
        await topic.AssertReadable();

        Assert.Contains("can rebuild the metadata of 4 segment(s), offsets 0 to 28", await RunTool(cluster, status: 1));
        Assert.Contains("rebuilt the metadata of 4 segment(s)", await RunTool(cluster, status: 0, "--rebuild"));
        Assert.DoesNotContain("rebuilt", await RunTool(cluster, status: 0, "--rebuild"));
        await RestartWithoutSnapshot(cluster);
        await topic.AssertReadable();
        Assert.Equal(8, await topic.OffsetAt(topic.FirstMs + 8));
    }

    [Fact]
    public async Task The_log_start_stays_without_any_metadata_and_the_tool_names_what_it_cannot_rebuild()
    {
        await using var cluster = await TieredCluster.Start();
        var topic = cluster.Topic;
        await topic.Create([1]);
        await topic.Write(36);
        await LoseMetadata(cluster, localStart: 35);
        var reports = cluster.Log.Split(Missing).Length;
        await RestartWithoutSnapshot(cluster);
        await TestWait.Until(() => cluster.Log.Split(Missing).Length > reports);

        File.WriteAllText(cluster.Objects("*.rsm-manifest")[1], "{");
        File.WriteAllText(cluster.Objects("*.log")[2], "short");
        File.Delete(cluster.Objects("*.indexes")[3]);
        var output = await RunTool(cluster, status: 1, "--rebuild");
        Assert.Contains("rebuilt the metadata of 2 segment(s)", output);
        Assert.Contains("its manifest is invalid", output);
        Assert.Contains("its .log object has 5 bytes", output);
        Assert.Contains("it has no .indexes object", output);
        Assert.Contains("cannot rebuild offsets 7 to 27", output);
        await topic.AssertReadable(from: 28);
        Assert.Equal(0, await topic.OffsetAt(Earliest));
    }

    [Fact]
    public async Task The_tool_explains_a_wrong_store_and_missing_rights()
    {
        await using var cluster = await TieredCluster.Start(
            1,
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("allow.everyone.if.no.acl.found", "true")
        );
        await cluster.Topic.Create([1]);
        await cluster.Topic.Write(8);
        await LoseMetadata(cluster, localStart: 7);

        var wrongStore = await RunTool(cluster, status: 1, "--override", "rsm.config.key.prefix=other/");
        Assert.Contains("probably the wrong one", wrongStore);
        Assert.DoesNotContain("delete-records", wrongStore);

        await AllowOnlyReading("User:ANONYMOUS", TieringHost.MetadataTopicName);
        await cluster.Topic.Admin.CreateTopics([new("hidden")]);
        await AllowOnlyReading("User:other", "hidden");
        await TestWait.Until(() => RunTool(cluster, status: 1), output => output.Contains("were left out: hidden"));
        Assert.Contains("Cannot write to __remote_log_metadata", await RunTool(cluster, status: 1, "--rebuild"));

        Task AllowOnlyReading(string user, string topic) =>
            cluster.RunTool(
                "acls",
                status: 0,
                ["--add", "--allow-principal", user, "--operation", "Read", "--topic", topic]
            );
    }

    private static async Task LoseMetadata(TieredCluster cluster, long localStart)
    {
        await TestWait.Until(() => cluster.Topic.OffsetAt(EarliestLocal), start => start == localStart);
        (await cluster.Topic.Admin.DeleteTopics([TieringHost.MetadataTopicName]))[0].ThrowIfFailed();
        await TestWait.Until(() => cluster.Log.Contains(Missing));
        Assert.Contains("ottla remote-metadata", cluster.Log);
    }

    private static async Task RestartWithoutSnapshot(TieredCluster cluster)
    {
        var directory = Path.GetDirectoryName((await cluster.LogOf(1, Partition)).Directory)!;
        await cluster.Kafka.Brokers[0].StopAsync();
        File.Delete(Assert.Single(Directory.GetFiles(directory, Metadata.CatalogSnapshot.FileName)));
        await cluster.Kafka.Brokers[0].StartAsync();
    }

    private static Task<string> RunTool(TieredCluster cluster, int status, params string[] options) =>
        cluster.RunTool(
            "remote-metadata",
            status,
            ["--override", $"rsm.config.storage.root={cluster.Root}", .. options]
        );
}
