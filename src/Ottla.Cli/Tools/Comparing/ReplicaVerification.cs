using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Filters;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Comparing;

/// <summary>
/// `ottla replica-verification`: fetches from all replicas in parallel, and reports mismatches and the maximum lag.
/// </summary>
/// <remarks>Runs until it is stopped.</remarks>
internal sealed class ReplicaVerification : OptionTool
{
    private readonly Option _brokers;
    private readonly Option _fetchSize;
    private readonly Option _maxWait;
    private readonly Option _topics;
    private readonly Option _time;
    private readonly Option _interval;

    public ReplicaVerification()
    {
        _brokers = Parser.Value(
            "broker-list",
            "String: hostname:port,...,hostname:port",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _fetchSize = Parser.Value(
            "fetch-size",
            "Integer: bytes",
            "Maximum bytes per partition in one fetch.",
            "1048576"
        );
        _maxWait = Parser.Value(
            "max-wait-ms",
            "Integer: ms",
            "Maximum time that a fetch waits for new records.",
            "1000"
        );
        _topics = Parser.Value(
            "topics-include",
            "String: Java regex (String)",
            "Verify all topics that match this regular expression.",
            ".*"
        );
        _time = Parser.Value(
            "time",
            "Long: timestamp/-1(latest)/-2(earliest)",
            "Where to start: a timestamp in ms since the Unix epoch, -1 (latest) or -2 (earliest).",
            "-1"
        );
        _interval = Parser.Value("report-interval-ms", "Long: ms", "Interval between reports, in ms.", "30000");
    }

    protected override string Purpose => "Validate that all replicas for a set of topics have the same data.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_brokers);
        using var admin = Clients.CreateAdmin(options.Text(_brokers)!, (string?)null, context);
        try
        {
            await Verify(admin, options, context);
        }
        catch (BrokerException failed)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failed));
            return 1;
        }

        return 0;
    }

    private async Task Verify(AdminClient admin, ParsedOptions options, CliContext context)
    {
        var filter = new TopicFilter(options.Text(_topics)!);
        var names = (await admin.ListTopics(includeInternal: true, context.Cancelled))
            .Select(t => t.Name)
            .Where(filter.Accepts)
            .ToList();
        if (names.Count == 0)
            throw new ToolException(
                $"No topics found. {_topics.Name} if specified, is either filtering out all topics or there is no topic."
            );
        var topics = await admin.DescribeTopics(names, cancellation: context.Cancelled);
        var replicas = topics
            .SelectMany(t => t.Partitions.Select(p => (Partition: new TopicPartition(t.Name, p.Index), p.Replicas)))
            .ToDictionary(p => p.Partition, p => p.Replicas);
        var startOffsets = await LogOffsets.At(admin, replicas.Keys, options.Long(_time)!.Value, context.Cancelled);
        var comparison = new ReplicaComparison(replicas, startOffsets);
        await new FollowUpWarnings(admin, context).WarnOfHiddenTopics(filter.Accepts);
        Print("verification process is started", context);
        var lastReportTime = context.Time.GetTimestamp();
        while (!context.Cancelled.IsCancellationRequested)
        {
            var readsByBroker = await ReadAllBrokers(admin, comparison, options, context);
            foreach (var difference in comparison.Compare(readsByBroker))
                Print(difference, context);
            if (context.Time.GetElapsedTime(lastReportTime).TotalMilliseconds < options.Long(_interval))
                continue;
            var (partition, offset, lag) = comparison.MaxLag;
            Print(
                $"max lag is {lag} for partition {partition} at offset {offset} among {replicas.Count} partitions",
                context
            );
            lastReportTime = context.Time.GetTimestamp();
        }
    }

    private async Task<Dictionary<int, IReadOnlyDictionary<TopicPartition, ReplicaRead>>> ReadAllBrokers(
        AdminClient admin,
        ReplicaComparison comparison,
        ParsedOptions options,
        CliContext context
    )
    {
        var fetches = comparison.Brokers.Select(async broker =>
        {
            var read = await admin.Replicas.Read(
                broker,
                comparison.FetchOffsetsFor(broker),
                options.Int(_fetchSize)!.Value,
                options.Int(_maxWait)!.Value,
                context.Cancelled
            );
            return (Broker: broker, Read: read);
        });
        var reads = await Task.WhenAll(fetches);
        return reads.ToDictionary(r => r.Broker, r => r.Read);
    }

    private static void Print(string text, CliContext context)
    {
        context.Out.WriteLine(
            $"{context.Time.GetUtcNow().ToLocalTime().ToString("yyyy-MM-dd HH:mm:ss,fff", CultureInfo.InvariantCulture)}: {text}"
        );
        context.Flush();
    }
}
