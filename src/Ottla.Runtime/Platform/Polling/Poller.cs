using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Ottla.Runtime.Loops;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>
/// Polls all sockets of a transport with epoll, and runs their continuations on the polling threads. One pass of a
/// thread over the ready sockets is called a turn.
/// </summary>
/// <remarks>
/// <para>
/// One thread, the primary, serves all sockets while it keeps up, because fewer threads find more sockets ready per
/// call. If <see cref="PollerWatchdog"/> finds the primary overloaded, helper threads wait on the same epoll set for a
/// while.
/// </para>
/// <para>
/// If a handler blocks a thread, another thread delivers the remaining events, and replaces a blocked primary. A socket
/// with slow handlers is served by worker threads (<see cref="PolledSocket"/>).
/// </para>
/// </remarks>
internal sealed class Poller : IDisposable
{
    /// <summary>Two watchdog periods, so that the next helper is requested before the current one stops.</summary>
    private const int HelperDurationMs = 2 * PollerWatchdog.PeriodMs;

    /// <summary>
    /// How long <see cref="Dispose"/> waits for the primary. An unbounded wait could deadlock, because the primary may
    /// be running a handler that waits for the disposing thread.
    /// </summary>
    private const int StopTimeoutMs = 1_000;

    /// <summary>
    /// The spare threads of each pool, beyond one per processor. Up to this number of handlers can block without
    /// leaving a processor unused.
    /// </summary>
    private const int BlockedThreadsMax = 64;

    /// <summary>The epoll ID of the eventfd that wakes the threads at shutdown. Socket IDs start at 1.</summary>
    private const long WakeUpId = 0;

    private readonly Descriptor _epoll = LinuxSocketCalls.NewEpoll();
    private readonly Descriptor _wakeUp = LinuxSocketCalls.NewEventFd();
    private readonly ConcurrentDictionary<long, PolledSocket> _sockets = new();
    private readonly WorkerThreads _pollingThreadPool = new("poller", Environment.ProcessorCount + BlockedThreadsMax);
    private readonly WorkerThreads _slowHandlerPool = new(
        "poller-worker",
        Environment.ProcessorCount + BlockedThreadsMax
    );
    private readonly TaskCompletionSource _primaryStopped = new();
    private readonly Lock _gate = new();
    private readonly PollerWatchdog _watchdog;
    private readonly int _helpersMax;
    private int _helperCount;
    private int _pollingThreadCount;
    private long _lastId;
    private volatile bool _stopping;

    public Poller(int helpersMax)
    {
        _helpersMax = helpersMax;
        _watchdog = new PollerWatchdog(StartHelper, TakeOverFromBlockedThread);
        LinuxSocketCalls.AddToEpollSet(_epoll, _wakeUp, WakeUpId, LinuxSocketCalls.EpollIn);
        _pollingThreadPool.Post(() =>
        {
            _watchdog.Start();
            Poll(isPrimary: true, blockedThread: null);
        });
    }

    /// <summary>The processor time of the primary thread.</summary>
    public TimeSpan PrimaryCpuTime => _watchdog.PrimaryCpuTime;

    /// <summary>
    /// Registers a socket for edge-triggered events, and returns the ID to pass to <see cref="Remove"/>.
    /// </summary>
    public long Add(IPolled polled, SafeHandle descriptor)
    {
        var id = Interlocked.Increment(ref _lastId);
        _sockets[id] = new PolledSocket(polled, _slowHandlerPool);
        try
        {
            ObjectDisposedException.ThrowIf(_stopping, this);
            LinuxSocketCalls.AddToEpollSet(
                _epoll,
                descriptor,
                id,
                LinuxSocketCalls.EpollIn
                    | LinuxSocketCalls.EpollOut
                    | LinuxSocketCalls.EpollPeerClosed
                    | LinuxSocketCalls.EdgeTriggered
            );
            return id;
        }
        catch
        {
            Remove(id);
            throw;
        }
    }

    /// <summary>
    /// Unregisters a socket, and drops any event that is still pending for it. No system call is needed, because
    /// closing the descriptor removes it from the epoll set.
    /// </summary>
    public void Remove(long id) => _sockets.TryRemove(id, out _);

