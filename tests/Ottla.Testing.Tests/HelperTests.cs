using Confluent.Kafka;

namespace Ottla.Testing.Tests;

public sealed class HelperTests
{
    [Fact]
    public async Task A_record_is_read_as_it_was_produced()
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.CreateTopicAsync("orders", partitions: 3);
        var timestamp = DateTimeOffset.FromUnixTimeSeconds(1_600_000_000);
        var headers = new Dictionary<string, string?> { ["source"] = "till", ["empty"] = null };
        await kafka.ProduceAsync(
            new EmbeddedRecord("orders")
            {
                Partition = 2,
                Key = "k",
                ValueBytes = [0, 255],
                Headers = headers,
                Timestamp = timestamp,
            }
        );
        await kafka.ProduceAsync(new EmbeddedRecord("orders") { Partition = 0, Key = "" });

        var records = await kafka.ReadAllAsync("orders");
        Assert.Equal(
            [(0, 0L, ""), (2, 0L, "k")],
            records.Select(record => (record.Partition, record.Offset, record.Key))
        );
        Assert.Null(records[0].Value);
        Assert.Equal([0, 255], records[1].ValueBytes!);
        Assert.Equal(headers, records[1].Headers);
        Assert.Equal(timestamp, records[1].Timestamp);
    }

    [Fact]
    public async Task Waiting_for_a_group_ends_when_it_has_committed_everything()
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.ProduceAsync("orders", ["a", "b", "c"]);
        Assert.Equal(3, await kafka.GetLagAsync("billing", "orders"));
        var caughtUp = kafka.WaitForGroupAsync("billing");

        var config = new ConsumerConfig
        {
            BootstrapServers = kafka.BootstrapServers,
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        config.EnableAutoCommit = false;
        using var consumer = new ConsumerBuilder<string, string>(config).Build();
        consumer.Subscribe("orders");
        await Clusters.Blocking(CommitNext);
        Assert.Equal(2, await kafka.GetLagAsync("billing"));
        Assert.False(caughtUp.IsCompleted);
        await Clusters.Blocking(() => CommitNext() + CommitNext());
        await caughtUp;
        Assert.Equal(0, await kafka.GetLagAsync("billing"));

        int CommitNext()
        {
            consumer.Commit(consumer.Consume(TestWait.Timeout));
            return 1;
        }
    }

    [Fact]
    public async Task Transaction_markers_and_aborted_records_are_neither_read_nor_waited_for()
    {
        await using var kafka = await InProcessCluster.Start();
        await using var client = kafka.CreateClient();
        await kafka.CreateTopicAsync("orders");
        var producer = client.CreateProducer<string, string>(options => options.TransactionalId = "till");
        foreach (var value in (string[])["committed", "aborted"])
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync("orders", value);
            if (value == "committed")
                await transaction.CommitAsync();
        }

        await client.Admin.SetCommittedOffsetsAsync(
            "billing",
            new Dictionary<Ottla.Client.KafkaPartition, long> { [new("orders", 0)] = 1 }
        );
        await TestWait.Until(() => kafka.GetLagAsync("billing"), lag => lag == 3);
        await kafka.WaitForGroupAsync("billing");
        Assert.Equal(["committed"], await kafka.Values("orders"));
    }

    [Fact]
    public async Task A_timeout_reports_what_was_awaited_and_what_was_last_seen()
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.ProduceAsync("orders", "k", "tea");
        var checks = 0;
        var health = new ClusterHealth(TimeSpan.FromMilliseconds(20));
        var timeout = await Assert.ThrowsAsync<TimeoutException>(() =>
            health.RunWithTimeout("see rain", attempt => attempt.Until(() => $"sun {++checks}"), default)
        );
        Assert.Equal($"Timed out after 0.02 s waiting to see rain. Last seen: sun {checks}.", timeout.Message);

        var clients = new HelperClients(kafka.Cluster);
        var topics = new TopicOperations(kafka.Cluster, clients);
        var records = new RecordOperations(kafka.Cluster, clients, topics);
        await AssertLastSeen("1 record(s), ending with [orders-0@0 k=tea]", attempt =>
            records.WaitForRecords(attempt, "orders", 2)
        );
        await AssertLastSeen("the topic does not exist. The topics are [orders]", attempt =>
            records.WaitForRecords(attempt, "order", 1)
        );
        await AssertLastSeen("the group does not exist; orders-0 has lag 1 (at 0 of 1)", attempt =>
            new GroupOperations(kafka.Cluster, clients, topics, records).WaitUntilCaughtUp(attempt, "billing", "orders")
        );
        await clients.Close();

        static async Task AssertLastSeen(string expected, Func<ClusterHealth.HelperCall, Task> wait)
        {
            using var stop = new CancellationTokenSource();
            var attempt = new ClusterHealth.HelperCall(stop.Token);
            var waiting = wait(attempt);
            await TestWait.UntilEqual(expected, () => attempt.DescribeLastState());
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        }
    }

    [Fact]
    public async Task A_helper_that_cannot_succeed_reports_the_reason()
    {
        await using var kafka = await InProcessCluster.Start();
        await kafka.CreateTopicAsync("orders");
        await AssertFails("Cannot create topic orders", kafka.CreateTopicAsync("orders"));
        await AssertFails("Cannot produce to no good", kafka.ProduceAsync("no good", "value"));
        await AssertFails("Topic order does not exist. The topics are [orders]", kafka.ReadAllAsync("order"));
        await AssertFails("Topic orders has no partition 1", kafka.GetLeaderAsync("orders", 1));
        await AssertFails("Group nobody has no members", kafka.Faults.ForceRebalanceAsync("nobody"));

        static async Task AssertFails(string message, Task helper) =>
            Assert.Contains(message, (await Assert.ThrowsAsync<EmbeddedKafkaException>(() => helper)).Message);
    }
}
