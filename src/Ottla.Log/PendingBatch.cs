using System.Diagnostics.CodeAnalysis;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log;

/// <summary>
/// The source of appended batches. It determines how they are validated, and whether offsets are assigned.
/// </summary>
public enum AppendOrigin
{
    /// <summary>From a producer. Sequences, epochs and duplicates are checked.</summary>
    Client,

    /// <summary>From a coordinator, including markers. Epochs are checked, but records are not deduplicated.</summary>
    Coordinator,

    /// <summary>
    /// From the leader. Offsets and epochs are kept, and a batch that cannot follow the log's end is rejected.
    /// </summary>
    Replication,

    /// <summary>
    /// From another cluster, which has already checked them. They get their offsets as a producer's batches do.
    /// </summary>
    Import,

    /// <summary>
    /// The markers that abort the transactions that are still open when a mirror or a restore has ended.
    /// </summary>
    ImportAbort,
}

/// <summary>One batch to append, and the result of the append.</summary>
/// <param name="bytes">
/// The batch; base offset and leader epoch are patched in place. The caller owns the memory, which is not used after
/// the append.
/// </param>
/// <param name="header">Header of these bytes, as validated (read again where the timestamp was set).</param>
public struct PendingBatch(Memory<byte> bytes, in BatchHeader header)
{
    private readonly BatchHeader _header = header;

    public readonly Memory<byte> Bytes => bytes;

    [UnscopedRef]
    public readonly ref readonly BatchHeader Header => ref _header;

    /// <summary>
    /// Allows the batch to begin a transaction in this partition. Without it, the batch can only continue an open one.
    /// </summary>
    public TransactionVerification? Verification { get; init; }

    /// <summary>
    /// The transaction version of a marker. From version 2 on, its epoch is above that of the transaction's records
    /// (KIP-890).
    /// </summary>
    public sbyte TransactionVersion { get; init; }

    /// <summary>
    /// The error with which an earlier batch of this producer was rejected, if any. This batch gets the same error
    /// unless the log has the earlier one by now.
    /// </summary>
    public ErrorCode RefusalBefore { get; init; }

    /// <summary>
    /// Whether the batch's client would treat OUT_OF_ORDER_SEQUENCE_NUMBER as fatal, instead of starting a new epoch at
    /// sequence 0.
    /// </summary>
    internal bool IsSequenceErrorFatal { get; init; }

    /// <summary>
    /// Whether this is a retry of the first batch of its producer that the partition refused. Producers retry in order,
    /// so the producer has no earlier batch left to send.
    /// </summary>
    internal bool IsOldestRetry { get; init; }

    /// <summary>
    /// Set if the batch was refused because the log has never held a record and the batch's sequence is not 0, so that
    /// an earlier batch may still be on its way.
    /// </summary>
    internal bool MayLackPredecessor { get; set; }

    /// <summary>
    /// NONE if the batch is in the log, either from this append or an earlier one (<see cref="IsDuplicate"/>).
    /// </summary>
    public ErrorCode Error { get; internal set; } = ErrorCode.None;

    /// <summary>Offset of the batch's first record; none where it was refused.</summary>
    public Offset BaseOffset { get; internal set; } = Offset.None;

    /// <summary>
    /// The append time in Unix milliseconds if the topic uses LogAppendTime, the original's timestamp for a duplicate,
    /// and otherwise -1.
    /// </summary>
    public long LogAppendTime { get; internal set; } = BatchHeader.NoTimestamp;

    /// <summary>It was sent before; nothing was written.</summary>
    public bool IsDuplicate { get; internal set; }

    /// <summary>The log did not know the batch's producer before.</summary>
    public bool IsOfNewProducer { get; internal set; }

    /// <summary>
    /// Fails the batch because of another batch or an I/O error. An existing error or duplicate result is kept.
    /// </summary>
    internal void Refuse(ErrorCode error)
    {
        if (Error != ErrorCode.None || IsDuplicate)
            return;
        Error = error;
        BaseOffset = Offset.None;
        LogAppendTime = BatchHeader.NoTimestamp;
    }
}
