using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// A file system call blocks until the test releases it, so whatever completes meanwhile did not wait for it.
/// </summary>
public sealed class SlowDiskTests : IDisposable
{
    /// <summary>More than all the threads that may block.</summary>
    private const int ClientCount = 200;

    private readonly BlockingDisk _disk = new();
    private readonly List<WireClient> _clients = [];

    public void Dispose()
    {
        _disk.Dispose();
        foreach (var client in _clients)
            client.Dispose();
    }

    [Theory]
    [InlineData(FileOperation.Write, 10)]
    [InlineData(FileOperation.Write, 10_000)]
    [InlineData(FileOperation.Open, 10)]
    [InlineData(FileOperation.Flush, 10)]
    public async Task Producers_of_a_blocked_log_do_not_delay_other_clients_or_lose_records(
        FileOperation operation,
        int valueBytes
    )
    {
        await using var node = await TestNode.Start(_disk.Files);
        using var releasing = _disk;
        var other = await Connect(node);
        var slow = await other.CreateTopic("slow", 1, ("flush.messages", "1"), ("internal.segment.bytes", "10100"));
        var fast = await other.CreateTopic("fast", 1, ("flush.messages", "1"));

        // The next batch rolls the segment.
        await other.Produce(slow, Batch.Of(new string('x', 10_000)));
        _disk.Block(operation, "/slow-0/", ".log");
        List<Task<ProduceResponse.PartitionProduceResponse>> waiting = [];
        while (waiting.Count < ClientCount)
            waiting.Add((await Connect(node)).Produce(slow, Batch.Of(new string('x', valueBytes))));
        await _disk.WhenBlocked(1);

        await AssertServed(await Connect(node), fast);
        Assert.Empty(waiting.Where(response => response.IsCompleted).Select(response => response.Result.ErrorCode));

        // All producers share one thread. Within a second, log maintenance also starts to flush the rolled segment.
        Assert.InRange(_disk.Blocked, 1, operation == FileOperation.Flush ? 2 : 1);
        _disk.Release();
        Assert.Equal(
            Enumerable.Range(1, ClientCount),
            (await Task.WhenAll(waiting)).Select(response => (int)response.BaseOffset).Order()
        );
    }

