using Ottla.Broker.Metrics;
using Ottla.Broker.Monitoring;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Metrics;

public sealed class GarbageCollectorMetricsTests
{
    private const string LongestPause = "ottla_gc_longest_pause_seconds";

    [Fact]
    public async Task A_collection_counts_only_for_its_oldest_generation()
    {
        GC.Collect();
        var countBefore = GC.CollectionCount(0);
        var pausedBefore = GC.GetTotalPauseDuration().TotalSeconds;

        var series = await Scrape(pauses: null);

        var counts = series.Where(one => one.Key.StartsWith("dotnet_gc_collections_total", StringComparison.Ordinal));
        Assert.InRange(counts.Sum(one => one.Value), countBefore, GC.CollectionCount(0));
        Assert.True(series["dotnet_gc_collections_total{gc_heap_generation=\"gen2\"}"] >= 1);
        var paused = series["dotnet_gc_pause_time_seconds_total"];
        Assert.InRange(paused, pausedBefore, GC.GetTotalPauseDuration().TotalSeconds);
    }

    [Fact]
    public async Task The_longest_pause_is_reported_only_if_pauses_are_watched()
    {
        var pauses = new CollectionPauses(new ManualTime(), _ => { });
        pauses.Dispose();
        pauses.Record(TimeSpan.FromMilliseconds(1500), generation: 2, heapBytes: 1 << 30);

        Assert.Equal(1.5, (await Scrape(pauses))[LongestPause]);
        Assert.DoesNotContain(LongestPause, (await Scrape(pauses: null)).Keys);
    }

    private static Task<Dictionary<string, double>> Scrape(CollectionPauses? pauses) =>
        TestNode.Scrape(new NodeMetrics([new GarbageCollectorMetrics(pauses)]));
}
