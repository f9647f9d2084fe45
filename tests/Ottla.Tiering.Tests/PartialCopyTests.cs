using Ottla.Protocol.Primitives;
using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests;

/// <summary>
/// A batch is corrupt on all replicas. An earlier leader with smaller segments has uploaded it, but not the rest of
/// its present segment.
/// </summary>
public sealed class PartialCopyTests
{
    private const int UploadedRecords = 21;
    private const int Records = 25;

    [Fact]
    public async Task The_only_replica_copies_the_batch_from_the_store()
    {
        await using var cluster = await TieredCluster.Start(brokers: 2);
        await UploadAndMoveTo(cluster, [2]);
        await Corrupt(cluster, [2], offset: 3);

        var report = await cluster.RunTool("scrub", status: 0, "--topics", Name);

        Assert.Contains("offsets 3 to 3 were copied from remote storage", report);
        await cluster.Topic.AssertReadable();
    }

    [Theory, Long]
    [InlineData(0)]
    [InlineData(UploadedRecords - 1)]
    public async Task Replicas_do_not_give_up_a_batch_that_the_store_has(int offset)
    {
        await using var cluster = await TieredCluster.Start(brokers: 3);
        await UploadAndMoveTo(cluster, [2, 3]);
        await Corrupt(cluster, [2, 3], offset);

        var report = await cluster.RunTool("scrub", status: null, "--topics", Name);

        Assert.DoesNotContain("has lost records", report);
        Assert.Contains("No damage remains", report);
        await cluster.Topic.AssertReadable();
    }

    [Fact, Long]
    public async Task Replicas_give_up_a_batch_that_the_store_lacks_too()
    {
        await using var cluster = await TieredCluster.Start(brokers: 3);
        await UploadAndMoveTo(cluster, [2, 3]);
        await Corrupt(cluster, [2, 3], offset: UploadedRecords);

        await cluster.RunTool("scrub", status: null, "--topics", Name);

        await TestWait.Until(() => cluster.Log.Contains($"no replica has offsets {UploadedRecords} to"));
        cluster.Topic.Committed.RemoveAt(UploadedRecords);
        await cluster.Topic.AssertReadable();
    }

    [Fact, Long]
    public async Task A_store_that_does_not_return_the_batch_is_waited_for_until_the_loss_is_accepted()
    {
        await using var cluster = await TieredCluster.Start(brokers: 3);
        await UploadAndMoveTo(cluster, [2, 3]);
        foreach (var path in cluster.Objects("*.log"))
            File.WriteAllBytes(path, new byte[new FileInfo(path).Length]);
        await Corrupt(cluster, [2, 3], offset: 3);

        var report = await cluster.RunTool("scrub", status: 1, "--topics", Name);
        Assert.Contains("remote storage has offset 3, but does not return it", report);

        await cluster.RunTool("scrub", status: null, "--topics", Name, "--accept-loss");
        await TestWait.Until(() => cluster.Log.Contains("no replica has offsets 3 to 3"));
    }

    private static async Task UploadAndMoveTo(TieredCluster cluster, int[] brokers)
    {
        var topic = cluster.Topic;
        await topic.Create([1], ("local.retention.bytes", "-2"), ("local.retention.ms", "-2"));
        await topic.Write(Records);
        await TestWait.Until(() => topic.OffsetAt(LatestTiered), last => last == UploadedRecords - 1);
        (await topic.Alter(("internal.segment.bytes", "100000"))).ThrowIfFailed();

        var targets = new Dictionary<TopicPartition, IReadOnlyList<int>?> { [Partition] = brokers };
        (await topic.Admin.Replicas.Reassign(targets, mayChangeFactor: true))[Partition].ThrowIfFailed();
        await TestWait.Until(
            async () => (await topic.Admin.DescribeTopics([Name]))[0].Partitions[0],
            found => found.Leader == brokers[0] && found.Replicas.Count == brokers.Length
        );
        foreach (var broker in brokers)
        {
            var log = await cluster.LogOf(broker, Partition);
            await TestWait.Until(() => log.State.RemoteCopies?.AreKnown(log) == true);
        }
    }

    private static async Task Corrupt(TieredCluster cluster, int[] brokers, int offset)
    {
        foreach (var broker in brokers)
        {
            var log = await cluster.LogOf(broker, Partition);
            log.Flush();
            var segment = Assert.Single(log.State.Segments);
            using var file = File.OpenHandle(segment.Path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            var batchEnd = segment.Bytes / Records * (offset + 1);
            RandomAccess.Write(file, "?"u8, batchEnd - 2);
        }
    }
}
