using System.Runtime;
using Microsoft.Extensions.Logging;
using Ottla.Runtime.Platform;

namespace Ottla.MemoryTuning;

/// <summary>Sets up the garbage collector for a node, and logs its long pauses.</summary>
/// <remarks>The settings that must be known when the process starts are in the project file.</remarks>
internal static partial class CollectorTuning
{
    public static CollectionPauses Begin(ILogger log)
    {
        // The oldest generation is then collected only in the background, unless memory runs short. The mode has no
        // effect if the operator has turned background collections off.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;

        var limitMiB = ProcessMemory.HeapBytesMax >> 20;
        return new CollectionPauses(TimeProvider.System, pause =>
            LogLongPause(log, (long)pause.Duration.TotalMilliseconds, pause.Generation, pause.HeapBytes >> 20, limitMiB)
        );
    }

    [LoggerMessage(
        EventId = 42,
        Level = LogLevel.Warning,
        Message = "A garbage collection stopped the node for {Milliseconds} ms (generation {Generation}; the heap has "
            + "{HeapMiB} of {LimitMiB} MiB). If the heap is near its limit, give the node more memory. Otherwise check "
            + "for swapping and CPU throttling"
    )]
    private static partial void LogLongPause(
        ILogger logger,
        long milliseconds,
        int generation,
        long heapMiB,
        long limitMiB
    );
}
