using System.Diagnostics.CodeAnalysis;

namespace Ottla.Races.Scheduling;

/// <summary>Runs real threads one at a time, in an order that only the seed determines.</summary>
/// <remarks>
/// <para>
/// A thread runs until it blocks, or pauses at a switch point. The rewritten product has such a point before each lock,
/// volatile access and hand-off. The scenarios' own code has none, so their models need no locks.
/// </para>
/// <para>
/// Only the running thread uses this class. After a failure, all threads stay blocked, and the process must end.
/// </para>
/// </remarks>
internal static class Scheduler
{
    /// <summary>Far more than any scenario takes, so that a thread that spins is reported.</summary>
    private const int StepsMax = 20_000_000;

    /// <summary>
    /// Longer than every pause, disk stall and idle timeout, and shorter than every request's timeout.
    /// </summary>
    private static readonly TimeSpan _quietPeriod = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan _virtualTimeMax = TimeSpan.FromDays(1);
    private static readonly TimeSpan _realTimeMax = TimeSpan.FromMinutes(5);
    private static readonly List<ScheduledThread> _threads = [];
    private static readonly Stack<Carrier> _idleCarriers = [];
    private static TaskCompletionSource<string?> _result = new();
    private static PausePolicy? _pauses;
    private static int _lastThreadId;
    private static int _atomicDepth;
    private static bool _isQuiet;

    public static ScheduledThread Current { get; private set; } = null!;

    public static VirtualTime Time { get; private set; } = new();

    /// <summary>The switch points that the current run has passed.</summary>
    public static int Steps { get; private set; }

    /// <summary>Runs a scenario until all its threads have ended. Returns the failure, or null.</summary>
    public static string? Run(int seed, bool hasPauses, Action scenario)
    {
        Chance.Seed(seed);
        Trace.Clear();
        Time = new VirtualTime();
        Steps = 0;
        _lastThreadId = 0;
        _pauses = hasPauses ? new PausePolicy() : null;
        _result = new();
        SwitchTo(Start("scenario", scenario));
        return _result.Task.Wait(_realTimeMax)
            ? _result.Task.Result
            : $"{Current} is blocked after {Current.Site}, in a call that the scheduler does not replace.";
    }

    public static ScheduledThread Start(string name, Action work)
    {
        var thread = new ScheduledThread(++_lastThreadId, name, work);
        _threads.Add(thread);
        return thread;
    }

    /// <summary>Starts a thread that first sleeps for a random time.</summary>
    public static ScheduledThread StartSoon(string name, Action work)
    {
        var thread = Start(name, work);
        thread.Deadline = Time.Now + Chance.Delay();
        return thread;
    }

    /// <summary>Called by rewritten code before it uses a subject, which is a field or a lock.</summary>
    public static void SwitchPoint(string site, string subject)
    {
        if (_atomicDepth > 0)
            return;
        Check(++Steps < StepsMax, "The run does not end.");

        var thread = Current;
        var hasWokenRival = TryWakeRival(thread.Subject);
        (thread.Site, thread.Subject) = (site, subject);
        if (!hasWokenRival && _pauses?.PausesAt(site) != true)
            return;

        Trace.Add($"pauses at {site}");
        thread.AwaitsConflict = Chance.OneIn(2);
        Sleep(PausePolicy.NextPause());
        thread.AwaitsConflict = false;
        Trace.Add("continues");
    }

    public static void Sleep(TimeSpan duration) => Block(condition: null, Time.Now + duration);

    /// <summary>The condition may be evaluated on any thread, and holds when this method returns.</summary>
    public static void WaitUntil(Func<bool> condition)
    {
        if (!Atomically(condition))
            Block(condition, TimeSpan.MaxValue);
    }

    /// <summary>Returns false after the timeout.</summary>
    public static bool WaitUntil(Func<bool> condition, TimeSpan timeout)
    {
        if (!Atomically(condition))
            Block(condition, timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : Time.Now + timeout);
        return Atomically(condition);
    }

