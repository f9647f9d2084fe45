using System.Globalization;
using Ottla.Cli.Formatters;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Performance;

/// <summary>Tracks and prints a consumer's throughput and the time that it spends in rebalances.</summary>
internal sealed class ConsumerPerfReport(string dateFormat, long intervalMs, bool isDetailed, CliContext context)
    : IRebalanceListener
{
    private const double MiB = 1 << 20;
    private const string ColumnNames =
        "data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec";

    private readonly DateTimeOffset _startTime = context.Time.GetUtcNow();

    /// <summary>Has its default value until <see cref="End"/> is called.</summary>
    private DateTimeOffset _endTime;

    /// <summary>Null between rebalances. Joining the group counts as the first rebalance.</summary>
    private DateTimeOffset? _rebalanceStart = context.Time.GetUtcNow();
    private double _rebalanceMs;
    private long _bytes;

    /// <summary>The time of the last progress line, and the running totals at that time.</summary>
    private (DateTimeOffset At, long Records, long Bytes, double RebalanceMs) _lastReport = (
        At: context.Time.GetUtcNow(),
        Records: 0,
        Bytes: 0,
        RebalanceMs: 0
    );

    public long Records { get; private set; }

    public void PrintHeader() =>
        context.Out.WriteLine(isDetailed ? $"time, threadId, {ColumnNames}" : $"start.time, end.time, {ColumnNames}");

    public ValueTask Assigned(IReadOnlyCollection<TopicPartition> partitions)
    {
        if (_rebalanceStart is { } since)
            _rebalanceMs += (context.Time.GetUtcNow() - since).TotalMilliseconds;
        _rebalanceStart = null;
        return default;
    }

    public ValueTask Revoked(IReadOnlyCollection<TopicPartition> partitions)
    {
        var isMeasuring = _endTime == default;
        if (isMeasuring)
            _rebalanceStart = context.Time.GetUtcNow();
        return default;
    }

    public void Add(ConsumedRecord record)
    {
        Records++;
        _bytes += (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
        // Read the clock only every 64 records, which is precise enough for reporting intervals of seconds.
        var isTimeToReadClock = isDetailed && Records % 64 == 0;
        if (isTimeToReadClock && (context.Time.GetUtcNow() - _lastReport.At).TotalMilliseconds >= intervalMs)
            PrintProgress();
    }

    /// <summary>Ends the measurement, so that closing the consumer is not counted.</summary>
    public void End() => _endTime = context.Time.GetUtcNow();

    public void PrintTotal()
    {
        if (isDetailed)
            return;
        // The whole run is reported as one interval.
        var text = FormatColumns(
            totalBytes: _bytes,
            totalRecords: Records,
            elapsedMs: (_endTime - _startTime).TotalMilliseconds,
            rebalanceMs: _rebalanceMs,
            intervalBytes: _bytes,
            intervalRecords: Records
        );
        context.Out.WriteLine($"{FormatTime(_startTime, dateFormat)}, {FormatTime(_endTime, dateFormat)}, {text}");
    }

    private void PrintProgress()
    {
        var now = context.Time.GetUtcNow();
        var text = FormatColumns(
            totalBytes: _bytes,
            totalRecords: Records,
            elapsedMs: (now - _lastReport.At).TotalMilliseconds,
            rebalanceMs: _rebalanceMs - _lastReport.RebalanceMs,
            intervalBytes: _bytes - _lastReport.Bytes,
            intervalRecords: Records - _lastReport.Records
        );
        // The threadId column is always 0.
        context.Out.WriteLine($"{FormatTime(now, dateFormat)}, 0, {text}");
        context.Flush();
        _lastReport = (now, Records, _bytes, _rebalanceMs);
    }

    /// <param name="totalBytes">The total number of bytes consumed.</param>
    /// <param name="intervalBytes">The number of bytes consumed in the reported interval.</param>
    private static string FormatColumns(
        long totalBytes,
        long totalRecords,
        double elapsedMs,
        double rebalanceMs,
        long intervalBytes,
        long intervalRecords
    )
    {
        var fetchMs = Math.Max(elapsedMs - rebalanceMs, 1);
        elapsedMs = Math.Max(elapsedMs, 1);
        var mibPerSecond = intervalBytes / MiB * 1000 / elapsedMs;
        var recordsPerSecond = intervalRecords * 1000 / elapsedMs;

        // The fetch rates leave out the time spent in rebalances.
        var fetchMibPerSecond = intervalBytes / MiB * 1000 / fetchMs;
        var fetchRecordsPerSecond = intervalRecords * 1000 / fetchMs;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{totalBytes / MiB:F4}, {mibPerSecond:F4}, {totalRecords}, {recordsPerSecond:F4}, "
                + $"{rebalanceMs:F0}, {fetchMs:F0}, {fetchMibPerSecond:F4}, {fetchRecordsPerSecond:F4}"
        );
    }

    /// <summary>Formats local time with a Java date pattern.</summary>
    public static string FormatTime(DateTimeOffset time, string dateFormat) =>
        JavaDateFormat.Format(time.ToLocalTime(), dateFormat);
}
