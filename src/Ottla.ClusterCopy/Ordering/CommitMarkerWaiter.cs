using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.ClusterCopy.Ordering;

/// <summary>
/// Lets a backup or a mirror wait until the transactions that are committing have written their markers, before it
/// chooses the end offsets to copy.
/// </summary>
/// <remarks>
/// <para>
/// A transaction's markers reach its partitions at different times, so its consumer offsets can be visible while an
/// output partition still lacks the commit marker. A copy that ended before that marker would abort the output but keep
/// the offsets, so the input would never be processed again.
/// </para>
/// <para>
/// A transaction is open in a partition until its marker is written there. The partition is unstable while its last
/// stable offset is below the high watermark that was read at the start of the wait. Each poll finds the unstable
/// partitions, and stops waiting for those whose open transactions are all in the coordinator's state Ongoing. Such a
/// transaction has committed nothing, so a long one need not delay the copy.
/// </para>
/// </remarks>
internal sealed class CommitMarkerWaiter(PartitionOffsets offsets)
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(200);

    private Cluster Cluster => offsets.Admin.Calls.Cluster;

    /// <summary>
    /// Waits until no partition may lack the marker of a committing transaction. Returns the partitions that still may
    /// at the timeout, or an empty list.
    /// </summary>
    public async Task<List<TopicPartition>> WaitForMarkers(IEnumerable<TopicPartition> partitions, int timeoutMs)
    {
        var initialHighWatermarks = await offsets.ReadHighWatermarks(partitions).ConfigureAwait(false);
        var deadline = Deadline.In(Cluster.Platform.Time, timeoutMs);
        var waiting = initialHighWatermarks.Keys.ToList();
        while (true)
        {
            var lastStableOffsets = await offsets.ReadLastStableOffsets(waiting).ConfigureAwait(false);
            List<TopicPartition> unstable =
            [
                .. lastStableOffsets.Keys.Where(partition =>
                    lastStableOffsets[partition] < initialHighWatermarks[partition]
                ),
            ];
            waiting = await FindPossiblyCommitting(unstable, initialHighWatermarks).ConfigureAwait(false);
            if (waiting.Count == 0 || deadline.Passed)
                return waiting;
            await Task.Delay(_pollInterval, Cluster.Platform.Time, offsets.Cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the unstable partitions in which a transaction may be committing.</summary>
    private async Task<List<TopicPartition>> FindPossiblyCommitting(
        List<TopicPartition> unstable,
        Dictionary<TopicPartition, long> initialHighWatermarks
    )
    {
        if (unstable.Count == 0)
            return unstable;
        try
        {
            var ongoingProducerIds = await ProducerIdsInState("Ongoing").ConfigureAwait(false);
            List<TopicPartition> committing = [];
            var byLeader = unstable.GroupBy(partition => Cluster.Metadata.Partition(partition)?.Leader ?? -1);
            foreach (var leaderPartitions in byLeader)
            {
                var openProducerIds = await ReadProducersWithOpenTransactions(
                        leaderPartitions.Key,
                        [.. leaderPartitions],
                        initialHighWatermarks
                    )
                    .ConfigureAwait(false);

                committing.AddRange(
                    leaderPartitions.Where(partition => MayBeCommitting(partition, openProducerIds, ongoingProducerIds))
                );
            }

            // A transaction that was listed as ongoing may have begun to commit since. While any is in PrepareCommit,
            // keep waiting for all unstable partitions.
            var preparingCommit = await ProducerIdsInState("PrepareCommit").ConfigureAwait(false);
            return preparingCommit.Count > 0 ? unstable : committing;
        }
        catch (BrokerException)
        {
            // Kafka before 3.0 cannot list transactions.
            return unstable;
        }
    }

    /// <summary>Whether an unstable partition may lack the marker of a transaction that is committing.</summary>
    private static bool MayBeCommitting(
        TopicPartition partition,
        ILookup<TopicPartition, long> openProducerIds,
        HashSet<long> ongoingProducerIds
    )
    {
        // An unstable partition shows no open transaction while a marker is written but not yet replicated. The marker
        // closes its transaction although it is still above the high watermark.
        if (!openProducerIds.Contains(partition))
            return true;

        // An open transaction that is no longer ongoing has been decided, and its marker has not arrived yet.
        return !ongoingProducerIds.IsSupersetOf(openProducerIds[partition]);
    }

    /// <summary>
    /// The producer IDs, by partition, of the open transactions that began before the wait. Empty if the partitions
    /// have no leader.
    /// </summary>
    private async Task<ILookup<TopicPartition, long>> ReadProducersWithOpenTransactions(
        int leaderId,
        List<TopicPartition> partitions,
        Dictionary<TopicPartition, long> initialHighWatermarks
    )
    {
        var producers =
            leaderId < 0
                ? []
                : await offsets
                    .Admin.Transactions.Producers(leaderId, partitions, offsets.Cancellation)
                    .ConfigureAwait(false);
        return producers
            .Where(entry =>
                entry.Producer.TransactionStart >= 0
                && entry.Producer.TransactionStart < initialHighWatermarks[entry.Partition]
            )
            .ToLookup(entry => entry.Partition, entry => entry.Producer.Id);
    }

    private async Task<HashSet<long>> ProducerIdsInState(string state)
    {
        var listed = await offsets
            .Admin.Transactions.List(states: [state], cancellation: offsets.Cancellation)
            .ConfigureAwait(false);
        return [.. listed.Select(transaction => transaction.ProducerId)];
    }
}
