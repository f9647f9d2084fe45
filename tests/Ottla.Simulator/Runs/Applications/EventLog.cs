using Ottla.Client;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// Writes a skewed load to partitions of one broker, and knows when each record was acknowledged and how far the group
/// has processed each partition.
/// </summary>
/// <remarks>
/// Partition 0 gets bursts, 1 a few small records, 2 a few records above the fetch size, and 3 nothing.
/// </remarks>
internal sealed class EventLog(Simulation simulation)
{
    public const string Topic = "events";
    public const int Partitions = 4;
    public const int FetchBytes = 4_000;

    private readonly List<long>[] _acknowledgedAt = [.. Enumerable.Range(0, Partitions).Select(_ => new List<long>())];

    /// <summary>For each partition, the offset below which every record has been processed.</summary>
    public long[] ProcessedEnds { get; } = new long[Partitions];

    public IEnumerable<long> Ends => _acknowledgedAt.Select(times => (long)times.Count);

    /// <summary>A consumer can be faster than the acknowledgement, which then counts as arriving now.</summary>
    public long AcknowledgedAt(int partition, long offset) =>
        offset < _acknowledgedAt[partition].Count ? _acknowledgedAt[partition][(int)offset] : simulation.Now;

    public async Task Write(ClientMachine machine, Task end)
    {
        await using var client = machine.NewClient();
        var producer = client.CreateProducer<string, string>(options => options.BatchSize = FetchBytes / 4);
        await Task.WhenAll(
            WriteBursts(partition: 0, countMax: 900, bytes: 100),
            WriteBursts(partition: 1, countMax: 2, bytes: 10),
            WriteBursts(partition: 2, countMax: 1, bytes: 2 * FetchBytes)
        );

        async Task WriteBursts(int partition, int countMax, int bytes)
        {
            // One key keeps the records in order for parallel handlers too.
            var message = new KafkaMessage<string, string>(Topic, "key", new string('x', bytes))
            {
                Partition = partition,
            };
            while (!end.IsCompleted)
            {
                await Task.WhenAll(
                    Enumerable.Range(0, 1 + simulation.Random.Next(countMax)).Select(_ => Send(message))
                );
                await simulation.Delay(simulation.Random.Next(8_000));
            }
        }

        async Task Send(KafkaMessage<string, string> message)
        {
            var delivery = await producer.SendAsync(message);
            _acknowledgedAt[delivery.Partition].Add(simulation.Now);
        }
    }
}
