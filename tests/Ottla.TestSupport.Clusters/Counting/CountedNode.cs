using System.Globalization;
using Ottla.TestSupport.Processes;

namespace Ottla.TestSupport.Counting;

/// <summary>Ends a count and returns its total.</summary>
internal delegate Task<double> EndCount();

/// <summary>Counts the work of a node's process on Linux. Each public method starts one count.</summary>
internal sealed class CountedNode(int processId, int httpPort)
{
    /// <summary>The calls on sockets and files, whose number does not depend on how threads are scheduled.</summary>
    public const string InputAndOutput = "%network,%fstat,pread64,pwrite64,pwritev,lseek";

    /// <summary>The result is NaN for a build without this metric.</summary>
    public async Task<EndCount> AllocatedBytes()
    {
        // A scrape allocates too. The first one and any background work only add to that, so the lowest cost counts.
        const int Scrapes = 6;
        var before = await ReadAllocatedBytes();
        var bytesPerScrape = double.MaxValue;
        for (var scrape = 0; scrape < Scrapes; scrape++)
        {
            var earlier = before;
            before = await ReadAllocatedBytes();
            bytesPerScrape = Math.Min(bytesPerScrape, before - earlier);
        }

        return async () => await ReadAllocatedBytes() - before - bytesPerScrape;
    }

    /// <summary>Counts how often a thread went to sleep, and so had to be woken.</summary>
    public Task<EndCount> WakeUps()
    {
        var before = ReadSleepsByThread();
        return Task.FromResult<EndCount>(() =>
            Task.FromResult(ReadSleepsByThread().Sum(thread => thread.Value - before.GetValueOrDefault(thread.Key)))
        );
    }

    /// <param name="filter">The calls to count, in the syntax of strace.</param>
    public async Task<EndCount> SystemCalls(string filter = "all")
    {
        var tracer = new ChildProcess([
            "strace",
            "-f",
            "-c",
            "-U",
            "calls,name",
            "-e",
            $"trace={filter}",
            "-p",
            $"{processId}",
        ]);
        await tracer.WaitForOutput("attached");
        return async () =>
        {
            await using var ended = tracer;
            ChildProcess.Signal(tracer.Process.Id);
            await tracer.Process.WaitForExitAsync();
            var total = tracer.Output.Split('\n').Single(line => line.EndsWith(" total", StringComparison.Ordinal));
            return Number(total[..^"total".Length]);
        };
    }

    /// <summary>
    /// Counts instructions in user space. The node must run under callgrind, with its output in this folder.
    /// </summary>
    public async Task<EndCount> Instructions(string outputFolder)
    {
        await ChildProcess.Run("callgrind_control", "--zero", $"{processId}");
        return async () =>
        {
            await ChildProcess.Run("callgrind_control", "--dump", $"{processId}");
            var dump = Directory.GetFiles(outputFolder, $"{processId}.*").MaxBy(File.GetLastWriteTimeUtc)!;
            return ValueAfter("totals:", File.ReadLines(dump));
        };
    }

    private async Task<double> ReadAllocatedBytes()
    {
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"http://127.0.0.1:{httpPort}/metrics"));
        return ValueAfter("process_allocated_bytes_total ", page.Split('\n'));
    }

    private Dictionary<string, double> ReadSleepsByThread()
    {
        Dictionary<string, double> sleeps = [];
        foreach (var thread in Directory.GetDirectories($"/proc/{processId}/task"))
        {
            try
            {
                sleeps[thread] = ValueAfter("voluntary_ctxt_switches:", File.ReadLines($"{thread}/status"));
            }
            catch (IOException)
            {
                // An idle thread has ended.
            }
        }

        return sleeps;
    }

    private static double ValueAfter(string prefix, IEnumerable<string> lines) =>
        lines.FirstOrDefault(line => line.StartsWith(prefix, StringComparison.Ordinal)) is { } found
            ? Number(found[prefix.Length..])
            : double.NaN;

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
