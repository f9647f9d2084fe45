using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client.Producing;

namespace Ottla.Cli.Tools.Performance;

/// <summary>`ottla producer-perf-test` measures producer throughput and latency.</summary>
/// <remarks>
/// A rejected record is reported on standard error. Unlike in Apache Kafka's tool, the exit status is then 1.
/// </remarks>
internal sealed class ProducerPerfTest : CommandTool
{
    /// <summary>Groups the options that choose the payload. One of them is required.</summary>
    private const string PayloadOptionGroup = "payload";
    private const int DefaultTransactionMs = 3_000;

    private static readonly CommandOption _bootstrapServer = new(
        "bootstrap-server",
        CommandOption.NoShortName,
        "The brokers to bootstrap from, as HOST:PORT,..."
    );
    private static readonly CommandOption _topic = new(
        "topic",
        CommandOption.NoShortName,
        "The topic to produce to.",
        Required: true
    );
    private static readonly CommandOption _recordCount = new(
        "num-records",
        CommandOption.NoShortName,
        "Number of records to produce.",
        Required: true
    )
    {
        IsLong = true,
    };
    private static readonly CommandOption _delimiter = new(
        "payload-delimiter",
        CommandOption.NoShortName,
        "A regular expression that separates the payloads of --payload-file."
    )
    {
        Default = "\\n",
    };
    private static readonly CommandOption _throughput = new(
        "throughput",
        CommandOption.NoShortName,
        "Maximum records per second; -1 disables throttling.",
        Required: true
    )
    {
        IsDouble = true,
    };
    private static readonly CommandOption _deprecatedProperties = new(
        "producer-props",
        CommandOption.NoShortName,
        "Deprecated: use --command-property."
    )
    {
        TakesMultipleWords = true,
    };
    private static readonly CommandOption _properties = new(
        "command-property",
        CommandOption.NoShortName,
        "Producer properties, as NAME=VALUE ..."
    )
    {
        TakesMultipleWords = true,
    };
    private static readonly CommandOption _deprecatedConfig = new(
        "producer.config",
        CommandOption.NoShortName,
        "Deprecated: use --command-config."
    );
    private static readonly CommandOption _config = new(
        "command-config",
        CommandOption.NoShortName,
        "Properties file for the producer."
    );
    private static readonly CommandOption _metrics = new(
        "print-metrics",
        CommandOption.NoShortName,
        "Print the producer's metrics at the end.",
        TakesValue: false
    );
    private static readonly CommandOption _transactionalId = new(
        "transactional-id",
        CommandOption.NoShortName,
        "Use transactions, with this transactional id."
    );
    private static readonly CommandOption _transactionMs = new(
        "transaction-duration-ms",
        CommandOption.NoShortName,
        "Use transactions of this duration, in ms."
    )
    {
        IsLong = true,
    };
    private static readonly CommandOption _warmup = new(
        "warmup-records",
        CommandOption.NoShortName,
        "Number of initial records to exclude from a second, steady-state summary."
    )
    {
        IsLong = true,
        Default = "0",
    };
    private static readonly CommandOption _interval = new(
        "reporting-interval",
        CommandOption.NoShortName,
        "Interval between lines of statistics, in ms."
    )
    {
        IsInteger = true,
        Default = "5000",
    };
    private static readonly CommandOption _recordSize = new(
        "record-size",
        CommandOption.NoShortName,
        "Use random payloads of this many bytes."
    )
    {
        IsInteger = true,
        ExclusiveGroup = PayloadOptionGroup,
        IsGroupRequired = true,
    };
    private static readonly CommandOption _payloadFile = new(
        "payload-file",
        CommandOption.NoShortName,
        "A file of payloads. Each record uses one at random."
    )
    {
        ExclusiveGroup = PayloadOptionGroup,
        IsGroupRequired = true,
    };
    private static readonly CommandOption _monotonic = new(
        "payload-monotonic",
        CommandOption.NoShortName,
        "Use the record's sequence number as its payload.",
        TakesValue: false
    )
    {
        ExclusiveGroup = PayloadOptionGroup,
        IsGroupRequired = true,
    };
    private static readonly CommandOption _strict = new(
        "strict",
        CommandOption.NoShortName,
        StrictOption.HelpOfWriters,
        TakesValue: false
    );

    /// <summary>The tool has no subcommands, so its only command has no name.</summary>
    private static readonly Command _command = new(
        "",
        "",
        _bootstrapServer,
        _topic,
        _recordCount,
        _delimiter,
        _throughput,
        _deprecatedProperties,
        _properties,
        _deprecatedConfig,
        _config,
        _metrics,
        _transactionalId,
        _transactionMs,
        _warmup,
        _interval,
        _recordSize,
        _payloadFile,
        _monotonic,
        _strict
    );

    protected override CommandParser Parser { get; } =
        new("kafka-producer-perf-test", "This tool is used to verify the producer performance.", _command);

    protected override bool PrintsHelpWithoutArguments => true;

    protected override bool NeedsAddress(ParsedCommand command) =>
        !command.Has(_config) && !command.Has(_deprecatedConfig);

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        ValidateOptions(command, context);
        var settings = BuildProducerProperties(command, context);
        var payloads = CreatePayloadGenerator(command, context);
        var warmup = command.Long(_warmup);
        if (warmup > 0)
            context.Out.WriteLine(
                $"Warmup first {warmup} records. Steady state results will print after the complete test summary."
            );
        context.Flush();
        await using var producer = Clients.CreateProducer(settings, context);
        var transactionMs = command.Has(_transactionMs) ? command.Long(_transactionMs) : DefaultTransactionMs;
        var transactions = settings.ContainsKey("transactional.id")
            ? new TimedTransactions(producer, transactionMs, context)
            : null;
        if (transactions is not null)
            await producer.InitTransactions(context.Cancelled);
        var report = new ProducerPerfReport(command.Int(_interval), warmup, context);
        try
        {
            await Send(command, producer, transactions, payloads, report, context);
        }
        catch (OperationCanceledException)
        {
            report.PrintTotal();
            throw;
        }

