using System.Diagnostics.CodeAnalysis;

namespace Ottla.Tiering;

/// <summary>
/// Bounds the operations that use remote storage at once. Each running operation holds one slot. Thread-safe.
/// </summary>
/// <remarks>One topic cannot take all slots, so its backlog or its stalled objects do not stop the others.</remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "A semaphore whose wait handle is never used holds nothing to dispose."
)]
internal sealed class TopicSlots(int count)
{
    private readonly SemaphoreSlim _brokerSlots = new(count);

    /// <summary>The topics that have running or waiting operations.</summary>
    private readonly Dictionary<string, TopicLimiter> _limitersByTopic = new(StringComparer.Ordinal);

    /// <summary>How much of a shared resource one topic may hold.</summary>
    public static long PerTopicLimitOf(long total) => Math.Max(1, total * 3 / 4);

    /// <summary>Waits for a slot, which the caller disposes.</summary>
    public async Task<IDisposable> Take(string topic, CancellationToken cancellation)
    {
        var limiter = JoinLimiter(topic);

        var slot = new Slot(this, limiter);
        try
        {
            // The topic's limit comes first, so that an operation that waits for it holds none of the broker-wide
            // slots.
            await slot.Acquire(limiter.Slots, cancellation).ConfigureAwait(false);
            await slot.Acquire(_brokerSlots, cancellation).ConfigureAwait(false);
            return slot;
        }
        catch (OperationCanceledException)
        {
            slot.Dispose();
            throw;
        }
    }

    private TopicLimiter JoinLimiter(string topic)
    {
        lock (_limitersByTopic)
        {
            if (!_limitersByTopic.TryGetValue(topic, out var limiter))
            {
                limiter = new TopicLimiter(topic, new SemaphoreSlim((int)PerTopicLimitOf(count)));
                _limitersByTopic[topic] = limiter;
            }

            limiter.OperationCount++;
            return limiter;
        }
    }

    /// <summary>Limits the slots that one topic holds at once.</summary>
    private sealed record TopicLimiter(string Topic, SemaphoreSlim Slots)
    {
        /// <summary>
        /// The topic's running and waiting operations. The limiter is removed when the last one ends.
        /// </summary>
        public int OperationCount { get; set; }
    }

    private sealed class Slot(TopicSlots owner, TopicLimiter limiter) : IDisposable
    {
        private readonly Stack<SemaphoreSlim> _held = [];

        public async Task Acquire(SemaphoreSlim semaphore, CancellationToken cancellation)
        {
            await semaphore.WaitAsync(cancellation).ConfigureAwait(false);
            _held.Push(semaphore);
        }

        public void Dispose()
        {
            while (_held.TryPop(out var semaphore))
                semaphore.Release();
            lock (owner._limitersByTopic)
            {
                if (--limiter.OperationCount == 0)
                    owner._limitersByTopic.Remove(limiter.Topic);
            }
        }
    }
}
