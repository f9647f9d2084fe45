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
    [InlineData(3, 1, true)]
    [InlineData(3, 2, false)]
    [InlineData(1, 1, false)]
    public void A_partition_is_under_its_minimum_ISR_only_if_a_required_replica_is_missing(
        int replicas,
        int inSync,
        bool isUnder
    ) => Assert.Equal(isUnder, new ReplicationState(replicas, inSync, MinInsyncReplicas: 2).IsUnderMinIsr);

    [Fact]
    public void Only_the_new_replica_of_a_reassignment_counts_as_being_added()
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem());
        var partition = fixture.Host("moving", [1, 2]);
        fixture.Apply(partition, [1, 2, 3], [1, 2], leader: 1, epoch: 0, partitionEpoch: 1, adding: [3]);
        Assert.Equal((false, true), (partition.IsAddingReplica(2), partition.IsAddingReplica(3)));
    }
}
