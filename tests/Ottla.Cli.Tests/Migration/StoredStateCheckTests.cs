using Ottla.Client.Admin;
using Ottla.Protocol.MetadataRecords;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Migration;

public sealed class StoredStateCheckTests
{
    private const string FirstSegment = "00000000000000000000.log";

    [Fact]
    public async Task The_check_of_a_running_node_changes_no_file()
    {
        var files = new CheckedNode();
        await using var node = await files.Start();
        FileOperation[] reads = [FileOperation.Open, FileOperation.List, FileOperation.Length, FileOperation.Read];

        var result = await files.Check("", "--bootstrap-server", $"127.0.0.1:{node.Port}");

        Assert.Equal(0, result.Status);
        var calls = files.Calls.Where(call => call.Path != "/server.properties").ToList();
        Assert.NotEmpty(calls);
        Assert.All(calls, call => Assert.Contains(call.Operation, reads));
    }

    [Fact]
    public async Task Use_is_counted_from_the_cluster_and_from_the_disk()
    {
        var files = new CheckedNode();
        await using var node = await files.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t", partitions: 3);
        for (var producer = 0; producer < 7; producer++)
            await client.Produce(topic, Batch.From(producer, sequence: 0, "v"), partition: producer % 3);
        string[] reset = ["--reset-offsets", "--to-latest", "--topic", "t", "--execute", "--group", "g"];
        await new ToolRunner().Run("consumer-groups", ["--bootstrap-server", $"127.0.0.1:{node.Port}", .. reset]);

        var cluster = await CheckedNode.CheckCluster(node);
        var disk = await files.Check();

        Assert.Equal(["5", "7"], [cluster.UseOf("partitions"), cluster.UseOf("producer IDs")]);
        Assert.Equal(["5", "7"], [disk.UseOf("partitions"), disk.UseOf("producer IDs")]);
        Assert.Equal(["1", "3"], [cluster.UseOf("groups"), cluster.UseOf("committed offsets")]);
        Assert.Contains("--bootstrap-server", disk.Of("not-checked").Text);
    }

    [Fact]
    public async Task The_suggested_memory_and_the_suggested_limit_both_fit()
    {
        var files = new CheckedNode();
        await using var node = await files.Start();
        using var client = await node.Connect();
        await client.CreateTopic("t", partitions: 900);

        var small = await files.Check("", "--memory", "32M");

        Assert.Equal(0, small.Status);
        Assert.StartsWith("900 partitions exceed the limit of 819", small.Of("limit-too-low").Text);
        Assert.Contains("Give each node 256 MiB", small.Of("limit-too-low").Text);
        Assert.Equal(["ottla.limits.partitions.max=1400"], small.LinesToAdd);
        Assert.DoesNotContain("limit-too-low", (await files.Check("", "--memory", "256MiB")).Output);
        Assert.DoesNotContain("limit-too-low", (await files.Check(small.LinesToAdd[0], "--memory", "32M")).Output);
    }

    [Fact]
    public async Task A_stored_config_is_reported_with_the_value_that_will_apply()
    {
        var node = await CheckedNode.Stopped();
        StoredMetadata.Append(
            node.Files,
            TopicConfig("a", "segment.bytes", "524288"),
            TopicConfig("b", "segment.bytes", "524288")
        );

        var finding = (await node.Check()).Of("config-not-applied");

        Assert.Contains("segment.bytes on topics a, b", finding.Text);
        Assert.Contains("The value 1048576 applies", finding.Text);
    }

    [Theory]
    [InlineData("confluent.metadata.version", 121, "feature-unsupported")]
    [InlineData("metadata.version", 99, "feature-unsupported")]
    [InlineData("metadata.version", 3, "metadata-unreadable")]
    public async Task An_unsupported_feature_is_a_blocker(string name, short level, string rule)
    {
        var node = await CheckedNode.Stopped();
        StoredMetadata.Append(node.Files, new FeatureLevelRecord { Name = name, FeatureLevel = level });

        var blocker = Assert.Single((await node.Check()).Blockers);

        Assert.Equal(rule, blocker.Rule);
        Assert.Contains(name, blocker.Text);
    }

