using Ottla.Broker.Shares.InFlight;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// Every duration config must work at its maximum, because operators use the largest value to mean "never". They also
/// use values of many years, which overflow nothing but exceed the range of a timer.
/// </summary>
public sealed class ExtremeConfigsTests
{
    private const long TenYearsMs = 3_650 * 86_400_000L;
    private const sbyte GroupResource = 32;

    /// <summary>These delay or reject the requests of groups, as they are meant to.</summary>
    private static readonly string[] _stopGroups =
    [
        "group.coordinator.append.linger.ms",
        "share.coordinator.append.linger.ms",
        "group.initial.rebalance.delay.ms",
        "group.min.session.timeout.ms",
    ];

    /// <summary>With these, a node never repeats a request that failed because another node was not ready.</summary>
    private static readonly string[] _stopRetries =
    [
        "controller.quorum.election.backoff.max.ms",
        "controller.quorum.election.timeout.ms",
        "controller.quorum.retry.backoff.ms",
        "replica.fetch.backoff.ms",
    ];

    private static readonly (string, string)[] _smallInternalTopics =
    [
        ("offsets.topic.num.partitions", "1"),
        ("offsets.topic.replication.factor", "1"),
        ("transaction.state.log.num.partitions", "1"),
        ("transaction.state.log.replication.factor", "1"),
        ("transaction.state.log.min.isr", "1"),
    ];

