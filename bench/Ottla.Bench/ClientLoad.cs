using System.Globalization;
using Confluent.Kafka;
using Ottla.Client;

namespace Ottla.Bench;

/// <summary>
/// Writes records of 1 KiB and reads them back with Ottla's typed client and with Confluent.Kafka, and compares the CPU
/// time per record.
/// </summary>
/// <remarks>
/// `dotnet run -c Release --project bench/Ottla.Bench -- client HOST:PORT RECORDS`. The clients take turns, and each
/// tries several batch settings. The result compares the medians of each client's best setting. Both are idempotent
/// with acks=all, send byte arrays, and verify checksums and values.
/// </remarks>
internal static class ClientLoad
{
    private const int Partitions = 3;
    private const int RecordBytes = 1024;
    private const int Rounds = 3;

    private static readonly Setting[] _settings =
    [
        new(256 << 10, 5, 4 << 20),
        new(256 << 10, 5, 32 << 20),
        new(1_000_000, 20, 32 << 20),
    ];
    private static readonly byte[] _payload = Payload();

    public static async Task Run(string server, int records)
    {
        await using var kafka = new KafkaClient(server);
        var results = new List<(string Work, bool IsOttla, Setting Setting, double Microseconds)>();
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (
                var (setting, isOttla) in _settings.SelectMany(
                    _ => (bool[])[true, false],
                    (setting, isOttla) => (setting, isOttla)
                )
            )
            {
                var topic = $"client-{Guid.NewGuid():N}";
                await kafka.Admin.CreateTopicAsync(topic, Partitions);
                // the first round only warms up
                var produce = await Measure(records, () =>
                    isOttla
                        ? Produce(kafka, topic, records, setting)
                        : ProduceByConfluent(server, topic, records, setting)
                );
                var consume = await Measure(records, () =>
                    isOttla ? Consume(kafka, topic, records) : ConsumeByConfluent(server, topic, records)
                );
                await kafka.Admin.DeleteTopicAsync(topic);
                if (round > 0)
                    results.AddRange([("produce", isOttla, setting, produce), ("consume", isOttla, setting, consume)]);
            }
        }

        foreach (var work in results.GroupBy(result => result.Work))
        {
            var (ottla, confluent) = (Best(true), Best(false));
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{work.Key}: Ottla.Client {ottla.Median:F2} us with {ottla.Setting}, Confluent.Kafka {confluent.Median:F2} us with {confluent.Setting}, "
                        + $"ratio {ottla.Median / confluent.Median:F2}"
                )
            );

            (Setting Setting, double Median) Best(bool isOttla) =>
                work.Where(result => result.IsOttla == isOttla)
                    .GroupBy(
                        result => result.Setting,
                        (setting, runs) =>
                            (setting, median: runs.Select(run => run.Microseconds).Order().ElementAt(Rounds / 2))
                    )
                    .MinBy(candidate => candidate.median);
        }
    }

    /// <summary>Microseconds of this process's CPU time per record.</summary>
    private static async Task<double> Measure(int records, Func<Task> work)
    {
        GC.Collect();
        var cpu = Environment.CpuUsage.TotalTime;
        await work();
        return (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / records;
    }

    private static byte[] Payload()
    {
        var bytes = new byte[RecordBytes];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    private static void Check(ReadOnlySpan<byte> value)
    {
        if (!value.SequenceEqual(_payload))
            throw new InvalidDataException("a record came back that was not sent");
    }

    private static async Task Produce(KafkaClient kafka, string topic, int records, Setting setting)
    {
        await using var producer = kafka.CreateProducer<string, byte[]>(options =>
            (options.BatchSize, options.Linger, options.BufferSize) = (
                setting.BatchBytes,
                TimeSpan.FromMilliseconds(setting.LingerMs),
                setting.BufferBytes
            )
        );
        for (var i = 0; i < records; i++)
            await producer.EnqueueAsync(new(topic, null, _payload) { Partition = i % Partitions });
        await producer.FlushAsync();
    }

    private static async Task Consume(KafkaClient kafka, string topic, int records)
    {
        await using var consumer = kafka.CreateConsumer<string, byte[]>(topic);
        consumer.Assign(Enumerable.Range(0, Partitions).Select(partition => new KafkaPartition(topic, partition)));
        var read = 0;
        await foreach (var record in consumer.ConsumeAsync())
        {
            Check(record.Value);
            if (++read == records)
                break;
        }
    }

    private static async Task ProduceByConfluent(string server, string topic, int records, Setting setting)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = server,
            Acks = Acks.All,
            EnableIdempotence = true,
            LingerMs = setting.LingerMs,
            BatchSize = setting.BatchBytes,
            QueueBufferingMaxKbytes = setting.BufferBytes >> 10,
            DeliveryReportFields = "none",
        };
        using var producer = new ProducerBuilder<Null, byte[]>(config).Build();
        var delivered = 0;
        // Disposing the producer waits for the callback thread, so the continuation must not run on that thread.
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var message = new Message<Null, byte[]> { Value = _payload };
        for (var i = 0; i < records; i++)
        {
            while (true)
            {
                try
                {
                    producer.Produce(new Confluent.Kafka.TopicPartition(topic, i % Partitions), message, Delivered);
                    break;
                }
                catch (ProduceException<Null, byte[]> full)
                    when (full.Error.Code == Confluent.Kafka.ErrorCode.Local_QueueFull)
                {
                    await Task.Delay(1);
                }
            }
        }

        await done.Task;

        void Delivered(DeliveryReport<Null, byte[]> report)
        {
            if (report.Error.IsError)
                done.TrySetException(new KafkaException(report.Error));
            if (Interlocked.Increment(ref delivered) == records)
                done.TrySetResult();
        }
    }

    private static Task ConsumeByConfluent(string server, string topic, int records)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = server,
            GroupId = topic,
            CheckCrcs = true,
            FetchQueueBackoffMs = 10,
        };
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).Build();
        consumer.Assign(
            Enumerable
                .Range(0, Partitions)
                .Select(p => new TopicPartitionOffset(topic, p, Confluent.Kafka.Offset.Beginning))
        );
        for (var read = 0; read < records; )
        {
            if (consumer.Consume(1_000) is not { } result)
                continue;
            Check(result.Message.Value);
            read++;
        }

        return Task.CompletedTask;
    }

    private sealed record Setting(int BatchBytes, int LingerMs, int BufferBytes);
}
