using System.Globalization;
using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Filters;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.TopicAdmin;

/// <summary>`ottla get-offsets`: the first, last or other offsets of partitions, a line each.</summary>
internal sealed class GetOffsets : OptionTool
{
    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _topic;
    private readonly Option _partitions;
    private readonly Option _topicPartitions;
    private readonly Option _time;
    private readonly Option _excludeInternal;

    public GetOffsets()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: HOST1:PORT1,...",
            "The brokers to bootstrap from.",
            required: true
        );
        _config = Parser.Value("command-config", "String: config file", "Properties file for the admin client.");
        _topic = Parser.Value("topic", "String: topic", "A regular expression for the topics; all topics by default.");
        _partitions = Parser.Value(
            "partitions",
            "String: partition ids",
            "The partitions, such as `0,1`; all by default."
        );
        _topicPartitions = Parser.Value(
            "topic-partitions",
            "String: topic1:1,topic2:0-3,topic3,topic4:5-,topic5:-3",
            "Topic patterns (regular expressions), each with a partition or a range. The end of a range is exclusive."
        );
        _time = Parser.Value(
            "time",
            "String: <timestamp> / -1 or latest / ...",
            "The offset to get: earliest, latest, max-timestamp, earliest-local, latest-tiered, earliest-pending-upload, or the first at or after a timestamp in ms. "
                + "Ottla only: also a time such as 2026-01-31, 2026-01-31T14:00+01:00 or 2h (ago).",
            "latest"
        );
        _excludeInternal = Parser.Flag("exclude-internal-topics", "Exclude internal topics.");
        AddOutputOption();
    }

    protected override string Purpose => "This tool prints the offsets of partitions.";

    protected override bool IsReadOnly(ParsedOptions options) => true;

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server);
        try
        {
            await Print(options, context);
            return 0;
        }
        catch (BrokerException failure)
        {
            context.Error.WriteLine($"Error occurred: {Failures.FormatWithExceptionName(failure)}");
        }
        catch (ToolException invalid)
        {
            context.Error.WriteLine($"Error occurred: {invalid.Message}");
        }

        return 1;
    }

    private async Task Print(ParsedOptions options, CliContext context)
    {
        if (options.Has(_topicPartitions) && (options.Has(_topic) || options.Has(_partitions)))
            throw new ToolException("--topic-partitions cannot be used with --topic or --partitions");
        var time = ParseTimestamp(options.Text(_time)!, context);
        var ranges = options.Text(_topicPartitions) is { } list
            ? [.. JavaSyntax.Split(list, ',').Select(PartitionFilter.Parse)]
            : PartitionFilter.Of(options.Text(_topic), options.Text(_partitions));
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
        var allTopics = await admin.ListTopics(includeInternal: !options.Has(_excludeInternal), context.Cancelled);
        var names = allTopics
            .Select(topic => topic.Name)
            .Where(name => ranges.Any(range => range.Matches(name)))
            .Order(StringComparer.Ordinal)
            .ToList();
        var topics = names.Count == 0 ? [] : await admin.DescribeTopics(names, cancellation: context.Cancelled);
        var partitions = SelectPartitions(topics, ranges);
        if (partitions.Count == 0)
            throw new ToolException("Could not match any topic-partitions with the specified filters");
        await PrintOffsets(admin, partitions, time, context);
    }

    private static List<TopicPartition> SelectPartitions(
        IEnumerable<TopicDescription> topics,
        PartitionFilter[] filters
    )
    {
        var allPartitions = topics
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .SelectMany(topic => topic.Partitions.Select(p => new TopicPartition(topic.Name, p.Index)));
        return [.. allPartitions.Where(partition => filters.Any(filter => filter.Matches(partition)))];
    }

    private static async Task PrintOffsets(
        AdminClient admin,
        List<TopicPartition> partitions,
        long time,
        CliContext context
    )
    {
        var found = await admin.ListOffsets(
            partitions.ToDictionary(p => p, _ => time),
            cancellation: context.Cancelled
        );
        var table = new Table(("TOPIC", 15), ("PARTITION", 10), ("OFFSET", 15));
        foreach (var partition in partitions)
        {
            // A negative offset without an error means that the partition has no such offset. It gets no line.
            var (error, offset) = (found[partition].Error, found[partition].Offset.Value);
            if (error != ErrorCode.None)
                context.Error.WriteLine(
                    $"Skip getting offsets for topic-partition {partition} due to error: {Failures.Message(error, null)}"
                );
            else if (offset >= 0 && context.Format == OutputFormat.Kafka)
                context.Out.WriteLine($"{partition.Topic}:{partition.Partition}:{offset}");
            else if (offset >= 0)
                table.Add(partition.Topic, $"{partition.Partition}", $"{offset}");
        }

        if (context.Format != OutputFormat.Kafka)
            table.Write(context);
        var failed = found.Values.Count(offset => offset.Error != ErrorCode.None);
        if (failed == 0)
            return;
        var message = $"Could not get the offsets of {failed} of {partitions.Count} partitions.";
        var isSpecial = time is >= OffsetFinder.EarliestPendingUpload and <= OffsetFinder.MaxTimestamp;
        if (isSpecial && found.Values.Any(offset => offset.Error == ErrorCode.UnsupportedVersion))
            message +=
                $" {KafkaFeature.OfRequest(ApiKey.ListOffsets, OffsetFinder.FirstVersionWith(time)).Requirement}";
        throw new ToolException(message);
    }

    /// <summary>Parses --time. ListOffsets uses negative timestamps for the special offsets.</summary>
    private static long ParseTimestamp(string text, CliContext context) =>
        text switch
        {
            "latest" => -1,
            "earliest" => -2,
            "max-timestamp" => OffsetFinder.MaxTimestamp,
            "earliest-local" => OffsetFinder.EarliestLocal,
            "latest-tiered" => OffsetFinder.LatestTiered,
            "earliest-pending-upload" => OffsetFinder.EarliestPendingUpload,
            _ when long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var time) =>
                time,
            _ => ParseTypedTime(text, context),
        };

    private static long ParseTypedTime(string text, CliContext context)
    {
        var time = TypedTime.Parse(text, context.Time.GetUtcNow())
            ?? throw new ToolException(
                $"Malformed time argument {text}. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / "
                    + "-5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp"
                    + $"\nottla: a time can also be {TypedTime.Forms}."
            );
        context.WriteNotice($"ottla: the first offsets at or after {TypedTime.Format(time)}");
        return time.ToUnixTimeMilliseconds();
    }
}
