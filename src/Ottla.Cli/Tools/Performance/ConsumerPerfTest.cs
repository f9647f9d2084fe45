using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Filters;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Client.Metrics;

namespace Ottla.Cli.Tools.Performance;

/// <summary>`ottla consumer-perf-test` measures consumer throughput.</summary>
internal sealed class ConsumerPerfTest : OptionTool
{
    private const int PollMs = 100;

    private readonly ConsumerPerfOptions _options;

    public ConsumerPerfTest() => _options = new ConsumerPerfOptions(Parser);

    protected override string Purpose => "This tool is used to verify the consumer performance.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        var recordCount = _options.ValidateAndGetRecordCount(options, context.Out);
        var settings = _options.BuildSettings(options, context);
        var detailed = options.Has(_options.ShowDetailedStats);
        var report = new ConsumerPerfReport(
            options.Text(_options.DateFormat)!,
            options.Long(_options.ReportingInterval)!.Value,
            detailed,
            context
        );
        if (!options.Has(_options.HideHeader))
            report.PrintHeader();
        context.Flush();
        IReadOnlyList<ClientMetric> metrics;
        try
        {
            await using var consumer = Clients.CreateConsumer(settings, context);
            if (options.Text(_options.Include) is { } include)
                consumer.Subscribe(TopicFilter.WithQuantifiers(include).Accepts, report);
            else
                consumer.Subscribe([options.Text(_options.Topic)!], report);
            await Read(consumer, recordCount, options.Long(_options.Timeout)!.Value, report, context);
            report.End();
            metrics = consumer.Metrics;
        }
        catch (BrokerException failed)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failed));
            return 1;
        }

        report.PrintTotal();
        if (options.Has(_options.PrintMetrics))
            MetricsTable.Print(metrics, settings["client.id"], context.Out);
        return 0;
    }

    private static async Task Read(
        Consumer consumer,
        long recordCount,
        long timeoutMs,
        ConsumerPerfReport report,
        CliContext context
    )
    {
        var lastRecordTimestamp = context.Time.GetTimestamp();
        while (report.Records < recordCount)
        {
            IReadOnlyList<ConsumedRecord> records;
            try
            {
                records = await consumer.Poll(PollMs, context.Cancelled);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            if (records.Count > 0)
                lastRecordTimestamp = context.Time.GetTimestamp();
            foreach (var record in records)
            {
                report.Add(record);
                if (report.Records == recordCount)
                    break;
            }

            if (context.Time.GetElapsedTime(lastRecordTimestamp).TotalMilliseconds <= timeoutMs)
                continue;
            context.Out.WriteLine(
                $"WARNING: Exiting before consuming the expected number of records: timeout ({timeoutMs} ms) exceeded. "
                    + "You can use the --timeout option to increase the timeout."
            );
            return;
        }
    }
}
