namespace Ottla.Testing.Tests;

/// <summary>
/// The clients' request timeouts are longer than the tests wait, so only a reaction to the fault lets them continue.
/// </summary>
public sealed class SickBrokerTests
{
    [Fact]
    public async Task A_librdkafka_producer_leaves_a_hung_disk_and_keeps_its_order()
    {
        // If a stall of the machine ended all sessions, the hung broker could return as the only member of the ISR.
        await using var kafka = await InProcessCluster.Start(brokers: 3, options =>
            options.Config["broker.session.timeout.ms"] = "600000"
        );
        await kafka.CreateTopicAsync("orders", partitions: 1);
        using var producer = kafka.Producer(config =>
            (config.EnableIdempotence, config.BatchNumMessages, config.SocketTimeoutMs) = (true, 1, 300_000)
        );
        await producer.Send("orders", "0");
        var leader = kafka.GetBroker(await kafka.GetLeaderAsync("orders"));
        leader.HangDisk();
        await Task.WhenAll(Enumerable.Range(1, 9).Select(number => producer.Send("orders", $"{number}")));
        leader.HealDisk();
        Assert.Equal("0123456789", string.Concat(await kafka.Values("orders")));
    }

    [Fact]
    public async Task The_client_leaves_the_connection_to_a_frozen_leader()
    {
        // If a stall of the machine ends all sessions, a second replica must stay eligible to lead.
        await using var kafka = await InProcessCluster.Start(brokers: 3, options =>
            options.Config["min.insync.replicas"] = "2"
        );
        await kafka.CreateTopicAsync("orders", partitions: 1);
        await using var client = kafka.CreateClient(options => options.Properties["request.timeout.ms"] = "100000");
        var producer = client.CreateProducer<string, string>();
        await producer.SendAsync("orders", "key", "before");
        kafka.GetBroker(await kafka.GetLeaderAsync("orders")).Freeze();
        using var timeout = new CancellationTokenSource(TestWait.Timeout);
        await producer.SendAsync("orders", "key", "after", timeout.Token);
        Assert.Equal(["before", "after"], await kafka.Values("orders"));
    }
}
