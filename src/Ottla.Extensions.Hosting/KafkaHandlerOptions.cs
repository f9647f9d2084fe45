using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Options of a hosted consumer: its retries, its dead-letter topic, and the consumer itself.</summary>
public sealed class KafkaHandlerOptions<TKey, TValue>
{
    /// <summary>The topics to consume. It starts with the one that was passed to `AddConsumer`.</summary>
    public IList<string> Topics { get; } = [];

    /// <summary>How often a record is handled before it counts as failed, including the first attempt. The default is 3.</summary>
    /// <remarks>Later records wait meanwhile. All attempts and delays together must fit into the consumer's `MaxPollInterval`.</remarks>
    public int MaxAttempts { get; set; } = 3;

    /// <summary>The delay before the first retry. It doubles with each further one. The default is one second.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest delay before a retry. The default is 30 seconds.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Decides whether an exception is retried. Null retries all. A record that cannot be deserialized is never retried.</summary>
    public Func<Exception, bool>? ShouldRetry { get; set; }

    /// <summary>The topic that receives a failed record, with its original bytes and the <see cref="DeadLetterHeaders"/>.</summary>
    /// <remarks>Without one, a failed record is not committed and stops the consumer, which by default stops the host.</remarks>
    public string? DeadLetterTopic { get; set; }

    /// <summary>Changes the consumer's options, such as its deserializers and rebalance callbacks. `AutoCommit` is always on.</summary>
    public Action<KafkaConsumerOptions<TKey, TValue>>? ConfigureConsumer { get; set; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(RetryDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRetryDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRetryDelay, TimeSpan.FromDays(1));
        if (Topics.Count == 0 || Topics.Any(string.IsNullOrEmpty)) throw new ArgumentException("A consumer needs a topic, and no name may be empty.");
        if (DeadLetterTopic is null) return;
        ArgumentException.ThrowIfNullOrEmpty(DeadLetterTopic);
        if (Topics.Contains(DeadLetterTopic)) throw new ArgumentException($"The dead-letter topic {DeadLetterTopic} must not be a topic that is consumed.");
    }
}
