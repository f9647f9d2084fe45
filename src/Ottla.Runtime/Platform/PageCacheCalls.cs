using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>Linux's calls that write and evict a part of a file.</summary>
internal static partial class PageCacheCalls
{
    private const uint WaitBefore = 1;
    private const uint Write = 2;
    private const int DontNeed = 4;

    private const int NotPermitted = 1;
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;
    private const int NotSeekable = 29;
    private const int NotImplemented = 38;
    private const int NotSupported = 95;

    /// <summary>Starts the writeback of a range, or waits for it. Returns false if the system or a sandbox does not offer that.</summary>
    /// <exception cref="IOException">A write has failed. After a wait, the kernel does not report that again.</exception>
    public static bool TryWriteBack(SafeHandle file, long position, long length, bool waits)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess) return false;
        while (SyncFileRange(file, position, length, waits ? WaitBefore : Write) != 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (!waits && error is NotPermitted or InvalidArgument or NotSeekable or NotImplemented or NotSupported) return false;
            if (error != Interrupted) throw DiskFault.FromErrno(error, "sync_file_range");
        }

        return true;
    }

    /// <summary>Dirty pages stay. It is only advice, so a failure is ignored.</summary>
    public static void Drop(SafeHandle file, long position, long length) => _ = Advise(file, position, length, DontNeed);

    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    private static partial int SyncFileRange(SafeHandle file, long position, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeHandle file, long position, long length, int advice);
}
