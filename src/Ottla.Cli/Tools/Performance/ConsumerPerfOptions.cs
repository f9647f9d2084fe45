using System.Globalization;
using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Performance;

/// <summary>The options of `consumer-perf-test`.</summary>
internal sealed class ConsumerPerfOptions(OptionParser parser)
{
    private const int GroupSuffixLimit = 100_000;

    public Option BootstrapServer { get; } =
        parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );

    public Option Topic { get; } = parser.Value("topic", "String: topic", "The topic to consume from.");

    public Option Include { get; } =
        parser.Value(
            "include",
            "String: Java regex (String)",
            "Consume from all topics that match this regular expression."
        );

    public Option Group { get; } =
        parser.Value("group", "String: gid", "The consumer group id (default: perf-consumer- and a random number).");

    public Option FetchSize { get; } =
        parser.Value("fetch-size", "Integer: size", "Maximum bytes per partition in one fetch.", "1048576");

    public Option CommandProperty { get; } =
        parser.Value("command-property", "String: consumer_prop", "A consumer property, as NAME=VALUE.");

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: config file", "Properties file for the consumer.");

    public Option ConsumerConfig { get; } =
        parser.Value("consumer.config", "String: config file", "Deprecated: use --command-config.");

    public Option FromLatest { get; } =
        parser.Flag(
            "from-latest",
            "Start at the latest offset instead of the earliest if the group has no committed offset."
        );

    public Option SocketBufferSize { get; } =
        parser.Value("socket-buffer-size", "Integer: size", "Size of the TCP receive buffer.", "2097152");

    public Option PrintMetrics { get; } = parser.Flag("print-metrics", "Print the consumer's metrics at the end.");

    public Option ShowDetailedStats { get; } =
        parser.Flag("show-detailed-stats", "Print statistics every --reporting-interval instead of at the end.");

    public Option NumRecords { get; } =
        parser.Value("num-records", "Long: count", "Number of records to consume.", required: true);

    public Option Messages { get; } = parser.Value("messages", "Long: count", "Deprecated: use --num-records.");

    public Option ReportingInterval { get; } =
        parser.Value("reporting-interval", "Long: interval_ms", "Interval between lines of statistics, in ms.", "5000");

    public Option DateFormat { get; } =
        parser.Value("date-format", "String: date format", "The timestamp format.", "yyyy-MM-dd HH:mm:ss:SSS");

    public Option HideHeader { get; } = parser.Flag("hide-header", "Omit the header line.");

    public Option Timeout { get; } =
        parser.OptionalValue("timeout", "Long: milliseconds", "Exit if no record arrives within this time.", "10000");

    /// <returns>The number of records to consume.</returns>
    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public long ValidateAndGetRecordCount(ParsedOptions options, TextWriter output)
    {
        options.Require(BootstrapServer);
        if (options.Has(Topic) == options.Has(Include))
            throw new UsageException("Exactly one of the following arguments is required: [topic], [include]");
        if (options.Has(NumRecords) == options.Has(Messages))
            throw new UsageException("Exactly one of the following arguments is required: [messages], [num-records]");
        if (options.Has(Messages))
            output.WriteLine("Warning: --messages is deprecated. Use --num-records instead.");
        return options.Long(options.Has(Messages) ? Messages : NumRecords)!.Value;
    }

    public Dictionary<string, string> BuildSettings(ParsedOptions options, CliContext context)
    {
        var fileOption = Deprecated.Choose(options, CommandConfig, ConsumerConfig, context.Out);
        var settings = options.Text(fileOption) is { } file ? PropertyList.ReadFile(file, context) : [];
        PropertyList.Add(settings, options.All(CommandProperty));
        settings["bootstrap.servers"] = options.Text(BootstrapServer)!;
        settings["group.id"] = options.Text(Group)
            ?? string.Create(CultureInfo.InvariantCulture, $"perf-consumer-{context.Random.Next(GroupSuffixLimit)}");
        settings["receive.buffer.bytes"] = options.Text(SocketBufferSize)!;
        settings["max.partition.fetch.bytes"] = options.Text(FetchSize)!;
        settings["auto.offset.reset"] = options.Has(FromLatest) ? "latest" : "earliest";
        settings["check.crcs"] = "false";
        settings.TryAdd("client.id", "perf-consumer-client");
        return settings;
    }
}
