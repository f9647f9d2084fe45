using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using static Ottla.Tiering.Tests.TieredTopic;

namespace Ottla.Tiering.Tests;

public sealed class DeletionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Enabling_tiering_again_while_its_deletion_waits_loses_no_local_record(bool resetsSwitchFirst)
    {
        await using var cluster = await TieredCluster.Start(1, ("remote.log.manager.expiration.thread.pool.size", "1"));
        var topic = cluster.Topic;
        var (blocked, released) = (
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            new TaskCompletionSource()
        );
        cluster.Kafka.Brokers[0].Node.BeforeFileCall = call =>
        {
            if (IsRemoteDeletion(cluster, call) && blocked.TrySetResult())
                released.Task.Wait(TestWait.Timeout);
        };

        // The segment of an earlier topic of this name holds the only slot for deletions.
        await topic.Create([1]);
        await topic.Write(8);
        await TestWait.Until(() => topic.OffsetAt(LatestTiered), last => last == 6);
        await topic.Admin.DeleteTopics([Name]);
        await blocked.Task.WaitAsync(TestWait.Timeout, TestContext.Current.CancellationToken);
        topic.Committed.Clear();
        await topic.Create([1], ("local.retention.bytes", "-1"));
        await topic.Write(22);
        await TestWait.Until(() => topic.OffsetAt(LatestTiered), last => last == 20);

        // The leader allocates producer IDs to confirm its decision with the controller.
        var before = NextProducerId();
        (
            await topic.Alter(("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"))
        ).ThrowIfFailed();
        if (resetsSwitchFirst)
            (await topic.Alter(("remote.log.delete.on.disable", "false"))).ThrowIfFailed();
        await TestWait.Until(() => NextProducerId() > before);
        (await topic.Alter(("remote.storage.enable", "true"), ("local.retention.bytes", "1"))).ThrowIfFailed();
        await TestWait.Until(() => topic.OffsetAt(EarliestLocal), start => start == 21);
        released.SetResult();

        // A partition's deletions run in order, so the waiting one has ended when this one has.
        await topic.Admin.DeleteRecords(new Dictionary<TopicPartition, Offset> { [Partition] = new(7) });
        await TestWait.UntilEqual(0, () => cluster.Objects($"{0:D20}-*").Length);
        await topic.AssertReadable(from: 7);
        Assert.Equal((7, 2), (await topic.OffsetAt(Earliest), cluster.Objects("*.log").Length));

        long NextProducerId() => cluster.Kafka.Brokers[0].Node.Server!.Image.ProducerIds.NextProducerId;
    }

    [Fact]
    public async Task A_backlog_is_deleted_despite_locked_objects_and_a_small_message_limit()
    {
        await using var cluster = await TieredCluster.Start(1, ("message.max.bytes", "1200"));
        var topic = cluster.Topic;
        await topic.Create([1], ("internal.segment.bytes", "1200"));
        await topic.Write(26);
        await TestWait.Until(() => topic.OffsetAt(LatestTiered), last => last == 24);
        var locked = cluster.Objects()[..12];
        cluster.Kafka.Brokers[0].Node.BeforeFileCall = call =>
        {
            if (IsRemoteDeletion(cluster, call) && locked.Contains(call.Path))
                throw new IOException("The object is locked.");
        };
        await topic.Admin.DeleteTopics([Name]);
        await TestWait.Until(() => cluster.Objects().SequenceEqual(locked));
    }

    [Fact]
    public async Task Turning_tiering_off_deletes_the_segments_although_the_switch_is_then_reset()
    {
        await using var cluster = await TieredCluster.Start();
        await TurnOffAndResetWhileDeletionsFail(cluster);

        cluster.Kafka.Brokers[0].Node.BeforeFileCall = null;

        await TestWait.UntilEqual(0, () => cluster.Objects().Length);
    }

    [Fact]
    public async Task Doctor_names_the_segments_whose_deletion_a_restart_has_lost_and_its_remedy_works()
    {
        const string leftover = $"topic {Name} is not tiered, but still has 3 remote segment(s)";
        await using var cluster = await TieredCluster.Start();
        await TurnOffAndResetWhileDeletionsFail(cluster);
        Assert.DoesNotContain(leftover, await RunDoctor());
        await cluster.Kafka.Brokers[0].RestartAsync(TestContext.Current.CancellationToken);
        cluster.Kafka.Brokers[0].Node.BeforeFileCall = null;

        var report = await TestWait.Until(RunDoctor, output => output.Contains(leftover));

        Assert.Contains("--add-config remote.log.delete.on.disable=true", report);
        Assert.Equal(3, cluster.Objects("*.log").Length);
        (await cluster.Topic.Alter(("remote.log.delete.on.disable", "true"))).ThrowIfFailed();
        await TestWait.UntilEqual(0, () => cluster.Objects().Length);
        Assert.DoesNotContain(leftover, await RunDoctor());

        Task<string> RunDoctor() => cluster.RunTool("doctor", status: null, "--topic", Name);
    }

    private static async Task TurnOffAndResetWhileDeletionsFail(TieredCluster cluster)
    {
        var topic = cluster.Topic;
        await topic.Create([1]);
        await topic.Write(22);
        await TestWait.Until(() => topic.OffsetAt(LatestTiered), last => last == 20);
        cluster.Kafka.Brokers[0].Node.BeforeFileCall = call =>
        {
            if (IsRemoteDeletion(cluster, call))
                throw new IOException("The object is locked.");
        };
        (
            await topic.Alter(("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"))
        ).ThrowIfFailed();
        (await topic.Alter(("remote.log.delete.on.disable", "false"))).ThrowIfFailed();
        var log = await cluster.LogOf(broker: 1, Partition);
        await TestWait.Until(() => log.Settings is { IsTiered: false, DeletesRemoteOnDisable: false });
    }

    private static bool IsRemoteDeletion(TieredCluster cluster, FileCall call) =>
        call.Operation == FileOperation.DeleteFile && call.Path.StartsWith(cluster.Root, StringComparison.Ordinal);
}
