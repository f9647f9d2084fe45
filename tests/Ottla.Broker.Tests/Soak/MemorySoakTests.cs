using Ottla.Broker.Quotas;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Soak;

/// <summary>
/// Runs the program that `OTTLA_PROGRAM` names with the memory of a container. It needs Linux and 20,000 open files.
/// `OTTLA_FUZZ_SECONDS` draws other mixes, and `OTTLA_SEED` repeats one.
/// </summary>
[Trait("Category", "Soak")]
public sealed class MemorySoakTests(ITestOutputHelper output)
{
    private static readonly TimeSpan RoundLimit = TimeSpan.FromMinutes(10);

    [Theory]
    [InlineData(256)]
    [InlineData(1_024)]
    public Task A_node_survives_mixes_of_loads_and_keeps_serving_a_small_client(int containerMiB) =>
        RunMixes(containerMiB, Seeds.First);

    /// <summary>In one round of this seed, many threads compress with gzip while the heap is nearly full.</summary>
    [Fact]
    public Task Gzip_on_many_threads_leaves_no_native_memory_behind() =>
        RunMixes(containerMiB: 256, seed: 1_474_459_743);

    /// <summary>Each connection has sent a batch of 20 KB, and has read 8 KB from each of 12 partitions.</summary>
    [Theory]
    [InlineData(false, ConnectionMemory.PlaintextBytes)]
    [InlineData(true, ConnectionMemory.TlsBytes)]
    public async Task An_idle_connection_takes_no_more_than_it_counts(bool usesTls, int countedBytes)
    {
        const int Connections = 4_000;
        const int Partitions = 12;
        await using var cluster = await LimitedCluster.Start(containerMiB: 4_096);
        var topic = await cluster.CreateTopic("events", Partitions + 1, [1]);
        using (var writer = await cluster.Connect(usesTls))
        {
            for (var partition = 0; partition < Partitions; partition++)
                await writer.Write(SoakClient.Produce(topic, Batch.OfBytes(8_000), partition));
        }

        var (write, fetch) = (
            SoakClient.Produce(topic, Batch.OfBytes(20_000), Partitions),
            SoakClient.Fetch(topic, Partitions)
        );
        List<SoakClient> clients = [];

        // The first half also fills the pools and the young generation.
        var before = await ConnectMore();
        var bytesEach = (await ConnectMore() - before) / Connections;
        clients.ForEach(client => client.Dispose());

        output.WriteLine($"TLS: {usesTls}. A connection takes {bytesEach / 1024.0:0.0} KiB.");
        Assert.InRange(bytesEach, 1, countedBytes);

        async Task<long> ConnectMore()
        {
            for (var i = 0; i < Connections; i++)
            {
                clients.Add(await cluster.Connect(usesTls));
                await clients[^1].Write(write);
                await clients[^1].Call(fetch);
            }

            return cluster.PrivateBytes(node: 1);
        }
    }

    private static async Task WaitForCopies(Task running, Loads loads, LimitedCluster cluster)
    {
        await running;
        foreach (var topic in loads.Replicated)
            await TestWait.Until(() => cluster.LogBytes(1, topic) == cluster.LogBytes(2, topic));
    }

    private static async Task<long> WatchPeakBytes(LimitedCluster cluster, Task round)
    {
        long peak = 0;
        for (; !round.IsCompleted; await Task.Delay(20))
            peak = Math.Max(peak, Math.Max(cluster.PrivateBytes(node: 1), cluster.PrivateBytes(node: 2)));
        return peak;
    }

    private async Task RunMixes(int containerMiB, int seed)
    {
        var random = new Random(seed + containerMiB);
        output.WriteLine($"Seed {seed}");
        await using var cluster = await LimitedCluster.Start(containerMiB);
        var loads = new Loads(cluster, containerMiB);
        await loads.Prepare();
        var probe = await cluster.CreateTopic("probe", 1, [1]);
        using var smallClient = await cluster.Connect(usesTls: true);
        var write = SoakClient.Produce(probe, Batch.Of("small"));

        // Each load leads one round, beside two others.
        foreach (var first in Enum.GetValues<Load>())
        {
            var others = Enum.GetValues<Load>().Where(load => load != first).OrderBy(_ => random.Next()).Take(2);
            var mix = others.Prepend(first).Select(load => (Load: load, UsesTls: random.Next(2) == 0)).ToList();
            var running = Task.WhenAll(
                mix.Select(part => loads.Run(part.Load, part.UsesTls, new Random(random.Next()))).ToList()
            );
            var round = WaitForCopies(running.WaitAsync(RoundLimit), loads, cluster);
            var peak = WatchPeakBytes(cluster, round);
            while (!round.IsCompleted && !peak.IsCompleted)
            {
                await smallClient.Write(write).WaitAsync(TestWait.Timeout);
                await Task.Delay(100);
            }

            var peakMiB = await peak >> 20;
            output.WriteLine($"{string.Join(", ", mix)}: at most {peakMiB} MiB");
            await round;
            Assert.InRange(peakMiB, 1, containerMiB - 1);
            loads.Disconnect();
        }

        var refusals = cluster.Output.Split('\n').Where(line => line.Contains("heap has no room")).ToList();
        Assert.True(refusals.Count == 0, string.Join('\n', refusals));
        Assert.False(cluster.Output.Contains("Internal error", StringComparison.Ordinal), cluster.Output);
    }
}
