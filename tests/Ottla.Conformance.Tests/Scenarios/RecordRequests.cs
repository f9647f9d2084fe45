using Ottla.Conformance.Tests.Comparing;
using Ottla.Protocol.Batches;
using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

internal static class RecordRequests
{
    /// <summary>Two hours ago, so that it cannot be taken for a time from a node's clock.</summary>
    public static readonly long TimestampMs = VaryingValues.ScriptTimeMs;

    public static Records BatchOf(BatchOptions options, params string[] values) =>
        new(
            TestRecord.BuildBatch(
                options,
                values.Select((value, index) => new TestRecord(TimestampMs + index, "k", value))
            )
        );

    public static Records BatchOf(params string[] values) => BatchOf(new BatchOptions(), values);

    public static Records BatchOf(long producerId, short epoch, int sequence, bool isTransactional = false) =>
        BatchOf(
            new BatchOptions
            {
                ProducerId = new(producerId),
                ProducerEpoch = epoch,
                BaseSequence = sequence,
                IsTransactional = isTransactional,
            },
            "v"
        );

    public static ProduceRequest Produce(Topic topic, Records records, int partition = 0, short acks = -1) =>
        TopicClient.ProduceTo(topic, records, acks, partition);

    public static FetchRequest Fetch(Topic topic, long offset = 0, int partition = 0, int leaderEpoch = -1) =>
        new()
        {
            Topics =
            [
                new()
                {
                    Topic = topic.Name,
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            CurrentLeaderEpoch = leaderEpoch,
                            PartitionMaxBytes = 1 << 20,
                        },
                    ],
                },
            ],
        };

    public static ListOffsetsRequest ListOffsets(
        Topic topic,
        long timestamp = -1,
        int partition = 0,
        int leaderEpoch = -1
    ) =>
        new()
        {
            ReplicaId = -1,
            TimeoutMs = TopicRequests.TimeoutMs,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            Timestamp = timestamp,
                            CurrentLeaderEpoch = leaderEpoch,
                        },
                    ],
                },
            ],
        };

    public static OffsetForLeaderEpochRequest EndOfEpoch(
        Topic topic,
        int epoch = 0,
        int partition = 0,
        int leaderEpoch = -1
    ) =>
        new()
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Topic = topic.Name,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            LeaderEpoch = epoch,
                            CurrentLeaderEpoch = leaderEpoch,
                        },
                    ],
                },
            ],
        };

    public static DeleteRecordsRequest DeleteRecords(Topic topic, long offset, int partition = 0) =>
        new()
        {
            TimeoutMs = TopicRequests.TimeoutMs,
            Topics =
            [
                new() { Name = topic.Name, Partitions = [new() { PartitionIndex = partition, Offset = offset }] },
            ],
        };

    public static DescribeProducersRequest DescribeProducers(Topic topic, int partition = 0) =>
        new() { Topics = [new() { Name = topic.Name, PartitionIndexes = [partition] }] };

    public static WriteTxnMarkersRequest Marker(Topic topic, long producerId, short epoch = 0, int partition = 0) =>
        new()
        {
            Markers =
            [
                new()
                {
                    ProducerId = producerId,
                    ProducerEpoch = epoch,
                    Topics = [new() { Name = topic.Name, PartitionIndexes = [partition] }],
                },
            ],
        };

    /// <summary>A request of each API that a partition's leader serves.</summary>
    public static IRequest[] ToLeaderOf(Topic topic, int partition = 0) =>
        [
            Produce(topic, BatchOf("v"), partition),
            Fetch(topic, partition: partition),
            ListOffsets(topic, partition: partition),
            EndOfEpoch(topic, partition: partition),
            DeleteRecords(topic, 0, partition),
            DescribeProducers(topic, partition),
            Marker(topic, producerId: 9_000, partition: partition),
        ];
}