    [Fact]
    public async Task A_blocked_directory_with_many_partitions_holds_few_threads_and_is_named_by_a_metric()
    {
        await using var node = await TestNode.Start(_disk.Files);
        using var releasing = _disk;
        var other = await Connect(node);
        var slow = await other.CreateTopic("slow", ClientCount);
        Assert.Equal(0, (await node.Metrics())["ottla_log_directory_slow{logDirectory=\"/data\"}"]);
        _disk.Block(FileOperation.Write, "/slow-", ".log");
        List<Task<ProduceResponse.PartitionProduceResponse>> waiting = [];
        while (waiting.Count < ClientCount)
            waiting.Add((await Connect(node)).Produce(slow, Batch.Of("x"), partition: waiting.Count));
        await _disk.WhenBlocked(20);

        Assert.Single(
            (await (await Connect(node)).Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12)).Topics
        );
        await TestWait.Until(node.Metrics, metrics => metrics["ottla_log_directory_slow{logDirectory=\"/data\"}"] == 1);
        Assert.InRange(_disk.Blocked, 20, ClientCount / 2);
        _disk.Release();
        Assert.All(await Task.WhenAll(waiting), response => Assert.Equal(ErrorCode.None, response.ErrorCode));
    }

    [Fact]
    public async Task Consumers_of_blocked_old_records_do_not_delay_other_clients()
    {
        await using var node = await TestNode.Start(_disk.Files);
        using var releasing = _disk;
        var other = await Connect(node);
        var (slow, fast) = (await other.CreateTopic("slow"), await other.CreateTopic("fast"));
        await other.Produce(slow, Batch.Of([.. Enumerable.Repeat("x", 10_001)]));
        _disk.Block(FileOperation.Read, "/slow-0/", ".log");
        List<Task<FetchResponse.PartitionData>> waiting = [];
        while (waiting.Count < ClientCount)
            waiting.Add((await Connect(node)).Fetch(slow, 0));
        await _disk.WhenBlocked(16);

        await AssertServed(await Connect(node), fast);
        _disk.Release();
        Assert.All(await Task.WhenAll(waiting), response => Assert.Equal(ErrorCode.None, response.ErrorCode));
        Assert.Equal(10_001, (await other.Values(slow)).Length);
    }

    [Fact]
    public async Task Large_requests_for_a_blocked_log_leave_memory_for_others_and_are_disconnected()
    {
        await using var node = await TestNode.Start(
            _disk.Files,
            ("queued.max.request.bytes", "36000000"),
            ("socket.request.max.bytes", "1000000")
        );
        using var releasing = _disk;
        var other = await Connect(node);
        var (slow, fast) = (await other.CreateTopic("slow"), await other.CreateTopic("fast"));
        var value = new string('x', 500_000);
        _disk.Block(FileOperation.Write, "/slow-0/", ".log");
        List<(WireClient Client, Task<int> Sending)> waiting = [];
        while (waiting.Count < 100)
        {
            var client = await Connect(node);
            waiting.Add((client, client.Send(ApiKey.Produce, TopicClient.ProduceTo(slow, Batch.Of(value)), 13)));
            await TestWait.Until(node.Metrics, metrics =>
                metrics["ottla_log_directory_slow{logDirectory=\"/data\"}"] == 1
            );
        }

        Assert.Equal(ErrorCode.None, (await other.Produce(fast, Batch.Of(value))).ErrorCode);
        _disk.Release();
        // The clients' timeouts begin only now, so that they do not depend on how long the loop above has taken.
        var acknowledged = 0;
        foreach (var (client, sending) in waiting)
        {
            var failure = await Record.ExceptionAsync(async () =>
                await client.Receive<ProduceResponse>(await sending, 13)
            );
            Assert.True(failure is null or IOException, $"{failure}");
            acknowledged += failure is null ? 1 : 0;
        }

        Assert.InRange(acknowledged, 1, 99);
        Assert.Equal(acknowledged, (await other.Fetch(slow, 0)).HighWatermark);
    }

    [Fact]
    public async Task A_departed_producer_frees_its_connection_unless_it_sent_with_acks_0()
    {
        await using var node = await TestNode.Start(_disk.Files);
        using var releasing = _disk;
        var other = await Connect(node);
        var slow = await other.CreateTopic("slow");
        _disk.Block(FileOperation.Write, "/slow-0/", ".log");
        var first = (await Connect(node)).Produce(slow, Batch.Of("first"));
        await _disk.WhenBlocked(1);
        var (unacknowledged, departed) = (await Connect(node), await Connect(node));
        await unacknowledged.SendAndWaitUntilPending(
            ApiKey.Produce,
            TopicClient.ProduceTo(slow, Batch.Of("kept"), acks: 0),
            13
        );
        await departed.SendAndWaitUntilPending(ApiKey.Produce, TopicClient.ProduceTo(slow, Batch.Of("dropped")), 13);
        var before = await Connections();
        unacknowledged.Dispose();
        departed.Dispose();

        await TestWait.Until(Connections, count => count < before);
        _disk.Release();
        await first;
        await other.Produce(slow, Batch.Of("last"));
        Assert.Equal(["first", "kept", "last"], await other.Values(slow));

        async Task<double> Connections() =>
            (await node.Metrics())
                .Where(series =>
                    series.Key.StartsWith(
                        "kafka_server_socket_server_metrics_connection_count",
                        StringComparison.Ordinal
                    )
                )
                .Sum(series => series.Value);
    }

    [Fact]
    public async Task A_follower_with_a_blocked_log_keeps_replicating_the_others()
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("min.insync.replicas", "2"),
            ("replica.lag.time.max.ms", "600000")
        );
        using var releasing = _disk;
        using var client = await cluster.Connect(1);
        var (slow, fast) = (await Create("slow"), await Create("fast"));
        _disk.Block(FileOperation.Write, "/slow-0/", ".log");
        cluster.BeforeFileCall = (node, call) =>
        {
            if (node == 2)
                _disk.Before(call);
        };
        await client.Call<ProduceResponse>(TopicClient.ProduceTo(slow, Batch.Of("first"), acks: 1), 13);
        await _disk.WhenBlocked(1);

        for (var record = 0; record < 3; record++)
            Assert.Equal(ErrorCode.None, (await client.Produce(fast, Batch.Of("served"))).ErrorCode);
        Assert.Empty(await client.Values(slow));
        _disk.Release();
        foreach (var value in new[] { "second", "third" })
            Assert.Equal(ErrorCode.None, (await client.Produce(slow, Batch.Of(value))).ErrorCode);
        Assert.Equal(3, (await client.Fetch(slow, 0)).HighWatermark);

        async Task<Topic> Create(string name)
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
                        Assignments = [new() { PartitionIndex = 0, BrokerIds = [1, 2] }],
                    },
                ],
                TimeoutMs = 20_000,
            };
            return new(name, (await client.Call<CreateTopicsResponse>(request, 7)).Topics[0].TopicId);
        }
    }

    private static async Task AssertServed(WireClient client, Topic topic)
    {
        Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.Of("served"))).ErrorCode);
        Assert.Equal(["served"], await client.Values(topic));
        await client.CreateTopic("another");
    }

    private async Task<WireClient> Connect(TestNode node)
    {
        _clients.Add(await node.Connect());
        return _clients[^1];
    }
}
