using Ottla.Broker.Cluster.Health;
using Ottla.Broker.Tests.Nodes;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class DemotedReplicaTests
{
    [Theory]
    [InlineData(new[] { 1, 2, 3 }, 1, true)]
    [InlineData(new[] { 1, 2, 3 }, 3, false)]
    [InlineData(new[] { 1, 3 }, 1, false)]
    public void A_sick_follower_leaves_the_ISR_only_if_the_minimum_and_two_members_remain(
        int[] isr,
        int minIsr,
        bool leaves
    )
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem(), minIsr);
        var partition = fixture.Host("t", [1, 2, 3], isr);
        fixture.Demote(3, FollowerHealthState.Sick);
        partition.Leader.CheckIsr();
        Assert.Equal(
            leaves
                ?
                [
                    [1, 2],
                ]
                : [],
            fixture.Proposals.Select(proposal => proposal.Isr)
        );
    }

    [Fact]
    public void A_demoted_follower_is_neither_awaited_nor_admitted_until_the_ISR_needs_it()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem(), 2);
        var partition = fixture.Host("t", [1, 2, 3], [1, 2]);
        fixture.Demote(3, FollowerHealthState.InHoldDown);
        ReplicaFixture.Fetch(partition, 3, 0);
        var append = ReplicaFixture.Append(partition, "a");
        ReplicaFixture.Fetch(partition, 2, 1);
        Assert.True(append.Committed.IsCompleted);
        Assert.Empty(fixture.Proposals);

        fixture.Apply(partition, [1, 2, 3], [1], leader: 1, epoch: 0, partitionEpoch: 1);
        ReplicaFixture.Fetch(partition, 3, 1);
        Assert.Equal([1, 3], Assert.Single(fixture.Proposals).Isr);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_hung_write_that_returns_after_the_resignation_is_not_acknowledged(bool hasMetadata)
    {
        using var disk = new BlockingDisk();
        var fixture = new ReplicaFixture(disk.Files, 2);
        var partition = fixture.Host("t", [1, 2, 3]);
        var earlier = ReplicaFixture.Append(partition, "earlier");
        disk.Block(FileOperation.Write, "/t-0/", ".log");
        var hung = Task.Run(() => ReplicaFixture.Append(partition, "hung"));
        await disk.WhenBlocked(1);

        await Task.Run(() =>
            {
                if (hasMetadata)
                    fixture.Apply(partition, [1, 2, 3], [2, 3], leader: 2, epoch: 1, partitionEpoch: 1);
                else
                    partition.EndLeadershipBefore(new LeaderEpoch(1));
                Assert.Equal(ErrorCode.NotLeaderOrFollower, ReplicaFixture.Append(partition, "later").Error);
            })
            .WaitAsync(TestWait.Timeout);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await earlier.Committed);

        disk.Release();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await hung).Error);
        Assert.Equal(new LeaderEpoch(0), partition.Log!.LatestEpoch);

        // A writer that has passed its last check of the leadership makes these two calls.
        Assert.False(partition.Leader.AdvanceHighWatermarkUnderWriterLock(partition.Hosted!, partition.Log));
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            await partition.Leader.AddCommitWait(new Offset(2)).WaitAsync(TestWait.Timeout)
        );
        Assert.Equal(Offset.Zero, partition.HighWatermark.Value);
    }

    [Fact]
    public void A_stale_leader_update_does_not_end_a_later_leadership()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem());
        var partition = fixture.Host("t", [1, 2, 3], epoch: 2);
        partition.EndLeadershipBefore(new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, ReplicaFixture.Append(partition, "a").Error);
    }

    [Fact]
    public void A_follower_with_a_full_disk_leaves_an_ISR_of_two_and_is_not_readmitted()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem());
        var partition = fixture.Host("t", [1, 3]);
        fixture.Demote(3, FollowerHealthState.Full);
        partition.Leader.CheckIsr();
        fixture.Apply(partition, [1, 3], [1], leader: 1, epoch: 0, partitionEpoch: 1);
        ReplicaFixture.Fetch(partition, 3, 0);
        Assert.Equal([1], Assert.Single(fixture.Proposals).Isr);
    }

    [Fact]
    public void A_disclaimed_partition_refuses_clients_until_it_is_claimed_again()
    {
        var partition = new ReplicaFixture(new MemoryFileSystem()).Host("t", [1, 2, 3]);
        partition.SetLeadershipSuspended(true);
        Assert.True(partition.IsCutOffFromNewRecords);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ReplicaFixture.Append(partition, "a").Error);
        partition.SetLeadershipSuspended(false);
        Assert.Equal(ErrorCode.None, ReplicaFixture.Append(partition, "a").Error);
    }

    [Fact]
    public async Task A_new_leader_epoch_waits_for_a_hung_write_without_blocking_the_caller()
    {
        using var disk = new BlockingDisk();
        var fixture = new ReplicaFixture(disk.Files);
        var partition = fixture.Host("t", [1]);
        disk.Block(FileOperation.Write, "/t-0/", ".log");
        var hung = Task.Run(() => ReplicaFixture.Append(partition, "hung"));
        await disk.WhenBlocked(1);
        fixture.Time.Advance(DiskActivity.Hang);
        await Task.Run(() => fixture.Apply(partition, [1], [1], leader: 1, epoch: 2, partitionEpoch: 2))
            .WaitAsync(TestWait.Timeout);
        Assert.False(partition.IsLeader);

        disk.Release();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await hung).Error);
        Assert.True(partition.ApplyDeferred());
        Assert.Equal(ErrorCode.None, ReplicaFixture.Append(partition, "a").Error);
        Assert.Equal(new LeaderEpoch(2), partition.Log!.LatestEpoch);
    }

    [Fact]
    public void A_follower_is_excused_only_while_its_leader_keeps_it_waiting()
    {
        var time = new ManualTime();
        var delays = new Broker.Replication.LeaderDelays(time);
        using (delays.Begin(2))
            time.Advance(TimeSpan.FromMilliseconds(500));
        delays.Sample(readMs: 0);
        Assert.Equal((true, false), (delays.MayHaveDelayed(2), delays.MayHaveDelayed(3)));
        delays.Sample(readMs: 0);
        delays.Sample(readMs: 0);
        Assert.False(delays.MayHaveDelayed(2));
        delays.Sample(readMs: 500);
        Assert.True(delays.MayHaveDelayed(3));
    }

    [Fact]
    public async Task A_hung_write_delays_a_new_leader_epoch_but_not_an_ISR_change()
    {
        using var disk = new BlockingDisk();
        var fixture = new ReplicaFixture(disk.Files);
        var partition = fixture.Host("t", [1, 2, 3]);
        disk.Block(FileOperation.Write, "/t-0/", ".log");
        var hung = Task.Run(() => ReplicaFixture.Append(partition, "hung"));
        await disk.WhenBlocked(1);
        fixture.Time.Advance(DiskActivity.Hang);

        fixture.Apply(partition, [1, 2, 3], [1, 2], leader: 1, epoch: 0, partitionEpoch: 1);
        Assert.Equal([1, 2], partition.Leader.Isr.ToArray());
        fixture.Apply(partition, [1, 2, 3], [1, 2], leader: 1, epoch: 1, partitionEpoch: 2);
        Assert.False(partition.IsLeader);
        disk.Release();
        await hung;
    }

    [Fact]
    public async Task An_election_that_a_hung_write_has_deferred_is_applied_during_a_log_comparison()
    {
        using var disk = new BlockingDisk();
        var fixture = new ReplicaFixture(disk.Files);
        var partition = fixture.Host("t", [1, 2], isr: [2], leader: 2);
        fixture.Apply(partition, [1, 2], [1], leader: 1, epoch: 1, partitionEpoch: 1, recovery: 1);
        Assert.True(partition.AwaitsLogComparison);
        disk.Block(FileOperation.Write, "/t-0/", ".log");
        var hung = Task.Run(() =>
        {
            using var write = partition.Directory!.Writes.Begin();
            lock (partition.Hosted!.Writer)
                disk.Before(new(FileOperation.Write, "/t-0/repaired.log"));
        });
        await disk.WhenBlocked(1);
        fixture.Time.Advance(DiskActivity.Hang);
        fixture.Apply(partition, [1, 2], [1], leader: 1, epoch: 2, partitionEpoch: 2, recovery: 1);
        disk.Release();
        await hung;

        partition.ApplyDeferred();
        Assert.Equal(new LeaderEpoch(2), partition.LeaderEpoch);
    }
}
