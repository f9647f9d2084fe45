using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>What the system lets this process have.</summary>
public static partial class ProcessLimits
{
    private const int LinuxOpenFiles = 7;
    private const int MacOpenFiles = 8;

    /// <summary>Files and sockets open at the same time (RLIMIT_NOFILE, which .NET has raised as far as it may); int.MaxValue where there is no
    /// such limit.</summary>
    public static int OpenFiles()
    {
        if (OperatingSystem.IsWindows()) return int.MaxValue;
        // rlim_t is a C long with glibc and on macOS, and always 64 bits with musl: there is room for either
        Span<nuint> limits = stackalloc nuint[4];
        var resource = OperatingSystem.IsMacOS() ? MacOpenFiles : LinuxOpenFiles;
        return GetLimit(resource, limits) == 0 && limits[0] < int.MaxValue ? (int)limits[0] : int.MaxValue;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, Span<nuint> limits);
}
