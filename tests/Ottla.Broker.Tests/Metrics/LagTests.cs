using Ottla.Broker.Tests.Nodes;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Metrics;

public sealed class LagTests
{
    private const string Unknown = "ottla_consumergroup_lag_unknown";

    [Fact]
    public async Task Groups_that_share_a_partition_of_another_broker_have_lag_until_that_broker_fails()
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("offsets.topic.num.partitions", "1")
        );
        using WireClient coordinator = await cluster.Connect(1),
            leader = await cluster.Connect(2);
        await CreateOn(coordinator, 1, "__consumer_offsets");
        var topic = await CreateOn(coordinator, 2, "events");
        await TestWait.Until(
            () => leader.Produce(topic, Batch.Of("a", "b", "c")),
            produced => produced.ErrorCode == ErrorCode.None
        );
        await BusyNode.Commit(coordinator, "first", topic, 0);
        await BusyNode.Commit(coordinator, "second", topic, 2);

        var metrics = await TestWait.Until(
            () => cluster.Metrics(1),
            now => now[Unknown] == 0 && now.ContainsKey(Series("lag", "second"))
        );
        Assert.Equal((3, 1), (metrics[Series("lag", "first")], metrics[Series("lag", "second")]));
        const string end = "kafka_topic_partition_current_offset{topic=\"events\",partition=\"0\"}";
        Assert.DoesNotContain(end, metrics.Keys);
        await TestWait.Until(
            () => cluster.Metrics(2),
            now => now.GetValueOrDefault(end) == 3 && !now.ContainsKey("kafka_brokers")
        );

        await cluster.Kill(2);
        await TestWait.Until(() => cluster.Metrics(1), now => now[Unknown] == 2);
    }

    [Fact]
    public async Task A_record_from_before_the_first_scrape_is_as_old_as_its_timestamp()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        using var batch = new BatchBuilder(new BatchOptions());
        batch.Append(Batch.TimestampMs - 86_400_000, NullableBytes.Null, "a"u8);
        await client.Produce(topic, new Records(batch.Build()));
        await BusyNode.Commit(client, "stuck", topic, 0);

        await TestWait.Until(node.Metrics, now =>
            now.GetValueOrDefault(Series("lag_seconds", "stuck")) is >= 86_400 and < 100_000
        );
    }

    [Fact]
    public async Task The_time_lag_follows_the_deletion_of_the_waiting_records()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        foreach (var ageMs in new[] { 172_800_000, 86_400_000 })
        {
            using var batch = new BatchBuilder(new BatchOptions());
            batch.Append(Batch.TimestampMs - ageMs, NullableBytes.Null, "a"u8);
            await client.Produce(topic, new Records(batch.Build()));
        }

        await BusyNode.Commit(client, "stuck", topic, 0);
        await LagSeconds(seconds => seconds >= 172_800);
        await DeleteBefore(1);
        await LagSeconds(seconds => seconds is >= 86_400 and < 172_800);
        await DeleteBefore(2);
        await LagSeconds(seconds => seconds == 0);

        Task LagSeconds(Func<double, bool> condition) =>
            TestWait.Until(node.Metrics, now => condition(now.GetValueOrDefault(Series("lag_seconds", "stuck"), -1)));

        Task DeleteBefore(long offset)
        {
            var request = new DeleteRecordsRequest
            {
                Topics = [new() { Name = "events", Partitions = [new() { Offset = offset }] }],
                TimeoutMs = 30_000,
            };
            return client.Call<DeleteRecordsResponse>(request, 2);
        }
    }

    [Fact]
    public async Task A_transaction_marker_causes_no_time_lag()
    {
        await using var node = await TestNode.Start(("transaction.state.log.replication.factor", "1"));
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        await TransactionClient.FindCoordinator(client, "teller");
        var teller = new TransactionClient(client, "teller");
        await teller.Init();
        await teller.Produce(client, topic, 0, "a");
        await teller.End(commits: true);
        await BusyNode.Commit(client, "done", topic, 1);

        await TestWait.Until(node.Metrics, now => now.GetValueOrDefault(Series("lag", "done")) == 1);
        await TestWait.Until(node.Metrics, now => now[Series("lag_seconds", "done")] == 0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Aborted_records_cause_no_time_lag_but_a_later_record_does(int leaderId)
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("offsets.topic.num.partitions", "1"),
            ("transaction.state.log.num.partitions", "1")
        );
        using var coordinator = await cluster.Connect(1);
        using var leader = await cluster.Connect(leaderId);
        await CreateOn(coordinator, 1, "__consumer_offsets");
        await CreateOn(coordinator, 1, "__transaction_state");
        var topic = await CreateOn(coordinator, leaderId, "events");
        await TestWait.Until(
            () => leader.Produce(topic, Batch.Of("read")),
            produced => produced.ErrorCode == ErrorCode.None
        );
        await BusyNode.Commit(coordinator, "done", topic, 1);
        var teller = new TransactionClient(coordinator, "teller");
        await teller.Init();

        for (var round = 0; round < 2; round++)
        {
            for (var batch = 0; batch < 3; batch++)
                await teller.Produce(leader, topic, 0, new string('v', 20_000));
            await LagSeconds(seconds => seconds > 0);
            await teller.End(commits: false);
            await LagSeconds(seconds => seconds == 0);
        }

        await teller.Produce(leader, topic, 0, "waits");
        await teller.End(commits: true);
        await LagSeconds(seconds => seconds > 0);

        Task LagSeconds(Func<double, bool> condition) =>
            TestWait.Until(
                () => cluster.Metrics(1),
                now => condition(now.GetValueOrDefault(Series("lag_seconds", "done"), -1))
            );
    }

    [Fact]
    public async Task A_negative_committed_offset_is_no_offset_and_has_no_lag()
    {
        await using var node = await TestNode.Start(("offsets.topic.num.partitions", "1"));
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        await BusyNode.Commit(client, "unset", topic, -1);
        await BusyNode.Commit(client, "set", topic, 0);

        var metrics = await TestWait.Until(node.Metrics, now => now.ContainsKey(Series("lag", "set")));
        Assert.DoesNotContain(metrics.Keys, series => series.Contains("consumergroup=\"unset\",topic="));
        Assert.Equal(0, metrics["ottla_metrics_group_offsets_left_out"]);
    }

    private static async Task<Topic> CreateOn(WireClient coordinator, int id, string name)
    {
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = -1,
                    ReplicationFactor = -1,
                    Assignments = [new() { BrokerIds = [id] }],
                },
            ],
        };
        return new(name, (await coordinator.Call<CreateTopicsResponse>(request, 7)).Topics[0].TopicId);
    }

    private static string Series(string name, string group) =>
        $"kafka_consumergroup_{name}{{consumergroup=\"{group}\",topic=\"events\",partition=\"0\"}}";
}
