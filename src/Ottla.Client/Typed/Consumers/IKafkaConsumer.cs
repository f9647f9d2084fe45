using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Ottla.Client.Consuming.Groups;

namespace Ottla.Client;

/// <summary>Reads typed records, at least once each.</summary>
/// <remarks>
/// <para>
/// The application reads in an <c>await foreach</c> loop. A record is finished when the loop asks for the next one, and
/// only finished records are committed.
/// If the loop ends at a record by an exception, a cancellation or <c>break</c>, that record is delivered again.
/// </para>
/// <para>
/// One loop may run at a time. The other members may be called from the loop, from a rebalance callback or from another
/// thread. Disposing closes the consumer like <see cref="CloseAsync(CancellationToken)"/>, but logs a failed commit
/// instead of throwing.
/// </para>
/// </remarks>
public interface IKafkaConsumer<TKey, TValue> : IAsyncDisposable
{
    /// <summary>
    /// The partitions that the consumer reads now. A subscription receives them only while a loop runs.
    /// </summary>
    IReadOnlyList<KafkaPartition> Assignment { get; }

    /// <summary>The consumer's identity in its group, for <see cref="IKafkaTransaction.SendOffsetsAsync"/>.</summary>
    GroupMetadata GroupMetadata { get; }

    /// <summary>
    /// Reads from the current subscription or assignment until the token is cancelled or the consumer is closed.
    /// </summary>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    /// <exception cref="BrokerException">An error that is not retriable, such as a missing permission.</exception>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(CancellationToken cancellationToken = default);

