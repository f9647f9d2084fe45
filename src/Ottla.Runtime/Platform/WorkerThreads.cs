namespace Ottla.Runtime.Platform;

/// <summary>A bounded number of threads for work that may block. A thread starts when none is free, and ends when it has been idle.</summary>
/// <remarks>Any thread. The callers bound the queue. An exception in the work ends the process.</remarks>
internal sealed class WorkerThreads(string name, int threadsMax)
{
    private const int IdleMs = 10_000;

    private readonly Queue<Action> _queue = [];
    private int _threads;
    private int _idle;
    private bool _isRetired;

    /// <summary>Queues the work if all threads are in use.</summary>
    public void Post(Action work) => Post(work, mayQueue: true);

    /// <summary>False if all threads are in use.</summary>
    public bool TryPost(Action work) => Post(work, mayQueue: false);

    /// <summary>From now on a thread ends as soon as it has no work.</summary>
    public void Retire()
    {
        lock (_queue)
        {
            _isRetired = true;
            Monitor.PulseAll(_queue);
        }
    }

    private bool Post(Action work, bool mayQueue)
    {
        lock (_queue)
        {
            var hasIdle = _idle > _queue.Count;
            if (!hasIdle && _threads == threadsMax && !mayQueue) return false;
            _queue.Enqueue(work);
            if (hasIdle) Monitor.Pulse(_queue);
            if (hasIdle || _threads == threadsMax) return true;
            _threads++;
            _idle++;
        }

        new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
        return true;
    }

    private void Run()
    {
        for (var isNew = true; RunNext(isNew); isNew = false)
        {
            // The work is a local of RunNext, so an idle thread keeps nothing alive.
        }
    }

    private bool RunNext(bool isNew)
    {
        Action? work;
        lock (_queue)
        {
            if (!isNew) _idle++;
            while (!_queue.TryDequeue(out work) && !_isRetired && (Monitor.Wait(_queue, IdleMs) || _queue.Count > 0))
            {
                // Another thread may have taken the work that this one was woken for.
            }

            _idle--;
            if (work is null) _threads--;
        }

        work?.Invoke();
        return work is not null;
    }
}
