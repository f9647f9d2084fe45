using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Consuming.Shares;
using Ottla.Client.Metrics;

namespace Ottla.Cli.Tools.Shares;

/// <summary>`ottla share-consumer-perf-test`: consumes records in a share group and reports the throughput.</summary>
internal sealed class ShareConsumerPerfTest : OptionTool
{
    private const double MiB = 1 << 20;
    private const int PollMs = 100;

    private readonly Option _server;
    private readonly Option _topic;
    private readonly Option _group;
    private readonly Option _config;
    private readonly Option _deprecatedConfig;
    private readonly Option _property;
    private readonly Option _fetchSize;
    private readonly Option _socketBuffer;
    private readonly Option _metrics;
    private readonly Option _detailed;
    private readonly Option _perConsumer;
    private readonly Option _records;
    private readonly Option _deprecatedMessages;
    private readonly Option _interval;
    private readonly Option _dateFormat;
    private readonly Option _hideHeader;
    private readonly Option _timeout;
    private readonly Option _threads;

    public ShareConsumerPerfTest()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _topic = Parser.Value("topic", "String: topic", "The topic to consume from.", required: true);
        _group = Parser.Value("group", "String: gid", "The share group id.", "perf-share-consumer");
        _config = Parser.Value("command-config", "String: config file", "Properties file for the consumer.");
        _deprecatedConfig = Parser.Value("consumer.config", "String: config file", "Deprecated: use --command-config.");
        _property = Parser.Value("command-property", "String: consumer_prop", "A consumer property, as NAME=VALUE.");
        _fetchSize = Parser.Value("fetch-size", "Integer: size", "Maximum bytes in one fetch.", "1048576");
        _socketBuffer = Parser.Value(
            "socket-buffer-size",
            "Integer: size",
            "Size of the TCP receive buffer.",
            "2097152"
        );
        _metrics = Parser.Flag("print-metrics", "Print the consumers' metrics at the end.");
        _detailed = Parser.Flag("show-detailed-stats", "Print statistics every --reporting-interval.");
        _perConsumer = Parser.Flag("show-consumer-stats", "Print statistics for each consumer.");
        _records = Parser.Value("num-records", "Long: count", "Number of records to consume.", required: true);
        _deprecatedMessages = Parser.Value("messages", "Long: count", "Deprecated: use --num-records.");
        _interval = Parser.Value(
            "reporting-interval",
            "Long: interval_ms",
            "Interval between lines of statistics, in ms.",
            "5000"
        );
        _dateFormat = Parser.Value(
            "date-format",
            "String: date format",
            "The timestamp format.",
            "yyyy-MM-dd HH:mm:ss:SSS"
        );
        _hideHeader = Parser.Flag("hide-header", "Omit the header line.");
        _timeout = Parser.OptionalValue(
            "timeout",
            "Long: milliseconds",
            "Exit if no record arrives within this time.",
            "10000"
        );
        _threads = Parser.Value("threads", "Integer: count", "Number of concurrent consumers.", "1");
    }

    protected override string Purpose => "This tool is used to verify the share consumer performance.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server, _topic);
        if (options.Has(_records) == options.Has(_deprecatedMessages))
            throw new UsageException("Exactly one of the following arguments is required: [messages], [num-records]");
        if (options.Has(_deprecatedMessages))
            context.Out.WriteLine("Warning: --messages is deprecated. Use --num-records instead.");
        var settings = BuildConsumerProperties(options, context);
        var isDetailed = options.Has(_detailed);
        if (!options.Has(_hideHeader))
            context.Out.WriteLine(
                $"{(isDetailed ? "time, threadId" : "start.time, end.time")}, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms"
            );
        context.Flush();
        var targetRecords = options.Long(options.Has(_deprecatedMessages) ? _deprecatedMessages : _records)!.Value;
        var totals = new Totals(targetRecords, context.Time.GetUtcNow());
        try
        {
            var consumerCount = Math.Max(1, options.Int(_threads)!.Value);
            var consumerTasks = Enumerable
                .Range(0, consumerCount)
                .Select(id => Consume(id, settings, totals, options, context));
            var perConsumer = await Task.WhenAll(consumerTasks);
            PrintSummary(totals, perConsumer, settings["client.id"], options, context);
            return 0;
        }
        catch (BrokerException failed)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failed));
            return 1;
        }
    }

    private void PrintSummary(
        Totals totals,
        (long Records, long Bytes)[] perConsumer,
        string clientId,
        ParsedOptions options,
        CliContext context
    )
    {
        if (!totals.IsDone)
        {
            context.Out.WriteLine(
                $"WARNING: Exiting before consuming the expected number of records: timeout ({options.Long(_timeout)} ms) exceeded. "
                    + "You can use the --timeout option to increase the timeout."
            );
        }

        if (options.Has(_perConsumer))
        {
            foreach (var (id, (records, bytes)) in perConsumer.Index())
                context.Out.WriteLine(
                    $"Share consumer {id}: {FormatThroughput(records, bytes, totals.StartTime, context)}"
                );
        }

        var times = $"{FormatTime(totals.StartTime, options)}, {FormatTime(context.Time.GetUtcNow(), options)}";
        if (!options.Has(_detailed))
            context.Out.WriteLine(
                $"{times}, {FormatThroughput(totals.Records, totals.Bytes, totals.StartTime, context)}"
            );
        const string MetricGroup = "consumer-share-fetch-manager-metrics";
        if (options.Has(_metrics))
        {
            ClientMetric[] metrics =
            [
                new(MetricGroup, "records-consumed-total", [], totals.Records),
                new(MetricGroup, "bytes-consumed-total", [], totals.Bytes),
            ];
            Performance.MetricsTable.Print(metrics, clientId, context.Out);
        }
    }

    private async Task<(long Records, long Bytes)> Consume(
        int id,
        Dictionary<string, string> settings,
        Totals totals,
        ParsedOptions options,
        CliContext context
    )
    {
        await using var consumer = Clients.CreateShareConsumer(settings, context);
        consumer.Subscribe([options.Text(_topic)!]);
        var (records, bytes) = (0L, 0L);
        var lastRecordAt = context.Time.GetTimestamp();
        var reportedAt = lastRecordAt;
        while (!totals.IsDone && context.Time.GetElapsedTime(lastRecordAt).TotalMilliseconds <= options.Long(_timeout))
        {
            foreach (var record in await consumer.Poll(PollMs, context.Cancelled))
            {
                var valueBytes = record.Value?.Length ?? 0;
                if (!totals.TryAdd(valueBytes))
                {
                    // The target is reached, so the record stays available to the group.
                    consumer.Acknowledge(record, AcknowledgeType.Release);
                    continue;
                }

                records++;
                bytes += valueBytes;
                lastRecordAt = context.Time.GetTimestamp();
            }

            if (!options.Has(_detailed))
                continue;
            var msSinceReport = context.Time.GetElapsedTime(reportedAt).TotalMilliseconds;
            if (msSinceReport < options.Long(_interval))
                continue;
            reportedAt = context.Time.GetTimestamp();
            // The lock only keeps the consumers' output lines apart.
            lock (totals)
                context.Out.WriteLine(
                    $"{FormatTime(context.Time.GetUtcNow(), options)}, {id}, {FormatThroughput(records, bytes, totals.StartTime, context)}"
                );
            context.Flush();
        }

        return (records, bytes);
    }

    private Dictionary<string, string> BuildConsumerProperties(ParsedOptions options, CliContext context)
    {
        var fileOption = Deprecated.Choose(options, _config, _deprecatedConfig, context.Out);
        var settings = options.Text(fileOption) is { } file ? PropertyList.ReadFile(file, context) : [];
        PropertyList.Add(settings, options.All(_property));
        settings["bootstrap.servers"] = options.Text(_server)!;
        settings["group.id"] = options.Text(_group)!;
        settings["fetch.max.bytes"] = options.Text(_fetchSize)!;
        settings["receive.buffer.bytes"] = options.Text(_socketBuffer)!;
        settings["check.crcs"] = "false";
        settings.TryAdd("client.id", "perf-share-consumer-client");
        return settings;
    }

    private static string FormatThroughput(long records, long bytes, DateTimeOffset startTime, CliContext context)
    {
        var ms = Math.Max((context.Time.GetUtcNow() - startTime).TotalMilliseconds, 1);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{bytes / MiB:F4}, {bytes / MiB * 1000 / ms:F4}, {records * 1000 / ms:F4}, {records}, {ms:F0}"
        );
    }

    private string FormatTime(DateTimeOffset time, ParsedOptions options) =>
        Performance.ConsumerPerfReport.FormatTime(time, options.Text(_dateFormat)!);

    /// <summary>The records and bytes that all consumers have read. Thread-safe.</summary>
    private sealed class Totals(long targetRecords, DateTimeOffset startTime)
    {
        private long _records;
        private long _bytes;

        public DateTimeOffset StartTime => startTime;

        /// <summary>Capped at the target, because a failed <see cref="TryAdd"/> also increments the counter.</summary>
        public long Records => Math.Min(targetRecords, Interlocked.Read(ref _records));

        public long Bytes => Interlocked.Read(ref _bytes);

        public bool IsDone => Interlocked.Read(ref _records) >= targetRecords;

        /// <returns>False if the target number of records was already reached.</returns>
        public bool TryAdd(int bytes)
        {
            if (Interlocked.Increment(ref _records) > targetRecords)
                return false;
            Interlocked.Add(ref _bytes, bytes);
            return true;
        }
    }
}
