namespace Ottla.Runtime.Platform.Polling;

/// <summary>Checks every few milliseconds whether the threads that poll sockets keep up.</summary>
/// <remarks>
/// <para>The primary is the thread that normally serves all sockets. A turn is one pass over the ready sockets.</para>
/// <para>
/// The watchdog sleeps while all threads are idle. It has its own thread, because a pool thread would spin for more
/// work after each check, which costs more than the check.
/// </para>
/// </remarks>
/// <param name="onOverloaded">
/// Called when one turn of the primary lasted a whole period, or the primary used a processor for nearly all of that
/// time.
/// </param>
/// <param name="onBlocked">Called for each thread that stayed in one handler for a whole period.</param>
internal sealed class PollerWatchdog(Action onOverloaded, Action<PollingThread> onBlocked) : IDisposable
{
    /// <summary>
    /// The interval between checks. A request that is stuck behind a blocked handler waits one to two periods before
    /// another thread serves it.
    /// </summary>
    public const int PeriodMs = 5;

    /// <summary>90 % of a period.</summary>
    private const long OverloadedCpuNanoseconds = PeriodMs * 900_000L;

    private readonly AutoResetEvent _workStarted = new(false);
    private readonly Lock _gate = new();

    /// <summary>The monitored threads. The array is copied on write, so that checks need no lock.</summary>
    private volatile PollingThread[] _threads = [];
    private PollingThread? _primary;
    private int _primaryCpuClock;

    /// <summary>
    /// Added to the primary's CPU clock, so that the total continues when another thread becomes the primary. If former
    /// primaries have used 10 s, and the new primary's clock already reads 3 s, this is 7 s.
    /// </summary>
    private long _cpuOffsetNanoseconds;
    private long _cpuAtLastCheck;
    private volatile bool _isAwake;
    private volatile bool _stopping;

    /// <summary>
    /// The total CPU time that threads have used while they were the primary. Any thread may read it.
    /// </summary>
    public TimeSpan PrimaryCpuTime => TimeSpan.FromMicroseconds(PrimaryCpuNanoseconds / 1000);

    private long PrimaryCpuNanoseconds
    {
        get
        {
            lock (_gate)
                return _cpuOffsetNanoseconds + LinuxSocketCalls.CpuNanoseconds(_primaryCpuClock);
        }
    }

    public void Start() => new Thread(Run) { IsBackground = true, Name = "poller-watch" }.Start();

    /// <summary>Starts monitoring a polling thread. That thread itself must call this.</summary>
    public void Add(PollingThread thread, bool isPrimary)
    {
        lock (_gate)
        {
            _threads = [.. _threads, thread];
            if (!isPrimary)
                return;
            (_primary, _primaryCpuClock) = (thread, LinuxSocketCalls.CpuClockOfThisThread());
            _cpuOffsetNanoseconds -= LinuxSocketCalls.CpuNanoseconds(_primaryCpuClock);
        }
    }

    public void Remove(PollingThread thread)
    {
        lock (_gate)
            _threads = Array.FindAll(_threads, other => other != thread);
    }

    /// <summary>Clears the primary if it is this thread, and returns whether it was.</summary>
    public bool TryClearPrimary(PollingThread thread)
    {
        lock (_gate)
        {
            if (_primary != thread)
                return false;
            _cpuOffsetNanoseconds = PrimaryCpuNanoseconds;
            _primary = null;
            _primaryCpuClock = 0; // No clock, which reads as 0.
            return true;
        }
    }

    public bool IsPrimary(PollingThread thread) => Volatile.Read(ref _primary) == thread;

    /// <summary>Wakes the watchdog if it is sleeping.</summary>
    public void OnTurnStarted()
    {
        // The caller has just incremented its turn counter. The barrier orders that write before the read of the flag.
        // TryMarkAsleep clears the flag and then reads the counters, so at least one side sees the other's write.
        Interlocked.MemoryBarrier();
        if (_isAwake)
            return;
        _isAwake = true;
        _workStarted.Set();
    }

    public void Dispose()
    {
        _stopping = true;
        _workStarted.Set();
    }

    private void Run()
    {
        while (!_stopping)
        {
            _workStarted.WaitOne();
            CheckUntilIdle();
        }
    }

    private void CheckUntilIdle()
    {
        while (true)
        {
            Thread.Sleep(PeriodMs);
            if (_stopping)
                return;

            var isAnyThreadActive = Check();
            if (!isAnyThreadActive && TryMarkAsleep())
                return;
        }
    }

    /// <summary>
    /// Compares each thread's progress with the previous check, and reports blocked threads and overload. Returns
    /// whether any thread has been active since that check.
    /// </summary>
    private bool Check()
    {
        var cpu = PrimaryCpuNanoseconds;
        var isOverloaded = cpu - _cpuAtLastCheck >= OverloadedCpuNanoseconds;
        var isActive = false;
        _cpuAtLastCheck = cpu;
        foreach (var thread in _threads)
        {
            var before = thread.CountsAtLastCheck;
            thread.CountsAtLastCheck = (thread.TurnBoundaryCount, thread.ProgressCount);
            var now = thread.CountsAtLastCheck;

            // The counter is incremented at the start and at the end of each turn, so it is odd during a turn.
            var isInTurn = int.IsOddInteger(now.TurnBoundaries);
            var hasProgressed = now != before;
            var isInSameTurn = isInTurn && now.TurnBoundaries == before.TurnBoundaries;
            isActive |= isInTurn || hasProgressed;
            if (isInTurn && !hasProgressed)
                onBlocked(thread);
            else if (isInSameTurn && IsPrimary(thread))
                isOverloaded = true;
        }

        if (isOverloaded)
            onOverloaded();
        return isActive;
    }

    /// <summary>
    /// Clears the awake flag, so that the next turn wakes the watchdog. Returns false, with the flag set again, if a
    /// turn has begun since the last check: that turn may have seen the flag still set, and so sent no wake-up.
    /// </summary>
    private bool TryMarkAsleep()
    {
        _isAwake = false;
        Interlocked.MemoryBarrier();
        var hasNewTurn = Array.Exists(_threads, thread =>
            thread.TurnBoundaryCount != thread.CountsAtLastCheck.TurnBoundaries
        );
        if (hasNewTurn)
            _isAwake = true;
        return !hasNewTurn;
    }
}
