using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>How long the calling thread has run, and how often it has left its processor. Linux only.</summary>
/// <param name="CpuTime">The time on a processor.</param>
/// <param name="Waits">How often it has blocked, for example on the disk or on a lock.</param>
/// <param name="Preemptions">How often the kernel has given its processor to another thread.</param>
internal readonly partial record struct ThreadUsage(TimeSpan CpuTime, long Waits, long Preemptions)
{
    // CLOCK_THREAD_CPUTIME_ID and RUSAGE_THREAD.
    private const int ThreadCpuClock = 3;
    private const int ThisThread = 1;

    // struct rusage is an array of longs, to which musl adds 16 reserved ones.
    private const int UsageFields = 34;
    private const int VoluntarySwitchesField = 16;
    private const int InvoluntarySwitchesField = 17;

    /// <summary>Takes two system calls. If a sandbox refuses them, the values are 0.</summary>
    public static ThreadUsage Read()
    {
        Span<long> usage = stackalloc long[UsageFields];
        _ = GetUsage(ThisThread, usage);
        var cpuTime = TimeSpan.FromMicroseconds(LinuxSocketCalls.CpuNanoseconds(ThreadCpuClock) / 1000);
        return new(cpuTime, usage[VoluntarySwitchesField], usage[InvoluntarySwitchesField]);
    }

    /// <summary>
    /// Returns how much of the time since an earlier reading the thread's own work has caused. If the thread was
    /// preempted but never blocked, that is only its CPU time.
    /// </summary>
    public TimeSpan OwnTimeSince(ThreadUsage earlier, TimeSpan elapsed)
    {
        var wasOnlyPreempted = Preemptions > earlier.Preemptions && Waits == earlier.Waits;
        return wasOnlyPreempted ? CpuTime - earlier.CpuTime : elapsed;
    }

    [LibraryImport("libc", EntryPoint = "getrusage")]
    private static partial int GetUsage(int who, Span<long> usage);
}
