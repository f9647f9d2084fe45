using System.Diagnostics;
using System.Runtime.InteropServices;
using Ottla.Protocol.Codecs;

namespace Ottla.Runtime.Platform;

/// <summary>Keeps the memory that OpenSSL and the codecs have freed from staying in the process.</summary>
/// <remarks>
/// <para>
/// By default, glibc has eight arenas for each processor of the machine, whatever a container's limit. Each keeps its
/// freed blocks for itself, including blocks of up to 32 MiB.
/// </para>
/// <para>
/// zlib allocates its state with an alignment, and glibc before 2.38 reuses such a block only once it has merged with a
/// free neighbor. With many threads, each gzip batch can therefore leave another hole of about 350 KB.
/// </para>
/// </remarks>
public static partial class NativeHeap
{
    // The parameters of mallopt(3).
    private const int TrimThreshold = -1;
    private const int MmapThreshold = -3;
    private const int ArenaMax = -8;

    /// <summary>
    /// A larger block returns to the system when it is freed. Filling it takes far longer than mapping it.
    /// </summary>
    private const int KeptBlockBytesMax = 1 << 20;

    /// <summary>The holes are returned to the system whenever the arenas have grown by this much.</summary>
    private const int GrowthBytesMax = 2 << 20;

    /// <summary>A check walks all free blocks. The pause after it keeps that to 2 % of one processor.</summary>
    private const int PausePerCheckTime = 50;

    /// <summary>A check seems long if its thread was preempted.</summary>
    private static readonly long _pauseTicksMax = Stopwatch.Frequency / 5;

    private static readonly Lock _checking = new();
    private static long _nextCheckAt;
    private static long _trimmedArenaBytes;

    /// <summary>Only Ottla's own program calls it, before it starts a node.</summary>
    public static void LimitFreeMemory()
    {
        // musl has no such call, and needs none.
        var hasOptions =
            OperatingSystem.IsLinux()
            && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "mallopt", out _);
        if (!hasOptions)
            return;

        _ = SetOption(MmapThreshold, KeptBlockBytesMax);
        _ = SetOption(TrimThreshold, KeptBlockBytesMax);
        _ = SetOption(ArenaMax, Environment.ProcessorCount);
        Codec.OnGzipStateFreed = TrimIfGrown;
    }

    private static void TrimIfGrown()
    {
        var startedAt = Stopwatch.GetTimestamp();
        if (startedAt < Volatile.Read(ref _nextCheckAt) || !_checking.TryEnter())
            return;

        long arenaBytes = GetInfo().ArenaBytes;
        var hasGrown = arenaBytes >= _trimmedArenaBytes + GrowthBytesMax;
        if (hasGrown)
            _ = Trim(keptBytes: 0);
        _trimmedArenaBytes = hasGrown ? arenaBytes : Math.Min(_trimmedArenaBytes, arenaBytes);

        var endedAt = Stopwatch.GetTimestamp();
        Volatile.Write(ref _nextCheckAt, endedAt + Math.Min(_pauseTicksMax, PausePerCheckTime * (endedAt - startedAt)));
        _checking.Exit();
    }

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int SetOption(int parameter, int value);

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int Trim(nuint keptBytes);

    /// <summary>Its successor, mallinfo2, needs glibc 2.33.</summary>
    [LibraryImport("libc", EntryPoint = "mallinfo")]
    private static partial HeapInfo GetInfo();

    /// <summary>The first of the ten numbers in `struct mallinfo`.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 10 * sizeof(int))]
    private readonly record struct HeapInfo(uint ArenaBytes);
}