    /// <summary>Waits until nothing more happens without a timeout. A lost wake-up can be seen then.</summary>
    public static void WaitUntilQuiet()
    {
        _isQuiet = false;
        WaitUntil(() => _isQuiet);
    }

    public static void Await(Task task)
    {
        WaitUntil(() => task.IsCompleted);
        task.GetAwaiter().GetResult();
    }

    public static T Await<T>(Task<T> task)
    {
        Await((Task)task);
        return task.Result;
    }

    /// <summary>Calls product code without a pause. That code must not need a lock that another thread holds.</summary>
    public static T Atomically<T>(Func<T> work)
    {
        BeginAtomicSection();
        var result = work();
        EndAtomicSection();
        return result;
    }

    public static bool IsAtomic => _atomicDepth > 0;

    public static void BeginAtomicSection() => _atomicDepth++;

    public static void EndAtomicSection() => _atomicDepth--;

    public static void Check([DoesNotReturnIf(false)] bool holds, string violation)
    {
        if (!holds)
            Fail(violation);
    }

    /// <summary>Ends the run. It does not throw, because the product could catch an exception.</summary>
    [DoesNotReturn]
    public static void Fail(string violation)
    {
        _result.SetResult(violation);
        while (true)
            Thread.Sleep(Timeout.Infinite);
    }

    /// <summary>
    /// Sometimes ends the pause of a thread that is about to use the subject that the current thread has just used.
    /// This finds races between two narrow windows much sooner than pauses of random length do.
    /// </summary>
    private static bool TryWakeRival(string? subject)
    {
        foreach (var rival in _threads)
        {
            if (!rival.AwaitsConflict || rival.Subject != subject || !Chance.OneIn(3))
                continue;
            (rival.AwaitsConflict, rival.Deadline) = (false, Time.Now);
            return true;
        }

        return false;
    }

    private static void Block(Func<bool>? condition, TimeSpan deadline)
    {
        Check(_atomicDepth == 0, "A thread blocks in an atomic section.");
        var thread = Current;
        (thread.Condition, thread.Deadline) = (condition, deadline);
        SwitchTo(PickNext()!);
        thread.Carrier!.WaitForTurn();
    }

    private static void SwitchTo(ScheduledThread next)
    {
        Current = next;
        next.Carrier ??= _idleCarriers.TryPop(out var idle) ? idle : new Carrier(RunCurrentThread);
        next.Carrier.GiveTurn();
    }

    private static void RunCurrentThread()
    {
        var thread = Current;
        try
        {
            thread.Work();
        }
        catch (Exception fault)
        {
            Fail(fault.ToString());
        }

        thread.HasEnded = true;
        _threads.Remove(thread);
        _idleCarriers.Push(thread.Carrier!);
        if (PickNext() is { } next)
            SwitchTo(next);
        else
            _result.SetResult(null);
    }

    /// <summary>Returns null when all threads have ended.</summary>
    private static ScheduledThread? PickNext()
    {
        while (true)
        {
            while (CapturedThreadPool.TryTake() is { } work)
                Start("pool", work);
            while (Time.TryTakeDueCallback() is { } callback)
                Start("timer", callback);
            if (_threads.Count == 0)
                return null;

            var runnable = Atomically(() => _threads.FindAll(CanRun));
            if (runnable.Count > 0)
                return Chance.Of(runnable);
            AdvanceTime();
        }
    }

    private static bool CanRun(ScheduledThread thread) =>
        thread.Deadline <= Time.Now || thread.Condition?.Invoke() == true;

    private static void AdvanceTime()
    {
        var next = _threads.Select(thread => thread.Deadline).Append(Time.NextTimer).Min();
        if (!_isQuiet && next - Time.Now > _quietPeriod)
            _isQuiet = true;
        else if (next < _virtualTimeMax)
            Time.Now = next;
        else
            Fail(
                $"These threads wait for ever:\n{string.Join('\n', _threads.Select(each => $"{each} after {each.Site}"))}"
            );
    }
}
