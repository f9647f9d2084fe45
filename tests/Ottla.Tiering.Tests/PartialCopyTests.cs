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

    private static readonly (string Name, string Value)[] _keepsLocalSegments =
    [
        ("local.retention.bytes", "-2"),
        ("local.retention.ms", "-2"),
    ];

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

    [Fact, Long]
    public async Task A_batch_is_found_behind_a_remote_segment_that_ends_with_a_gap()
    {
        await using var cluster = await TieredCluster.Start(brokers: 2, ("log.cleaner.backoff.ms", "100"));
        var topic = cluster.Topic;
        await topic.Create([1], [.. _keepsLocalSegments, ("remote.storage.enable", "false")]);

        // The first record of the second segment replaces the last one of the first segment.
        const int SecondSegment = 7;
        topic.KeyOf = number => [(byte)(number == SecondSegment ? number - 1 : number)];
        await topic.Write(Records);
        var log = await cluster.LogOf(1, Partition);
        var uncompactedBytes = log.SizeInBytes;
        (await topic.Alter(("cleanup.policy", "compact"))).ThrowIfFailed();
        await TestWait.Until(() => log.SizeInBytes < uncompactedBytes);
        topic.Committed.RemoveAt(SecondSegment - 1);
        (await topic.Alter(("cleanup.policy", "delete"), ("remote.storage.enable", "true"))).ThrowIfFailed();
        await MoveOnceUploaded(cluster, [2]);
        await Corrupt(cluster, [2], offset: SecondSegment);

        var report = await cluster.RunTool("scrub", status: 0, "--topics", Name);

        Assert.Contains("were copied from remote storage", report);
        await topic.AssertReadable();
    }

    private static async Task UploadAndMoveTo(TieredCluster cluster, int[] brokers)
    {
        await cluster.Topic.Create([1], _keepsLocalSegments);
        await cluster.Topic.Write(Records);
        await MoveOnceUploaded(cluster, brokers);
    }

    private static async Task MoveOnceUploaded(TieredCluster cluster, int[] brokers)
    {
        var topic = cluster.Topic;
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
            var records = cluster.Topic.Committed;
            var batchEnd = segment.Bytes / records.Count * records.Count(record => record.Offset <= offset);
            RandomAccess.Write(file, "?"u8, batchEnd - 2);
        }
    }
}