    /// <summary>Subscribes to a topic and reads from it, like <see cref="ConsumeAsync(CancellationToken)"/>.</summary>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(
        string topic,
        CancellationToken cancellationToken = default
    ) => ConsumeAsync([topic], cancellationToken);

    /// <summary>Subscribes to topics and reads from them, like <see cref="ConsumeAsync(CancellationToken)"/>.</summary>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeAsync(
        IEnumerable<string> topics,
        CancellationToken cancellationToken = default
    )
    {
        Subscribe(topics);
        return ConsumeAsync(cancellationToken);
    }

    /// <summary>
    /// Reads batches from the current subscription or assignment. A batch is finished when the loop asks for the next.
    /// </summary>
    /// <remarks>
    /// A batch is never empty and may mix partitions. If the loop ends at a batch, all its records are delivered again.
    /// </remarks>
    /// <param name="maxSize">The largest number of records in a batch.</param>
    /// <param name="maxWait">How long a batch that has its first record waits for more.</param>
    /// <exception cref="OperationCanceledException">
    /// The token was cancelled. An incomplete batch is not committed.
    /// </exception>
    IAsyncEnumerable<IReadOnlyList<KafkaRecord<TKey, TValue>>> ConsumeBatchesAsync(
        int maxSize,
        TimeSpan maxWait,
        CancellationToken cancellationToken = default
    ) => throw Unsupported();

    /// <summary>
    /// Subscribes to a topic and reads it like <see cref="ConsumeBatchesAsync(int, TimeSpan, CancellationToken)"/>.
    /// </summary>
    IAsyncEnumerable<IReadOnlyList<KafkaRecord<TKey, TValue>>> ConsumeBatchesAsync(
        string topic,
        int maxSize,
        TimeSpan maxWait,
        CancellationToken cancellationToken = default
    )
    {
        Subscribe(topic);
        return ConsumeBatchesAsync(maxSize, maxWait, cancellationToken);
    }

    /// <summary>
    /// Reads the partitions that were passed to <see cref="Assign"/> up to the end that they have when the loop starts.
    /// </summary>
    /// <remarks>
    /// With <see cref="KafkaIsolationLevel.ReadCommitted"/>, a partition ends before its first open transaction.
    /// </remarks>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeToEndAsync(CancellationToken cancellationToken = default) =>
        throw Unsupported();

    /// <summary>
    /// Assigns all partitions of a topic, and reads them like <see cref="ConsumeToEndAsync(CancellationToken)"/>.
    /// </summary>
    /// <exception cref="BrokerException">The topic does not exist.</exception>
    IAsyncEnumerable<KafkaRecord<TKey, TValue>> ConsumeToEndAsync(
        string topic,
        CancellationToken cancellationToken = default
    ) => throw Unsupported();

    /// <summary>
    /// Handles the records of the current subscription or assignment in parallel, and keeps the order of each key.
    /// </summary>
    /// <remarks>
    /// Records without a key run in any order. A partition is committed up to its first unfinished record.
    /// A rebalance and the end of this call wait for the running handlers, so a handler must not wait for the consumer
    /// to close. If a handler throws, no further record starts, and this call throws that exception.
    /// A seek takes effect once its partition's records have finished, up to the last one that has started. If several
    /// seeks are waiting for that, the earliest position applies.
    /// </remarks>
    /// <param name="handler">
    /// Its token is cancelled when a stop has waited for <see cref="KafkaParallelOptions.DrainTimeout"/>.
    /// </param>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    Task ProcessAsync(
        Func<KafkaRecord<TKey, TValue>, CancellationToken, Task> handler,
        KafkaParallelOptions? options = null,
        CancellationToken cancellationToken = default
    ) => throw Unsupported();

    /// <summary>Replaces the subscription. The group assigns the topics' partitions to its members.</summary>
    void Subscribe(params IEnumerable<string> topics);

    /// <summary>
    /// Subscribes to all topics that match a pattern. New topics are found within <c>metadata.max.age.ms</c>.
    /// </summary>
    void Subscribe(Regex pattern);

    /// <summary>
    /// Reads these partitions without joining the group. They start at the group's committed offsets.
    /// </summary>
    /// <remarks>
    /// It does not commit the partitions that it removes. With automatic commits, a running loop reads the group's
    /// offsets every 30 seconds and commits them again, so that they do not expire. A reset from outside lasts only
    /// until the consumer finishes another record of that partition, so stop the consumer before you reset its offsets.
    /// </remarks>
    void Assign(params IEnumerable<KafkaPartition> partitions);

    /// <summary>
    /// Commits the finished records, gives up all partitions and leaves the group. The consumer can subscribe again.
    /// </summary>
    Task UnsubscribeAsync(CancellationToken cancellationToken = default);

    /// <summary>Stops returning records of partitions until they are resumed, also across rebalances.</summary>
    void Pause(params IEnumerable<KafkaPartition> partitions);

    /// <summary>Continues with paused partitions.</summary>
    void Resume(params IEnumerable<KafkaPartition> partitions);

    /// <summary>Continues a partition at an offset.</summary>
    /// <exception cref="InvalidOperationException">The partition is not assigned to this consumer.</exception>
    void Seek(KafkaPartition partition, long offset);

    /// <summary>
    /// Continues a partition at the first record with this timestamp or a later one, or else at its end.
    /// </summary>
    void Seek(KafkaPartition partition, DateTimeOffset timestamp);

    /// <summary>Continues a partition at its oldest record.</summary>
    void SeekToBeginning(KafkaPartition partition);

    /// <summary>Continues a partition after its newest record.</summary>
    void SeekToEnd(KafkaPartition partition);

    /// <summary>Commits all finished records. Inside the loop, that excludes the current one.</summary>
    /// <exception cref="BrokerException">The commit was rejected or timed out.</exception>
    Task CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>Finishes a record, and commits it and those before it in its partition.</summary>
    /// <remarks>
    /// Automatic commits do not undo it, unless you seek afterwards. All commits are sent in their order, but one that
    /// has timed out can still reach the coordinator late. The call is refused during <see cref="ProcessAsync"/>,
    /// because it would also commit earlier records that are still being handled.
    /// </remarks>
    Task CommitAsync(KafkaRecord<TKey, TValue> record, CancellationToken cancellationToken = default);

    /// <summary>Commits offsets. Each is the offset of the next record to read.</summary>
    Task CommitAsync(IReadOnlyDictionary<KafkaPartition, long> offsets, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the offset of the first unfinished record of each assigned partition whose position is known.
    /// </summary>
    Task<IReadOnlyDictionary<KafkaPartition, long>> GetPositionsAsync(CancellationToken cancellationToken = default);

    /// <summary>Returns all offsets that the consumer's group has committed.</summary>
    Task<IReadOnlyDictionary<KafkaPartition, long>> GetCommittedOffsetsAsync(
        CancellationToken cancellationToken = default
    );

    /// <summary>Requests the range of offsets in a partition from its leader.</summary>
    Task<KafkaWatermarks> GetWatermarksAsync(KafkaPartition partition, CancellationToken cancellationToken = default);

    /// <summary>
    /// Ends the loop, commits the finished records and leaves the group, within
    /// <see cref="KafkaClientOptions.CloseTimeout"/>.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting for the brokers. The consumer is closed in any case.</param>
    /// <exception cref="BrokerException">The finished records could not be committed.</exception>
    Task CloseAsync(CancellationToken cancellationToken = default);

    /// <summary>Closes the consumer like <see cref="CloseAsync(CancellationToken)"/>, with another timeout.</summary>
    Task CloseAsync(TimeSpan timeout, CancellationToken cancellationToken = default);

    /// <summary>For members that an application's own implementation of this interface may lack.</summary>
    private NotSupportedException Unsupported([CallerMemberName] string member = "") =>
        new($"{GetType()} does not implement {member}.");
}
