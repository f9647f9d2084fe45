using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>Tests a permission without writing.</summary>
internal static partial class WriteAccess
{
    private const int WritePermission = 2;
    private const int PermissionDenied = 13;

    /// <summary>
    /// Whether this user lacks the permission to write a file or directory. A missing path and a volume that is mounted
    /// read-only say nothing about that. On Windows, the result is always false.
    /// </summary>
    public static bool IsDenied(string path) =>
        !OperatingSystem.IsWindows()
        && Access(path, WritePermission) != 0
        && Marshal.GetLastPInvokeError() == PermissionDenied;

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);
}
