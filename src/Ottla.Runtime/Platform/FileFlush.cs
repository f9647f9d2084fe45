using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Ottla.Runtime.Files;

namespace Ottla.Runtime.Platform;

/// <summary>fsync(2) of an open file.</summary>
/// <remarks>
/// .NET's own (RandomAccess.FlushToDisk, FileStream.Flush) tells of no failure on Unix: its native part returns whether the call failed where its caller
/// looks for a negative number. Seen in 10.0.12 with an fsync that fails; so the system is asked here. On macOS only .NET's call reaches the disk itself
/// (F_FULLFSYNC), so it follows.
/// </remarks>
internal static partial class FileFlush
{
    private const int Interrupted = 4;

    /// <exception cref="IOException">The system refused: nobody knows what of the file is on the disk.</exception>
    public static void ToDisk(SafeFileHandle file)
    {
        if (!OperatingSystem.IsWindows()) Call(FSync, file);
        if (!OperatingSystem.IsLinux()) RandomAccess.FlushToDisk(file);
        DiskActivity.NoteFsync();
    }

    /// <summary>Flushes the bytes and the length. On Linux, a change of only the file's times then costs no journal commit.</summary>
    /// <inheritdoc cref="ToDisk"/>
    public static void DataToDisk(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux()) Call(FDataSync, file);
        else ToDisk(file);
        DiskActivity.NoteFsync();
    }

    private static void Call(Func<SafeHandle, int> flush, SafeHandle file)
    {
        while (flush(file) != 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (error != Interrupted) throw DiskFault.FromErrno(error, "fsync");
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeHandle file);
}
