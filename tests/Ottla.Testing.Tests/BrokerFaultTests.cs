using Confluent.Kafka;
using Ottla.Client;

namespace Ottla.Testing.Tests;

public sealed class BrokerFaultTests
{
    [Fact]
    public async Task Deleted_records_stay_deleted_if_the_broker_is_killed_at_once()
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.ProduceAsync("orders", ["deleted", "kept"]);
        await using var client = kafka.CreateClient();
        await client.Admin.DeleteRecordsAsync(new("orders", 0), beforeOffset: 1);
        await kafka.GetBroker(1).KillAsync();
        await kafka.GetBroker(1).StartAsync();
        Assert.Equal(["kept"], await kafka.Values("orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_killed_broker_does_nothing_more_and_recovers_on_the_same_port(bool isOnDisk)
    {
        await using var kafka = await InProcessCluster.Start(options => options.UseTemporaryDirectory = isOnDisk);
        await kafka.ProduceAsync("orders", "before");
        var broker = kafka.GetBroker(1);
        var gate = broker.Node.Process!;
        await broker.KillAsync();
        Assert.False(broker.IsRunning);
        Assert.False(gate.TryBeginCallback());
        Assert.True(await LifecycleTests.IsRefused(broker.Port));
        Assert.False(
            broker.Node.Disk.FileExists(
                Path.Combine(kafka.Cluster.Brokers[0].Layout.LogDirectory, ".kafka_cleanshutdown")
            )
        );

        await broker.StartAsync();
        using var producer = kafka.Producer();
        await producer.Send("orders", "after");
        await broker.StopAsync();
        Assert.True(
            broker.Node.Disk.FileExists(
                Path.Combine(kafka.Cluster.Brokers[0].Layout.LogDirectory, ".kafka_cleanshutdown")
            )
        );
        await broker.RestartAsync();
        Assert.Equal(["before", "after"], await kafka.Values("orders"));
    }

    [Fact]
    public async Task Killing_the_leader_elects_another_and_loses_no_record()
    {
        await using var kafka = await InProcessCluster.Start(options => options.Brokers = 3);
        await kafka.CreateTopicAsync("orders");
        using var producer = kafka.Producer(config => config.EnableIdempotence = true);
        await producer.Send("orders", "before");
        var leader = kafka.GetBroker(await kafka.GetLeaderAsync("orders"));
        await leader.KillAsync();
        await producer.Send("orders", "after");
        Assert.NotEqual(leader.Id, await kafka.GetLeaderAsync("orders"));

        await leader.StartAsync();
        await kafka.WaitForReplicationAsync();
        await kafka.Faults.MoveLeaderAsync("orders", 0, leader.Id);
        Assert.Equal(leader.Id, await kafka.GetLeaderAsync("orders"));
        Assert.Equal(["before", "after"], await kafka.Values("orders"));
    }

    [Fact]
    public async Task A_leader_moves_to_a_broker_without_a_replica()
    {
        await using var kafka = await InProcessCluster.Start(options => options.Brokers = 2);
        await kafka.CreateTopicAsync("orders", replicationFactor: 1);
        await kafka.ProduceAsync("orders", "tea");
        var other = 3 - await kafka.GetLeaderAsync("orders");
        await kafka.Faults.MoveLeaderAsync("orders", 0, other);
        await kafka.GetBroker(3 - other).KillAsync();
        Assert.Equal(["tea"], await kafka.Values("orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_frozen_or_split_leader_acknowledges_nothing_and_rejoins_as_a_follower(bool splits)
    {
        await using var kafka = await InProcessCluster.Start(options =>
        {
            options.Brokers = 3;
            options.Config["broker.session.timeout.ms"] = "2500";
            options.Config["broker.heartbeat.interval.ms"] = "200";
            // If a stall of the machine ends all sessions, a second replica must stay eligible to lead.
            options.Config["min.insync.replicas"] = "2";
        });
        await kafka.CreateTopicAsync("orders");
        var leader = kafka.GetBroker(await kafka.GetLeaderAsync("orders"));
        using var split = splits ? kafka.Faults.SplitNetwork(leader.Id) : null;
        if (!splits)
            leader.Freeze();
        Assert.False(await LifecycleTests.IsRefused(leader.Port));

        Assert.NotEqual(leader.Id, await kafka.GetLeaderAsync("orders"));
        await kafka.ProduceAsync("orders", "tea");
        var log = Path.Combine(kafka.Cluster.Broker(leader.Id).Layout.LogDirectory, "orders-0", $"{0:D20}.log");
        Assert.Equal(0, leader.Node.Disk.Status(log)?.Length ?? 0);

        split?.Dispose();
        leader.Resume();
        await TestWait.Until(() => leader.Node.Disk.Status(log)?.Length > 0);
        await kafka.WaitForReplicationAsync();
    }

    [Fact]
    public async Task A_full_disk_rejects_writes_and_serves_reads_until_it_is_freed()
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.ProduceAsync("orders", "before");
        using var producer = kafka.Producer(config => config.MessageSendMaxRetries = 0);
        kafka.GetBroker(1).FillDisk();
        var full = await Assert.ThrowsAsync<ProduceException<string, string>>(() =>
            producer.Send("orders", "rejected")
        );
        Assert.Equal(ErrorCode.KafkaStorageError, full.Error.Code);
        Assert.Equal(["before"], await kafka.Values("orders"));
        kafka.GetBroker(1).FreeDisk();
        await kafka.ProduceAsync("orders", "after");
        Assert.Equal(["before", "after"], await kafka.Values("orders"));
    }

    [Theory]
    [InlineData(KafkaGroupProtocol.Classic, "revoked")]
    [InlineData(KafkaGroupProtocol.Consumer, "lost")]
    public async Task A_forced_rebalance_takes_the_partitions_and_assigns_them_again(
        KafkaGroupProtocol protocol,
        string how
    )
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.CreateTopicAsync("orders");
        await using var client = kafka.CreateClient();
        var events = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var consumer = client.CreateConsumer<string, string>("billing", options =>
        {
            (options.GroupProtocol, options.HeartbeatInterval) = (protocol, TimeSpan.FromMilliseconds(50));
            options.OnPartitionsAssigned = (_, _) => RecordEvent("assigned");
            options.OnPartitionsRevoked = (_, _) => RecordEvent("revoked");
            options.OnPartitionsLost = (_, _) => RecordEvent("lost");
        });
        var reading = consumer.ConsumeAsync("orders").ToListAsync();
        await TestWait.UntilEqual("assigned", () => string.Join(' ', events));
        await kafka.Faults.ForceRebalanceAsync("billing");
        await TestWait.UntilEqual($"assigned {how} assigned", () => string.Join(' ', events));
        await consumer.CloseAsync();
        await reading;

        ValueTask RecordEvent(string change)
        {
            events.Enqueue(change);
            return default;
        }
    }
}
