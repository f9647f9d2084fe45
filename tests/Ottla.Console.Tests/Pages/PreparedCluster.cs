using System.Text;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Client.Settings;
using Ottla.Protocol.Primitives;
using Ottla.Web;

namespace Ottla.Console.Tests.Pages;

/// <summary>Prepares and inspects a cluster behind the back of its console.</summary>
/// <param name="address">Null for the fixture's own node.</param>
internal sealed class PreparedCluster(ConsoleInBrowser console, string? address = null) : IDisposable
{
    private AdminClient? _admin;

    public ClientOptions Client => new() { BootstrapServers = BootstrapServers.Parse(address ?? console.Node.Address) };

    public AdminClient Admin => _admin ??= new AdminClient(Client, console.Node.Platform);

    public WebServer Serve() =>
        console.Serve(options => options with { BootstrapServers = () => Client.BootstrapServers });

    public async Task Create(NewTopic topic) => (await Admin.CreateTopics([topic]))[0].ThrowIfFailed();

    /// <summary>Creates a topic with one partition and some records.</summary>
    public async Task Create(string topic, int records)
    {
        await Create(new NewTopic(topic) { Partitions = 1 });
        await Fill(topic, records);
    }

    /// <summary>The records have the values `order 0`, `order 1` and so on.</summary>
    public Task Fill(string topic, int records, int partition = 0) =>
        Send([
            .. Enumerable
                .Range(0, records)
                .Select(index => new ProducerRecord(topic)
                {
                    Partition = partition,
                    Value = Encoding.UTF8.GetBytes($"order {index}"),
                }),
        ]);

    public async Task Send(params ProducerRecord[] records)
    {
        await using var producer = new Producer(Client, new ProducerOptions(), console.Node.Platform);
        await Task.WhenAll(records.Select(async record => await producer.Send(record)));
    }

    public async Task<ConsumedRecord> Read(string topic, int partition, long offset)
    {
        await using var consumer = new Consumer(
            Client,
            new ConsumerOptions { AutoCommit = false },
            console.Node.Platform
        );
        consumer.Assign(
            new Dictionary<TopicPartition, StartAt?> { [new(topic, partition)] = StartAt.At(new Offset(offset)) }
        );
        return (await TestWait.Until(async () => await consumer.Poll(100), records => records.Count > 0))[0];
    }

    public Task Commit(string group, string topic, long offset) =>
        Admin.Groups.AlterOffsets(group, new Dictionary<TopicPartition, Offset> { [new(topic, 0)] = new(offset) });

    public async Task<long> Committed(string group) => (await Admin.Groups.Offsets(group)).Values.Single().Offset.Value;

    public Task<long> Start(string topic, int partition = 0) => OffsetAt(new(topic, partition), -2);

    public Task<long> End(string topic, int partition = 0) => OffsetAt(new(topic, partition), -1);

    public void Dispose() => _admin?.Dispose();

    private async Task<long> OffsetAt(TopicPartition partition, long timestamp) =>
        (await Admin.ListOffsets(new Dictionary<TopicPartition, long> { [partition] = timestamp }))[partition]
            .Offset
            .Value;
}
