using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>The transactional state of a record, if <see cref="ConsumerOptions.ShowsAborted"/> is set.</summary>
public enum TransactionMark : byte
{
    /// <summary>Committed, or written without a transaction.</summary>
    None,

    /// <summary>The record belongs to a transaction that was aborted.</summary>
    Aborted,

    /// <summary>A control record that commits a transaction.</summary>
    CommitMarker,

    /// <summary>A control record that aborts a transaction.</summary>
    AbortMarker,
}

/// <summary>A consumed record.</summary>
/// <remarks>Its key and value stay valid after later polls.</remarks>
public sealed record ConsumedRecord(string Topic, int Partition, Offset Offset)
{
    /// <summary>The timestamp in milliseconds since 1970, or -1 if there is none.</summary>
    public long TimestampMs { get; init; }

    /// <summary>Whether the producer or the broker has set <see cref="TimestampMs"/>.</summary>
    public TimestampType TimestampType { get; init; }

    /// <summary>The key, or null.</summary>
    public ReadOnlyMemory<byte>? Key { get; init; }

    /// <summary>The value, or null for a tombstone.</summary>
    public ReadOnlyMemory<byte>? Value { get; init; }

    /// <summary>The headers in their order. A key may occur several times.</summary>
    public RecordHeader[] Headers { get; init; } = [];

    /// <summary>
    /// How often a share group has delivered the record, including this time. Null outside share groups.
    /// </summary>
    public short? DeliveryCount { get; init; }

    /// <summary>The transactional state. It is set only with <see cref="ConsumerOptions.ShowsAborted"/>.</summary>
    public TransactionMark Transaction { get; init; }

    /// <summary>The epoch of the leader that wrote it.</summary>
    public LeaderEpoch LeaderEpoch { get; init; } = LeaderEpoch.None;

    /// <summary>The producer of a transactional record, with <see cref="ConsumerOptions.ShowsAborted"/>.</summary>
    internal ProducerId? TransactionalProducer { get; init; }
}
