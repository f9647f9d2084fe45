using Ottla.Log.Compaction;
using Ottla.Log.Directories;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Storage;

/// <summary>Compacts up to `log.cleaner.threads` logs at a time, each on an event loop that may block.</summary>
/// <remarks>
/// <para>
/// Each worker has its own loop. It runs one time slice of work and then posts the next, so stopping waits for one
/// slice only. If no log needs cleaning, it backs off for `log.cleaner.backoff.ms`. If it is throttled, it waits and
/// rechecks the rate every second.
/// </para>
/// <para>
/// A lower thread count takes effect when the cleanings in progress finish; a higher one within one backoff. With
/// several log directories, spare workers replace those that a hung disk blocks.
/// </para>
/// </remarks>
internal sealed class CleanerWorkerPool : IDisposable
{
    private const int SliceMs = 50;
    private const long ThrottleWaitMsMax = 1000;

    /// <summary>The lower bound for `log.cleaner.backoff.ms`, so that the logs are not scanned continuously.</summary>
    private const long BackoffMsMin = 50;

    private readonly LogCleaner _cleaner;
    private readonly TimeProvider _time;
    private readonly Action<Exception> _fault;
    private readonly ILoopScheduler _loops;
    private readonly Lock _lock = new();
    private readonly int _workersPerThread;
    private readonly List<Worker> _workers = [];
    private volatile bool _stopped;

    public CleanerWorkerPool(
        LogDirectories directories,
        TimeProvider time,
        Action<Exception> fault,
        ILoopScheduler loops
    )
    {
        (_cleaner, _time, _fault, _loops) = (directories.Cleaner, time, fault, loops);
        // With several directories, each thread gets one spare worker.
        _workersPerThread = directories.All.Count == 1 ? 1 : 2;
        Apply(_cleaner.Options);
    }

    /// <summary>Applies new options, and adds workers if they require more.</summary>
    public void Apply(CleanerOptions options)
    {
        lock (_lock)
        {
            _cleaner.Options = options;
            while (!_stopped && _workers.Count < options.Threads * _workersPerThread)
                _workers.Add(new Worker(this, _workers.Count));
        }
    }

    /// <summary>
    /// Stops cleaning. Completes when the running slices have ended. Unfinished cleanings start over after the next
    /// startup.
    /// </summary>
    public async Task Stop()
    {
        Worker[] workers;
        lock (_lock)
        {
            _stopped = true;
            workers = [.. _workers];
        }

        foreach (var worker in workers)
            await worker.Stop().ConfigureAwait(false);
    }

    public void Dispose()
    {
        foreach (var worker in _workers)
            worker.Dispose();
    }

    /// <summary>
    /// Whether this worker may begin a cleaning. Only the first `log.cleaner.threads` workers that no hung disk blocks
    /// may; the others are spares.
    /// </summary>
    private bool MayBeginCleaning(int workerIndex)
    {
        lock (_lock)
        {
            var unblockedEarlierWorkers = _workers.Take(workerIndex).Count(worker => !worker.IsBlocked);
            return unblockedEarlierWorkers < _cleaner.Options.Threads;
        }
    }

    private sealed class Worker : IDisposable
    {
        private readonly CleanerWorkerPool _owner;
        private readonly int _index;
        private readonly EventLoop _loop;
        private readonly ITimer _wakeTimer;

        /// <summary>
        /// Measures how long the current slice has been running. A worker runs one slice at a time, so at most one can
        /// be stalled.
        /// </summary>
        private readonly DiskActivity _sliceStopwatch;

        /// <summary>
        /// The compaction of one log that this worker continues in each slice. Null while the worker is idle.
        /// </summary>
        private LogCleaning? _cleaning;

        public Worker(CleanerWorkerPool owner, int number)
        {
            _owner = owner;
            _index = number;
            _sliceStopwatch = new DiskActivity(owner._time, stalledMax: 1);
            _loop = new EventLoop($"log-cleaner-{number}", owner._fault, owner._loops);
            _wakeTimer = owner._time.CreateTimer(
                static worker => ((Worker)worker!).Wake(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
            _wakeTimer.Change(Backoff(), Timeout.InfiniteTimeSpan);
        }

        /// <summary>Whether the current slice has run for so long that its disk must be hung.</summary>
        public bool IsBlocked => _sliceStopwatch.OldestPendingMs >= PendingCall.BackgroundLimitMs;

        public async Task Stop()
        {
            _wakeTimer.Dispose();
            await _loop
                .Run(() =>
                {
                    EndCleaning();

                    // Run needs a result, which is not used.
                    return true;
                })
                .ConfigureAwait(false);
        }

        public void Dispose() => _wakeTimer.Dispose();

        private TimeSpan Backoff() => TimerWait.OfMs(Math.Max(BackoffMsMin, _owner._cleaner.Options.BackoffMs));

        private void Wake() => _loop.Post(RunOnce);

        /// <summary>Runs one slice of the current or a new cleaning, and schedules the next run.</summary>
        private void RunOnce()
        {
            if (_owner._stopped)
                return;
            using var timed = _sliceStopwatch.Begin();
            if (_cleaning is null && _owner.MayBeginCleaning(_index))
                _cleaning = _owner._cleaner.Begin();
            if (_cleaning is null)
            {
                _wakeTimer.Change(Backoff(), Timeout.InfiniteTimeSpan);
                return;
            }

            var throttleMs = RunSlice(_cleaning);
            // After an aborted cleaning, for example on a full disk, an immediate retry would fail too.
            var wasAborted = _cleaning is { IsDone: true, HasCleaned: false };
            if (_cleaning.IsDone)
                EndCleaning();
            if (wasAborted)
                _wakeTimer.Change(Backoff(), Timeout.InfiniteTimeSpan);
            else if (throttleMs > 0)
                _wakeTimer.Change(TimerWait.OfMs(Math.Min(throttleMs, ThrottleWaitMsMax)), Timeout.InfiniteTimeSpan);
            else
                Wake();
        }

        /// <summary>Cleans for one time slice, and returns the throttle time in ms, or 0.</summary>
        private long RunSlice(LogCleaning cleaning)
        {
            var startTimestamp = _owner._time.GetTimestamp();

            // All workers share the I/O rate limit, so this one may be throttled before its first step.
            var throttleMs = _owner._cleaner.WaitMs;
            while (
                throttleMs == 0
                && !cleaning.IsDone
                && _owner._time.GetElapsedTime(startTimestamp).TotalMilliseconds < SliceMs
            )
                throttleMs = cleaning.Step();
            return throttleMs;
        }

        private void EndCleaning()
        {
            _cleaning?.Dispose();
            _cleaning = null;
        }
    }
}
