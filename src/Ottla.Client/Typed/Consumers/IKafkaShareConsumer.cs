namespace Ottla.Client;

/// <summary>Reads typed records as a member of a share group, which uses topics as queues (KIP-932).</summary>
/// <remarks>
/// A record is accepted when the loop asks for the next one. If the loop ends at a record, that record is released for
/// another delivery. The consumer acquires about as many records as the loop finishes in a second, and renews their
/// locks while the loop runs. One loop may run at a time. The group's config <c>share.auto.offset.reset</c> decides
/// where a new group starts; its default is <c>latest</c>.
/// </remarks>
public interface IKafkaShareConsumer<TKey, TValue> : IAsyncDisposable
{
    /// <summary>
    /// Subscribes to topics and reads from them until the token is cancelled or the consumer is closed.
    /// </summary>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    /// <exception cref="BrokerException">
    /// An error that is not retriable, such as a cluster without share groups.
    /// </exception>
    /// <exception cref="Settings.SettingException">
    /// The application has set <c>IsolationLevel</c> to <c>ReadCommitted</c>, but the group's config differs.
    /// </exception>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(
        IEnumerable<string> topics,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Subscribes to a topic and reads from it until the token is cancelled or the consumer is closed.
    /// </summary>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(
        string topic,
        CancellationToken cancellationToken = default
    ) => ConsumeAsync([topic], cancellationToken);

    /// <summary>Marks the loop's current record as processed, even if the loop ends at it.</summary>
    /// <exception cref="InvalidOperationException">It is not the current record.</exception>
    void Accept(KafkaRecord<TKey, TValue> record);

    /// <summary>Returns the loop's current record to the group for another delivery.</summary>
    void Release(KafkaRecord<TKey, TValue> record);

    /// <summary>Marks the loop's current record as unprocessable. It is not delivered again.</summary>
    void Reject(KafkaRecord<TKey, TValue> record);

    /// <summary>
    /// Ends the loop, sends the acknowledgements and leaves the group, within
    /// <see cref="KafkaClientOptions.CloseTimeout"/>.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting for the brokers. The consumer is closed in any case.</param>
    Task CloseAsync(CancellationToken cancellationToken = default);

    /// <summary>Closes the consumer like <see cref="CloseAsync(CancellationToken)"/>, with another timeout.</summary>
    Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default);
}
