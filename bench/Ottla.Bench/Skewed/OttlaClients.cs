using Ottla.Client;

namespace Ottla.Bench.Skewed;

/// <summary>The typed client with its default options.</summary>
internal sealed class OttlaClients(KafkaClient kafka) : ISkewedClients
{
    public async Task Produce(string topic, Func<Func<int, byte[], ValueTask>, Task> load)
    {
        await using var producer = kafka.CreateProducer<string, byte[]>();
        await load((partition, value) => producer.EnqueueAsync(new(topic, null, value) { Partition = partition }));
        await producer.FlushAsync();
    }

    public async Task Consume(string topic, Func<int, byte[], bool> handle)
    {
        await using var consumer = kafka.CreateConsumer<string, byte[]>(topic);
        consumer.Assign(
            Enumerable.Range(0, SkewedRun.Partitions).Select(partition => new KafkaPartition(topic, partition))
        );
        await foreach (var record in consumer.ConsumeAsync())
        {
            if (!handle(record.Partition, record.Value))
                break;
        }
    }
}
