using System.Globalization;
using System.IO.Enumeration;
using Ottla.Runtime.Capacity;

namespace Ottla.Runtime.Platform;

/// <summary>What this process takes of its machine.</summary>
public static class ProcessUsage
{
    public static TimeSpan Cpu => Environment.CpuUsage.TotalTime;

    /// <summary>How long the process lives.</summary>
    public static TimeSpan Age(TimeProvider time) => time.GetUtcNow() - System.Diagnostics.Process.GetCurrentProcess().StartTime.ToUniversalTime();

    public static long ResidentBytes => Environment.WorkingSet;

    /// <summary>Files and sockets that are open; null where the system does not tell.</summary>
    public static int? OpenFiles => OperatingSystem.IsLinux() ? new FileSystemEnumerable<bool>("/proc/self/fd", static (ref _) => true).Count() : null;

    /// <summary>What the process has read and written, as Linux counts it (`rchar`, `write_bytes`...); nothing elsewhere, or where it may not be
    /// read.</summary>
    public static IReadOnlyList<(string Name, long Value)> Io()
    {
        if (!OperatingSystem.IsLinux()) return [];
        try
        {
            return
            [
                .. from line in File.ReadAllLines("/proc/self/io")
                   let colon = line.IndexOf(':', StringComparison.Ordinal)
                   select (line[..colon], long.Parse(line.AsSpan(colon + 1), CultureInfo.InvariantCulture)),
            ];
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Null if /proc cannot be read now. Only Linux reports private memory and open files.</summary>
    internal static MemoryUsage? TryMeasureMemory()
    {
        try
        {
            if (!OperatingSystem.IsLinux()) return new(ResidentBytes, ResidentBytes, OpenFiles: 0);
            var pages = File.ReadAllText("/proc/self/statm").Split(' ');
            var resident = long.Parse(pages[1], CultureInfo.InvariantCulture) * Environment.SystemPageSize;
            var ofFiles = long.Parse(pages[2], CultureInfo.InvariantCulture) * Environment.SystemPageSize;
            return new(resident, resident - ofFiles, OpenFiles ?? 0);
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
