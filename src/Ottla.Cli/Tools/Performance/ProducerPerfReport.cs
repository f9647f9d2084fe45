using System.Globalization;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Producing;

namespace Ottla.Cli.Tools.Performance;

/// <summary>Tracks producer deliveries, and prints statistics periodically and at the end.</summary>
/// <remarks>
/// Delivery callbacks run on network threads and write to standard output, so the sending thread must not write to it
/// meanwhile.
/// </remarks>
internal sealed class ProducerPerfReport(int intervalMs, long warmupRecords, CliContext context) : IDeliveryObserver
{
    private const double MiB = 1 << 20;

    private readonly Lock _lock = new();
    private readonly Latencies _allLatencies = new();
    private readonly SendFailures _failures = new(context);

    /// <summary>The latencies after the warm-up, or null if there is no warm-up.</summary>
    private readonly Latencies? _steadyLatencies = warmupRecords > 0 ? new() : null;
    private readonly long _startTimestamp = context.Time.GetTimestamp();
    private long _steadyStartTimestamp;
    private long _bytes;
    private long _steadyBytes;

    private ReportingWindow _window = new() { BegunMs = NowMs(context) };

    public long FailedCount => _failures.Count;

    public void Delivered(ProducerRecord record, in Delivery delivery)
    {
        var now = NowMs(context);
        // The test sets each record's timestamp to its send time.
        var ms = now - record.TimestampMs!.Value;
        var bytes = record.Value?.Length ?? 0;
        lock (_lock)
        {
            _allLatencies.Add(ms);
            _bytes += bytes;
            if (_steadyLatencies is not null && _allLatencies.Count > warmupRecords)
            {
                if (_steadyLatencies.Count == 0)
                    _steadyStartTimestamp = context.Time.GetTimestamp();
                _steadyLatencies.Add(ms);
                _steadyBytes += bytes;
            }

            _window.Count++;
            _window.Bytes += bytes;
            _window.SumMs += ms;
            _window.MaxMs = Math.Max(_window.MaxMs, ms);
            if (now - _window.BegunMs >= intervalMs)
                PrintWindow(now);
        }
    }

    public void Failed(ProducerRecord record, BrokerException why) =>
        _failures.Report(why, Failures.FormatWithExceptionName);

    public void PrintTotal()
    {
        _failures.PrintCounts();
        lock (_lock)
        {
            PrintTotal(_allLatencies, "", _bytes, _startTimestamp);
            if (_steadyLatencies is { Count: > 0 })
                PrintTotal(_steadyLatencies, " steady state", _steadyBytes, _steadyStartTimestamp);
        }
    }

    private static long NowMs(CliContext context) => context.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private void PrintWindow(long now)
    {
        var seconds = Math.Max(now - _window.BegunMs, 1) / 1000.0;
        context.Out.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{_window.Count} records sent, {_window.Count / seconds:F1} records/sec ({_window.Bytes / seconds / MiB:F2} MB/sec), "
                    + $"{_window.SumMs / (double)_window.Count:F1} ms avg latency, {(double)_window.MaxMs:F1} ms max latency."
            )
        );
        context.Flush();
        _window = new ReportingWindow { BegunMs = now };
    }

    private void PrintTotal(Latencies latencies, string label, long bytes, long startTimestamp)
    {
        var seconds = Math.Max(context.Time.GetElapsedTime(startTimestamp).TotalSeconds, 0.001);
        context.Out.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{latencies.Count}{label} records sent, {latencies.Count / seconds:F6} records/sec ({bytes / seconds / MiB:F2} MB/sec), "
                    + $"{latencies.AverageMs:F2} ms avg latency, {(double)latencies.MaxMs:F2} ms max latency, {latencies.Quantile(0.5)} ms 50th, {latencies.Quantile(0.95)} ms 95th, "
                    + $"{latencies.Quantile(0.99)} ms 99th, {latencies.Quantile(0.999)} ms 99.9th."
            )
        );
    }

    /// <summary>The records delivered since the last progress line. SumMs and MaxMs are their latencies.</summary>
    private struct ReportingWindow
    {
        public long BegunMs;
        public long Count;
        public long Bytes;
        public long SumMs;
        public long MaxMs;
    }
}
