using System.Diagnostics;
using System.IO.MemoryMappedFiles;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Cores;

/// <summary>
/// Runs processes as if each had a machine with many cores, with `many_cores.c`. That file explains what it can show.
/// </summary>
internal sealed class EmulatedMachine : IDisposable
{
    // The fields of struct control.
    private const int MonotonicOriginPosition = 0;
    private const int WallClockOriginPosition = 8;
    private const int SlowdownPosition = 16;
    private const int WorkPosition = 24;
    private const int ControlBytes = 32;

    /// <summary>All emulated cores of one node then need a quarter of a real one.</summary>
    private const int SlowdownPerCore = 4;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ottla-cores-");
    private readonly MemoryMappedFile _controlFile;
    private readonly MemoryMappedViewAccessor _control;

    public EmulatedMachine(int cores)
    {
        Cores = cores;
        _controlFile = MemoryMappedFile.CreateFromFile(ControlPath, FileMode.CreateNew, mapName: null, ControlBytes);
        _control = _controlFile.CreateViewAccessor();
    }

    public int Cores { get; }

    /// <summary>One emulated second takes this many real ones.</summary>
    public int Slowdown => SlowdownPerCore * Cores;

    /// <summary>The CPU time of all processes since <see cref="SlowDown"/>.</summary>
    public TimeSpan Work => TimeSpan.FromTicks(_control.ReadInt64(WorkPosition) / TimeSpan.NanosecondsPerTick);

    public (string Name, string Value)[] Variables =>
        [
            ("LD_PRELOAD", LibraryPath),
            ("MANY_CORES", $"{Cores}"),
            ("MANY_CORES_CONTROL", ControlPath),
            ("DOTNET_PROCESSOR_COUNT", $"{Cores}"),
        ];

    private string ControlPath => Path.Combine(_directory.FullName, "control");

    private string LibraryPath => Path.Combine(_directory.FullName, "many_cores.so");

    public Task Compile()
    {
        var source = Path.Combine(AppContext.BaseDirectory, "Cores", "many_cores.c");
        return ChildProcess.Run("cc", "-O2", "-shared", "-fPIC", "-o", LibraryPath, source);
    }

    /// <summary>Until this call, the processes run at full speed.</summary>
    public void SlowDown()
    {
        // On Linux, a timestamp is the monotonic clock in nanoseconds.
        _control.Write(MonotonicOriginPosition, Stopwatch.GetTimestamp());
        var sinceEpoch = DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch;
        _control.Write(WallClockOriginPosition, sinceEpoch.Ticks * TimeSpan.NanosecondsPerTick);
        _control.Write(SlowdownPosition, (long)Slowdown);
    }

    public void Dispose()
    {
        _control.Dispose();
        _controlFile.Dispose();
        _directory.Delete(recursive: true);
    }
}
