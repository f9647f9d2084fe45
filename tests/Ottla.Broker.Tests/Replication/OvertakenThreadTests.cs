using Ottla.Broker.Replication;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

/// <summary>A thread has passed its checks, and continues only after the metadata has changed.</summary>
public sealed class OvertakenThreadTests
{
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());

    [Fact]
    public void A_fetch_of_an_earlier_leader_epoch_commits_nothing()
    {
        var partition = _fixture.Host("t", [1, 2], epoch: 2);
        var append = ReplicaFixture.Append(partition, "a");
        var fetch = new FollowerFetch(2, new BrokerEpoch(102), LogEnd: new(1), LogStart: Offset.Zero);

        Assert.Equal(
            ErrorCode.FencedLeaderEpoch,
            partition.Leader.RecordFollowerFetch(fetch with { LeaderEpoch = new(0) })
        );
        Assert.False(append.Committed.IsCompleted);

        Assert.Equal(ErrorCode.None, partition.Leader.RecordFollowerFetch(fetch with { LeaderEpoch = new(2) }));
        Assert.True(append.Committed.IsCompleted);
    }

    [Fact]
    public void A_deletion_stops_waiting_for_a_follower_that_a_reassignment_has_removed()
    {
        var partition = _fixture.Host("t", [1, 2]);
        ReplicaFixture.Append(partition, "a");
        ReplicaFixture.Fetch(partition, 2, 1);
        partition.Leader.DeleteRecords(1, out _, out var replicated);
        Assert.False(replicated.IsCompleted);

        _fixture.Apply(partition, [1], [1], leader: 1, epoch: 1, partitionEpoch: 1);
        Assert.True(replicated is { IsCompleted: true, Result: ErrorCode.None });
    }

    [Fact]
    public void A_deposed_leader_has_no_known_high_watermark()
    {
        var partition = _fixture.Host("t", [1, 2]);
        Assert.NotNull(partition.Leader.KnownHighWatermark);
        partition.EndLeadershipBefore(new LeaderEpoch(1));
        Assert.Null(partition.Leader.KnownHighWatermark);
    }

    [Fact]
    public void A_late_append_does_not_spare_a_replica_outside_the_isr_the_comparison_of_its_log()
    {
        var partition = _fixture.Host("t", [1, 2], leader: 2);
        _fixture.Apply(partition, [1, 2], [2], leader: 2, epoch: 0, partitionEpoch: 1);
        partition.Standing.MarkInSync();

        _fixture.Apply(partition, [1, 2], [1], leader: 1, epoch: 1, partitionEpoch: 2);
        Assert.True(partition.AwaitsLogComparison);
    }
}
