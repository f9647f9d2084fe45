using Ottla.Log;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination;

/// <summary>The partitions of a coordinator's topic as it sees them. Called from the loops of shards.</summary>
public interface ICoordinatorLog
{
    /// <summary>Bytes that one batch of the partition may have (`max.message.bytes`).</summary>
    int BatchBytesMax(int partition);

    /// <summary>Appends the records as one batch at the end of a partition that this node leads in this epoch, and in no other. Completes
    /// when the batch stands in the local log, so that the order of records is settled; <see cref="LogAppend.Committed"/> completes when
    /// the high watermark has passed it, or with the error that ended the wait: then the records may be lost or not. The memory of the
    /// records may be let go once the task has completed.</summary>
    /// <param name="partition">Which.</param>
    /// <param name="epoch">In which it was decided.</param>
    /// <param name="records">None where a transaction is ended.</param>
    /// <param name="transaction">The transaction that they belong to, or that a marker ends; null for others.</param>
    ValueTask<LogAppend> Append(int partition, LeaderEpoch epoch, IReadOnlyList<RawRecord> records, TransactionalWrite? transaction = null);

    /// <summary>Completes once it is sure that no other node led the partition when this was called, or with why that can't be
    /// said.</summary>
    Task<ErrorCode> ConfirmLeadership(int partition, LeaderEpoch epoch);

    /// <summary>Begins to find out whether a producer's transaction is open; no verification where it is open in that partition
    /// already.</summary>
    (ErrorCode Error, TransactionVerification? Verification) BeginVerification(int partition, ProducerId producer, short epoch, bool raisesEpochs);

    /// <summary>The records were appended, or will not be.</summary>
    void EndVerification(int partition, TransactionVerification verification);

    /// <summary>The batches from an offset on, as many as one read brings; <see cref="Offset.None"/> is the log's start. May block on the
    /// disk. The memory of the batches is valid until the next read.</summary>
    /// <exception cref="IOException">The log can't be read there.</exception>
    /// <exception cref="Protocol.Wire.MalformedMessageException">What lies there is no batch.</exception>
    LogRead Read(int partition, LeaderEpoch epoch, Offset from);
}

/// <summary>Key and value of one record, in Kafka's format with its leading version; a null value is a tombstone.</summary>
public readonly record struct RawRecord(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value);

/// <summary>What makes a batch one of a producer's transaction.</summary>
/// <param name="Producer">Whose.</param>
/// <param name="ProducerEpoch">An older one than the log knows is refused with INVALID_PRODUCER_EPOCH.</param>
/// <param name="End">The batch is the marker that ends it; null for records.</param>
/// <param name="Verification">That the transaction was verified to be open; null where nobody asks for that.</param>
public sealed record TransactionalWrite(ProducerId Producer, short ProducerEpoch, TransactionEnd? End = null, TransactionVerification? Verification = null);

/// <summary>How a transaction ends.</summary>
/// <param name="Commits">Or is aborted.</param>
/// <param name="CoordinatorEpoch">Of the coordinator that says so; an older one than the log knows is refused with
/// TRANSACTION_COORDINATOR_FENCED.</param>
/// <param name="TransactionVersion">From 2 on the marker's epoch is above that of the records (KIP-890, KIP-1228).</param>
public readonly record struct TransactionEnd(bool Commits, int CoordinatorEpoch, sbyte TransactionVersion);

/// <summary>What became of an append.</summary>
/// <param name="Error">Not <see cref="ErrorCode.None"/>: nothing was written.</param>
/// <param name="Base">Offset of the batch's first record.</param>
/// <param name="Committed">The high watermark has passed the batch (<see cref="ErrorCode.None"/>), or why nobody waits for that any
/// more.</param>
public readonly record struct LogAppend(ErrorCode Error, Offset Base, Task<ErrorCode> Committed)
{
    public static LogAppend Refused(ErrorCode error) => new(error, Offset.None, Task.FromResult(error));
}

/// <summary>What one read brought.</summary>
/// <param name="Error">Not <see cref="ErrorCode.None"/>: the partition is not led here in that epoch, or its disk is gone; nothing was
/// read.</param>
/// <param name="Next">From where to read on.</param>
/// <param name="Committed">Not null: the log ends here. Completes when the high watermark has passed that end, as an append's does.</param>
public readonly record struct LogRead(ErrorCode Error, IReadOnlyList<LogBatch> Batches, Offset Next, Task<ErrorCode>? Committed)
{
    public static LogRead Refused(ErrorCode error) => new(error, [], Offset.None, null);
}

/// <summary>One batch that was read back.</summary>
/// <param name="Base">Offset of the first record.</param>
/// <param name="Producer">Of a transactional batch or marker; <see cref="ProducerId.None"/> otherwise.</param>
/// <param name="Marker">True: this batch commits the producer's transaction; false: aborts it; null: a batch of records.</param>
/// <param name="Records">Offset, key and value of each record; empty for a marker.</param>
public readonly record struct LogBatch(
    Offset Base, ProducerId Producer, bool? Marker, IReadOnlyList<(Offset Offset, RawRecord Record)> Records);
