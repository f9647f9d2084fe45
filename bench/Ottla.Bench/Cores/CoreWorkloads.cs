using Ottla.Bench.Brokers;
using Ottla.Bench.Comparing;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Bench.Cores;

/// <summary>A load that can keep a large machine busy.</summary>
/// <param name="Connect">Prepares the client with the given number.</param>
internal sealed record CoreWorkload(int Clients, Func<LoadedTopic, int, Task<ClientStep>> Connect)
{
    public int Brokers { get; init; } = 1;

    public int Partitions { get; init; } = 96;

    public bool UsesTls { get; init; }
}

/// <summary>The workloads of the benchmarks `cores` and `pauses`.</summary>
internal static class CoreWorkloads
{
    private const int SmallRecordBytes = 100;

    /// <summary>With records of 1 KiB, a batch is just below a producer's default `batch.size`.</summary>
    private const int RecordsPerBatch = 15;

    private const int BatchesPerFetch = 4;
    private const int WaitingConsumers = 1_000;
    private const int FetchWaitMs = 60_000;

    public static readonly OrderedDictionary<string, CoreWorkload> All = new()
    {
        ["small"] = new(Clients: 256, Producers(SmallBatch())),
        ["16k"] = new(Clients: 128, Producers(FullBatch())),
        ["zstd"] = new(Clients: 128, Producers(FullBatch(CompressionType.Zstd))),
        ["replicated"] = new(Clients: 128, Producers(FullBatch())) { Brokers = 3 },
        ["tls"] = new(Clients: 128, Producers(FullBatch())) { UsesTls = true },
        ["one-partition"] = new(Clients: 256, Producers(SmallBatch())) { Partitions = 1 },
        ["consumers"] = new(Clients: 128, ConnectConsumer),
        ["commits"] = new(Clients: 256, ConnectCommitter),
        ["fan-out"] = new(Clients: 1, ConnectWaitingConsumers) { Partitions = 1 },
    };

    private static Func<LoadedTopic, int, Task<ClientStep>> Producers(byte[] batch) =>
        async (topic, client) =>
        {
            var partition = client % topic.Partitions;
            var connection = await topic.ConnectToLeader(partition);
            return async () =>
            {
                await connection.Write(LoadedTopic.Name, batch, partition: partition);
                return 1;
            };
        };

    /// <summary>The consumer reads the same batches again and again, so they are in the page cache.</summary>
    private static async Task<ClientStep> ConnectConsumer(LoadedTopic topic, int client)
    {
        var partition = client % topic.Partitions;
        var connection = await topic.ConnectToLeader(partition);
        var isFirstOfPartition = client < topic.Partitions;
        for (var count = 0; isFirstOfPartition && count < BatchesPerFetch; count++)
            await connection.Write(LoadedTopic.Name, FullBatch(), partition: partition);
        return () => Fetch(connection, partition, offset: 0);
    }

    private static async Task<ClientStep> ConnectCommitter(LoadedTopic topic, int client)
    {
        var connection = await topic.ConnectToLeader(partition: 0);
        var request = new OffsetCommitRequest
        {
            GroupId = $"group-{client}",
            Topics = [new() { Name = LoadedTopic.Name, Partitions = [new() { CommittedOffset = 1 }] }],
        };
        await connection.WaitForCoordinator(request.GroupId, keyType: 0);
        return async () =>
        {
            await Requests.Retry(
                () => connection.Call(Requests.OffsetCommit, request),
                response => response.Topics[0].Partitions[0].ErrorCode
            );
            return 1;
        };
    }

    /// <summary>Each step writes one record, and ends when all consumers have received it and are waiting again.</summary>
    private static async Task<ClientStep> ConnectWaitingConsumers(LoadedTopic topic, int client)
    {
        var producer = await topic.ConnectToLeader(partition: 0);
        var nextOffset = await producer.EndOffset(LoadedTopic.Name);
        List<Connection> consumers = [];
        while (consumers.Count < WaitingConsumers)
            consumers.Add(await topic.ConnectToLeader(partition: 0));

        var batch = SmallBatch();
        return async () =>
        {
            var fetches = consumers.ConvertAll(consumer => Fetch(consumer, partition: 0, nextOffset));
            nextOffset++;
            await producer.Write(LoadedTopic.Name, batch);
            return (await Task.WhenAll(fetches)).Sum();
        };
    }

    private static async Task<int> Fetch(Connection connection, int partition, long offset)
    {
        var request = Requests.FetchOf(LoadedTopic.Name, offset, readCommitted: false, FetchWaitMs);
        request.Topics[0].Partitions[0].Partition = partition;
        var fetched = (await connection.Call(Requests.Fetch, request)).Responses[0].Partitions[0];
        if (fetched.ErrorCode != ErrorCode.None || fetched.Records.Length == 0)
            throw new InvalidOperationException($"A fetch has returned no records: {fetched.ErrorCode}");
        return 1;
    }

    private static byte[] SmallBatch() => BatchOf([new byte[SmallRecordBytes]], CompressionType.None);

    private static byte[] FullBatch(CompressionType compression = CompressionType.None) =>
        BatchOf(Enumerable.Range(0, RecordsPerBatch).Select(number => LoadGenerator.Record(number).Value), compression);

    private static byte[] BatchOf(IEnumerable<byte[]> values, CompressionType compression)
    {
        using var builder = new BatchBuilder(new BatchOptions { Compression = compression });
        foreach (var value in values)
            builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), NullableBytes.Null, value);
        return builder.Build().ToArray();
    }
}
