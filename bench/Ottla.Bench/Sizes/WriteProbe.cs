using System.Diagnostics;
using System.Globalization;
using Ottla.Bench.Brokers;
using Ottla.TestSupport.Processes;

namespace Ottla.Bench.Sizes;

/// <summary>Writes one record every 5 ms, and measures how long after it was due each is acknowledged.</summary>
/// <remarks>
/// It runs in its own process, because the load generator's garbage collections would count as the broker's delays.
/// </remarks>
internal static class WriteProbe
{
    public const string Command = "write-probe";
    public const string Topic = "probe";

    private const string ReadyLine = "ready";
    private const int IntervalMs = 5;
    private const int WarmUpWrites = 1_000;

    /// <summary>Returns the probe's process once it has begun to measure.</summary>
    public static async Task<ChildProcess> Start(string address, TimeSpan duration)
    {
        var writes = (int)duration.TotalMilliseconds / IntervalMs;
        var probe = new ChildProcess(["dotnet", typeof(WriteProbe).Assembly.Location, Command, address, $"{writes}"]);
        await probe.WaitForOutput(ReadyLine);
        return probe;
    }

    /// <summary>Waits for the probe's end, and returns its delays in milliseconds.</summary>
    public static async Task<List<double>> Delays(ChildProcess probe)
    {
        await probe.Process.WaitForExitAsync();
        if (probe.Process.ExitCode != 0)
            throw new InvalidOperationException($"The probe failed:\n{probe.Output}");
        var lines = probe.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line != ReadyLine);
        return [.. lines.Select(line => double.Parse(line, CultureInfo.InvariantCulture))];
    }

    /// <summary>The entry point of the probe's process.</summary>
    public static async Task Run(string address, int writes)
    {
        // Only the address is used, so the process ID does not matter.
        using var client = await new BrokerUnderLoad(address, Environment.ProcessId).Connect();
        var batch = new BatchFactory(producer: -1, epoch: -1).Batch(records: 1, bytes: 1);
        for (var i = 0; i < WarmUpWrites; i++)
            await client.Write(Topic, batch);
        Console.WriteLine(ReadyLine);

        // Timers are too coarse for this interval, so the probe sleeps on a thread that polls no sockets.
        var delays = await Task.Factory.StartNew(Measure, TaskCreationOptions.LongRunning);
        foreach (var delay in delays)
            BrokerUnderLoad.Print($"{delay:F3}");

        double[] Measure()
        {
            var measured = new double[writes];
            var clock = Stopwatch.StartNew();
            for (var i = 0; i < writes; i++)
            {
                var dueMs = (double)i * IntervalMs;
                var earlyMs = dueMs - clock.Elapsed.TotalMilliseconds;
                if (earlyMs > 0)
                    Thread.Sleep((int)Math.Ceiling(earlyMs));
                client.Write(Topic, batch).GetAwaiter().GetResult();
                measured[i] = clock.Elapsed.TotalMilliseconds - dueMs;
            }

            return measured;
        }
    }
}
