namespace Ottla.Broker.Coordination.Transactions;

/// <summary>What a transactional id is at; the numbers are those of the log's records.</summary>
internal enum TransactionStatus : sbyte
{
    /// <summary>No transaction since the producer was given its epoch.</summary>
    Empty = 0,

    Ongoing = 1,

    /// <summary>It will be committed, whatever happens: markers are being written.</summary>
    PrepareCommit = 2,

    /// <summary>It will be aborted, whatever happens: markers are being written.</summary>
    PrepareAbort = 3,

    /// <summary>The last one was committed, and all partitions know.</summary>
    CompleteCommit = 4,

    /// <summary>The last one was aborted, and all partitions know.</summary>
    CompleteAbort = 5,

    /// <summary>Of a record that says that the id is about to expire; nothing here writes it.</summary>
    Dead = 6,

    /// <summary>Known from Kafka's names: a state between two others that stands in no log.</summary>
    PrepareEpochFence = 7,
}

internal static class TransactionStatuses
{
    /// <summary>As DescribeTransactions spells them: those that a request may filter by.</summary>
    public static IReadOnlyList<string> Names { get; } =
        [.. Enum.GetValues<TransactionStatus>().Select(static status => status.ToString())];

    public static bool IsPrepared(this TransactionStatus status) => status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    /// <summary>Nothing is under way.</summary>
    public static bool IsIdle(this TransactionStatus status) =>
        status is TransactionStatus.Empty or TransactionStatus.CompleteCommit or TransactionStatus.CompleteAbort;
}
