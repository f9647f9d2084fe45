using System.Diagnostics;
using Ottla.Bench.Brokers;
using Ottla.Bench.Comparing;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.TestSupport.Processes;
using static Ottla.Bench.Brokers.BrokerUnderLoad;

namespace Ottla.Bench.Sizes;

/// <summary>Measures the write delays of a node that holds much state and is under a steady load.</summary>
/// <remarks>
/// Size 1 has 10,000 partitions with 30 producers each, 5,000 groups with 100 offsets each, and 5,000 connections. A
/// larger size adds no connections. Each producer writes and each group commits once a minute. Every second, 50
/// connections are replaced and one client requests the metadata of all topics.
/// </remarks>
internal sealed class LargeNode(BrokerUnderLoad broker, Connection client, double size) : IDisposable
{
    /// <summary>A group needs two topics.</summary>
    public const double SizeMin = 0.01;

    private const int PartitionsPerTopic = 50;
    private const int ProducersPerTopic = 30;
    private const int TopicsPerGroup = 2;
    private const int StepsPerSecond = 10;
    private const int StepsPerMinute = 60 * StepsPerSecond;
    private const int ConnectionsPerStep = 5;

    private readonly int _topics = (int)Math.Round(200 * size);
    private readonly int _groups = (int)Math.Round(5_000 * size);
    private readonly int _connectionCount = (int)Math.Round(5_000 * Math.Min(size, 1));
    private readonly Queue<Connection> _connections = [];
    private readonly List<Producer> _producers = [];

    /// <param name="ottla">Its executable; null for Apache Kafka.</param>
    public static async Task Run(string? ottla, double size, TimeSpan duration)
    {
        await using var cluster = new MeasuredCluster();
        await cluster.Start(ottla, 1);
        var broker = cluster.Processes.Single();
        using var client = await broker.Connect();
        using var node = new LargeNode(broker, client, size);
        await node.CreateState();
        await ChildProcess.Run("sync");
        await node.Measure(cluster, duration);
    }

    public void Dispose()
    {
        foreach (var connection in _connections)
            connection.Dispose();
    }

    private static string TopicName(int number) => $"topic-{number}";

    private async Task CreateState()
    {
        var clock = Stopwatch.StartNew();
        await client.CreateTopic(WriteProbe.Topic);
        await client.WaitForCoordinator("group", 0);
        for (var topic = 0; topic < _topics; topic++)
            await client.CreateTopic(TopicName(topic), PartitionsPerTopic);

        for (var number = 0; number < _topics * ProducersPerTopic; number++)
        {
            var request = new InitProducerIdRequest { TransactionalId = null };
            var id = await Requests.Retry(() => client.Call(Requests.InitProducerId, request), got => got.ErrorCode);
            _producers.Add(new(TopicName(number % _topics), id.ProducerId, id.ProducerEpoch));
            await Write(_producers[^1]);
        }

        for (var group = 0; group < _groups; group++)
            await Commit(group, offset: 0);
        while (_connections.Count < _connectionCount)
            _connections.Enqueue(await broker.Connect());

        var states = _producers.Count * PartitionsPerTopic;
        var offsets = _groups * TopicsPerGroup * PartitionsPerTopic;
        Print($"{_topics * PartitionsPerTopic:N0} partitions, {states:N0} producer states, {offsets:N0} offsets");
        Print($"{_connectionCount:N0} connections; set up in {clock.Elapsed.TotalSeconds:F0} s");
    }

    private async Task Measure(MeasuredCluster cluster, TimeSpan duration)
    {
        await using var probe = await WriteProbe.Start(cluster.Servers, duration);
        var cpuBefore = cluster.Used().BrokerCpu;
        var clock = Stopwatch.StartNew();
        var steps = 0;
        var peakRssMib = 0L;
        while (clock.Elapsed < duration)
        {
            await Step(steps++);
            peakRssMib = Math.Max(peakRssMib, broker.RssMib);
            var rest = TimeSpan.FromSeconds((double)steps / StepsPerSecond) - clock.Elapsed;
            if (rest > TimeSpan.Zero)
                await Task.Delay(rest);
        }

        var cpuMs = (cluster.Used().BrokerCpu - cpuBefore) * 1000;
        var seconds = clock.Elapsed.TotalSeconds;
        var delays = await WriteProbe.Delays(probe);
        var (p99, p999) = (LoadGenerator.Percentile(delays, 0.99), LoadGenerator.Percentile(delays, 0.999));
        Print($"delay of {delays.Count:N0} writes: p99 {p99:F1} ms, p99.9 {p999:F1} ms, longest {delays.Max():F1} ms");
        Print($"load: {steps / seconds:F1} of {StepsPerSecond} steps per second");
        Print($"CPU {cpuMs / seconds:F0} ms per second; RSS {broker.RssMib} MiB at the end, {peakRssMib} MiB at most");
    }

    private async Task Step(int step)
    {
        for (var producer = step % StepsPerMinute; producer < _producers.Count; producer += StepsPerMinute)
            await Write(_producers[producer]);
        for (var group = step % StepsPerMinute; group < _groups; group += StepsPerMinute)
            await Commit(group, offset: step);
        for (var i = 0; i < ConnectionsPerStep; i++)
        {
            _connections.Dequeue().Dispose();
            _connections.Enqueue(await broker.Connect());
        }

        if (step % StepsPerSecond == 0)
            await client.Call(Requests.Metadata, new MetadataRequest { Topics = null });
    }

    /// <summary>Writes one record to each partition of the producer's topic, in one request.</summary>
    private async Task Write(Producer producer)
    {
        var batch = producer.NextBatch();
        var topic = new ProduceRequest.TopicProduceData { Name = producer.Topic };
        for (var partition = 0; partition < PartitionsPerTopic; partition++)
            topic.PartitionData.Add(new() { Index = partition, Records = new Records(batch) });

        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 60_000,
            TopicData = [topic],
        };
        await Requests.Retry(
            () => client.Call(Requests.Produce, request),
            response => FirstError(response.Responses[0].PartitionResponses.Select(partition => partition.ErrorCode))
        );
    }

    private async Task Commit(int group, long offset)
    {
        var request = new OffsetCommitRequest { GroupId = $"group-{group}" };
        for (var i = 0; i < TopicsPerGroup; i++)
        {
            var topic = new OffsetCommitRequest.OffsetCommitRequestTopic { Name = TopicName((group + i) % _topics) };
            for (var partition = 0; partition < PartitionsPerTopic; partition++)
                topic.Partitions.Add(new() { PartitionIndex = partition, CommittedOffset = offset });
            request.Topics.Add(topic);
        }

        await Requests.Retry(
            () => client.Call(Requests.OffsetCommit, request),
            response => FirstError(response.Topics.SelectMany(topic => topic.Partitions).Select(one => one.ErrorCode))
        );
    }

    private static ErrorCode FirstError(IEnumerable<ErrorCode> codes) =>
        codes.FirstOrDefault(code => code != ErrorCode.None, ErrorCode.None);

    /// <summary>An idempotent producer.</summary>
    private sealed class Producer(string topic, long id, short epoch)
    {
        private int _sequence;

        public string Topic => topic;

        public byte[] NextBatch()
        {
            var options = new BatchOptions
            {
                ProducerId = new(id),
                ProducerEpoch = epoch,
                BaseSequence = _sequence++,
            };
            using var builder = new BatchBuilder(options);
            builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), NullableBytes.Null, new byte[20]);
            return builder.Build().ToArray();
        }
    }
}
