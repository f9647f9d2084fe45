using System.Text;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.Tests.EndToEnd;

/// <summary>
/// Runs the low-level examples of `docs/client.md`. SampleTests in Ottla.Docs checks that the page shows this code.
/// </summary>
public sealed class ClientPageTests(SharedNode node) : IClassFixture<SharedNode>
{
    [Fact]
    public async Task The_page_s_producer_writes_what_its_consumer_reads()
    {
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await Write(node.Options(), node.Platform, stop.Token);
        var booked = new List<string>();
        await Read(node.Address, Book, stop.Token);
        Assert.Equal(["milk", "tea"], booked.Order(StringComparer.Ordinal));

        Task Book(string order)
        {
            booked.Add(order);
            return booked.Count == 2 ? stop.CancelAsync() : Task.CompletedTask;
        }
    }

    private static async Task Read(string server, Func<string, Task> book, CancellationToken stop)
    {
        using var transport = new OsTransport();
        var network = new NetworkPlatform(transport, TimeProvider.System, new Random());
        var cluster = new ClientOptions { BootstrapServers = BootstrapServers.Parse(server) };
        await using var consumer = new Consumer(
            cluster,
            new ConsumerOptions { GroupId = "billing", AutoOffsetReset = AutoOffsetReset.Earliest },
            network
        );
        consumer.Subscribe(["orders"]);
        while (!stop.IsCancellationRequested)
        {
            foreach (var record in await consumer.Poll(1_000, stop))
                await book(Encoding.UTF8.GetString(record.Value!.Value.Span));
        }
    }

    private static async Task Write(ClientOptions cluster, NetworkPlatform network, CancellationToken stop)
    {
        await using var producer = new Producer(cluster, new ProducerOptions { TransactionalId = "till-1" }, network);
        await producer.InitTransactions(stop);
        producer.BeginTransaction();
        foreach (var order in (string[])["tea", "milk"])
            await producer.Send(new ProducerRecord("orders") { Value = Encoding.UTF8.GetBytes(order) }, stop);
        await producer.CommitTransaction(stop);
    }
}
