namespace Ottla.Broker.Coordination.Transactions;

/// <summary>What the configuration and the cluster's features say about transactions, with Kafka's defaults. Times in ms.</summary>
public sealed record TransactionRules
{
    /// <summary>`transaction.state.log.num.partitions`: used until `__transaction_state` exists; then the topic's own count counts.</summary>
    public int StateLogPartitions { get; init; } = 50;

    /// <summary>`transaction.max.timeout.ms`: the longest that a producer may ask for.</summary>
    public int MaxTimeoutMs { get; init; } = 900_000;

    /// <summary>`transaction.abort.timed.out.transaction.cleanup.interval.ms`</summary>
    public int TimeoutsCheckMs { get; init; } = 10_000;

    /// <summary>`transactional.id.expiration.ms`</summary>
    public int IdExpirationMs { get; init; } = 604_800_000;

    /// <summary>`transaction.remove.expired.transaction.cleanup.interval.ms`</summary>
    public int IdExpirationCheckMs { get; init; } = 3_600_000;

    /// <summary>How long a request waits until its record is on all replicas that count, before the client is told to ask again.</summary>
    public int CommitTimeoutMs { get; init; } = 10_000;

    /// <summary>The finalized `transaction.version`: from 1 on records are flexible. What a client does (version 2) its requests
    /// say.</summary>
    public Func<short> Version { get; init; } = static () => 2;
}