    [Theory]
    [InlineData(20, "Kafka 3.8 runs on node 7")]
    [InlineData(21, null)]
    [InlineData(25, null)]
    [InlineData(27, "Kafka 4.1 runs on node 7")]
    [InlineData(30, null)]
    [InlineData(99, "Kafka newer than 4.4 runs on node 7")]
    public async Task A_node_of_an_untested_Kafka_release_is_a_warning(short newestLevel, string? warning)
    {
        var node = await CheckedNode.Stopped();
        var feature = new RegisterBrokerRecord.BrokerFeature
        {
            Name = "metadata.version",
            MaxSupportedVersion = newestLevel,
        };
        StoredMetadata.Append(node.Files, new RegisterBrokerRecord { BrokerId = 7, Features = [feature] });

        var result = await node.Check();

        Assert.Equal(0, result.Status);
        Assert.Equal(warning, result.Findings.Find(finding => finding.Rule == "untested-release")?.Text.Split(',')[0]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_directory_of_a_ZooKeeper_broker_is_a_blocker(bool hasOtherMetadataLog)
    {
        var node = hasOtherMetadataLog ? await CheckedNode.Stopped() : new CheckedNode();
        node.Files.CreateDirectory("/data/old-0");
        node.Files.Replace("/data/meta.properties", "version=0\nbroker.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qk\n"u8);

        var blocker = Assert.Single((await node.Check()).Blockers);

        Assert.Contains("belongs to a broker in ZooKeeper mode", blocker.Text);
    }

    [Fact]
    public async Task A_migration_from_ZooKeeper_is_a_blocker_until_it_has_ended()
    {
        var node = await CheckedNode.Stopped();
        StoredMetadata.Append(node.Files, new ZkMigrationStateRecord { ZkMigrationState = 1 });
        Assert.Equal("zookeeper-migration", Assert.Single((await node.Check()).Blockers).Rule);

        StoredMetadata.Append(node.Files, new ZkMigrationStateRecord { ZkMigrationState = 3 });
        Assert.Empty((await node.Check()).Blockers);
    }

    [Fact]
    public async Task Tiered_topics_block_a_broker_without_tiered_storage()
    {
        var node = await CheckedNode.Stopped();
        StoredMetadata.Append(node.Files, TopicConfig("t", "remote.storage.enable", "true"));

        Assert.Equal("tiered-topics", Assert.Single((await node.Check()).Blockers).Rule);
    }

    [Fact]
    public async Task The_metadata_log_may_end_in_a_batch_that_is_being_written()
    {
        var node = await CheckedNode.Stopped();
        StoredMetadata.Append(node.Files, new ZkMigrationStateRecord { ZkMigrationState = 1 });
        using (var log = node.Files.Open($"/data/__cluster_metadata-0/{FirstSegment}", OpenFor.Writing))
            log.SetLength(log.Length - 2);

        Assert.Empty((await node.Check()).Blockers);
    }

    [Fact]
    public async Task Old_message_formats_are_found_on_disk_and_through_the_cluster()
    {
        var files = new CheckedNode();
        await using (var first = await files.Start())
        {
            using var client = await first.Connect();
            await client.Produce(await client.CreateTopic("new"), Batch.Of("v"));
            await client.Produce(await client.CreateTopic("old", 1, ("retention.ms", "-1")), Batch.Of("v"));
        }

        foreach (var file in files.Files.List("/data/old-0").Where(file => file.Name.StartsWith('0')).ToList())
            files.Files.DeleteFile($"/data/old-0/{file.Name}");
        files.Files.Replace($"/data/old-0/{FirstSegment}", LegacyBatches.Plain(offset: 0, "key", "value"));
        Assert.Contains("format 0 or 1 in topic old\n", (await files.Check()).Of("old-message-format").Text);

        await using var node = await files.Start();
        var cluster = await CheckedNode.CheckCluster(node);
        Assert.Contains("format 0 or 1 in topic old\n", cluster.Of("old-message-format").Text);
    }

    [Fact]
    public async Task A_broker_of_another_cluster_is_a_blocker()
    {
        var files = await CheckedNode.Stopped();
        await using var other = await TestNode.Start();

        var result = await files.Check("", "--bootstrap-server", $"127.0.0.1:{other.Port}");

        Assert.Equal("other-cluster", Assert.Single(result.Blockers).Rule);
    }

    [Fact]
    public async Task The_classes_of_a_cluster_are_reported_without_a_properties_file()
    {
        await using var node = await TestNode.Start(
            ("sasl.server.callback.handler.class", "com.example.Iam"),
            ("metric.reporters", "com.example.Reporter")
        );

        var result = await CheckedNode.CheckCluster(node);

        Assert.Contains("com.example.Iam on broker 1", Assert.Single(result.Blockers).Text);
        Assert.Contains("com.example.Reporter", result.Of("metric-reporter").Text);
    }

    [Fact]
    public async Task What_the_user_may_not_read_is_listed_once_and_is_no_blocker()
    {
        await using var node = await TestNode.Start(
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        );

        var result = await CheckedNode.CheckCluster(node);

        Assert.Equal(0, result.Status);
        Assert.Contains("lacks DescribeConfigs on the cluster", result.Of("not-checked").Text);
        Assert.DoesNotContain(result.Of("limits").Details, row => row.StartsWith("ACLs"));
        Assert.Contains("sees only a part of the cluster", result.Of("limits").Text);
    }

    [Theory]
    [InlineData("1", true)]
    [InlineData("2", false)]
    public async Task A_stored_key_store_of_this_node_is_validated(string broker, bool isReported)
    {
        var node = await CheckedNode.Stopped();
        var config = new ConfigRecord
        {
            ResourceType = (sbyte)ConfigResourceType.Broker,
            ResourceName = broker,
            Name = "listener.name.ssl.ssl.truststore.location",
            Value = "/stored.jks",
        };
        StoredMetadata.Append(node.Files, config);

        var result = await node.Check(
            """
            listeners=PLAINTEXT://127.0.0.1:1,SSL://127.0.0.1:2,CONTROLLER://127.0.0.1:9
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT
            """
        );

        var stored = result.Blockers.Where(blocker => blocker.Rule == "stored-tls-config");
        Assert.Equal(isReported, stored.Any(blocker => blocker.Text.Contains("/stored.jks")));
    }

    private static ConfigRecord TopicConfig(string topic, string name, string value) =>
        new()
        {
            ResourceType = (sbyte)ConfigResourceType.Topic,
            ResourceName = topic,
            Name = name,
            Value = value,
        };
}
