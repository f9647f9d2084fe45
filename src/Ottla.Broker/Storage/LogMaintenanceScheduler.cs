using Ottla.Log.Directories;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Storage;

/// <summary>
/// Runs the periodic work of the log directories, such as retention and checkpoints, once a second. The same timer also
/// calls `everySecond`, with which other parts of the broker start their periodic work. That callback must not block.
/// </summary>
/// <remarks>
/// With several directories, each task has its own loop and thread, so a hung disk stops only the work on it.
/// </remarks>
internal sealed class LogMaintenanceScheduler : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly List<Worker> _workers;
    private readonly LogDirectories _directories;
    private readonly Action _everySecond;
    private readonly ITimer _timer;
    private volatile bool _stopped;

    public LogMaintenanceScheduler(
        LogDirectories directories,
        Action everySecond,
        TimeProvider time,
        Action<Exception> fault,
        ILoopScheduler loops
    )
    {
        (_directories, _everySecond) = (directories, everySecond);

        // With one directory, a single task (Tick) does all the work on the shared threads. With several directories,
        // the work is split into tasks with dedicated threads.
        var tasks = directories.All.Count == 1 ? [directories.Tick] : directories.MaintenanceTasks;
        var threads = tasks.Count == 1 ? loops : loops.ForBlocking("upkeep", tasks.Count);
        _workers = [.. tasks.Select(task => new Worker(new EventLoop("upkeep", fault, threads), task))];
        _timer = time.CreateTimer(
            static scheduler => ((LogMaintenanceScheduler)scheduler!).OnTimer(),
            this,
            Interval,
            Interval
        );
    }

    /// <summary>Completes when the work in progress has ended.</summary>
    public Task Stop()
    {
        _stopped = true;
        _timer.Dispose();
        // A loop runs its work in order, so an empty item completes after the work before it.
        return Task.WhenAll(_workers.Select(worker => worker.Loop.Run(static () => true)));
    }

    /// <summary>Applies retention now, without waiting for `log.retention.check.interval.ms`.</summary>
    public Task ApplyRetention() =>
        _workers[0]
            .Loop.Run(() =>
            {
                if (!_stopped)
                    _directories.ApplyRetention();

                // Run requires a result, which is not used.
                return true;
            });

    public void Dispose() => _timer.Dispose();

    private void OnTimer()
    {
        if (_stopped)
            return;
        _everySecond();
        _workers.ForEach(QueueRunIfIdle);
    }

    private void QueueRunIfIdle(Worker worker)
    {
        // If work is already queued on the loop, skip this run, so that runs do not pile up behind a slow disk.
        if (worker.Loop.Waiting > 0)
            return;
        worker.Loop.Post(() =>
        {
            if (_stopped)
                return;
            var hasMoreWork = worker.Tick();
            if (hasMoreWork)
                QueueRunIfIdle(worker);
        });
    }

    /// <param name="Tick">Returns true if there is more to do at once.</param>
    private sealed record Worker(EventLoop Loop, Func<bool> Tick);
}
