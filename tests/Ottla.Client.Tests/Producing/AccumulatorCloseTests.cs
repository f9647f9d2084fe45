using Ottla.Client.Clusters;
using Ottla.Client.Producing;
using Ottla.Client.Tests.Clusters;
using Ottla.Network;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Producing;

public sealed class AccumulatorCloseTests
{
    /// <summary>The flush of the close may already have ended, so nothing would report the record's loss.</summary>
    [Fact]
    public void A_record_that_no_flush_knows_is_refused_once_a_close_has_begun()
    {
        var cluster = new ScriptedCluster((_, _) => new ProduceResponse());
        var platform = new NetworkPlatform(cluster, new ManualTime(), new Random(1));
        var accumulator = new RecordAccumulator(new ProducerOptions(), platform, _ => null);
        var topic = new TopicMetadata("t", Uuid.Zero, ErrorCode.None, false, []);

        accumulator.BeginClose();

        Assert.False(accumulator.TryAdd(new ProducerRecord("t") { Partition = 0 }, new DeliveryTask(), topic, size: 1));
        Assert.False(accumulator.HasIncompleteRecords);
    }
}
