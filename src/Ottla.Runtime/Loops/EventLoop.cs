using System.Collections.Concurrent;

namespace Ottla.Runtime.Loops;

/// <summary>
/// A serial executor: runs posted steps one at a time and in order, so the state that it owns needs no lock.
/// </summary>
/// <remarks>
/// It has no thread of its own, and runs on its scheduler while it has work. The thread pool drains the whole queue at
/// once, and the simulator runs one step at a time (<see cref="SteppedScheduler"/>).
/// A step that throws is a bug. The exception goes to the fault handler, which ends the process.
/// The callers bound the queue: each request posts a bounded number of steps, and the requests in flight are bounded.
/// </remarks>
public sealed class EventLoop(string name, Action<Exception> fault, ILoopScheduler scheduler) : IThreadPoolWorkItem
{
    private readonly ConcurrentQueue<Action> _steps = new();

    /// <summary>1 while the loop is running or waiting for its scheduler, and 0 while it is idle.</summary>
    private int _scheduled;

    public string Name => name;

    /// <summary>The number of queued steps.</summary>
    public int Waiting => _steps.Count;

    public void Post(Action step)
    {
        _steps.Enqueue(step);
        if (TryMarkScheduled())
            scheduler.Schedule(this);
    }

    /// <summary>
    /// Posts a step that is cheaper than waking a thread. If the loop is idle and the scheduler allows it
    /// (<c>LendsThreads</c>), the calling thread runs this one step. The caller must not hold a lock.
    /// </summary>
    public void PostShort(Action step)
    {
        // Use IsEmpty and not TryPeek. After a TryPeek, ConcurrentQueue keeps references to dequeued steps, which would
        // keep their requests in memory.
        var runsInline = scheduler.LendsThreads && _steps.IsEmpty && TryMarkScheduled();
        if (!runsInline)
        {
            Post(step);
            return;
        }

        var hasMoreSteps = RunStep(step);
        if (hasMoreSteps)
            scheduler.Schedule(this);
    }

    /// <summary>
    /// Runs a step on the loop and returns its result. The caller's continuation runs outside the loop.
    /// </summary>
    public Task<T> Run<T>(Func<T> step)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() => done.SetResult(step()));
        return done.Task;
    }

    /// <summary>
    /// Runs the oldest step. Only the scheduler calls this, after <see cref="ILoopScheduler.Schedule"/>.
    /// </summary>
    /// <returns>Whether more steps are queued. After false, the next post schedules the loop again.</returns>
    public bool RunOne() => RunStep(_steps.TryDequeue(out var step) ? step : null);

    /// <summary>
    /// Runs a step, and returns whether the caller must keep the loop going because more steps are queued.
    /// </summary>
    private bool RunStep(Action? step)
    {
        try
        {
            step?.Invoke();
        }
#pragma warning disable CA1031 // The fault handler ends the process.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            fault(exception);
            return false;
        }

        if (!_steps.IsEmpty)
            return true;
        // Mark the loop as idle, and then check again: a concurrent Post may have added a step while it still saw the
        // loop as scheduled.
        Volatile.Write(ref _scheduled, 0);
        Interlocked.MemoryBarrier();
        return !_steps.IsEmpty && TryMarkScheduled();
    }

    /// <summary>
    /// Returns true if the loop was idle. The caller must then run the loop or pass it to the scheduler.
    /// </summary>
    private bool TryMarkScheduled() => Interlocked.Exchange(ref _scheduled, 1) == 0;

    void IThreadPoolWorkItem.Execute()
    {
        while (RunOne())
        {
            // Drain the queue.
        }
    }
}
