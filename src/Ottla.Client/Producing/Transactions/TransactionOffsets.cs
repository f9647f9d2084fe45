using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing.Transactions;

/// <summary>Commits a group's offsets as part of a transaction, with TxnOffsetCommit.</summary>
internal sealed class TransactionOffsets(Cluster cluster, ProducerTransactions transactions, GroupMetadata group)
{
    private readonly CoordinatorLocator _coordinator = new(cluster, group.GroupId);

    /// <returns>Always true, because <c>Cluster.Retry</c> requires a result.</returns>
    /// <exception cref="BrokerException">A partition's offset was refused.</exception>
    public async Task<bool> Commit(IReadOnlyDictionary<TopicPartition, Offset> offsets, CancellationToken cancellation)
    {
        var identity = transactions.Identity;
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = transactions.TransactionalId,
            GroupId = group.GroupId,
            ProducerId = identity.Id.Value,
            ProducerEpoch = identity.Epoch,
            GenerationIdOrMemberEpoch = group.Generation,
            MemberId = group.MemberId,
            GroupInstanceId = group.InstanceId,
            Topics = BuildTopics(offsets),
        };
        try
        {
            var connection = await _coordinator.Connect(cancellation).ConfigureAwait(false);
            var api = transactions.IsTransactionV2 ? Apis.TxnOffsetCommit : Apis.TxnOffsetCommitTransactionV1;
            var response = await connection.SendRequest(api, request, cancellation).ConfigureAwait(false);
            foreach (var topic in response.Topics)
            {
                foreach (var p in topic.Partitions)
                    BrokerException.ThrowIf(
                        p.ErrorCode,
                        $"Offset commit failed on partition {topic.Name}-{p.PartitionIndex}: {p.ErrorCode.ProtocolName()}"
                    );
            }

            return true;
        }
        catch (BrokerException refused)
        {
            _coordinator.InvalidateOnError(refused.Code);
            throw;
        }
    }

    private static List<TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic> BuildTopics(
        IReadOnlyDictionary<TopicPartition, Offset> offsets
    )
    {
        var topics = new List<TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic>();
        foreach (var topicOffsets in offsets.GroupBy(entry => entry.Key.Topic))
        {
            var partitions = topicOffsets.Select(entry => new TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition
            {
                PartitionIndex = entry.Key.Partition,
                CommittedOffset = entry.Value.Value,
                CommittedMetadata = "",
            });
            topics.Add(new() { Name = topicOffsets.Key, Partitions = [.. partitions] });
        }

        return topics;
    }
}
