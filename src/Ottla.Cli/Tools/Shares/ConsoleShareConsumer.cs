using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Consuming;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Consuming.Shares;

namespace Ottla.Cli.Tools.Shares;

/// <summary>`ottla console-share-consumer`: consumes records as a member of a share group and prints them.</summary>
internal sealed class ConsoleShareConsumer : OptionTool
{
    private const int NoLimit = -1;
    private const int PollMs = 60_000;
    private const string DefaultGroup = "console-share-consumer";

    private readonly Option _server;
    private readonly Option _topic;
    private readonly Option _group;
    private readonly Option _config;
    private readonly Option _deprecatedConfig;
    private readonly Option _property;
    private readonly Option _deprecatedProperty;
    private readonly Option _maxMessages;
    private readonly Option _timeoutMs;
    private readonly Option _reject;
    private readonly Option _release;
    private readonly Option _rejectOnError;
    private readonly Option _systestEvents;
    private readonly FormatterOptions _formatter;

    public ConsoleShareConsumer()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _topic = Parser.Value("topic", "String: topic", "The topic to consume from.", required: true);
        _group = Parser.Value("group", "String: share group id", $"The share group id; {DefaultGroup} by default.");
        _config = Parser.Value("command-config", "String: config file", "Properties file for the consumer.");
        _deprecatedConfig = Parser.Value("consumer-config", "String: config file", "Deprecated: use --command-config.");
        _property = Parser.Value("command-property", "String: consumer_prop", "A consumer property, as NAME=VALUE.");
        _deprecatedProperty = Parser.Value(
            "consumer-property",
            "String: consumer_prop",
            "Deprecated: use --command-property."
        );
        _formatter = new FormatterOptions(Parser);
        _maxMessages = Parser.Value("max-messages", "Integer: num_messages", "Exit after this many records.");
        _timeoutMs = Parser.Value("timeout-ms", "Integer: timeout_ms", "Exit if no record arrives within this time.");
        _reject = Parser.Flag("reject", "Print records and reject them, so that they are not delivered again.");
        _release = Parser.Flag("release", "Print records and release them for redelivery.");
        _rejectOnError = Parser.Flag(
            "reject-message-on-error",
            "Reject records that cannot be printed instead of exiting."
        );
        _systestEvents = Parser.Flag("enable-systest-events", "Print lifecycle events for system tests.");
    }

    protected override string Purpose =>
        "This tool helps to read data from Kafka topics using share groups and outputs it to standard output.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server, _topic);
        if (options.Has(_reject) && options.Has(_release))
            throw new UsageException("At most one of --reject and --release may be specified.");
        var formatter = _formatter.CreateFormatter(options, context);
        var settings = BuildConsumerProperties(options, context);
        var printer = new RecordPrinter(
            formatter,
            options.Int(_maxMessages) ?? NoLimit,
            options.Has(_rejectOnError),
            context
        )
        {
            CommitsRecords = true,
            Decoding = _formatter.CreateSchemaDecoder(options, settings, context),
        };
        var status = 0;
        try
        {
            await using var consumer = Clients.CreateShareConsumer(settings, context);
            context.Flush();
            consumer.Subscribe([options.Text(_topic)!]);
            await ConsumeAndPrint(consumer, printer, options, context);
        }
        catch (BrokerException failed)
        {
            context.Error.WriteLine("Error processing message, terminating consumer process:");
            context.Error.WriteLine(Failures.FormatWithExceptionName(failed));
            status = Failures.LenientStatus(failed);
        }

        context.Flush();
        context.Error.WriteLine($"Processed a total of {printer.Count} messages");
        if (options.Has(_systestEvents))
            context.Out.WriteLine("shutdown_complete");
        return status;
    }

    private async Task ConsumeAndPrint(
        ShareConsumer consumer,
        RecordPrinter printer,
        ParsedOptions options,
        CliContext context
    )
    {
        var timeoutMs = options.Int(_timeoutMs) ?? NoLimit;
        var ackForPrinted = AcknowledgeType.Accept;
        if (options.Has(_reject))
            ackForPrinted = AcknowledgeType.Reject;
        else if (options.Has(_release))
            ackForPrinted = AcknowledgeType.Release;

        try
        {
            while (!printer.IsDone)
            {
                var records = await consumer.Poll(timeoutMs < 0 ? PollMs : timeoutMs, context.Cancelled);
                if (records.Count == 0 && timeoutMs >= 0)
                {
                    context.Error.WriteLine(
                        "Error processing message, terminating consumer process: "
                            + $"no record arrived for {timeoutMs} ms (TIMEOUT)"
                    );
                    context.Error.WriteLine(
                        $"ottla: No message arrived for {timeoutMs} ms; exiting because of --timeout-ms."
                    );
                    return;
                }

                var outcomes = new PrintOutcome[records.Count];
                try
                {
                    await printer.Print(records, outcomes);
                }
                finally
                {
                    // The outcomes are valid even after an exception. Records that were not written are released for
                    // redelivery.
                    foreach (var (record, outcome) in records.Zip(outcomes))
                        consumer.Acknowledge(record, AcknowledgementFor(outcome, ackForPrinted));
                }

                context.Cancelled.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C ends the tool normally. The printed records were acknowledged above.
        }
    }

    private static AcknowledgeType AcknowledgementFor(PrintOutcome outcome, AcknowledgeType ackForPrinted) =>
        outcome switch
        {
            PrintOutcome.Written => ackForPrinted,
            PrintOutcome.Skipped => AcknowledgeType.Reject,
            _ => AcknowledgeType.Release,
        };

    private Dictionary<string, string> BuildConsumerProperties(ParsedOptions options, CliContext context)
    {
        var fileOption = Deprecated.Choose(options, _config, _deprecatedConfig, context.Out, "Option");
        var settings = options.Text(fileOption) is { } file ? PropertyList.ReadFile(file, context) : [];
        var propertyOption = Deprecated.Choose(options, _property, _deprecatedProperty, context.Out, "Option");
        PropertyList.Add(settings, options.All(propertyOption));
        settings["bootstrap.servers"] = options.Text(_server)!;
        if (options.Text(_group) is { } group)
            settings["group.id"] = group;
        settings.TryAdd("group.id", DefaultGroup);
        settings.TryAdd("client.id", DefaultGroup);
        return settings;
    }
}
