using Ottla.Client.Consuming.Groups;

namespace Ottla.Client;

/// <summary>An open transaction of a producer. Disposing it aborts it unless it was committed.</summary>
/// <remarks>
/// After an error, <see cref="BrokerException.InTransaction"/> says whether to retry, to abort, or to replace the
/// producer.
/// </remarks>
public interface IKafkaTransaction : IAsyncDisposable
{
    /// <summary>
    /// Commits a consumer group's offsets with the transaction. Turn off <c>AutoCommit</c> for that consumer.
    /// </summary>
    /// <param name="group">The consumer's <c>GroupMetadata</c>.</param>
    /// <param name="offsets">For each partition, the offset of the next record to read.</param>
    Task SendOffsetsAsync(
        GroupMetadata group,
        IReadOnlyDictionary<KafkaPartition, long> offsets,
        CancellationToken cancellationToken = default
    );

    /// <summary>Commits a consumed record, and those before it in its partition, with the transaction.</summary>
    /// <exception cref="InvalidOperationException">The consumer is running <c>ProcessAsync</c>.</exception>
    Task SendOffsetAsync<TKey, TValue>(
        IKafkaConsumer<TKey, TValue> consumer,
        KafkaRecord<TKey, TValue> record,
        CancellationToken cancellationToken = default
    )
    {
        (consumer as KafkaConsumer<TKey, TValue>)?.ThrowIfParallel(
            "a transaction cannot commit a record. Use ConsumeBatchesAsync"
        );
        var offsets = new Dictionary<KafkaPartition, long> { [record.TopicPartition] = record.Offset + 1 };
        return SendOffsetsAsync(consumer.GroupMetadata, offsets, cancellationToken);
    }

    /// <summary>Waits for all records of the transaction and makes them visible together.</summary>
    /// <exception cref="BrokerException">
    /// The commit has failed, or any send of the transaction has, even one that threw before its record was queued.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was cancelled. A commit that was already sent continues: call this method again for its outcome.
    /// </exception>
    Task CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>Discards the transaction's records and offsets.</summary>
    /// <exception cref="InvalidOperationException">
    /// An earlier commit, whose wait was cancelled or timed out, has succeeded.
    /// </exception>
    Task AbortAsync(CancellationToken cancellationToken = default);
}
