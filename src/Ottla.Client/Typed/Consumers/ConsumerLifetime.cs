using System.Diagnostics.CodeAnalysis;

namespace Ottla.Client;

/// <summary>
/// Allows one consume loop (the application's loop over a consumer's records) at a time, and cancels that loop when the
/// consumer is closed. Thread-safe.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "The sources have no timers, and a loop may use their tokens after the close."
)]
internal sealed class ConsumerLifetime
{
    /// <summary>
    /// How long a poll waits for records. A poll has exclusive access to the consumer, so a call from another thread
    /// may also wait this long.
    /// </summary>
    public const int PollTimeoutMs = 200;

    private readonly CancellationTokenSource _closing = new();
    private readonly CancellationTokenSource _closeExpired = new();
    private int _isLooping;
    private int _isClosing;

    public bool IsClosing => Volatile.Read(ref _isClosing) != 0;

    public CancellationToken Closing => _closing.Token;

    /// <summary>
    /// Marks the consume loop as running, or throws if one already is. Returns a source that is cancelled with the
    /// token or when the consumer closes.
    /// </summary>
    public CancellationTokenSource BeginLoop(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isLooping, 1) != 0)
            throw new InvalidOperationException(
                "The consumer is already being read. For parallel loops, create several consumers in the group."
            );
        return CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
    }

    public void EndLoop() => Volatile.Write(ref _isLooping, 0);

    /// <summary>Returns a source that a close cancels only when its time is up, or when it has ended.</summary>
    public CancellationTokenSource LinkWithCloseExpiry(CancellationToken cancellationToken) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closeExpired.Token);

    public void ExpireClose() => _closeExpired.Cancel();

    /// <summary>Cancels the running loop. Returns false if closing had already begun.</summary>
    public async Task<bool> BeginClose()
    {
        if (Interlocked.Exchange(ref _isClosing, 1) != 0)
            return false;
        await _closing.CancelAsync().ConfigureAwait(false);
        return true;
    }

    public static string[] ValidTopics(IEnumerable<string> topics)
    {
        ArgumentNullException.ThrowIfNull(topics);
        string[] names = [.. topics.Distinct()];
        if (names.Length > 0 && !names.Any(string.IsNullOrEmpty))
            return names;
        throw new ArgumentException(
            "At least one topic is required, and no name may be null or empty.",
            nameof(topics)
        );
    }
}
