using System.Diagnostics.CodeAnalysis;

namespace Ottla.Tiering;

/// <summary>Bounds the operations that use the store at once. Thread-safe.</summary>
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
    private readonly Dictionary<string, Share> _sharesByTopic = new(StringComparer.Ordinal);

    /// <summary>How much of a shared resource one topic may hold.</summary>
    public static long PerTopicLimitOf(long total) => Math.Max(1, total * 3 / 4);

    /// <summary>Waits for a slot, which the caller disposes.</summary>
    public async Task<IDisposable> Take(string topic, CancellationToken cancellation)
    {
        var share = JoinShare(topic);

        var slot = new Slot(this, share);
        try
        {
            // The topic's limit comes first, so that an operation that waits for it holds none of the common slots.
            await slot.Acquire(share.Slots, cancellation).ConfigureAwait(false);
            await slot.Acquire(_brokerSlots, cancellation).ConfigureAwait(false);
            return slot;
        }
        catch (OperationCanceledException)
        {
            slot.Dispose();
            throw;
        }
    }

    private Share JoinShare(string topic)
    {
        lock (_sharesByTopic)
        {
            if (!_sharesByTopic.TryGetValue(topic, out var share))
            {
                share = new(topic, new((int)PerTopicLimitOf(count)));
                _sharesByTopic[topic] = share;
            }

            share.Users++;
            return share;
        }
    }

    /// <summary>Limits the slots that one topic holds at once.</summary>
    private sealed record Share(string Topic, SemaphoreSlim Slots)
    {
        /// <summary>The topic's running and waiting operations. The share is removed when the last one ends.</summary>
        public int Users { get; set; }
    }

    private sealed class Slot(TopicSlots owner, Share share) : IDisposable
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
            lock (owner._sharesByTopic)
            {
                if (--share.Users == 0)
                    owner._sharesByTopic.Remove(share.Topic);
            }
        }
    }
}
