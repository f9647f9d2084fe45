using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Filters;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Consuming;

/// <summary>`ottla console-consumer` prints records as they arrive.</summary>
/// <remarks>
/// Records go to standard output and everything else to standard error. As in Apache Kafka's tool, reaching
/// --timeout-ms exits with status 0. The consumer seeks back to the first unprinted record before closing, so unprinted
/// records are not committed.
/// </remarks>
internal sealed class ConsoleConsumer : OptionTool
{
    /// <summary>The poll timeout without --timeout-ms. It is long so that idle polling is cheap.</summary>
    private const int PollMs = 60_000;

    private const int Unlimited = -1;

    private readonly ConsoleConsumerOptions _options;

    public ConsoleConsumer() => _options = new ConsoleConsumerOptions(Parser);

    protected override string Purpose =>
        "This tool helps to read data from Kafka topics and outputs it to standard output.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        _options.Validate(options);
        var start = options.Has(_options.Partition) ? _options.ParseStartPosition(options) : (StartAt?)null;
        var formatter = _options.Formatter.CreateFormatter(options, context);
        var settings = _options.BuildSettings(options, context);
        var timeoutMs = options.Long(_options.TimeoutMs) ?? Unlimited;
        var printer = new RecordPrinter(
            formatter,
            options.Int(_options.MaxMessages) ?? Unlimited,
            options.Has(_options.SkipMessageOnError),
            context
        )
        {
            CommitsRecords =
                settings.ContainsKey("group.id") && settings.GetValueOrDefault("enable.auto.commit") != "false",
            Decoding = _options.Formatter.CreateSchemaDecoder(options, settings, context),
        };
        context.Flush();
        var status = 0;
        try
        {
            await using var consumer = Clients.CreateConsumer(settings, context);
            AssignOrSubscribe(consumer, start, options);
            await ConsumeAndPrint(consumer, printer, timeoutMs, context);
        }
        catch (BrokerException failed)
        {
            context.Error.WriteLine("Error processing message, terminating consumer process:");
            context.Error.WriteLine(Clients.FormatError(failed));
            status = Failures.LenientStatus(failed);
        }

        context.Flush();
        context.Error.WriteLine($"Processed a total of {printer.Count} messages");
        if (options.Has(_options.SystestEvents))
            context.Out.WriteLine("shutdown_complete");
        return status;
    }

    /// <summary>Assigns the partition of --partition, or subscribes if <paramref name="start"/> is null.</summary>
    private void AssignOrSubscribe(Consumer consumer, StartAt? start, ParsedOptions options)
    {
        if (start is { } position)
        {
            var partition = new TopicPartition(options.Text(_options.Topic)!, options.Int(_options.Partition)!.Value);
            consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [partition] = position });
        }
        else if (options.Text(_options.Include) is { } include)
            consumer.Subscribe(TopicFilter.WithQuantifiers(include).Accepts);
        else
            consumer.Subscribe([options.Text(_options.Topic)!]);
    }

    private static async Task ConsumeAndPrint(
        Consumer consumer,
        RecordPrinter printer,
        long timeoutMs,
        CliContext context
    )
    {
        var pollTimeoutMs = timeoutMs is < 0 or > int.MaxValue ? PollMs : (int)timeoutMs;
        try
        {
            while (!printer.IsDone)
            {
                var records = await consumer.Poll(pollTimeoutMs, context.Cancelled);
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

                // The printer fills in an outcome per record, so that the unprinted ones are known even if it throws.
                var outcomes = new PrintOutcome[records.Count];
                try
                {
                    await printer.Print(records, outcomes);
                }
                finally
                {
                    consumer.Rewind(records.Where((_, i) => outcomes[i] == PrintOutcome.NotWritten));
                }

                context.Cancelled.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C or a closed output pipe ends the tool normally.
        }
    }
}