    /// <summary>
    /// Ends the threads after their turns and closes the remaining sockets, which fails the calls that wait for them.
    /// </summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_stopping)
                return;
            _stopping = true;
            // The eventfd is level-triggered and never read, so this wakes every polling thread.
            LinuxSocketCalls.Write(_wakeUp, 1, sizeof(long));
        }

        _watchdog.Dispose();
        _pollingThreadPool.StopWhenIdle();
        _slowHandlerPool.StopWhenIdle();
        // A caller inside a turn is a polling thread, and could be waiting for itself.
        if (Turn.Current is null)
            _primaryStopped.Task.Wait(StopTimeoutMs);
        foreach (var socket in _sockets.Values)
            socket.Target.Dispose();
    }

    /// <summary>
    /// Runs one polling thread: the primary, a temporary helper, or a thread that takes over from a blocked one.
    /// </summary>
    /// <param name="isPrimary">
    /// Whether to poll until the poller stops or another thread replaces this one as the primary.
    /// </param>
    /// <param name="blockedThread">
    /// A blocked thread, whose remaining events this thread delivers first.
    /// </param>
    /// <param name="helperDurationMs">
    /// How long a thread that is not the primary polls. With 0, it only delivers the blocked thread's events.
    /// </param>
    private void Poll(bool isPrimary, PollingThread? blockedThread, int helperDurationMs = 0)
    {
        lock (_gate)
            _pollingThreadCount++;
        var thread = new PollingThread(_epoll, _sockets);
        _watchdog.Add(thread, isPrimary);
        if (blockedThread is not null)
            thread.TakeOverFrom(blockedThread, _watchdog);
        var startedAt = Stopwatch.GetTimestamp();
        while (!_stopping)
        {
            var keepsPolling = isPrimary
                ? _watchdog.IsPrimary(thread)
                : Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds < helperDurationMs;
            if (!keepsPolling)
                break;
            var eventCount = thread.WaitForEvents(isPrimary ? Timeout.Infinite : PollerWatchdog.PeriodMs);
            thread.DeliverEvents(eventCount, _watchdog);
        }

        _watchdog.Remove(thread);
        OnThreadExit();
        // A thread that is still the primary leaves the loop only when the poller stops.
        var wasStillPrimary = _watchdog.TryClearPrimary(thread);
        if (wasStillPrimary)
            _primaryStopped.SetResult();
    }

    /// <summary>
    /// Closes the descriptors when the last polling thread exits. Closing the eventfd earlier would remove a wake-up
    /// that a former primary may not have seen yet.
    /// </summary>
    private void OnThreadExit()
    {
        lock (_gate)
        {
            _pollingThreadCount--;
            if (_pollingThreadCount > 0 || !_stopping)
                return;
            _epoll.Dispose();
            _wakeUp.Dispose();
        }
    }

    /// <summary>
    /// Starts a temporary helper thread, unless the limit is reached. The watchdog calls it when the primary is
    /// overloaded.
    /// </summary>
    private void StartHelper()
    {
        var isWithinLimit = Interlocked.Increment(ref _helperCount) <= _helpersMax;
        var hasStarted = isWithinLimit && _pollingThreadPool.TryPost(RunHelper);
        if (!hasStarted)
            Interlocked.Decrement(ref _helperCount);
    }

    private void RunHelper()
    {
        Poll(isPrimary: false, blockedThread: null, HelperDurationMs);
        Interlocked.Decrement(ref _helperCount);
    }

    /// <summary>
    /// Starts a thread that delivers the remaining events of a blocked thread. If no thread is free, the watchdog's
    /// next check retries.
    /// </summary>
    private void TakeOverFromBlockedThread(PollingThread thread)
    {
        // A blocked primary must always be replaced. A blocked helper matters only if it still has work to deliver.
        if (!_watchdog.IsPrimary(thread) && !thread.HasWork)
            return;
        _pollingThreadPool.TryPost(() =>
        {
            var replacesPrimary = _watchdog.TryClearPrimary(thread);
            Poll(isPrimary: replacesPrimary, blockedThread: thread);
        });
    }
}
