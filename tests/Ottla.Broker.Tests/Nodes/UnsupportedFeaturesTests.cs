using Ottla.Log.Checkpoints;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// Configs of features that Ottla lacks: a node warns where that is harmless and refuses where it is not.
/// </summary>
public sealed class UnsupportedFeaturesTests
{
    private const sbyte TopicResource = 2;
    private const sbyte BrokerResource = 4;
    private const sbyte GroupResource = 32;

    [Fact]
    public async Task A_config_without_effect_gets_one_warning_when_it_is_set()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        await client.CreateTopic("events", 3, ("preallocate", "true"));
        await client.SetConfig(TopicResource, "events", "retention.ms", "1000");
        await client.SetConfig(BrokerResource, "1", "num.io.threads", "9");
        await client.SetConfig(BrokerResource, "", "log.retension.ms", "9");
        await client.SetConfig(GroupResource, "workers", "share.delivery.count.limit", "3");
        await client.SetConfig(GroupResource, "workers", "streams.assignor.name", "sticky");
        Assert.Collection(
            node.Logged().Split('\n').Where(line => line.Contains("has no effect", StringComparison.Ordinal)),
            line => Assert.Matches("WARN.*preallocate on topic events has no effect", line),
            line => Assert.Matches("WARN.*num.io.threads on broker 1 has no effect", line),
            line =>
                Assert.Matches(
                    "WARN.*log.retension.ms on all brokers has no effect: .*Did you mean log.retention.ms",
                    line
                ),
            line => Assert.Matches("WARN.*streams.assignor.name on group workers has no effect", line)
        );
    }

    [Fact]
    public async Task A_restart_warns_once_for_all_topics_with_the_same_config()
    {
        var files = new MemoryFileSystem();
        await using (var first = await TestNode.Start(files))
        {
            using var client = await first.Connect();
            foreach (var name in (string[])["a", "b", "c"])
                await client.CreateTopic(name, 1, ("preallocate", "true"));
        }

        await using var node = await TestNode.Start(files);
        var line = Assert.Single(node.Logged().Split('\n'), line =>
            line.Contains("preallocate", StringComparison.Ordinal)
        );
        Assert.Contains("preallocate on topics a, b, c has no effect", line);
    }

    [Fact]
    public async Task The_consumer_protocol_can_be_switched_off()
    {
        await using var node = await TestNode.Start(("group.coordinator.rebalance.protocols", "classic"));
        using var client = await node.Connect();
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = "g",
            MemberId = "m",
            RebalanceTimeoutMs = 1000,
            SubscribedTopicNames = ["t"],
            TopicPartitions = [],
        };
        Assert.Equal(
            ErrorCode.UnsupportedVersion,
            (await client.Call<ConsumerGroupHeartbeatResponse>(join, 1)).ErrorCode
        );
        var described = await client.Call<ConsumerGroupDescribeResponse>(
            new ConsumerGroupDescribeRequest { GroupIds = ["g"] },
            1
        );
        Assert.Equal(("g", ErrorCode.UnsupportedVersion), (described.Groups[0].GroupId, described.Groups[0].ErrorCode));
    }

    [Fact]
    public async Task A_broker_does_not_start_on_a_partition_whose_oldest_records_are_only_in_remote_storage()
    {
        await using var cluster = await TestCluster.Start(
            ["controller", "broker"],
            ("remote.log.storage.system.enable@1", "true")
        );
        Topic topic;
        using (var client = await cluster.Connect(2))
        {
            topic = await client.CreateTopic(
                "tiered",
                1,
                ("remote.storage.enable", "true"),
                ("segment.bytes", "1048576")
            );
            for (var i = 0; i < 3; i++)
                Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.OfBytes(600_000))).ErrorCode);
        }

        // The broker starts as long as all segments are on the local disk.
        await cluster.Stop(2);
        await cluster.Start(2);
        await cluster.Stop(2);

        // Simulate Apache Kafka after it has copied the first segment and applied local retention.
        var disk = cluster.DiskOf(2);
        foreach (var suffix in (string[])["log", "index", "timeindex"])
            disk.DeleteFile($"/data/tiered-0/{0:D20}.{suffix}");
        var epochs = disk.ReadAll($"/data/tiered-0/{LeaderEpochCheckpoint.FileName}", 1000);
        var refused = await Assert.ThrowsAsync<BrokerStartException>(() => cluster.Start(2));
        Assert.Contains("tiered-0 has offsets 0 to 0 only in remote storage", refused.Message);
        Assert.Equal(epochs, disk.ReadAll($"/data/tiered-0/{LeaderEpochCheckpoint.FileName}", 1000));
        Assert.True(disk.FileExists($"/data/{CleanShutdownFile.FileName}"));
    }
}
