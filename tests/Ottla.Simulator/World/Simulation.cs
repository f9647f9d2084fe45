namespace Ottla.Simulator.World;

/// <summary>The discrete-event scheduler of one run. The seed determines the order of all events.</summary>
/// <remarks>
/// Production code queues continuations to the thread pool, which has one thread in this program
/// (`ThreadPoolMaxThreads` in the project file). Work items therefore run in a fixed order: that thread's own, newest
/// first, and then the global queue.
/// The scheduler is a work item too. It requeues itself while other work is pending, and advances time only when the
/// pool is idle. Production code thus runs unchanged. Only a dedicated thread would escape, and the analyzer bans those
/// outside `Runtime/Platform`.
/// All state belongs to the pool's thread. Times are ticks of 100 ns since the start.
/// </remarks>
internal sealed class Simulation : IThreadPoolWorkItem
{
    public const long TicksPerMs = TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// How often one event may make the scheduler yield to the pool. It is far more than a request needs, and detects
    /// work that requeues itself forever.
    /// </summary>
    private const int TurnsMax = 1_000_000;

    /// <summary>No single event takes so long on any machine.</summary>
    private static readonly TimeSpan _longestEvent = TimeSpan.FromMinutes(1);

    private readonly PriorityQueue<ScheduledEvent, (long At, long Number)> _events = new();
    private readonly TaskCompletionSource _finished = new();
    private readonly long _endAt;
    private Task? _scenario;
    private long _number;
    private long _eventCount;
    private int _turns;

    public Simulation(int seed, TimeSpan longest)
    {
        Random = new Random(seed);
        _endAt = longest.Ticks;
    }

    /// <summary>The source of all randomness in the run. It also seeds the nodes' generators.</summary>
    public Random Random { get; }

    public Trace Trace { get; } = new();

    public long Now { get; private set; }

    /// <summary>The first violation, or null.</summary>
    public string? Violation { get; private set; }

    /// <summary>The pool's thread is stuck in an event, so no other run can follow in this process.</summary>
    public bool HasHung { get; private set; }

    /// <summary>Called after each event. A violation that it returns ends the run.</summary>
    public Func<string?> CheckInvariants { get; set; } = static () => null;

    /// <summary>
    /// Runs a scenario on the pool's thread until it ends or finds a violation. It blocks the caller, which must be
    /// another thread.
    /// </summary>
    public void Run(Func<Task> scenario)
    {
        At(0, null, () => _scenario = scenario());
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        for (long before = -1; !_finished.Task.Wait(_longestEvent); before = Volatile.Read(ref _eventCount))
        {
            if (before != Volatile.Read(ref _eventCount))
                continue;
            // The pool's thread is stuck, so the program must end.
            ReportViolation("the run hangs: code loops without awaiting anything");
            HasHung = true;
            return;
        }
    }

    public void ReportViolation(string violation) => Violation ??= violation;

    /// <summary>
    /// Schedules an action. It is dropped if its process is dead by then, and delayed while that is frozen.
    /// </summary>
    public void At(long at, Process? owner, Action act)
    {
        if (owner is not { IsDead: true })
            _events.Enqueue(new(owner, act), (Math.Max(at, Now), _number++));
    }

    public void After(long ticks, Process? owner, Action act) => At(Now + ticks, owner, act);

    /// <summary>Ends a process and drops its events, whose timers would keep its objects alive for minutes.</summary>
    public void End(Process process)
    {
        process.Die();
        var others = _events.UnorderedItems.Where(item => item.Element.Owner != process).ToList();
        _events.Clear();
        _events.EnqueueRange(others);
    }

    /// <summary>Completes after this much simulated time.</summary>
    public Task Delay(long ms)
    {
        var passed = new TaskCompletionSource();
        After(ms * TicksPerMs, null, passed.SetResult);
        return passed.Task;
    }

    /// <summary>A random duration. Both bounds are inclusive.</summary>
    public long Between(long leastTicks, long mostTicks) => Random.NextInt64(leastTicks, mostTicks + 1);

    void IThreadPoolWorkItem.Execute()
    {
        try
        {
            while (ThreadPool.PendingWorkItemCount == 0)
            {
                if (RunNextEvent())
                    continue;
                _finished.SetResult();
                return;
            }

            if (++_turns == TurnsMax)
                throw new InvalidOperationException("tasks keep running without letting simulated time pass");
        }
#pragma warning disable CA1031 // Any exception from an event is a violation.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            ReportViolation($"an unhandled exception: {fault}");
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <returns>Whether the run continues.</returns>
    private bool RunNextEvent()
    {
        if (CheckInvariants() is { } violation)
            ReportViolation(violation);
        if (Violation is not null)
            return false;
        if (_scenario is { IsCompleted: true })
        {
            if (_scenario.Exception is { } fault)
                ReportViolation($"the scenario failed: {fault.InnerException}");
            return false;
        }

        if (!_events.TryDequeue(out var next, out var key))
        {
            ReportViolation("deadlock: no event is pending, but the scenario has not finished");
            return false;
        }

        if (key.At > _endAt)
        {
            ReportViolation(
                $"the scenario has not finished after {TimeSpan.FromTicks(_endAt).TotalSeconds:0} simulated seconds"
            );
            return false;
        }

        Now = key.At;
        _turns = 0;
        _eventCount++;
        if (next.Owner is null)
            next.Act();
        else
            next.Owner.Execute(next.Act);
        return true;
    }

    private readonly record struct ScheduledEvent(Process? Owner, Action Act);
}
