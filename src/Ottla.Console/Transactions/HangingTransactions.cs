using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Console.Transactions;

/// <summary>
/// Finds and aborts hanging transactions (KIP-664), which are open in a partition but unknown to any coordinator, and
/// so block read_committed consumers forever.
/// </summary>
/// <remarks>
/// It sends DescribeProducers to every leader, then ListTransactions and DescribeTransactions for the producers found.
/// </remarks>
internal sealed class HangingTransactions(ConsoleCluster cluster)
{
    /// <summary>
    /// How long a producer must have been idle before its transaction can count as hanging. It is the default
    /// `transaction.max.timeout.ms`, because the coordinator may still end a younger transaction.
    /// </summary>
    private const long AgeMinMs = 15 * 60_000;

    private const int PartitionsPerRequest = 1_000;

    public async Task<HangingResponse> Find(CancellationToken cancellation)
    {
        var metadata = await cluster.Admin.DescribeAll(cancellation).ConfigureAwait(false);
        var onlinePartitions = (
            from topic in metadata.Topics.Values
            from partition in topic.Partitions
            where partition.HasLeader
            select (partition.Leader, Partition: new TopicPartition(topic.Name, partition.Index))
        ).ToList();
        var oldOpenTransactions = new List<(TopicPartition Partition, ProducerDescription Producer)>();
        var failedCount = 0;
        foreach (var leader in onlinePartitions.GroupBy(entry => entry.Leader, entry => entry.Partition))
        {
            foreach (var chunk in leader.Chunk(PartitionsPerRequest))
            {
                var (producers, errors) = await cluster
                    .Admin.Transactions.AvailableProducers(leader.Key, chunk, cancellation)
                    .ConfigureAwait(false);
                failedCount += errors.Partitions.Count;
                oldOpenTransactions.AddRange(producers.Where(HasOldOpenTransaction));
            }
        }

        var knownToCoordinators = await FindKnownToCoordinators(
                [.. oldOpenTransactions.Select(entry => entry.Producer.Id).Distinct()],
                cancellation
            )
            .ConfigureAwait(false);
        var hanging =
            from entry in oldOpenTransactions
            let producer = entry.Producer
            where !knownToCoordinators.Contains((producer.Id, entry.Partition))
            orderby producer.LastTimestampMs
            select new HangingRow(
                entry.Partition.Topic,
                entry.Partition.Partition,
                producer.Id,
                producer.Epoch,
                producer.TransactionStart,
                producer.LastTimestampMs
            );
        var offlineCount = metadata.Topics.Values.Sum(topic => topic.Partitions.Count) - onlinePartitions.Count;
        return new HangingResponse([.. hanging], onlinePartitions.Count - failedCount, offlineCount, failedCount);
    }

    /// <summary>Aborts the transaction in its partition, if it is still the one that the page showed.</summary>
    public async Task<string> Abort(AbortHangingRequest request, CancellationToken cancellation)
    {
        var partition = new TopicPartition(request.Topic, request.Partition);
        var producers = await cluster
            .Admin.Transactions.Producers(partition, cancellation: cancellation)
            .ConfigureAwait(false);
        var found = producers.FirstOrDefault(producer =>
            producer.Id == request.Producer && producer.TransactionStart == request.Start
        )
            ?? throw new RefusedException(
                $"The transaction of producer {request.Producer} in {partition} has already ended."
            );
        var knownToCoordinators = await FindKnownToCoordinators([found.Id], cancellation).ConfigureAwait(false);
        if (knownToCoordinators.Contains((found.Id, partition)))
            throw new RefusedException(
                $"The transaction of producer {request.Producer} in {partition} is not hanging: its coordinator will complete it."
            );

        // The coordinator epoch is -1 until a coordinator has written a marker for this producer, so use 0 in that
        // case.
        await cluster
            .Admin.Transactions.Abort(
                partition,
                found.Id,
                (short)found.Epoch,
                Math.Max(0, found.CoordinatorEpoch),
                cancellation
            )
            .ConfigureAwait(false);
        return $"Aborted the transaction of producer {request.Producer} in {partition}.";
    }

    /// <summary>TransactionStart is the first offset of the open transaction, or -1 if there is none.</summary>
    private bool HasOldOpenTransaction((TopicPartition Partition, ProducerDescription Producer) entry) =>
        entry.Producer.TransactionStart >= 0
        && cluster.Time.GetUtcNow().ToUnixTimeMilliseconds() - entry.Producer.LastTimestampMs > AgeMinMs;

    /// <summary>Returns the partitions that the coordinators list in these producers' transactions.</summary>
    /// <exception cref="RefusedException">A producer may belong to a coordinator that is missing.</exception>
    private async Task<HashSet<(long Producer, TopicPartition Partition)>> FindKnownToCoordinators(
        long[] producers,
        CancellationToken cancellation
    )
    {
        var knownToCoordinators = new HashSet<(long, TopicPartition)>();
        if (producers.Length == 0)
            return knownToCoordinators;
        var metadata = await cluster.Admin.DescribeAll(cancellation).ConfigureAwait(false);
        var (transactions, gap) = await cluster
            .Admin.Transactions.ListAvailable(metadata, producerIds: producers, cancellation: cancellation)
            .ConfigureAwait(false);

        // The missing coordinator may have committed the transaction in other partitions, so it must not be aborted.
        var unknown = producers.Except(transactions.Select(listed => listed.ProducerId)).ToList();
        if (unknown.Count > 0 && gap is not null)
            throw new RefusedException(
                $"Cannot tell whether the transactions of producer {NameList.Of(unknown)} hang, because {gap}. "
                    + "Retry later. If the coordinator is lost for good, use ottla transactions abort.",
                StatusCodes.Status503ServiceUnavailable
            );

        foreach (var listed in transactions)
        {
            foreach (var partition in await PartitionsOfTransaction(listed.Id, cancellation).ConfigureAwait(false))
                knownToCoordinators.Add((listed.ProducerId, partition));
        }

        return knownToCoordinators;
    }

    private async Task<IReadOnlyList<TopicPartition>> PartitionsOfTransaction(string id, CancellationToken cancellation)
    {
        try
        {
            return (await cluster.Admin.Transactions.Describe(id, cancellation).ConfigureAwait(false)).Partitions;
        }
        catch (BrokerException gone) when (gone.Code == ErrorCode.TransactionalIdNotFound)
        {
            return [];
        }
    }
}
