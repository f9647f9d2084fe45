using Ottla.Broker.Cluster;
using Ottla.Broker.Replication;
using Ottla.Coordination;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Transactions;

/// <summary>Writes the markers that end a transaction into partitions that are led here.</summary>
/// <remarks>
/// Thread-safe. For `__consumer_offsets`, the group coordinator's loop writes the marker, because it makes the
/// transaction's offset commits visible. A write completes when all in-sync replicas have it.
/// </remarks>
internal sealed class MarkerWriter(PartitionFinder finder, GroupCoordinator groups, TimeProvider time)
{
    /// <summary>Returns the result for each partition, in the order given.</summary>
    public Task<ErrorCode>[] Write(TransactionalWrite marker, IReadOnlyList<TopicPartition> partitions)
    {
        var outcomes = new Task<ErrorCode>[partitions.Count];
        for (var i = 0; i < outcomes.Length; i++)
            outcomes[i] = Write(marker, partitions[i]);
        return outcomes;
    }

    private Task<ErrorCode> Write(TransactionalWrite marker, TopicPartition topicPartition)
    {
        if (finder.Find(topicPartition.Topic, topicPartition.Partition) is not { } partition)
            return Task.FromResult(finder.GetNotHostedError(topicPartition.Topic, topicPartition.Partition));
        return topicPartition.Topic == TopicNames.ConsumerOffsets
            ? groups.Transactions.End(topicPartition.Partition, marker)
            : Append(partition, marker);
    }

    private Task<ErrorCode> Append(Partition partition, TransactionalWrite marker)
    {
        var end = marker.End!.Value;
        var batch = ControlRecord.EndTransactionMarker(
            end.Commits,
            marker.Producer,
            marker.ProducerEpoch,
            end.CoordinatorEpoch,
            time.GetUtcNow().ToUnixTimeMilliseconds(),
            LeaderEpoch.None
        );
        Invariant.That(BatchHeader.TryRead(batch, out var header));
        var pending = new PendingBatch(batch, header) { TransactionVersion = end.TransactionVersion };
        var appended = partition.Append(
            new Span<PendingBatch>(ref pending),
            wantsAllReplicas: true,
            AppendOrigin.Coordinator
        );

        // POLICY_VIOLATION means that the topic is read-only, because a mirror or a restore is copying records into it.
        // Such a topic has also rejected the transaction's records, so it needs no marker. Before reporting success,
        // confirm that this broker is still the leader: a stale leader may have missed that the topic became writable.
        if (appended.Error == ErrorCode.PolicyViolation)
            return partition.Leader.LeadershipChecks.Confirm(LeaderEpoch.None);
        if (appended.Error != ErrorCode.None)
            return Task.FromResult(appended.Error);
        return pending.Error == ErrorCode.None ? appended.Committed : Task.FromResult(pending.Error);
    }
}
