using Ottla.Broker.Metrics.Exposition;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Monitoring;

/// <summary>The heap and the garbage collections of the process, by OpenTelemetry's conventions for .NET.</summary>
/// <remarks>
/// The runtime's own meter would need a listener for `/metrics`, and would make the process count every exception. The
/// Prometheus names are those that Prometheus gives the pushed metrics, so one dashboard serves both ways.
/// </remarks>
internal sealed class GarbageCollectorMetrics : IMetricSource
{
    private const string GenerationLabel = "gc_heap_generation";

    /// <summary>In the order of <see cref="GCMemoryInfo.GenerationInfo"/>.</summary>
    private static readonly string[] _generations = ["gen0", "gen1", "gen2", "loh", "poh"];

    /// <param name="pauses">Null if the node does not own its process. The longest pause then has no series.</param>
    public GarbageCollectorMetrics(CollectionPauses? pauses) =>
        Metrics = [
            Conventional(
                new("dotnet.gc.collections", "{collection}"),
                Metric.Counter(
                    "dotnet_gc_collections_total",
                    "Garbage collections, by the oldest generation that they collected.",
                    AddCollections
                )
            ),
            Conventional(
                new("dotnet.gc.pause.time", "s"),
                Metric.Counter(
                    "dotnet_gc_pause_time_seconds_total",
                    "Time for which garbage collections have stopped all threads, in seconds.",
                    static () => GC.GetTotalPauseDuration().TotalSeconds
                )
            ),
            Conventional(
                new("dotnet.gc.heap.total_allocated", "By"),
                Metric.Counter(
                    "dotnet_gc_heap_allocated_bytes_total",
                    "Bytes that have been allocated on the heap.",
                    static () => GC.GetTotalAllocatedBytes()
                )
            ),
            Conventional(
                new("dotnet.gc.last_collection.heap.size", "By"),
                Metric.Gauge(
                    "dotnet_gc_last_collection_heap_size_bytes",
                    "Size of each generation of the heap after the last garbage collection, including fragmentation.",
                    AddHeapSizes
                )
            ),
            Conventional(
                new("dotnet.gc.last_collection.memory.committed_size", "By"),
                Metric.Gauge(
                    "dotnet_gc_last_collection_memory_committed_size_bytes",
                    "Memory that was committed for the heap at the last garbage collection.",
                    AddCommittedSize
                )
            ),
            Conventional(
                new("dotnet.process.memory.working_set", "By"),
                Metric.Gauge(
                    "dotnet_process_memory_working_set_bytes",
                    "Resident memory of this process, in bytes.",
                    static () => ProcessUsage.ResidentBytes
                )
            ),
            Metric.Gauge(
                "ottla_gc_heap_limit_bytes",
                "The most that the heap can hold: its hard limit, 75 % of the container's memory, or the machine's.",
                static () => ProcessMemory.HeapBytesMax
            ),
            Metric.Gauge(
                "ottla_gc_longest_pause_seconds",
                "Longest time for which a garbage collection stopped all threads in the last one to two minutes.",
                samples =>
                {
                    if (pauses is not null)
                        samples.Add(pauses.RecentLongest.TotalSeconds);
                }
            ),
        ];

    public IReadOnlyList<Metric> Metrics { get; }

    private static Metric Conventional(SemanticConvention convention, Metric metric) =>
        metric with
        {
            Convention = convention,
        };

    /// <summary>The runtime counts a collection for every younger generation too, and the conventions do not.</summary>
    private static void AddCollections(ISamples samples)
    {
        // A collection between the reads would make a difference too large, and the next scrape would see a reset.
        int all,
            gen1OrOlder,
            gen2;
        do
        {
            all = GC.CollectionCount(0);
            gen1OrOlder = GC.CollectionCount(1);
            gen2 = GC.CollectionCount(2);
        } while (all != GC.CollectionCount(0));

        samples.Add(all - gen1OrOlder, new Label(GenerationLabel, _generations[0]));
        samples.Add(gen1OrOlder - gen2, new Label(GenerationLabel, _generations[1]));
        samples.Add(gen2, new Label(GenerationLabel, _generations[2]));
    }

    private static void AddHeapSizes(ISamples samples)
    {
        if (LastCollection() is not { } collection)
            return;

        for (var index = 0; index < _generations.Length; index++)
        {
            var bytes = collection.GenerationInfo[index].SizeAfterBytes;
            samples.Add(bytes, new Label(GenerationLabel, _generations[index]));
        }
    }

    private static void AddCommittedSize(ISamples samples)
    {
        if (LastCollection() is { } collection)
            samples.Add(collection.TotalCommittedBytes);
    }

    /// <summary>Null before the first collection, when the runtime reports all sizes as zero.</summary>
    private static GCMemoryInfo? LastCollection() => GC.GetGCMemoryInfo() is { Index: > 0 } last ? last : null;
}
