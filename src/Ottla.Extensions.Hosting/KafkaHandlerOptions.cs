using Ottla.Client;
using Ottla.Runtime;

namespace Ottla.Extensions.Hosting;

/// <summary>Options of a hosted consumer: its retries, its dead-letter topic, and the consumer itself.</summary>
/// <remarks>
/// A queue worker is a hosted consumer in a share group (KIP-932). A parallel consumer is one with a
/// <see cref="MaxConcurrency"/> above 1.
/// </remarks>
public sealed class KafkaHandlerOptions<TKey, TValue>
{
    /// <summary>The retries in an outage have no limit, so they must not become a busy loop.</summary>
    private static readonly TimeSpan OutageDelayMin = TimeSpan.FromMilliseconds(100);

    /// <summary>The topics to consume. It starts with the one that was passed to <c>AddConsumer</c>.</summary>
    public IList<string> Topics { get; } = [];

    /// <summary>How many records are handled at the same time. The default is 1.</summary>
    /// <remarks>
    /// A consumer keeps the order of each key. A queue worker runs this many members. A batch consumer allows only 1.
    /// </remarks>
    public int MaxConcurrency { get; set; } = 1;

    /// <summary>
    /// The maximum number of records per partition that a parallel consumer may have started, counted from the
    /// partition's oldest unfinished record. Null allows 16 for each concurrent handler.
    /// </summary>
    /// <remarks>A stop or a rebalance repeats at most this many records of each partition.</remarks>
    public int? MaxInFlight { get; set; }

    /// <summary>The largest number of records that a batch handler receives. Null means 100.</summary>
    public int? MaxBatchSize { get; set; }

    /// <summary>How long a batch waits for more records after its first one. Null means one second.</summary>
    public TimeSpan? MaxBatchWait { get; set; }

    /// <summary>
    /// How many times a record is handled before it counts as failed, including the first attempt. The default is 3.
    /// </summary>
    /// <remarks>
    /// While a record is being retried, later records wait. In a parallel consumer, only the records with the same key
    /// or beyond <see cref="MaxInFlight"/> wait. The consumer stays in its group between attempts. If a rebalance
    /// revokes the record's partition, the count of attempts starts again.
    /// </remarks>
    public int MaxAttempts { get; set; } = 3;

    /// <summary>
    /// The delay before the first retry. It doubles with each further one. The default is one second.
    /// </summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest delay before a retry. The default is 30 seconds.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Decides whether an exception is retried. Null retries all. A record that cannot be deserialized is never
    /// retried, and a <see cref="DependencyUnavailableException"/> always is.
    /// </summary>
    public Func<Exception, bool>? ShouldRetry { get; set; }

    /// <summary>
    /// The topics that a failed record passes through, in this order, before it goes to <see cref="DeadLetterTopic"/>.
    /// </summary>
    /// <remarks>
    /// Later records with the same key overtake a record that waits in a retry topic. An additional member of the group
    /// reads these topics.
    /// </remarks>
    public IList<KafkaRetryTopic> RetryTopics { get; } = [];

    /// <summary>
    /// The topic that receives a failed record, with its original bytes and the <see cref="DeadLetterHeaders"/>.
    /// </summary>
    /// <remarks>
    /// Without one, a failed record is not committed and stops the consumer, which by default stops the host.
    /// A queue worker first releases the record for further deliveries, and stops before the last one unless its group
    /// has a dead-letter topic. It rejects the record if <see cref="ShouldRetry"/> returns false.
    /// </remarks>
    public string? DeadLetterTopic { get; set; }

    /// <summary>
    /// Changes the consumer's options, such as its deserializers and rebalance callbacks. <c>AutoCommit</c> is always
    /// on.
    /// </summary>
    public Action<KafkaConsumerOptions<TKey, TValue>>? ConfigureConsumer { get; set; }

    internal KafkaParallelOptions Parallelism => new() { MaxConcurrency = MaxConcurrency, MaxInFlight = MaxInFlight };

    /// <summary>The index of a topic in <see cref="RetryTopics"/>, or -1.</summary>
    internal int RetryIndexOf(string topic) => RetryTopics.Select(retry => retry.Topic).ToList().IndexOf(topic);

    internal TimeSpan OutageDelayAfter(int failures)
    {
        var first = RetryDelay > OutageDelayMin ? RetryDelay : OutageDelayMin;
        var longest = MaxRetryDelay > OutageDelayMin ? MaxRetryDelay : OutageDelayMin;
        return ExponentialDelay.After(failures, first, longest);
    }

    internal void Validate(HandlerKind kind)
    {
        Parallelism.Validate();
        ValidateOptionsForKind(kind);
        ValidateRetryTopics();
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(RetryDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRetryDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRetryDelay, TimeSpan.FromDays(1));
        if (Topics.Count == 0 || Topics.Any(string.IsNullOrEmpty))
            throw new ArgumentException("A consumer needs a topic, and no name may be empty.");
        if (DeadLetterTopic is null)
            return;
        ArgumentException.ThrowIfNullOrEmpty(DeadLetterTopic);
        if (Topics.Contains(DeadLetterTopic))
            throw new ArgumentException(
                $"The dead-letter topic {DeadLetterTopic} must not be a topic that is consumed."
            );
    }

    private void ValidateOptionsForKind(HandlerKind kind)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxBatchSize ?? 1, 1, nameof(MaxBatchSize));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxBatchWait ?? TimeSpan.Zero, TimeSpan.Zero, nameof(MaxBatchWait));
        if (kind != HandlerKind.Batch && (MaxBatchSize is not null || MaxBatchWait is not null))
            throw new ArgumentException("MaxBatchSize and MaxBatchWait have no effect here. Use AddBatchConsumer.");
        if (kind == HandlerKind.Batch && MaxConcurrency > 1)
            throw new ArgumentException(
                "MaxConcurrency has no effect on a batch consumer. Add the consumer several times instead."
            );
        var isParallelConsumer = kind == HandlerKind.Record && MaxConcurrency != 1;
        if (MaxInFlight is not null && !isParallelConsumer)
            throw new ArgumentException(
                "MaxInFlight has no effect here. Use AddConsumer with a MaxConcurrency above 1."
            );
        if (kind == HandlerKind.Queue && RetryTopics.Count > 0)
            throw new ArgumentException(
                "RetryTopics has no effect on a queue worker, whose group delivers a failed record again."
            );
    }

    private void ValidateRetryTopics()
    {
        HashSet<string?> used = [.. Topics, DeadLetterTopic];
        foreach (var (topic, delay) in RetryTopics)
        {
            ArgumentException.ThrowIfNullOrEmpty(topic, nameof(RetryTopics));
            ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero, nameof(RetryTopics));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromDays(1), nameof(RetryTopics));
            if (!used.Add(topic))
                throw new ArgumentException($"The retry topic {topic} must differ from the consumer's other topics.");
        }
    }
}

/// <summary>How records reach a handler.</summary>
internal enum HandlerKind
{
    /// <summary>One record per call, from a consumer group.</summary>
    Record,

    /// <summary>Several records per call, from a consumer group.</summary>
    Batch,

    /// <summary>One record per call, from a share group.</summary>
    Queue,
}
