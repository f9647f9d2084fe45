using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Coordination.Transactions;

/// <summary>A transactional id: its producer, and how far its transaction is. Immutable; each record of the log is one of these.</summary>
/// <param name="Id">The transactional id.</param>
internal sealed record Transaction(string Id)
{
    /// <summary>From here on a producer gets a new id instead of a higher epoch.</summary>
    public const short ExhaustedEpoch = short.MaxValue - 1;

    /// <summary>Shuts out the last epoch of a producer, and is given to none.</summary>
    public const short FencingEpochMax = short.MaxValue;

    /// <summary>The version in which a producer's epoch rises with each transaction (KIP-890).</summary>
    public const short EpochsRise = 2;

    public const short NoEpoch = -1;

    public required ProducerId Producer { get; init; }

    /// <summary>Its id before the step that made this record: another one than now only where that step gave it a new one, because its epochs were
    /// exhausted. A client that has not heard of that asks with the old one, be it another coordinator, and one of Apache Kafka.</summary>
    public ProducerId PreviousProducer { get; init; } = ProducerId.None;

    /// <summary>The id that it gets when the transaction has ended, because the epochs of this one are exhausted.</summary>
    public ProducerId NextProducer { get; init; } = ProducerId.None;

    public required short Epoch { get; init; }

    /// <summary>The epoch before, of a client that raised it itself and may have lost the answer, or whose transaction took too long: it may
    /// ask for the current one. Not in the log, so after a failover such a client is fenced, as by Kafka.</summary>
    public short LastEpoch { get; init; } = NoEpoch;

    public required int TimeoutMs { get; init; }

    public required TransactionStatus Status { get; init; }

    public TransactionPartitions Partitions { get; init; } = TransactionPartitions.None;

    /// <summary>When its first partition was added; -1 where none was.</summary>
    public long StartMs { get; init; } = -1;

    public required long UpdatedMs { get; init; }

    /// <summary>`transaction.version` as its client speaks it: of the request that began or ended the transaction.</summary>
    public short ClientVersion { get; init; }

    public bool RaisesEpochs => ClientVersion >= EpochsRise;

    /// <summary>The epoch is its producer's now.</summary>
    public bool IsOf(short epoch) => epoch == Epoch && epoch != FencingEpochMax;

    /// <summary>Its next transaction has to wait: the producer knows of the id already that it gets when this one has ended.</summary>
    public bool IsAwaitedBy(ProducerId producer) => NextProducer != ProducerId.None && NextProducer == producer;

    public bool IsTimedOut(long nowMs) => Status == TransactionStatus.Ongoing && nowMs - StartMs > TimeoutMs;

    /// <summary>It began later than now: by the clock of another coordinator, or by this one's before it was set back.</summary>
    public bool IsOfFuture(long nowMs) => Status == TransactionStatus.Ongoing && StartMs > nowMs;

    /// <summary>What a client goes on with once the transaction that is being ended has ended.</summary>
    public (ProducerId Producer, short Epoch) Next => NextProducer == ProducerId.None ? (Producer, Epoch) : (NextProducer, (short)0);

    /// <summary>It ends: decided, not yet known to its partitions.</summary>
    /// <param name="commits">Or is aborted.</param>
    /// <param name="epoch">Of its markers: above that of the records where epochs rise, or where the producer is fenced.</param>
    /// <param name="version">As the client speaks it.</param>
    /// <param name="next">An id in place of one whose epochs are exhausted.</param>
    /// <param name="nowMs">The time.</param>
    public Transaction Prepare(bool commits, short epoch, short version, ProducerId next, long nowMs) => this with
    {
        Status = commits ? TransactionStatus.PrepareCommit : TransactionStatus.PrepareAbort,
        LastEpoch = epoch == Epoch ? LastEpoch : Epoch,
        Epoch = epoch,
        PreviousProducer = Producer,
        NextProducer = next,
        ClientVersion = version,
        // one without partitions may be aborted, too
        StartMs = Status == TransactionStatus.Ongoing ? StartMs : nowMs,
        UpdatedMs = nowMs,
    };

    /// <summary>All partitions know.</summary>
    public Transaction Complete(long nowMs) => this with
    {
        Status = Status == TransactionStatus.PrepareCommit ? TransactionStatus.CompleteCommit : TransactionStatus.CompleteAbort,
        Producer = Next.Producer,
        Epoch = Next.Epoch,
        PreviousProducer = Producer,
        NextProducer = ProducerId.None,
        Partitions = TransactionPartitions.None,
        UpdatedMs = nowMs,
    };

    /// <exception cref="MalformedMessageException">Its status is none that a log can have.</exception>
    public static Transaction From(string id, TransactionLogValue value) => value.TransactionStatus is < 0 or > (sbyte)TransactionStatus.Dead
        ? throw new MalformedMessageException($"transactional id '{id}' has the unknown status {value.TransactionStatus}")
        : Decoded(id, value);

    private static Transaction Decoded(string id, TransactionLogValue value) => new(id)
    {
        Producer = new(value.ProducerId),
        PreviousProducer = new(value.PreviousProducerId),
        NextProducer = new(value.NextProducerId),
        Epoch = value.ProducerEpoch,
        TimeoutMs = value.TransactionTimeoutMs,
        Status = (TransactionStatus)value.TransactionStatus,
        Partitions = TransactionPartitions.Of((value.TransactionPartitions ?? []).SelectMany(static topic =>
            topic.PartitionIds.Select(number => new TopicPartition(topic.Topic, number)))),
        StartMs = value.TransactionStartTimestampMs,
        UpdatedMs = value.TransactionLastUpdateTimestampMs,
        ClientVersion = value.ClientTransactionVersion,
    };

    /// <param name="flexible">`transaction.version` 1 and above: with what came later, in tags.</param>
    public TransactionLogValue ToValue(bool flexible) => new()
    {
        ProducerId = Producer.Value,
        PreviousProducerId = flexible ? PreviousProducer.Value : -1,
        NextProducerId = flexible ? NextProducer.Value : -1,
        ProducerEpoch = Epoch,
        TransactionTimeoutMs = TimeoutMs,
        TransactionStatus = (sbyte)Status,
        TransactionPartitions = Status == TransactionStatus.Empty ? null :
        [
            .. Partitions.Topics.Select(static topic => new TransactionLogValue.PartitionsSchema { Topic = topic.Topic, PartitionIds = [.. topic.Partitions] }),
        ],
        TransactionLastUpdateTimestampMs = UpdatedMs,
        TransactionStartTimestampMs = StartMs,
        ClientTransactionVersion = flexible ? ClientVersion : (short)0,
    };
}
