using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Replication;

public sealed class RemovalGuardTests
{
    private static readonly int[] _all = [1, 2, 3];
    private static readonly TombstoneRemovalNotice _removedUpToTen = new(new(10), Version: 2, PartitionEpochMin: 0);

    private readonly MemoryFileSystem _files = new();
    private readonly ReplicaFixture _fixture;
    private Partition _partition;

    public RemovalGuardTests()
    {
        _fixture = new(_files);
        _partition = _fixture.Host("table", _all, isr: [2, 3], leader: 2);
    }

    [Fact]
    public void A_new_replica_begins_again_when_its_next_leader_has_removed_tombstones_ahead_of_it()
    {
        Assert.Equal(1, Receive(default));
        _fixture.Apply(_partition, _all, [2, 3], leader: 3, epoch: 1, partitionEpoch: 1);
        Assert.Equal(0, Receive(_removedUpToTen));
        Assert.Equal(1, Receive(_removedUpToTen));
        Assert.Equal(2, Receive(_removedUpToTen));
    }

    [Fact]
    public void A_new_replica_begins_again_when_its_leader_removes_more()
    {
        Assert.Equal(1, Receive(_removedUpToTen));
        Assert.Equal(0, Receive(_removedUpToTen with { Version = 4 }));
    }

    [Fact]
    public void A_replica_that_is_past_the_removals_keeps_its_log()
    {
        Receive(default);
        Assert.Equal(2, Receive(_removedUpToTen with { RemovedBelowOffset = new(1) }));
    }

    [Fact]
    public void A_replica_that_could_be_elected_never_discards_its_log()
    {
        Receive(default);
        _fixture.Apply(_partition, _all, _all, leader: 2, epoch: 0, partitionEpoch: 1);
        Assert.Equal(1, Receive(_removedUpToTen));
    }

    [Fact]
    public void A_replica_reports_inherited_removals_to_its_own_followers_even_after_a_restart()
    {
        Receive(_removedUpToTen);
        Receive(_removedUpToTen);
        _fixture.Close();
        _partition = new ReplicaFixture(_files).Host("table", _all, isr: [1], leader: 1, epoch: 1);
        ReplicaFixture.Append(_partition, "new");
        Assert.Equal(
            2,
            _partition
                .TombstoneGuard.NoticeForRecords(_partition.Log!, new(1), versionBefore: 0)
                ?.RemovedBelowOffset.Value
        );
        Assert.Equal(
            0,
            _partition
                .TombstoneGuard.NoticeForRecords(_partition.Log!, new(2), versionBefore: 0)
                ?.RemovedBelowOffset.Value
        );
        Assert.Null(_partition.TombstoneGuard.NoticeForRecords(_partition.Log!, new(1), versionBefore: 2));
    }

    [Fact]
    public void A_follower_with_stale_metadata_learns_from_its_leader_that_a_replica_is_out_of_sync()
    {
        Assert.False(_partition.TombstoneGuard.AreAllReplicasInSync);
        _fixture.Apply(_partition, _all, _all, leader: 2, epoch: 0, partitionEpoch: 1);
        Assert.True(_partition.TombstoneGuard.AreAllReplicasInSync);
        Receive(new(Offset.Zero, 0, PartitionEpochMin: 3));
        Assert.False(_partition.TombstoneGuard.AreAllReplicasInSync);
        _fixture.Apply(_partition, _all, _all, leader: 2, epoch: 0, partitionEpoch: 3);
        Assert.True(_partition.TombstoneGuard.AreAllReplicasInSync);
    }

    /// <summary>Hands the follower its next record, and returns where its log ends then.</summary>
    private long Receive(TombstoneRemovalNotice notice)
    {
        var batch = Batch.Of(
            new BatchOptions { BaseOffset = _partition.Log!.LogEndOffset, PartitionLeaderEpoch = new(0) },
            "a"
        );
        var command = new FollowerCommand(
            default,
            _partition.LeaderEpoch,
            FollowerAction.Append,
            Records: batch.Memory,
            RemovalNotice: TombstoneRemovalNotice.Read(notice.Write())
        );
        return _partition.Follower.Apply(command, new PendingBatch[1]).Position.LogEnd.Value;
    }
}
