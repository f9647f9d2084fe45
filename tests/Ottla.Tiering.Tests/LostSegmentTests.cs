using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests;

/// <summary>A local segment is lost on every replica, but remote storage has its copy.</summary>
public sealed class LostSegmentTests
{
    [Fact]
    public async Task The_records_are_not_given_up_while_the_store_cannot_be_read()
    {
        await using var cluster = await TieredCluster.Start();
        var broker = cluster.Kafka.Brokers[0];
        await cluster.Topic.Create([1], ("local.retention.bytes", "-2"), ("local.retention.ms", "-2"));
        await cluster.Topic.Write(22);
        var second = (await cluster.LogOf(1, Partition)).State.Segments[1];
        await TestWait.Until(() => cluster.Topic.OffsetAt(LatestTiered), last => last >= second.End.NextOffset - 1);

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

        broker.Node.BeforeFileCall = null;
        await TestWait.Until(() => cluster.Log.Contains("are read from remote storage"));
        await cluster.Topic.AssertReadable();
    }
}
