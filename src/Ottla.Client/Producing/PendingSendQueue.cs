namespace Ottla.Client.Producing;

/// <summary>
/// Keeps the sends to a topic in call order while one of them waits for metadata or buffer space. Otherwise, sends that
/// the caller does not await could be reordered.
/// </summary>
/// <remarks>
/// It is thread-safe. The callers bound its size: each waits with one record, for at most <c>max.block.ms</c>.
/// </remarks>
internal sealed class PendingSendQueue
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Task> _lastSendByTopic = [];

    /// <summary>
    /// The size of <see cref="_lastSendByTopic"/>, so that readers can skip the lock while no send is pending.
    /// </summary>
    private int _topicCount;

    /// <summary>Returns the task that the topic's next send must wait for, or null.</summary>
    public Task? LastPendingSend(string topic)
    {
        if (Volatile.Read(ref _topicCount) == 0)
            return null;
        lock (_lock)
            return _lastSendByTopic.GetValueOrDefault(topic);
    }

    /// <summary>Registers a pending send, so that later sends to the topic wait for it.</summary>
    /// <param name="topic">The record's topic.</param>
    /// <param name="appending">The append, which has started but not completed.</param>
    public async ValueTask Track(string topic, ValueTask appending)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task? previous;
        lock (_lock)
        {
            previous = _lastSendByTopic.GetValueOrDefault(topic);
            _lastSendByTopic[topic] = done.Task;
            _topicCount = _lastSendByTopic.Count;
        }

        try
        {
            await appending.ConfigureAwait(false);
        }
        finally
        {
            // A new send waits only for the latest pending send. This send's signal must therefore not complete before
            // its predecessor's, which may belong to another thread or take longer.
            if (previous is null || previous.IsCompleted)
                Complete(topic, done);
            else
                _ = previous.ContinueWith(
                    _ => Complete(topic, done),
                    CancellationToken.None,
                    TaskContinuationOptions.ExecuteSynchronously,
                    TaskScheduler.Default
                );
        }
    }

    private void Complete(string topic, TaskCompletionSource done)
    {
        lock (_lock)
        {
            if (_lastSendByTopic[topic] == done.Task)
                _lastSendByTopic.Remove(topic);
            _topicCount = _lastSendByTopic.Count;
        }

        done.SetResult();
    }
}
