using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>A counting semaphore on which one thread sleeps.</summary>
/// <remarks>
/// On Linux it is a POSIX semaphore. The runtime's events are signalled under a process-wide mutex, on which the woken
/// thread then blocks again. That doubles the context switches of a hand-off.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim without a wait handle holds no resources.")]
internal sealed partial class WakeSignal
{
    private const int Interrupted = 4;

    /// <summary>Twice the size of sem_t in glibc and musl.</summary>
    private const int SemaphoreWords = 8;

    private readonly long[] _posixSemaphore = GC.AllocateArray<long>(SemaphoreWords, pinned: true);
    private readonly SemaphoreSlim? _fallbackSemaphore;

    public WakeSignal()
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || !TryInitialize())
            _fallbackSemaphore = new(0);
    }

    public void Release()
    {
        if (_fallbackSemaphore is not null)
            _fallbackSemaphore.Release();
        else
            _ = Post(_posixSemaphore);
    }

    /// <summary>
    /// Returns false after the timeout, which is only accurate to a second and follows changes of the system clock.
    /// </summary>
    public bool Wait(TimeSpan timeout)
    {
        if (_fallbackSemaphore is not null)
            return _fallbackSemaphore.Wait(timeout);
        ReadOnlySpan<long> deadline = [(DateTimeOffset.UtcNow + timeout).ToUnixTimeSeconds(), 0];
        while (WaitUntil(_posixSemaphore, deadline) != 0)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
                return false;
        }

        return true;
    }

    private bool TryInitialize()
    {
        try
        {
            return Initialize(_posixSemaphore, shared: 0, value: 0) == 0;
        }
        catch (EntryPointNotFoundException)
        {
            // Before glibc 2.34, semaphores are in another library.
            return false;
        }
    }

    [LibraryImport("libc", EntryPoint = "sem_init")]
    private static partial int Initialize(Span<long> semaphore, int shared, uint value);

    [LibraryImport("libc", EntryPoint = "sem_post")]
    private static partial int Post(Span<long> semaphore);

    [LibraryImport("libc", EntryPoint = "sem_timedwait", SetLastError = true)]
    private static partial int WaitUntil(Span<long> semaphore, ReadOnlySpan<long> secondsAndNanoseconds);
}
