using System.Globalization;
using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>The memory that this process holds.</summary>
public static partial class ProcessMemory
{
    private const int MadvDontNeed = 4;

    /// <summary>Compacting this many bytes of small objects stops the process for about 50 ms.</summary>
    private const long CompactedBytesMax = 32 << 20;

    /// <summary>Large objects are only copied, which is this many times as fast for each byte.</summary>
    private const int LargeObjectSpeedup = 8;

    private const int LargeObjectGeneration = 3;
    private const int BackgroundPollMs = 20;
    private const int BackgroundWaitMsMax = 10_000;

    /// <summary>
    /// The most that the managed heap can hold: its hard limit, 75 % of a container's limit, or the machine's memory.
    /// </summary>
    public static long HeapBytesMax { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// Collects all garbage and returns free pages to the operating system, without a long pause. It blocks only the
    /// calling thread, for as long as a background collection takes.
    /// </summary>
    /// <remarks>
    /// Only a compacting collection returns all free pages, but it stops every thread for a time that grows with the
    /// live objects. So a large heap is first collected in the background, and compacted only if little has survived.
    /// </remarks>
    public static void GiveBack()
    {
        // The last collection does not know the large objects that have been allocated since.
        var mayBeLarge = GC.GetTotalMemory(forceFullCollection: false) > CompactedBytesMax * LargeObjectSpeedup;
        var isKnownSmall = !mayBeLarge && IsSmall(GC.GetGCMemoryInfo());
        var isSmall = isKnownSmall || (CollectInBackground() is { } result && IsSmall(result));
        if (isSmall)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }

    /// <summary>Whether the process is Ottla's own program. It is false where an application embeds a node.</summary>
    public static bool IsOwnProcess { get; set; }

    /// <summary>Calls <see cref="GiveBack()"/> unless that would pause an application that embeds the node.</summary>
    public static void GiveBackIfOwnProcess()
    {
        if (IsOwnProcess)
            GiveBack();
    }

    /// <summary>
    /// Drops the resident pages of the executable and its libraries. Call it after startup, which touches most of the
    /// code once.
    /// </summary>
    /// <remarks>
    /// Linux maps sixteen pages around each page fault, so these would be half of an idle node's RSS. They stay in the
    /// page cache, and the few that are needed again are mapped on the next access. Only read-only file mappings
    /// without anonymous pages are dropped, so no data is lost.
    /// </remarks>
    /// <returns>The released bytes, or 0 if `/proc/self/smaps` is unavailable.</returns>
    public static long GiveBackProgram()
    {
        try
        {
            return OperatingSystem.IsLinux() ? ReleaseFileMappings(File.ReadLines("/proc/self/smaps")) : 0;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }

    /// <summary>An aggressive collection also compacts the large objects, so they count too.</summary>
    private static bool IsSmall(GCMemoryInfo collection)
    {
        var smallObjectBytes = 0L;
        foreach (var generation in collection.GenerationInfo[..(GC.MaxGeneration + 1)])
            smallObjectBytes += BytesIn(generation);
        var largeObjectBytes = BytesIn(collection.GenerationInfo[LargeObjectGeneration]);
        return smallObjectBytes + (largeObjectBytes / LargeObjectSpeedup) <= CompactedBytesMax;

        static long BytesIn(GCGenerationInfo generation) =>
            generation.SizeAfterBytes - generation.FragmentationAfterBytes;
    }

    /// <summary>Returns the result of the collection, or null if none has ended in time.</summary>
    private static GCMemoryInfo? CollectInBackground()
    {
        var before = GC.GetGCMemoryInfo().Index;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        for (var waitedMs = 0; waitedMs < BackgroundWaitMsMax; waitedMs += BackgroundPollMs)
        {
            // The runtime makes a blocking collection instead if background collections are turned off.
            foreach (var kind in (ReadOnlySpan<GCKind>)[GCKind.Background, GCKind.FullBlocking])
            {
                var collection = GC.GetGCMemoryInfo(kind);
                if (collection.Index > before)
                    return collection;
            }

            Thread.Sleep(BackgroundPollMs);
        }

        return null;
    }

    private static long ReleaseFileMappings(IEnumerable<string> smapsLines)
    {
        long releasedBytes = 0;
        (long Start, long End)? droppableRange = null;
        long residentKb = 0;
        foreach (var line in smapsLines)
        {
            // Each mapping has a header line with its address range, and then fields, in which Rss precedes Anonymous.
            var isHeader = line.Length > 0 && char.IsAsciiHexDigitLower(line[0]);
            if (isHeader)
                droppableRange = ParseReadOnlyMapping(line);
            else if (line.StartsWith("Rss:", StringComparison.Ordinal))
                residentKb = ParseKilobytes(line);
            else if (line.StartsWith("Anonymous:", StringComparison.Ordinal))
            {
                if (droppableRange is not var (start, end) || residentKb <= 0)
                    continue;
                var isEntirelyFileBacked = ParseKilobytes(line) == 0;
                if (!isEntirelyFileBacked)
                    continue;
                var isReleased = MAdvise((nint)start, (nint)(end - start), MadvDontNeed) == 0;
                if (isReleased)
                    releasedBytes += residentKb << 10;
            }
        }

        return releasedBytes;
    }

    /// <summary>
    /// Parses a line such as `7f00a000-7f00b000 r-xp 0030e000 fe:00 1165 /usr/bin/ottla`. Returns null unless it is a
    /// read-only file mapping.
    /// </summary>
    private static (long Start, long End)? ParseReadOnlyMapping(string line)
    {
        var dash = line.IndexOf('-');
        var space = line.IndexOf(' ');
        var isReadOnly = line.AsSpan(space + 1, 4) is "r-xp" or "r--p" or "r--s";
        var hasFilePath = line.Contains('/');
        if (!isReadOnly || !hasFilePath)
            return null;
        return (ParseAddress(line.AsSpan(0, dash)), ParseAddress(line.AsSpan(dash + 1, space - dash - 1)));
    }

    private static long ParseAddress(ReadOnlySpan<char> text) =>
        long.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    /// <summary>Parses a line such as `Rss: 7160 kB`.</summary>
    private static long ParseKilobytes(string line)
    {
        var number = line.AsSpan(line.IndexOf(':') + 1).Trim();
        return long.Parse(number[..number.IndexOf(' ')], CultureInfo.InvariantCulture);
    }

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int MAdvise(nint start, nint length, int advice);
}
