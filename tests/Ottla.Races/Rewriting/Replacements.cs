using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Ottla.Races.Scheduling;
using Ottla.Runtime.Platform;
using Ottla.Runtime.Platform.Polling;

namespace Ottla.Races.Rewriting;

/// <summary>Marks the replacement of a method. An instance method's object becomes the first parameter.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReplacesAttribute(string type, [CallerMemberName] string method = "") : Attribute
{
    public string Type => type;

    public string Method => method;
}

/// <summary>
/// Replaces the calls that block a thread, start one, or return something that the seed does not decide.
/// </summary>
/// <remarks>
/// Locks remain the real ones. A thread only waits in the scheduler until it can take its lock at once.
/// </remarks>
internal static partial class Replacements
{
    private static readonly ConditionalWeakTable<Thread, ThreadStart> _threadBodies = [];
    private static readonly ConditionalWeakTable<WakeSignal, StrongBox<int>> _signalCounts = [];
    private static readonly List<(CancellationToken Token, ScheduledThread Thread)> _runningCallbacks = [];

    [Replaces(nameof(Lock))]
    public static void Enter(Lock gate) => TryEnter(gate, Timeout.InfiniteTimeSpan);

    [Replaces(nameof(Lock))]
    public static bool TryEnter(Lock gate, TimeSpan timeout)
    {
        LockOrder.BeforeWait(gate);
        return gate.TryEnter() || (Scheduler.WaitUntil(() => IsFree(gate), timeout) && gate.TryEnter());
    }

    [Replaces(nameof(Lock))]
    public static bool TryEnter(Lock gate)
    {
        LockOrder.BeforeAttempt(gate);
        return gate.TryEnter();
    }

    [Replaces(nameof(Lock))]
    public static Lock.Scope EnterScope(Lock gate)
    {
        Enter(gate);
        gate.Exit();
        return gate.EnterScope();
    }

    [Replaces(nameof(Monitor))]
    public static void Enter(object gate, ref bool isTaken)
    {
        LockOrder.BeforeMonitorWait(gate);
        while (!Monitor.TryEnter(gate))
            Scheduler.WaitUntil(() => IsMonitorFree(gate));
        isTaken = true;
    }

    [Replaces(nameof(Thread), ".ctor")]
    public static Thread NewThread(ThreadStart body)
    {
        var thread = new Thread(body);
        _threadBodies.Add(thread, body);
        return thread;
    }

    [Replaces(nameof(Thread))]
    public static void Start(Thread thread)
    {
        Scheduler.Check(_threadBodies.TryGetValue(thread, out var body), "This kind of thread is not supported.");
        Scheduler.Start(thread.Name!, body.Invoke);
    }

    [Replaces(nameof(Thread))]
    public static void UnsafeStart(Thread thread) => Start(thread);

    [Replaces(nameof(Thread))]
    public static void Sleep(int ms) => Scheduler.Sleep(TimeSpan.FromMilliseconds(ms));

    [Replaces(nameof(SpinWait))]
    public static void SpinOnce(ref SpinWait _) => Sleep(1);

    [Replaces(nameof(Task))]
    public static bool Wait(Task task, int ms) =>
        Scheduler.WaitUntil(() => task.IsCompleted, TimeSpan.FromMilliseconds(ms));

    [Replaces(nameof(WaitHandle))]
    public static bool WaitOne(WaitHandle handle)
    {
        var isSet = false;
        Scheduler.WaitUntil(() => isSet = isSet || handle.WaitOne(0));
        return true;
    }

    [Replaces(nameof(WakeSignal))]
    public static void Release(WakeSignal signal) => _signalCounts.GetOrCreateValue(signal).Value++;

    [Replaces(nameof(WakeSignal))]
    public static bool Wait(WakeSignal signal, TimeSpan timeout)
    {
        var count = _signalCounts.GetOrCreateValue(signal);
        if (!Scheduler.WaitUntil(() => count.Value > 0, timeout))
            return false;
        count.Value--;
        return true;
    }

    [Replaces(nameof(CancellationToken))]
    [SuppressMessage("Design", "CA1068", Justification = "The token is the object of the replaced call.")]
    public static CancellationTokenRegistration UnsafeRegister(
        ref CancellationToken token,
        Action<object?> callback,
        object? state
    )
    {
        return token.UnsafeRegister(RunCallback, state);

        void RunCallback(object? state, CancellationToken canceled)
        {
            _runningCallbacks.Add((canceled, Scheduler.Current));
            callback(state);
            _runningCallbacks.Remove((canceled, Scheduler.Current));
        }
    }

    [Replaces(nameof(CancellationTokenRegistration))]
    public static void Dispose(ref CancellationTokenRegistration registration)
    {
        if (!registration.Unregister())
            WaitForCallbacks(registration.Token);
    }

    /// <summary>The disposal of a linked source waits for a cancellation that is in progress.</summary>
    [Replaces(nameof(CancellationTokenSource))]
    public static void Dispose(CancellationTokenSource source)
    {
        WaitForCallbacks(source.Token);
        source.Dispose();
    }

    [Replaces(nameof(LinuxSocketCalls))]
    public static int EpollWait(Descriptor epoll, Span<byte> events, int eventsMax, int timeoutMs)
    {
        Scheduler.WaitUntil(() => epoll.IsClosed || IsReadable(epoll), TimeSpan.FromMilliseconds(timeoutMs));
        return LinuxSocketCalls.EpollWait(epoll, events, eventsMax, timeoutMs: 0);
    }

    [Replaces(nameof(ThreadUsage))]
    public static TimeSpan OwnTimeSince(ref ThreadUsage _, ThreadUsage earlier, TimeSpan elapsed) => elapsed;

    [Replaces(nameof(Stopwatch))]
    public static long GetTimestamp() => Scheduler.Time.GetTimestamp();

    [Replaces(nameof(Stopwatch))]
    public static TimeSpan GetElapsedTime(long start) => Scheduler.Time.GetElapsedTime(start);

    [Replaces(nameof(Environment), "get_CurrentManagedThreadId")]
    public static int GetThreadId() => Scheduler.Current.Id;

    [Replaces(nameof(Environment), "get_ProcessorCount")]
    public static int GetProcessorCount() => 32;

    [Replaces(nameof(Thread))]
    public static int GetCurrentProcessorId() => GetThreadId() % GetProcessorCount();

    public static bool IsReadable(SafeHandle descriptor)
    {
        var request = new PollRequest(
            (int)descriptor.DangerousGetHandle(),
            (short)LinuxSocketCalls.EpollIn,
            Occurred: 0
        );
        return Poll(ref request, count: 1, timeoutMs: 0) > 0;
    }

    private static void WaitForCallbacks(CancellationToken token)
    {
        var waiter = Scheduler.Current;
        Scheduler.WaitUntil(() =>
            !_runningCallbacks.Exists(callback => callback.Token == token && callback.Thread != waiter)
        );
    }

    private static bool IsFree(Lock gate)
    {
        if (gate.IsHeldByCurrentThread || !gate.TryEnter())
            return false;
        gate.Exit();
        return true;
    }

    private static bool IsMonitorFree(object gate)
    {
        if (Monitor.IsEntered(gate) || !Monitor.TryEnter(gate))
            return false;
        Monitor.Exit(gate);
        return true;
    }

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    private readonly record struct PollRequest(int Descriptor, short Awaited, short Occurred);
}
