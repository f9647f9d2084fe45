using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Node 1 is the controller, and the others are brokers.</summary>
public sealed class SafeDefaultsTests
{
    private const sbyte BrokerResource = 4;

    private static readonly string[] _roles = ["controller", "broker", "broker", "broker"];

    [Theory]
    [InlineData(2, null, 1)]
    [InlineData(3, null, 3)]
    [InlineData(3, "1", 1)]
    public async Task A_topic_gets_three_replicas_unless_the_default_is_set(
        int brokers,
        string? configured,
        int replicas
    )
    {
        await using var cluster = await TestCluster.Start(
            _roles[..(brokers + 1)],
            configured is null ? [] : [("default.replication.factor", configured)]
        );
        using var client = await cluster.Connect(2);
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "t",
            NumPartitions = -1,
            ReplicationFactor = -1,
        };
        var created = await client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest { Topics = [topic], TimeoutMs = 20_000 },
            7
        );
        Assert.Equal(replicas, created.Topics[0].ReplicationFactor);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_graceful_stop_or_a_move_loses_no_record_that_only_the_leader_has(bool isMoved)
    {
        // The leader holds the followers' fetches, because they never get this many bytes.
        await using var cluster = await TestCluster.Start(
            _roles[..3],
            ("replica.fetch.min.bytes", "1000000"),
            ("replica.fetch.wait.max.ms", "25000")
        );
        using var leader = await cluster.Connect(2);
        var topic = await leader.CreateTopicOn("t", [2, 3]);
        await TestWait.Until(
            () => leader.Produce(topic, Batch.Of("a"), acks: 1),
            result => result.ErrorCode == ErrorCode.None
        );
        Assert.Equal(ErrorCode.None, (await leader.Produce(topic, Batch.Of("b"), acks: 1)).ErrorCode);
        var move = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "t", Partitions = [new() { Replicas = [3] }] }],
        };
        await (isMoved ? leader.Call<AlterPartitionReassignmentsResponse>(move, 0) : cluster.Stop(2));

        using var successor = await cluster.Connect(3);
        var next = await TestWait.Until(
            () => successor.Produce(topic, Batch.Of("c")),
            result => result.ErrorCode == ErrorCode.None
        );
        Assert.Equal(2, next.BaseOffset);
        Assert.Equal(["a", "b", "c"], await successor.Values(topic));
    }

    [Fact]
    public async Task Only_a_confirmed_leader_calls_an_offset_out_of_range()
    {
        await using var cluster = await TestCluster.Start(_roles[..3]);
        using var leader = await cluster.Connect(2);
        using var follower = await cluster.Connect(3);
        var topic = await leader.CreateTopicOn("t", [2, 3]);
        await TestWait.Until(() => leader.Produce(topic, Batch.Of("a")), result => result.ErrorCode == ErrorCode.None);
        await TestWait.Until(() => leader.Fetch(topic, 5), result => result.ErrorCode == ErrorCode.OffsetOutOfRange);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await follower.Fetch(topic, 5)).ErrorCode);

        // To the leader, this looks as if the others had elected a new one.
        await cluster.Kill(1);
        await cluster.Kill(3);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await leader.Fetch(topic, 5)).ErrorCode);
    }

    [Fact]
    public async Task A_replica_that_leads_before_it_has_checked_its_start_deletes_nothing_elsewhere()
    {
        await using var cluster = await TestCluster.Start(
            _roles[..3],
            ("log.segment.bytes", $"{1 << 20}"),
            ("log.retention.check.interval.ms", "50"),
            ("log.initial.task.delay.ms", "0")
        );
        using WireClient leader = await cluster.Connect(2),
            follower = await cluster.Connect(3);
        var topic = await leader.CreateTopicOn("t", [2, 3]);
        for (var i = 0; i < 3; i++)
            await TestWait.Until(
                () => leader.Produce(topic, Batch.OfBytes(600_000)),
                result => result.ErrorCode == ErrorCode.None
            );
        await follower.SetConfig(BrokerResource, "3", "log.retention.bytes", "1");
        await TestWait.Until(() => follower.Fetch(topic, 1), result => result.ErrorCode == ErrorCode.OffsetOutOfRange);

        // Broker 3 leads while it is alone, and gets its longer retention only with its restart.
        await cluster.Stop(2);
        await cluster.Stop(3);
        using (var controller = await cluster.ConnectToController(1))
            await controller.SetConfig(BrokerResource, "3", "log.retention.bytes", "-1");
        await cluster.Start(3);
        await cluster.Start(2);

        using var client = await cluster.Connect(3);
        await TestWait.Until(
            () => client.Fetch(topic, 0),
            result => result is { LogStartOffset: 0, Records.Length: > 0 }
        );
    }

    [Fact]
    public async Task A_follower_copies_back_what_its_shorter_retention_has_deleted()
    {
        await using var cluster = await StartWithSmallSegments();
        using var follower = await cluster.Connect(3);
        var topic = await FillAndShortenFollower(cluster, follower);

        await follower.SetConfig(BrokerResource, "3", "log.retention.bytes", "-1");
        await TestWait.Until(() => follower.Fetch(topic, 0), result => result.Records.Length > 0);

        await cluster.Stop(2);
        await TestWait.Until(() => follower.FirstPartitionOf("t"), partition => partition.LeaderId == 3);
        await TestWait.Until(
            () => follower.Fetch(topic, 0),
            result => result is { LogStartOffset: 0, Records.Length: > 0 }
        );
    }

    [Fact, Long]
    public async Task A_blocked_copy_of_what_retention_has_deleted_blames_no_file()
    {
        await using var cluster = await StartWithSmallSegments();
        using var follower = await cluster.Connect(3);
        var topic = await FillAndShortenFollower(cluster, follower);
        var disk = cluster.DiskOf(3);
        disk.CapacityBytes = disk.UsedBytes + 500_000;

        await follower.SetConfig(BrokerResource, "3", "log.retention.bytes", "-1");
        await TestWait.Until(() => cluster.Warnings().Contains("too little free space"));
        disk.CapacityBytes += 10_000_000;
        await TestWait.Until(() => follower.Fetch(topic, 0), result => result.Records.Length > 0);
        await TestWait.Until(() => cluster.Warnings().Contains("t-0 was repaired"));

        Assert.Contains("t-0 lacks old records that its retention now keeps: offsets 0 to ", cluster.Warnings());
        Assert.DoesNotContain("damaged", cluster.Warnings());
        Assert.DoesNotContain("cannot read", cluster.Warnings());
    }

    private static Task<TestCluster> StartWithSmallSegments() =>
        TestCluster.Start(
            _roles[..3],
            ("log.segment.bytes", $"{1 << 20}"),
            ("log.retention.check.interval.ms", "50"),
            ("log.initial.task.delay.ms", "0")
        );

    /// <summary>Fills a topic that broker 2 leads, and has broker 3 delete its first offsets.</summary>
    private static async Task<Topic> FillAndShortenFollower(TestCluster cluster, WireClient follower)
    {
        using var leader = await cluster.Connect(2);
        var topic = await leader.CreateTopicOn("t", [2, 3]);
        for (var i = 0; i < 3; i++)
            await TestWait.Until(
                () => leader.Produce(topic, Batch.OfBytes(600_000)),
                result => result.ErrorCode == ErrorCode.None
            );

        await follower.SetConfig(BrokerResource, "3", "log.retention.bytes", "1");
        await TestWait.Until(() => follower.Fetch(topic, 1), result => result.ErrorCode == ErrorCode.OffsetOutOfRange);
        return topic;
    }
}
