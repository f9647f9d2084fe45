namespace Ottla.Testing;

/// <summary>
/// Simulates the operating system process of an embedded node from one start to its end, so that a test can freeze or
/// kill it. Thread-safe.
/// </summary>
/// <remarks>
/// The node reaches event loops, timers, sockets and files only through decorators that check this object and register
/// what they open. After a kill, no further callback of an event loop or timer runs. The node's unfinished asynchronous
/// methods may continue, but can neither send nor write.
/// </remarks>
internal sealed class SimulatedProcess
{
    /// <summary>
    /// How long a kill waits for running callbacks. They normally end quickly once their files and sockets fail, so the
    /// limit only keeps a deadlocked node from hanging the test.
    /// </summary>
    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly HashSet<IDisposable> _listeners = [];
    private readonly HashSet<IDisposable> _resources = [];
    private readonly TaskCompletionSource _killed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _callbacksEndedAfterKill = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );
    private volatile TaskCompletionSource? _resumed;
    private int _runningCallbacks;

    public bool IsKilled => _killed.Task.IsCompleted;

    public Task Killed => _killed.Task;

    /// <summary>Completes when the node is resumed or killed; null if it is not frozen.</summary>
    public Task? PendingResume => _resumed?.Task;

    public void Freeze()
    {
        lock (_lock)
        {
            if (!IsKilled)
                _resumed ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    public void Resume()
    {
        lock (_lock)
        {
            var resumed = _resumed;
            _resumed = null;
            resumed?.SetResult();
        }
    }

    /// <summary>False if the node was killed; otherwise <see cref="EndCallback"/> must follow.</summary>
    public bool TryBeginCallback()
    {
        lock (_lock)
        {
            if (!IsKilled)
                _runningCallbacks++;
            return !IsKilled;
        }
    }

    public void EndCallback()
    {
        lock (_lock)
        {
            if (--_runningCallbacks == 0 && IsKilled)
                _callbacksEndedAfterKill.TrySetResult();
        }
    }

    /// <summary>Disposes the resource when the node is killed, or now if it has been.</summary>
    public void DisposeOnKill(IDisposable resource, bool isListener = false)
    {
        lock (_lock)
        {
            var owned = isListener ? _listeners : _resources;
            if (!IsKilled && owned.Add(resource))
                return;
        }

        if (IsKilled)
            resource.Dispose();
    }

    public void Unregister(IDisposable resource)
    {
        lock (_lock)
        {
            if (!_resources.Remove(resource))
                _listeners.Remove(resource);
        }
    }

    /// <summary>Closes everything that the node has open, and waits for the callbacks that were running.</summary>
    public async Task Kill()
    {
        IDisposable[] open;
        lock (_lock)
        {
            _killed.TrySetResult();
            if (_runningCallbacks == 0)
                _callbacksEndedAfterKill.TrySetResult();
            // Close listeners first: a peer that notices the end of its connection must find the port closed.
            open = [.. _listeners, .. _resources];
            _listeners.Clear();
            _resources.Clear();
        }

        foreach (var resource in open)
            resource.Dispose();
        // Wake whatever waits for a frozen node, so that it notices the kill.
        Resume();
        await _callbacksEndedAfterKill
            .Task.WaitAsync(CallbackTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
