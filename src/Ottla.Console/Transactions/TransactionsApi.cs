using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Transactions;

/// <param name="Start">The start time in Unix milliseconds, or null if the coordinator reports none.</param>
/// <param name="Partitions">The first partitions. <paramref name="Left"/> is the number of omitted ones.</param>
internal sealed record TransactionRow(
    string Id,
    string State,
    long Producer,
    short Epoch,
    int Coordinator,
    int TimeoutMs,
    long? Start,
    string[] Partitions,
    int Left
);

/// <param name="Left">The number of open transactions that were omitted.</param>
/// <param name="Problem">Why the list may be incomplete, or null.</param>
internal sealed record TransactionsResponse(TransactionRow[] Open, int Left, string? Problem);

/// <param name="Start">The offset of its first record.</param>
/// <param name="Last">The producer's last write to the partition, in Unix milliseconds.</param>
internal sealed record HangingRow(string Topic, int Partition, long Producer, int Epoch, long Start, long Last);

/// <param name="Partitions">The number of partitions that were searched.</param>
/// <param name="Offline">Partitions that were not searched because they have no leader.</param>
/// <param name="Failed">Partitions that were not searched because their leader returned an error.</param>
internal sealed record HangingResponse(HangingRow[] Hanging, int Partitions, int Offline, int Failed);

/// <summary>Identifies the transaction that the user saw, because its ID outlives it.</summary>
internal sealed record AbortRequest(string Name, long Producer, short Epoch, long? Start);

internal sealed record AbortHangingRequest(string Topic, int Partition, long Producer, long Start);

/// <summary>
/// Lists open transactions with ListTransactions and DescribeTransactions, and aborts one by fencing its producer.
/// </summary>
internal sealed class TransactionsApi(ConsoleCluster cluster)
{
    /// <summary>Each listed transaction costs a DescribeTransactions request.</summary>
    private const int ShownMax = 200;

    private const int ConcurrentRequestsMax = 16;
    private const int PartitionsMax = 20;

    private static readonly string[] _openStates = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

    private readonly HangingTransactions _hanging = new(cluster);

    public async Task<TransactionsResponse> List(HttpRequest request, CancellationToken cancellation)
    {
        var metadata = await cluster.GetMetadata(cancellation).ConfigureAwait(false);
        var (listed, gap) = await cluster
            .Admin.Transactions.ListAvailable(metadata, states: _openStates, cancellation: cancellation)
            .ConfigureAwait(false);
        var rows = new List<TransactionRow>();
        foreach (var chunk in listed.Take(ShownMax).Chunk(ConcurrentRequestsMax))
        {
            var described = await Task.WhenAll(chunk.Select(transaction => Describe(transaction, cancellation)))
                .ConfigureAwait(false);
            rows.AddRange(described.OfType<TransactionRow>());
        }

        var problem = gap is null ? null : $"The list may be incomplete, because {gap}.";
        return new TransactionsResponse([.. rows], Math.Max(0, listed.Count - ShownMax), problem);
    }

    public async Task<string> Abort(AbortRequest transaction, CancellationToken cancellation)
    {
        var current = await cluster.Admin.Transactions.Describe(transaction.Name, cancellation).ConfigureAwait(false);
        if (DescribeEnd(transaction, current) is { } end)
            throw RefusedException.Conflict(
                $"The transaction of {transaction.Name} {end}. Its producer was not fenced."
            );
        await cluster.Admin.Transactions.Fence(transaction.Name, cancellation).ConfigureAwait(false);
        return $"Aborted the transaction of {transaction.Name}. Its producer is fenced and must be recreated.";
    }

    public Task<HangingResponse> FindHanging(HttpRequest request, CancellationToken cancellation) =>
        _hanging.Find(cancellation);

    public Task<string> AbortHanging(AbortHangingRequest request, CancellationToken cancellation) =>
        _hanging.Abort(request, cancellation);

    /// <summary>Returns null if the transaction that the user saw is still open.</summary>
    private static string? DescribeEnd(AbortRequest shown, TransactionDescription current)
    {
        var isSameProducer = current.ProducerId == shown.Producer;
        var isSame = isSameProducer && current.StartMs == (shown.Start ?? -1);
        return current.State switch
        {
            "Ongoing" when isSame && current.ProducerEpoch == shown.Epoch => null,
            "Ongoing" => "has already ended, and another one has begun",
            "PrepareCommit" or "CompleteCommit" when isSame => "has already committed",
            "PrepareAbort" or "CompleteAbort" when isSame => "has already been aborted",
            _ => "has already ended",
        };
    }

    /// <summary>Returns null if the transaction has ended since it was listed.</summary>
    private async Task<TransactionRow?> Describe(TransactionListing listed, CancellationToken cancellation)
    {
        try
        {
            var transaction = await cluster.Admin.Transactions.Describe(listed.Id, cancellation).ConfigureAwait(false);
            return !_openStates.Contains(transaction.State)
                ? null
                : new TransactionRow(
                    transaction.Id,
                    transaction.State,
                    transaction.ProducerId,
                    transaction.ProducerEpoch,
                    transaction.Coordinator,
                    transaction.TimeoutMs,
                    transaction.StartMs < 0 ? null : transaction.StartMs,
                    [.. transaction.Partitions.Take(PartitionsMax).Select(partition => partition.ToString())],
                    Math.Max(0, transaction.Partitions.Count - PartitionsMax)
                );
        }
        catch (BrokerException gone) when (gone.Code == ErrorCode.TransactionalIdNotFound)
        {
            return null;
        }
    }
}
