using System.Diagnostics;
using Ottla.Testing;

// Measures the time from EmbeddedKafka.StartAsync to an acknowledged record.
await Report("first start", brokers: 1, runs: 1);
await Report("later starts", brokers: 1, runs: 21);
await Report("three brokers", brokers: 3, runs: 11);

static async Task Report(string name, int brokers, int runs)
{
    var (cpu, elapsed) = (new List<TimeSpan>(), new List<TimeSpan>());
    for (var run = 0; run < runs; run++)
    {
        var (cpuBefore, clock) = (Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
        await using var kafka = await EmbeddedKafka.StartAsync(o => o.Brokers = brokers);
        await kafka.ProduceAsync("orders", "tea");
        cpu.Add(Environment.CpuUsage.TotalTime - cpuBefore);
        elapsed.Add(clock.Elapsed);
    }

    Console.WriteLine($"{name}: {Median(cpu):F0} ms of CPU, {Median(elapsed):F0} ms elapsed");
}

static double Median(List<TimeSpan> times) => times.Order().ElementAt(times.Count / 2).TotalMilliseconds;