        report.PrintTotal();
        if (command.Has(_metrics))
            MetricsTable.Print(producer.Metrics, settings["client.id"], context.Out);
        return report.FailedCount > 0 ? 1 : 0;
    }

    private static PayloadGenerator CreatePayloadGenerator(ParsedCommand command, CliContext context)
    {
        if (command.Has(_recordSize))
            return PayloadGenerator.OfSize(command.Int(_recordSize), context.Random);
        if (command.Has(_payloadFile))
            return PayloadGenerator.OfFile(command.Text(_payloadFile)!, command.Text(_delimiter)!, context);
        return PayloadGenerator.Numbers();
    }

    private static async Task Send(
        ParsedCommand command,
        Producer producer,
        TimedTransactions? transactions,
        PayloadGenerator payloads,
        ProducerPerfReport report,
        CliContext context
    )
    {
        var topic = command.Text(_topic)!;
        var count = command.Long(_recordCount);
        var throttler = new ThroughputThrottler(command.Number(_throughput), context.Time);
        for (long sent = 0; sent < count; sent++)
        {
            if (transactions is not null)
                await transactions.BeforeRecord();
            var record = new ProducerRecord(topic)
            {
                Value = payloads.Next(sent),
                TimestampMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds(),
            };
            await producer.Enqueue(record, report, context.Cancelled);
            await throttler.Throttle(sent + 1, context.Cancelled);
        }

        if (transactions is not null)
            await transactions.CommitIfOpen();
        else
            await producer.Flush(context.Cancelled);
    }

    private void ValidateOptions(ParsedCommand command, CliContext context)
    {
        if (FindUsageError(command) is { } message)
            throw Parser.UsageError(_command, message, context.Error);
    }

    /// <summary>Returns the first problem with the options, or null if they are valid.</summary>
    private static string? FindUsageError(ParsedCommand command)
    {
        if (command.Long(_recordCount) <= 0)
            return "--num-records should be greater than zero.";
        if (command.Has(_recordSize) && command.Int(_recordSize) <= 0)
            return "--record-size should be greater than zero.";
        if (command.Has(_transactionMs) && command.Long(_transactionMs) <= 0)
            return "--transaction-duration-ms should be greater than zero.";
        if (command.Long(_warmup) >= command.Long(_recordCount))
            return "The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records.";
        if (command.Int(_interval) <= 0)
            return "--reporting-interval should be greater than zero.";
        if (command.Has(_properties) && command.Has(_deprecatedProperties))
            return "--command-property and --producer-props cannot be specified together.";
        if (command.Has(_config) && command.Has(_deprecatedConfig))
            return "--command-config and --producer.config cannot be specified together.";

        CommandOption[] connectionOptions =
        [
            _bootstrapServer,
            _properties,
            _deprecatedProperties,
            _config,
            _deprecatedConfig,
        ];
        if (!connectionOptions.Any(command.Has))
            return "At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified.";

        return null;
    }

    private static Dictionary<string, string> BuildProducerProperties(ParsedCommand command, CliContext context)
    {
        foreach (var (old, current) in new[] { (_deprecatedProperties, _properties), (_deprecatedConfig, _config) })
        {
            if (command.Has(old))
                context.Out.WriteLine(
                    $"Option {old} has been deprecated and will be removed in a future version. Use {current} instead."
                );
        }

        var file = command.Text(_config) ?? command.Text(_deprecatedConfig);
        var settings = file is not null ? PropertyList.ReadFile(file, context) : [];
        foreach (var pair in command.All(command.Has(_properties) ? _properties : _deprecatedProperties))
        {
            if (!pair.Contains('=', StringComparison.Ordinal))
                throw new ToolException($"Invalid property: {pair} (expected NAME=VALUE)");
            PropertyList.Add(settings, [pair]);
        }

        if (command.Text(_bootstrapServer) is { } servers)
            settings["bootstrap.servers"] = servers;
        settings.TryAdd("client.id", "perf-producer-client");
        if (command.Text(_transactionalId) is { } id)
            settings["transactional.id"] = id;
        else if (command.Has(_transactionMs))
            settings.TryAdd(
                "transactional.id",
                string.Create(CultureInfo.InvariantCulture, $"performance-producer-{context.Random.Next()}")
            );
        return settings;
    }

    /// <summary>
    /// Groups records into transactions of a fixed duration. Before each record, it commits the open transaction if its
    /// time is up, and begins one if none is open.
    /// </summary>
    private sealed class TimedTransactions(Producer producer, long durationMs, CliContext context)
    {
        private long _startTimestamp;
        private bool _isOpen;

        public async ValueTask BeforeRecord()
        {
            if (_isOpen && context.Time.GetElapsedTime(_startTimestamp).TotalMilliseconds >= durationMs)
                await CommitIfOpen();
            if (_isOpen)
                return;
            producer.BeginTransaction();
            (_isOpen, _startTimestamp) = (true, context.Time.GetTimestamp());
        }

        public async Task CommitIfOpen()
        {
            if (!_isOpen)
                return;
            await producer.CommitTransaction(context.Cancelled);
            _isOpen = false;
        }
    }
}
