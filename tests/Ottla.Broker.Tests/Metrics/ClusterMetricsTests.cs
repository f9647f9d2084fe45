using Ottla.Broker.Tests.Nodes;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Metrics;

public sealed class ClusterMetricsTests
{
    private const string Shrinks = "kafka_server_replicamanager_isrshrinks_total";
    private const string UnderReplicated = "kafka_server_replicamanager_underreplicatedpartitions";

    private static readonly (string, string) _measured = ("ottla.http.listener", "127.0.0.1:0");

    [Fact]
    public async Task A_graceful_stop_is_no_ISR_shrink_but_the_return_is_an_expansion()
    {
        await using var cluster = await TestCluster.Start(["broker,controller", "broker"]);
        using var client = await cluster.Connect(1);
        await CreateReplicatedTopic(client);

        await cluster.Stop(2);
        await TestWait.Until(() => cluster.Metrics(1), metrics => metrics[UnderReplicated] == 1);
        await cluster.Start(2);
        var after = await TestWait.Until(
            () => cluster.Metrics(1),
            metrics => metrics["kafka_server_replicamanager_isrexpands_total"] == 1
        );
        Assert.Equal(0, after[Shrinks]);
    }

    [Fact]
    public async Task The_removal_of_a_lagging_follower_is_an_ISR_shrink()
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("replica.lag.time.max.ms", "1000"),
            ("replica.fetch.wait.max.ms", "100")
        );
        using var disk = new BlockingDisk();
        using var client = await cluster.Connect(1);
        var topic = await CreateReplicatedTopic(client);
        BlockFollower(cluster, disk);

        await client.Call<ProduceResponse>(TopicClient.ProduceTo(topic, Batch.Of("x"), acks: 1), 13);
        await TestWait.Until(() => cluster.Metrics(1), metrics => metrics[Shrinks] >= 1);
    }

    [Theory]
    [InlineData("request", ApiKey.ApiVersions)]
    [InlineData("response", ApiKey.Produce)]
    public async Task A_wait_behind_an_uncommitted_Produce_request_counts_as_queued(string queue, ApiKey api)
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            _measured,
            ("replica.lag.time.max.ms", "600000"),
            ("broker.session.timeout.ms", "600000")
        );
        using var disk = new BlockingDisk();
        using var client = await cluster.Connect(1);
        var topic = await CreateReplicatedTopic(client);
        BlockFollower(cluster, disk);
        var size = $"kafka_network_requestchannel_{queue}queuesize";
        var time = $"kafka_network_requestmetrics_{queue}queuetimems_sum{{request=\"{api}\"}}";

        await client.Send(ApiKey.Produce, TopicClient.ProduceTo(topic, Batch.From(7, 0, "x")), 13);
        if (api == ApiKey.Produce)
            await client.Send(api, TopicClient.ProduceTo(topic, Batch.Of("y"), acks: 1), 13);
        else
            await client.Send(api, new ApiVersionsRequest(), 0);
        await TestWait.Until(() => cluster.Metrics(1), metrics => metrics[size] == 1);

        disk.Release();
        await TestWait.Until(
            () => cluster.Metrics(1),
            metrics => metrics[size] == 0 && metrics.GetValueOrDefault(time) > 0
        );
    }

    [Fact]
    public async Task The_quorum_leader_reports_its_commits_and_an_observer_its_fetches()
    {
        const string Raft = "kafka_server_raft_metrics_";
        await using var cluster = await TestCluster.Start(["broker,controller", "broker"], _measured);
        var (leader, observer) = (await cluster.Metrics(1), await cluster.Metrics(2));

        Assert.True(leader[Raft + "append_records_rate"] > 0);
        Assert.True(leader[Raft + "commit_latency_avg"] > 0);
        Assert.True(leader["kafka_controller_controllereventmanager_eventqueuetimems_count"] > 0);
        Assert.Equal(0, leader[Raft + "fetch_records_rate"]);

        Assert.True(observer[Raft + "fetch_records_rate"] > 0);
        Assert.True(observer["kafka_server_raft_channel_metrics_incoming_byte_total"] > 0);
        Assert.Equal(0, observer[Raft + "append_records_rate"]);
        Assert.DoesNotContain(Raft + "commit_latency_avg", observer.Keys);
    }

    private static async Task<Topic> CreateReplicatedTopic(WireClient client)
    {
        var topic = await client.CreateTopicOn("t", [1, 2]);
        await TestWait.Until(
            () => client.Produce(topic, Batch.Of("first")),
            result => result.ErrorCode == ErrorCode.None
        );
        return topic;
    }

    private static void BlockFollower(TestCluster cluster, BlockingDisk disk)
    {
        disk.Block(FileOperation.Write, "/t-0/", ".log");
        cluster.BeforeFileCall = (node, call) =>
        {
            if (node == 2)
                disk.Before(call);
        };
    }
}
