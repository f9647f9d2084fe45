using Ottla.Broker.Quotas;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Nodes that divide a tiny heap, although their process has more.</summary>
public sealed class MemoryBudgetTests
{
    private static readonly ApiVersionsRequest Versions = new()
    {
        ClientSoftwareName = "test",
        ClientSoftwareVersion = "1",
    };

    [Theory]
    [InlineData("broker-2-fetcher-0")]
    [InlineData("node-2-watch")]
    [InlineData("ottla-doctor")]
    [InlineData("ottla")]
    public async Task Nodes_and_tools_can_connect_after_clients_have_used_up_the_memory_for_connections(string clientId)
    {
        const int Fitting = 10;
        await using var node = await TestNode.Start(
            new MemoryBudget(HeapBytes: 3 * Fitting * ConnectionMemory.PlaintextBytes)
        );
        List<WireClient> clients = [];
        while (clients.Count <= Fitting)
        {
            clients.Add(await node.Connect());
            await clients[^1].Send(ApiKey.ApiVersions, Versions, 4);
            if (await clients[^1].ReceiveFrame() is null)
                break;
        }

        using var broker = await node.Connect();
        await broker.SendRaw(WireClient.Frame(ApiKey.ApiVersions, Versions, 4, 1, clientId));

        Assert.Equal(ErrorCode.None, (await broker.Receive<ApiVersionsResponse>(1, 4)).ErrorCode);
        await clients[^1].AssertClosed();
        Assert.Contains("a third of the heap", node.Logged());
        clients.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task A_fetch_without_memory_for_its_wait_gets_a_complete_response_at_once_and_is_throttled()
    {
        const int Partitions = 100;
        await using var node = await TestNode.Start(new MemoryBudget(HeapBytes: 1 << 20));
        using var first = await node.Connect();
        using var second = await node.Connect();
        using var third = await node.Connect();
        using var producer = await node.Connect();
        var topic = await producer.CreateTopic("wide");
        await TestWait.Until(() => producer.Fetch(topic, 0), result => result.ErrorCode == ErrorCode.None);
        var fetch = TopicClient.FetchOf(topic, offset: 0, waitMs: 600_000);
        for (var partition = 1; partition < Partitions; partition++)
            fetch.Topics[0].Partitions.Add(new() { Partition = partition });

        var waiting = await first.SendAndWaitUntilPending(ApiKey.Fetch, fetch, 13);
        await second.SendAndWaitUntilPending(ApiKey.Fetch, fetch, 13);
        var refused = await third.Call<FetchResponse>(fetch, 13);

        Assert.Equal((500, Partitions), (refused.ThrottleTimeMs, refused.Responses[0].Partitions.Count));
        await producer.Produce(topic, Batch.Of("awaited"));
        var served = await first.Receive<FetchResponse>(waiting, 13);
        Assert.Equal(["awaited"], Batch.Values(served.Responses[0].Partitions[0].Records));

        // The first fetch has returned its memory.
        (fetch.Topics[0].Partitions[0].FetchOffset, fetch.MaxWaitMs) = (1, 10);
        Assert.Equal(0, (await first.Call<FetchResponse>(fetch, 13)).ThrottleTimeMs);
    }

    [Fact]
    public async Task Cleaner_threads_that_do_not_fit_are_logged_when_they_are_set_at_run_time()
    {
        await using var node = await TestNode.Start(new MemoryBudget(HeapBytes: 256 << 20));
        using var client = await node.Connect();
        Assert.DoesNotContain("log.cleaner.threads is", node.Logged());

        await client.SetConfig(type: 4, resource: "", "log.cleaner.threads", "2");

        await TestWait.Until(() =>
            node.Logged().Contains("log.cleaner.threads is 2, but the heap has room for only 1")
        );
    }

    [Fact]
    public async Task Recompressed_batches_wait_for_memory_while_earlier_ones_wait_for_their_disk()
    {
        using var disk = new BlockingDisk();
        await using var node = await TestNode.Start(new MemoryBudget(HeapBytes: 16 << 20), disk.Files);
        var clients = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => node.Connect()));
        var other = clients[3];
        var slow = await other.CreateTopic("slow", 2, ("compression.type", "uncompressed"));
        var fast = await other.CreateTopic("fast", 1, ("compression.type", "uncompressed"));
        var unchanged = await other.CreateTopic("unchanged");
        var batch = Batch.Of(new BatchOptions { Compression = CompressionType.Snappy }, new string('x', 400_000));
        disk.Block(FileOperation.Write, "slow-", ".log");

        var first = clients[0].Produce(slow, batch, partition: 0);
        await disk.WhenBlocked(1);
        Assert.Equal(ErrorCode.None, (await other.Produce(fast, batch)).ErrorCode);
        var second = clients[1].Produce(slow, batch, partition: 1);
        await disk.WhenBlocked(2);
        var waiting = await clients[2].SendAndWaitUntilPending(ApiKey.Produce, TopicClient.ProduceTo(fast, batch), 13);

        Assert.Equal(ErrorCode.None, (await other.Produce(unchanged, batch)).ErrorCode);
        Assert.Empty(await other.Values(fast, offset: 1));
        disk.Release();
        Assert.All(await Task.WhenAll(first, second), result => Assert.Equal(ErrorCode.None, result.ErrorCode));
        await clients[2].Receive<ProduceResponse>(waiting, 13);
        Assert.Single(await other.Values(fast, offset: 1));
        Array.ForEach(clients, client => client.Dispose());
    }
}
