using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Replication;

public sealed class PartitionFollowerTests
{
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());

    [Theory]
    [InlineData(2, 0, false)]
    [InlineData(1, 0, false)]
    [InlineData(1, 1, true)]
    public void A_follower_that_has_caught_up_enters_the_isr_without_its_lost_end_unless_it_is_elected_uncleanly(
        int leader,
        sbyte recovery,
        bool keepsLostEnd
    )
    {
        _fixture.AssumeOtherReplicas();
        var partition = _fixture.Host("weather", [1, 2], isr: [2], leader: 2);
        partition.Hosted!.DetectLostEnd(highWatermark: new(5), flushedEnd: Offset.Zero);
        var records = Batch.Of(new BatchOptions { PartitionLeaderEpoch = new(0) }, "a").Memory;
        var append = new FollowerCommand(
            default,
            new(0),
            FollowerAction.Append,
            Records: records,
            HighWatermark: new(1)
        );
        Assert.Equal(ErrorCode.None, partition.Follower.Apply(append, new PendingBatch[1]).Error);
        Assert.NotNull(partition.Hosted.LostEnd);

        _fixture.Apply(
            partition,
            [1, 2],
            [.. new[] { 1, leader }.Distinct()],
            leader,
            epoch: 1,
            partitionEpoch: 2,
            recovery
        );
        Assert.Equal(keepsLostEnd, partition.Hosted.LostEnd is not null);
    }

    [Theory]
    [InlineData(0, ErrorCode.CorruptMessage)]
    [InlineData(1, ErrorCode.None)]
    public void A_partial_batch_is_ignored_after_a_whole_one_but_is_an_error_by_itself(
        int wholeBatches,
        ErrorCode error
    )
    {
        var partition = _fixture.Host("weather", [1, 2], leader: 2);
        var batch = Batch.Of(new BatchOptions { PartitionLeaderEpoch = new(0) }, "a").Memory.ToArray();
        byte[] records = [.. batch.Take(wholeBatches * batch.Length), .. batch[..^1]];
        var append = new FollowerCommand(default, new(0), FollowerAction.Append, Records: records);

        Assert.Equal(error, partition.Follower.Apply(append, new PendingBatch[2]).Error);
        Assert.Equal(wholeBatches, partition.Log!.LogEndOffset.Value);
    }

    [Fact]
    public void A_follower_applies_only_commands_of_its_current_epoch()
    {
        var partition = _fixture.Host("weather", [1, 2]);
        ReplicaFixture.Append(partition, "a", "b");
        _fixture.Apply(partition, [1, 2], [1, 2], leader: 2, epoch: 3, partitionEpoch: 1);
        var key = new FollowKey(ReplicaFixture.Id, 0);
        foreach (var epoch in (int[])[2, 4])
        {
            var command = new FollowerCommand(key, new LeaderEpoch(epoch), FollowerAction.TruncateTo, Offset.Zero);
            Assert.Equal(ErrorCode.NotLeaderOrFollower, partition.Follower.Apply(command, []).Error);
            Assert.Null(ReplicaFixture.PositionOf(partition, epoch));
        }

        Assert.Equal(2, partition.Log!.LogEndOffset.Value);
        var own = new FollowerCommand(key, new LeaderEpoch(3), FollowerAction.TruncateTo, Offset.Zero);
        Assert.Equal(ErrorCode.None, partition.Follower.Apply(own, []).Error);
        Assert.Equal(0, partition.Log!.LogEndOffset.Value);
    }

    [Fact]
    public void Committed_records_that_an_unclean_leader_lacks_are_not_awaited_after_the_truncation()
    {
        _fixture.AssumeOtherReplicas();
        var partition = _fixture.Host("weather", [1, 2], isr: [1]);
        ReplicaFixture.Append(partition, "a");
        ReplicaFixture.Append(partition, "b");
        Assert.Equal(2, partition.HighWatermark.Value.Value);
        _fixture.Apply(partition, [1, 2], [2], leader: 2, epoch: 1, partitionEpoch: 1);

        partition.Follower.Apply(new(default, new(1), FollowerAction.TruncateTo, new(1)), []);
        Assert.Equal(1, partition.HighWatermark.Value.Value);
        Assert.Null(partition.Hosted!.LostEnd);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(2, 2)]
    public async Task Only_a_leaders_deletions_count_as_published_also_after_a_restart(int leaderStart, int published)
    {
        var files = new MemoryFileSystem();
        var fixture = new ReplicaFixture(files);
        var partition = fixture.Host("weather", [1, 2], isr: [1]);
        ReplicaFixture.Append(partition, "a", "b", "c", "d");
        partition.Leader.DeleteRecords(1, out _, out _);
        fixture.Apply(partition, [1, 2], [1, 2], leader: 2, epoch: 1, partitionEpoch: 1);
        partition.Log!.DeleteRecords(new(3));
        partition.Follower.Apply(new(default, new(1), FollowerAction.Append, LogStart: new(leaderStart)), []);
        fixture.Close();

        fixture = new ReplicaFixture(files);
        partition = fixture.Host("weather", [1, 2], leader: 2, epoch: 1);
        var (_, summary) = await fixture.LogSummaries.Read(partition, needsCheck: _ => false);
        Assert.Equal((3, published), (summary!.ConfirmedStart.Value, summary.PublishedStart.Value));
    }

    [Fact]
    public void A_hand_over_continues_the_wait_of_its_election_and_a_new_election_does_not()
    {
        var partition = _fixture.Host("weather", [1, 2, 3], isr: [2], leader: 2);
        var first = partition.JoinHandoverChain(new(0));
        Assert.Same(first, ChainAfterElecting(3, epoch: 1));
        partition.Follower.Apply(new(default, new(1), FollowerAction.Append), []);
        var second = ChainAfterElecting(2, epoch: 2);
        Assert.NotSame(first, second);
        var withoutLeader = ChainAfterElecting(-1, epoch: 3);
        Assert.DoesNotContain(ChainAfterElecting(1, epoch: 4), new[] { second, withoutLeader });

        HandoverChain ChainAfterElecting(int leader, int epoch)
        {
            _fixture.Apply(partition, [1, 2, 3], [leader], leader, epoch, partitionEpoch: epoch);
            return partition.JoinHandoverChain(new(epoch));
        }
    }

    [Fact]
    public async Task The_summary_of_a_log_lists_the_epochs_that_have_records()
    {
        var partition = _fixture.Host("weather", [1, 2]);
        ReplicaFixture.Append(partition, "a", "b");
        _fixture.Apply(partition, [1, 2], [1, 2], leader: 1, epoch: 2, partitionEpoch: 1);
        ReplicaFixture.Append(partition, "c");
        _fixture.Apply(partition, [1, 2], [1, 2], leader: 1, epoch: 3, partitionEpoch: 2);
        _fixture.Apply(partition, [1, 2], [1, 2], leader: 2, epoch: 4, partitionEpoch: 3);

        var (_, summary) = await _fixture.LogSummaries.Read(partition, needsCheck: _ => false);
        Assert.Equal([(0, 0), (2, 2)], summary?.Epochs.Select(start => (start.Epoch.Value, start.StartOffset.Value)));
    }
}
