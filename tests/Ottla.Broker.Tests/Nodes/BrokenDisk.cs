using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

internal static class BrokenDisk
{
    /// <summary>Sends the write with which the broker notices that the partition's disk is broken.</summary>
    public static async Task FailFirstWrite(WireClient client, Topic topic, int partition)
    {
        // The controller can end the leadership before the failed write returns.
        ErrorCode[] refusals = [ErrorCode.KafkaStorageError, ErrorCode.NotLeaderOrFollower];
        var response = await client.Produce(topic, Batch.Of("lost"), partition: partition);
        Assert.Contains(response.ErrorCode, refusals);
    }
}
