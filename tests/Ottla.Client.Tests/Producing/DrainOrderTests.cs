using Ottla.Client.Clusters;
using Ottla.Client.Producing;
using Ottla.Client.Tests.Clusters;
using Ottla.Network;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Producing;

public sealed class DrainOrderTests
{
    /// <summary>Each request has space for one batch, and every partition always has another one.</summary>
    [Fact]
    public void Partitions_take_turns_when_the_requests_are_full()
    {
        const int Partitions = 3;
        var platform = new NetworkPlatform(
            new ScriptedCluster((_, _) => new ProduceResponse()),
            new ManualTime(),
            new Random(1)
        );
        var accumulator = new RecordAccumulator(new ProducerOptions { BatchSizeBytes = 1 }, platform, _ => null);
        var topic = new TopicMetadata("t", Uuid.Zero, ErrorCode.None, false, []);
        for (var i = 0; i < 10 * Partitions; i++)
            Assert.True(
                accumulator.TryAdd(
                    new ProducerRecord("t") { Partition = i % Partitions },
                    new DeliveryTask(),
                    topic,
                    size: 1
                )
            );

        var served = new List<int>();
        for (var request = 0; request < 3 * Partitions; request++)
        {
            var offered = 0;
            var batch = Assert.Single(
                accumulator.Drain(() => ProducerIdAndEpoch.None, (_, _) => offered++ == 0, [], out _)
            );
            accumulator.CompleteBatch(batch, isWritten: true);
            served.Add(batch.Partition.Partition);
        }

        Assert.All(served.Chunk(Partitions), round => Assert.Equal([0, 1, 2], round.Order()));
    }
}
