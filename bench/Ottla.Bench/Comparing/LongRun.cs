using static Ottla.Bench.Comparing.LoadGenerator;

namespace Ottla.Bench.Comparing;

/// <summary>Writes more to one node than the page cache can hold, while retention deletes segments.</summary>
internal static class LongRun
{
    private const int MinutesPerRow = 10;

    public static long WrittenBytes => (long)(1.6 * PerformancePage.MemoryBytes);

    /// <summary>Returns the lines for the page.</summary>
    public static async Task<List<string>> Run(string ottla, int minutes)
    {
        Console.WriteLine($"The long run writes {WrittenBytes >> 30} GiB in {minutes} minutes.");
        var retainedBytes = (long)(1.1 * PerformancePage.MemoryBytes);
        await using var node = new MeasuredCluster();
        await node.Start(ottla, 1, ("log.retention.check.interval.ms", "30000"));
        var load = new SteadyLoad(node, minutes, WrittenBytes / RecordBytes / minutes);
        await load.Run(new() { ["retention.bytes"] = $"{retainedBytes / Partitions}" });
        return
        [
            $"Ottla received {load.Records / RecordsPerGib} GiB in {minutes} minutes, retention deleted "
                + $"{load.DeletedRecords / RecordsPerGib} GiB, and it read {load.DiskReadMib:N0} MiB from the disk.",
            "",
            "| Minutes | Produce p99.9 of each minute (ms) | RSS (MiB) |",
            "|---|---|---|",
            .. Enumerable.Range(0, minutes).Chunk(MinutesPerRow).Select(row => Row(load, row)),
        ];
    }

    private static string Row(SteadyLoad load, int[] minutes)
    {
        var tails = minutes.Select(minute => $"{load.P999Ms(minute):F0}");
        var rss = minutes.Select(load.RssMib).ToList();
        return $"| {minutes[0] + 1} to {minutes[^1] + 1} | {string.Join(", ", tails)} | {rss.Min()} to {rss.Max()} |";
    }
}
