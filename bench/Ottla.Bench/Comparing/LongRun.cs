using System.Diagnostics;
using Confluent.Kafka;

namespace Ottla.Bench.Comparing;

/// <summary>Writes more to one node than the page cache can hold, with retention, one consumer at the tail and one 30 s behind.</summary>
internal sealed class LongRun(int minutes)
{
    private const int MinutesPerRow = 10;

    private static readonly TimeSpan _lag = TimeSpan.FromSeconds(30);

    private readonly long _recordsPerMinute = (long)(1.6 * PerformancePage.MemoryBytes / LoadGenerator.RecordBytes / minutes);
    private readonly long _retentionBytes = (long)(1.1 * PerformancePage.MemoryBytes);
    private readonly List<double>[] _latencies = [.. Enumerable.Range(0, minutes).Select(_ => new List<double>())];
    private readonly List<long> _rss = [];

    private long Records => _recordsPerMinute * minutes;

    /// <summary>Returns the lines for the page.</summary>
    public async Task<List<string>> Run(string ottla)
    {
        await using var node = new MeasuredCluster();
        await node.Start(ottla, 1, ("log.retention.check.interval.ms", "30000"));
        var load = new LoadGenerator(node);
        var topic = await load.CreateTopic(new() { ["retention.bytes"] = $"{_retentionBytes / LoadGenerator.Partitions}" });
        var readBefore = node.DiskReadMib;
        Action[] clients = [() => Write(node, load, topic), () => Read(load, topic, TimeSpan.Zero), () => Read(load, topic, _lag)];
        await Task.WhenAll(clients.Select(client => Task.Factory.StartNew(client, TaskCreationOptions.LongRunning)));
        if (_latencies.Sum(minute => (long)minute.Count) != Records) throw new InvalidOperationException("Some records failed.");

        using var consumer = load.Consumer(topic);
        var deleted = Enumerable.Range(0, LoadGenerator.Partitions)
            .Sum(number => consumer.QueryWatermarkOffsets(new(topic, number), _lag).Low.Value);
        return
        [
            $"Ottla received {Records / LoadGenerator.RecordsPerGib} GiB in {minutes} minutes, retention deleted "
                + $"{deleted / LoadGenerator.RecordsPerGib} GiB, and it read {node.DiskReadMib - readBefore} MiB from the disk.",
            "",
            "| Minutes | Produce p99.9 of each minute (ms) | RSS (MiB) |",
            "|---|---|---|",
            .. Enumerable.Range(0, minutes).Chunk(MinutesPerRow).Select(Row),
        ];
    }

    private string Row(int[] numbers)
    {
        var tails = numbers.Select(minute => $"{LoadGenerator.Percentile(_latencies[minute], 0.999):F0}");
        var rss = numbers.Select(minute => _rss[minute]).ToList();
        return $"| {numbers[0] + 1} to {numbers[^1] + 1} | {string.Join(", ", tails)} | {rss.Min()} to {rss.Max()} |";
    }

    /// <summary>Latency counts from the time at which a record was due, so a stall cannot hide by slowing the producer.</summary>
    private void Write(MeasuredCluster node, LoadGenerator load, string topic)
    {
        using var producer = load.Producer(new() { QueueBufferingMaxMessages = 1_000_000 });
        producer.ProduceAsync(topic, LoadGenerator.Record(0)).GetAwaiter().GetResult();
        var clock = Stopwatch.StartNew();
        for (var number = 0L; number < Records; number++)
        {
            var dueMs = number * 60_000.0 / _recordsPerMinute;
            var latencies = _latencies[number / _recordsPerMinute];
            while (clock.Elapsed.TotalMilliseconds < dueMs) Thread.Sleep(1);
            producer.Produce(topic, LoadGenerator.Record(number), report =>
            {
                if (report.Error.IsError) return;
                lock (latencies) latencies.Add(clock.Elapsed.TotalMilliseconds - dueMs);
            });
            if ((number + 1) % _recordsPerMinute == 0) _rss.Add(node.RssMib);
        }

        producer.Flush(_lag);
    }

    private void Read(LoadGenerator load, string topic, TimeSpan lag)
    {
        using var consumer = load.Consumer(topic);
        for (var number = 0L; number < Records; number++)
        {
            var early = LoadGenerator.Next(consumer).Message.Timestamp.UtcDateTime + lag - DateTime.UtcNow;
            if (early.TotalMilliseconds > 20) Thread.Sleep(early);
        }
    }
}