    private readonly SpinDetector _time = new();

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(TenYearsMs)]
    public async Task A_node_serves_records_with_every_duration_at_its_maximum(long limit)
    {
        var configs = new DurationConfigs(limit).OfNode(DurationConfigs.NodeNames);
        Assert.Empty(DurationConfigs.NodeNames.Except(configs.Select(config => config.Name)));
        await using var node = await TestNode.Start(new MemoryFileSystem(), _time, configs);
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        await client.Produce(topic, Batch.Of("one"));
        await _time.AssertIdle();
        Assert.Equal(["one"], await client.Values(topic));
    }

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(TenYearsMs)]
    public async Task Groups_and_transactions_work_with_the_largest_durations_of_nodes_topics_and_groups(long limit)
    {
        var durations = new DurationConfigs(limit);
        var configs = durations.OfNode(DurationConfigs.NodeNames.Except(_stopGroups));
        var files = new MemoryFileSystem();
        await using var node = await TestNode.Start(files, _time, [.. _smallInternalTopics, .. configs]);
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events", partitions: 1, durations.OfTopic);
        foreach (var group in (string[])["consumers", "workers", "streams"])
        {
            foreach (var (name, value) in durations.OfGroup(configs))
                await client.SetConfig(GroupResource, group, name, value);
        }

        await UseAllCoordinators(node, client, topic);

        await _time.AssertIdle();
        Assert.Single(files.List("/data/events-0"), file => file.Name.EndsWith(".log", StringComparison.Ordinal));
        Assert.DoesNotContain("events", ReadIfExists(files, "/data/replication-offset-checkpoint"));
        Assert.Equal(1, await CommittedOffset(client));
    }

    /// <summary>One large value can hide the effect of another, as that of `log.initial.task.delay.ms` does.</summary>
    [Fact, Long]
    public async Task Groups_and_transactions_work_with_each_duration_alone_at_its_maximum()
    {
        var durations = new DurationConfigs(long.MaxValue);
        var configs = DurationConfigs.NodeNames.Except(_stopGroups).SelectMany(name => durations.OfNode([name]));
        await Assert.AllAsync(configs, async config =>
        {
            await using var node = await TestNode.Start([.. _smallInternalTopics, config]);
            using var client = await node.Connect();
            await UseAllCoordinators(node, client, await client.CreateTopic("events"));
            Assert.Equal(1, await CommittedOffset(client));
        });
    }

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(TenYearsMs)]
    public Task A_cluster_with_the_largest_durations_replicates_and_moves_no_leader(long limit) =>
        RestartPreferredLeader(new DurationConfigs(limit).OfNode(DurationConfigs.NodeNames.Except(_stopRetries)));

    [Fact]
    public Task The_largest_imbalance_check_interval_moves_no_leader() =>
        RestartPreferredLeader([("leader.imbalance.check.interval.seconds", $"{long.MaxValue}")]);

    [Fact, Long]
    public Task A_cluster_replicates_and_moves_no_leader_with_each_64_bit_duration_alone_at_its_maximum()
    {
        var durations = new DurationConfigs(long.MaxValue);
        var configs = DurationConfigs.NodeNames.SelectMany(name => durations.OfNode([name]));
        var longConfigs = configs.Where(config => config.Value == $"{long.MaxValue}");
        return Assert.AllAsync(longConfigs, config => RestartPreferredLeader([config]));
    }

    /// <summary>Checks that the restarted broker catches up and stays a follower, and that no node spins.</summary>
    private static async Task RestartPreferredLeader((string Name, string Value)[] configs)
    {
        var time = new SpinDetector();
        string[] roles = ["controller", "controller", "broker", "broker"];
        await using var cluster = await TestCluster.Start(roles, time, configs);
        using var client = await cluster.Connect(4);
        var topic = await client.CreateTopicOn("events", [3, 4]);

        await cluster.Stop(3);
        await cluster.Start(3);
        await TestWait.Until(ProduceAndDescribe, state => state is { LeaderEpoch: > 0, IsrNodes.Count: 2 });
        Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.Of("last"))).ErrorCode);

        await time.AssertIdle();
        Assert.Equal(4, (await client.FirstPartitionOf("events")).LeaderId);
        Assert.Contains("last", await client.Values(topic));

        // A follower joins the ISR with its next fetch, and only a record ends the wait of its current one.
        async Task<MetadataResponse.MetadataResponsePartition> ProduceAndDescribe()
        {
            await client.Produce(topic, Batch.Of("one"), acks: 1);
            return await client.FirstPartitionOf("events");
        }
    }

    /// <summary>Writes a record in a transaction, joins a group of each type, and processes the record.</summary>
    private static async Task UseAllCoordinators(TestNode node, WireClient client, Topic topic)
    {
        var requests = new StateRequests(client, topic);
        await TransactionClient.FindCoordinator(client, "classic", kind: 0);
        Assert.Equal(ErrorCode.None, await requests.Create("commit", 0));
        var joined = await TestWait.Until(
            () => requests.JoinAlone("classic"),
            response => response.ErrorCode != ErrorCode.CoordinatorLoadInProgress
        );
        Assert.Equal(ErrorCode.None, await requests.Assign("classic", joined, bytes: 1));
        Assert.Equal(ErrorCode.None, await requests.Send("consumer group", 0, "consumers"));
        Assert.Equal(ErrorCode.None, await requests.Send("streams group", 0, "streams"));

        await TransactionClient.FindCoordinator(client, "writer");
        var producer = new TransactionClient(client, "writer");
        await producer.Init();
        Assert.Equal(ErrorCode.None, await producer.Produce(client, topic, partition: 0, "one"));
        await producer.End(commits: true);
        await TestWait.Until(() => TransactionClient.FetchCommitted(client, topic), data => data.LastStableOffset == 2);

        await ShareClient.CreateGroup(client, "workers", topic, ("share.auto.offset.reset", "earliest"));
        using var worker = await ShareClient.Connect(node, "workers", "worker", topic);
        Assert.StartsWith("0-", await worker.Take(), StringComparison.Ordinal);
        Assert.Equal(ErrorCode.None, await worker.Acknowledge(0, 0, AcknowledgeType.Accept));
    }

    private static async Task<long> CommittedOffset(WireClient client)
    {
        var request = new OffsetFetchRequest { Groups = [new() { GroupId = "item-0", Topics = null }] };
        var group = (await client.Call<OffsetFetchResponse>(request, 9)).Groups[0];
        return Assert.Single(group.Topics).Partitions[0].CommittedOffset;
    }

    private static string ReadIfExists(MemoryFileSystem files, string path) =>
        files.FileExists(path) ? System.Text.Encoding.ASCII.GetString(files.ReadAll(path, 1 << 20)) : "";
}
