using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

internal sealed record Producer(string TransactionalId, long Id, short Epoch);

internal static class TransactionRequests
{
    public static InitProducerIdRequest Init(string? transactionalId) =>
        new() { TransactionalId = transactionalId, TransactionTimeoutMs = 900_000 };

    public static InitProducerIdRequest Bump(Producer producer) =>
        Init(producer.TransactionalId)
            .With(request => (request.ProducerId, request.ProducerEpoch) = (producer.Id, producer.Epoch));

    public static AddPartitionsToTxnRequest AddPartitions(Producer producer, params Topic[] topics)
    {
        var partitions = topics
            .Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
            {
                Name = topic.Name,
                Partitions = [0],
            })
            .ToList();
        return new()
        {
            V3AndBelowTransactionalId = producer.TransactionalId,
            V3AndBelowProducerId = producer.Id,
            V3AndBelowProducerEpoch = producer.Epoch,
            V3AndBelowTopics = partitions,
            Transactions =
            [
                new()
                {
                    TransactionalId = producer.TransactionalId,
                    ProducerId = producer.Id,
                    ProducerEpoch = producer.Epoch,
                    Topics = partitions,
                },
            ],
        };
    }

    public static AddOffsetsToTxnRequest AddOffsets(Producer producer, string group) =>
        new()
        {
            TransactionalId = producer.TransactionalId,
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            GroupId = group,
        };

    public static EndTxnRequest End(Producer producer, bool commits = true) =>
        new()
        {
            TransactionalId = producer.TransactionalId,
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            Committed = commits,
        };

    public static ProduceRequest Write(Producer producer, Topic topic, int sequence = 0) =>
        RecordRequests
            .Produce(topic, RecordRequests.BatchOf(producer.Id, producer.Epoch, sequence, isTransactional: true))
            .With(request => request.TransactionalId = producer.TransactionalId);

    public static TxnOffsetCommitRequest CommitOffset(
        Producer producer,
        Member member,
        Topic topic,
        int partition = 0
    ) =>
        new()
        {
            TransactionalId = producer.TransactionalId,
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            GroupId = member.Group,
            MemberId = member.Id,
            GenerationIdOrMemberEpoch = member.Epoch,
            GroupInstanceId = member.InstanceId,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CommittedOffset = 2,
                            CommittedMetadata = "",
                        },
                    ],
                },
            ],
        };

    public static DescribeTransactionsRequest Describe(params string[] ids) => new() { TransactionalIds = [.. ids] };
}
