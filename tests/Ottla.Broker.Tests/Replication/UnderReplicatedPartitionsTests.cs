using Ottla.Broker.Replication;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class UnderReplicatedPartitionsTests
{
    [Fact]
    public void Partitions_led_here_are_counted_and_missing_replicas_are_named()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem(), minInsyncReplicas: 2);
        var found = new UnderReplicatedPartitions();
        foreach (
            var (name, replicas, isr, leader) in new (string, int[], int[], int)[]
            {
                ("whole", [1, 2], [1, 2], 1),
                ("alone", [1], [1], 1),
                ("elsewhere", [1, 2, 3], [2], 2),
                ("lacking", [1, 2, 3], [1, 2], 1),
                ("worst", [1, 2, 3], [1], 1),
            }
        )
        {
            found.Add(fixture.Host(name, replicas, isr, leader));
        }

        Assert.Equal(
            (3, 2, 1, "node 2, node 3", "worst-0"),
            (found.LeaderCount, found.UnderReplicated, found.UnderMinIsr, found.OutOfSyncNodes, found.Example)
        );
        Assert.False(found.IsSameAs(new UnderReplicatedPartitions()));
        Assert.True(found.IsSameAs(found));
    }

    [Theory]
    [InlineData(new[] { 1, 2 }, 0)]
    [InlineData(new[] { 1 }, 1)]
    public void A_reassignment_alone_does_not_make_a_partition_under_replicated(int[] isr, int expected)
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem());
        var partition = fixture.Host("moving", [1, 2]);
        fixture.Apply(partition, [1, 2, 3], isr, leader: 1, epoch: 0, partitionEpoch: 1, adding: [3]);
        var found = new UnderReplicatedPartitions();
        found.Add(partition);
        Assert.Equal(expected, found.UnderReplicated);
    }

    [Theory]
    [InlineData(new[] { 1, 2, 3 }, new int[0], new int[0], true)]
    [InlineData(new[] { 1 }, new int[0], new int[0], false)]
    [InlineData(new[] { 1, 2, 3 }, new[] { 3 }, new int[0], true)]
    [InlineData(new[] { 1, 2, 3 }, new[] { 2, 3 }, new int[0], false)]
    [InlineData(new[] { 1, 2, 3 }, new[] { 2, 3 }, new[] { 2 }, true)]
    public void The_leader_its_metric_and_its_log_agree_on_the_minimum_ISR(
        int[] replicas,
        int[] adding,
        int[] elr,
        bool isUnder
    )
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem(), minInsyncReplicas: 2);
        var partition = fixture.Host("moving", [1]);
        var registration = ReplicaFixture.Registration(
            replicas,
            [1],
            1,
            0,
            partitionEpoch: 1,
            adding: adding,
            elr: elr
        );
        partition.Apply(registration, partition.Hosted);
        var found = new UnderReplicatedPartitions();
        found.Add(partition);
        Assert.Equal(isUnder, partition.Leader.IsUnderMinIsr);
        Assert.Equal(isUnder, partition.State.IsUnderMinIsr);
        Assert.Equal(isUnder, found.UnderMinIsr == 1);
    }

    [Fact]
    public void Only_the_new_replica_of_a_reassignment_counts_as_being_added()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem());
        var partition = fixture.Host("moving", [1, 2]);
        fixture.Apply(partition, [1, 2, 3], [1, 2], leader: 1, epoch: 0, partitionEpoch: 1, adding: [3]);
        Assert.Equal((false, true), (partition.IsAddingReplica(2), partition.IsAddingReplica(3)));
    }
}
