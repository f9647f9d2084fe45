using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>The process's resource limits.</summary>
public static partial class ProcessLimits
{
    private const int LinuxUserProcesses = 6;
    private const int LinuxOpenFiles = 7;
    private const int MacOpenFiles = 8;

    /// <summary>
    /// Returns RLIMIT_NOFILE, which .NET has already raised as far as allowed, or int.MaxValue if there is no limit.
    /// </summary>
    public static int OpenFiles()
    {
        if (OperatingSystem.IsWindows())
            return int.MaxValue;
        return SoftLimitOf(OperatingSystem.IsMacOS() ? MacOpenFiles : LinuxOpenFiles);
    }

    /// <summary>Returns Linux's RLIMIT_NPROC, which also counts threads, or int.MaxValue if there is no limit.</summary>
    internal static int UserProcesses() => SoftLimitOf(LinuxUserProcesses);

    private static int SoftLimitOf(int resource)
    {
        // rlim_t is a C long with glibc and on macOS, but always 64 bits with musl. The buffer fits both.
        Span<nuint> limits = stackalloc nuint[4];
        return GetLimit(resource, limits) == 0 && limits[0] < int.MaxValue ? (int)limits[0] : int.MaxValue;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, Span<nuint> limits);
}
