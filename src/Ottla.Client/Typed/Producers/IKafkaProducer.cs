namespace Ottla.Client;

/// <summary>Sends typed records. It is thread-safe and meant to be shared.</summary>
/// <remarks>
/// Records of one partition are written in the order of the calls, whether or not each call is awaited. Retriable
/// errors are retried. Disposing is <see cref="CloseAsync(CancellationToken)"/>.
/// </remarks>
public interface IKafkaProducer<TKey, TValue> : IAsyncDisposable
{
    /// <summary>Sends a record and waits for its acknowledgement.</summary>
    /// <exception cref="BrokerException">
    /// The record was rejected or timed out. After a timeout it may still have been written.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was cancelled. A record that was already queued is still sent.
    /// </exception>
    Task<KafkaDelivery> SendAsync(KafkaMessage<TKey, TValue> message, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="SendAsync(KafkaMessage{TKey, TValue}, CancellationToken)"/>
    Task<KafkaDelivery> SendAsync(
        string topic,
        TKey? key,
        TValue? value,
        CancellationToken cancellationToken = default
    ) => SendAsync(new KafkaMessage<TKey, TValue>(topic, key, value), cancellationToken);

    /// <summary>Sends a record without a key and waits for its acknowledgement.</summary>
    Task<KafkaDelivery> SendAsync(string topic, TValue value, CancellationToken cancellationToken = default) =>
        SendAsync(new KafkaMessage<TKey, TValue>(topic, default, value) { HasKey = false }, cancellationToken);

    /// <summary>Sends a record with a null value, which deletes the key from a compacted topic.</summary>
    Task<KafkaDelivery> SendTombstoneAsync(string topic, TKey key, CancellationToken cancellationToken = default) =>
        SendAsync(new KafkaMessage<TKey, TValue>(topic, key, default) { IsTombstone = true }, cancellationToken);

    /// <summary>
    /// Queues a record without waiting for its acknowledgement. This is the fastest way to send many records.
    /// </summary>
    /// <remarks>
    /// It waits only for metadata and buffer space. A failed delivery is thrown by the next flush, commit, close or
    /// dispose.
    /// </remarks>
    /// <exception cref="BrokerException">The record could not be queued.</exception>
    ValueTask EnqueueAsync(KafkaMessage<TKey, TValue> message, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="EnqueueAsync(KafkaMessage{TKey, TValue}, CancellationToken)"/>
    ValueTask EnqueueAsync(string topic, TKey? key, TValue? value, CancellationToken cancellationToken = default) =>
        EnqueueAsync(new KafkaMessage<TKey, TValue>(topic, key, value), cancellationToken);

    /// <summary>Sends the records of all earlier calls without lingering, and waits for their results.</summary>
    /// <remarks>It also waits for sends that are not queued yet, but not for sends that begin after it.</remarks>
    /// <exception cref="BrokerException">
    /// An earlier enqueued record has failed. Either it is this caller's, or no flush had reported it before this one
    /// began. Tasks that were started from the same execution context can count as one caller.
    /// </exception>
    Task FlushAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Begins a transaction, to which all records belong until it ends. It requires the option <c>TransactionalId</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The producer is not transactional, or a transaction is open.
    /// </exception>
    Task<IKafkaTransaction> BeginTransactionAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Flushes for at most <see cref="KafkaClientOptions.CloseTimeout"/>, fails the remaining records, and closes the
    /// connections.
    /// </summary>
    /// <param name="cancellationToken">Ends the flush early. The producer is closed in any case.</param>
    /// <exception cref="BrokerException">Enqueued records have failed since the last flush.</exception>
    Task CloseAsync(CancellationToken cancellationToken = default);

    /// <summary>Closes the producer like <see cref="CloseAsync(CancellationToken)"/>, with another timeout.</summary>
    Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default);
}
