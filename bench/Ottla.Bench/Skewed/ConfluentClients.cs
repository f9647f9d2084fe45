using Confluent.Kafka;

namespace Ottla.Bench.Skewed;

/// <summary>
/// Confluent.Kafka with the guarantees and the buffer of Ottla's defaults. Its fetch backoff is shortened, and Nagle's
/// algorithm is off, so that neither adds to its latency.
/// </summary>
internal sealed class ConfluentClients(string server) : ISkewedClients
{
    public async Task Produce(string topic, Func<Func<int, byte[], ValueTask>, Task> load)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = server,
            EnableIdempotence = true,
            QueueBufferingMaxKbytes = 32 << 10,
            EnableDeliveryReports = false,
            SocketNagleDisable = true,
        };
        using var producer = new ProducerBuilder<Null, byte[]>(config).Build();
        await load(Enqueue);
        await Task.Run(() => producer.Flush());

        async ValueTask Enqueue(int partition, byte[] value)
        {
            while (true)
            {
                try
                {
                    producer.Produce(new TopicPartition(topic, partition), new Message<Null, byte[]> { Value = value });
                    return;
                }
                catch (ProduceException<Null, byte[]> full) when (full.Error.Code == ErrorCode.Local_QueueFull)
                {
                    await Task.Delay(1);
                }
            }
        }
    }

    public Task Consume(string topic, Func<int, byte[], bool> handle) =>
        Task.Factory.StartNew(
            () => Read(topic, handle),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private void Read(string topic, Func<int, byte[], bool> handle)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = server,
            GroupId = topic,
            CheckCrcs = true,
            FetchQueueBackoffMs = 10,
            SocketNagleDisable = true,
        };
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).Build();
        consumer.Assign(
            Enumerable
                .Range(0, SkewedRun.Partitions)
                .Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning))
        );
        ConsumeResult<Ignore, byte[]> result;
        do result = consumer.Consume();
        while (handle(result.Partition, result.Message.Value));
    }
}
