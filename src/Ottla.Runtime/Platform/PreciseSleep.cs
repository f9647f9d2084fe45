using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>
/// Blocks the calling thread for less than the millisecond that .NET's timers resolve. It may return early.
/// </summary>
public static partial class PreciseSleep
{
    public static void For(TimeSpan time)
    {
        if (time <= TimeSpan.Zero)
            return;

        if (OperatingSystem.IsWindows())
        {
            // Windows sleeps in steps of 15.6 ms, so a shorter wait only yields the processor.
            Thread.Sleep(time.TotalMilliseconds > 16 ? 1 : 0);
            return;
        }

        var seconds = time.Ticks / TimeSpan.TicksPerSecond;
        var nanoseconds = time.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick;
        _ = NanoSleep([seconds, nanoseconds], remaining: 0);
    }

    [LibraryImport("libc", EntryPoint = "nanosleep")]
    private static partial int NanoSleep(ReadOnlySpan<long> secondsAndNanoseconds, nint remaining);
}
