using Ottla.Cli.Tools.Comparing;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tests.Tools;

public sealed class ReplicaComparisonTests
{
    private static readonly TopicPartition Partition = new("t", 0);

    private readonly ReplicaComparison _comparison = new(
        new Dictionary<TopicPartition, IReadOnlyList<int>> { [Partition] = [1, 2] },
        new Dictionary<TopicPartition, Offset> { [Partition] = new(0) }
    );

    [Fact]
    public void Replicas_are_compared_up_to_their_common_offset_and_the_rest_is_lag()
    {
        Assert.Empty(Compare(Read(9, (0, 4, 77), (5, 8, 78)), Read(5, (0, 4, 77))));
        Assert.Equal((Partition, new Offset(5), 4), _comparison.MaxLag);
        Assert.Equal(new Offset(5), _comparison.FetchOffsetsFor(2)[Partition]);
    }

    [Fact]
    public void A_batch_that_differs_between_replicas_is_reported()
    {
        var difference = Assert.Single(Compare(Read(5, (0, 4, 77)), Read(5, (0, 4, 99))));
        Assert.Contains("t-0 has unmatched batches at offset 0: replica 1 and replica 2 differ", difference);
    }

    [Fact]
    public void A_replica_that_cannot_be_read_is_named_and_holds_up_its_partition()
    {
        Assert.Contains(
            "replica 2 cannot be read (KAFKA_STORAGE_ERROR)",
            Assert.Single(Compare(Read(5, (0, 4, 77)), new(ErrorCode.KafkaStorageError, new(-1), [])))
        );
        Assert.Equal(new Offset(0), _comparison.FetchOffsetsFor(1)[Partition]);
    }

    [Fact]
    public void Each_partition_comes_first_in_turn_so_that_its_large_batch_is_returned()
    {
        TopicPartition[] partitions = [new("t", 0), new("t", 1), new("u", 0)];
        var comparison = new ReplicaComparison(
            partitions.ToDictionary(partition => partition, IReadOnlyList<int> (_) => [1]),
            partitions.ToDictionary(partition => partition, _ => Offset.Zero)
        );
        var reads = new Dictionary<int, IReadOnlyDictionary<TopicPartition, ReplicaRead>>
        {
            [1] = partitions.ToDictionary(partition => partition, _ => Read(0)),
        };
        foreach (var partition in partitions)
        {
            Assert.Equal(partition, comparison.FetchOffsetsFor(1).Keys.First());
            Assert.Empty(comparison.Compare(reads));
        }
    }

    private static ReplicaRead Read(long highWatermark, params (long First, long Last, uint Crc)[] batches) =>
        new(
            ErrorCode.None,
            new(highWatermark),
            [.. batches.Select(b => new BatchSummary(new(b.First), new(b.Last), b.Crc))]
        );

    private List<string> Compare(ReplicaRead first, ReplicaRead second) =>
        [
            .. _comparison.Compare(
                new Dictionary<int, IReadOnlyDictionary<TopicPartition, ReplicaRead>>
                {
                    [1] = new Dictionary<TopicPartition, ReplicaRead> { [Partition] = first },
                    [2] = new Dictionary<TopicPartition, ReplicaRead> { [Partition] = second },
                }
            ),
        ];
}
