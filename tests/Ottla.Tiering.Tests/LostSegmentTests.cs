using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests;

/// <summary>A local segment is lost on every replica, and the store that has its copy is down.</summary>
public sealed class LostSegmentTests
{
    [Fact]
    public async Task The_records_are_read_from_the_store_once_it_is_back()
    {
        await using var cluster = await TieredCluster.Start();
        await LoseSegmentWhileStoreIsDown(cluster);

        cluster.Kafka.Brokers[0].Node.BeforeFileCall = null;

        await TestWait.Until(() => cluster.Log.Contains("are read from remote storage"));
        await cluster.Topic.AssertReadable();
    }

    [Fact]
    public async Task An_accepted_loss_ends_the_wait_and_keeps_the_later_records()
    {
        await using var cluster = await TieredCluster.Start();
        var lostEnd = await LoseSegmentWhileStoreIsDown(cluster);

        await cluster.RunTool("scrub", status: null, "--topics", Name, "--accept-loss");

        await TestWait.Until(() => cluster.Log.Contains("has lost records"));
        await cluster.Topic.AssertReadable(from: lostEnd);
    }

    /// <summary>Returns the lost segment's end offset, once its repair waits for the store.</summary>
    private static async Task<long> LoseSegmentWhileStoreIsDown(TieredCluster cluster)
    {
        var broker = cluster.Kafka.Brokers[0];
        await cluster.Topic.Create([1], ("local.retention.bytes", "-2"), ("local.retention.ms", "-2"));
        await cluster.Topic.Write(22);
        var second = (await cluster.LogOf(1, Partition)).State.Segments[1];
        var end = second.End.NextOffset;
        await TestWait.Until(() => cluster.Topic.OffsetAt(LatestTiered), last => last >= end - 1);

        await broker.StopAsync(TestContext.Current.CancellationToken);
        File.Delete(second.Path);
        broker.Node.BeforeFileCall = call =>
        {
            if (call.Path.StartsWith(cluster.Root, StringComparison.Ordinal))
                throw new IOException("The store is down.");
        };
        await broker.StartAsync(TestContext.Current.CancellationToken);
        await TestWait.Until(() => cluster.Log.Contains("all brokers use the same store"));
        await TestWait.Until(
            () => cluster.RunTool("scrub", status: 1, "--topics", Name),
            report => report.Contains("remote storage may have the records")
        );
        return end;
    }
}
