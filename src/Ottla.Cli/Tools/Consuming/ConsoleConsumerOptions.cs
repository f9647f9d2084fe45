using Ottla.Cli.Options;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Consuming;

/// <summary>The options of `console-consumer`, and which of them go together.</summary>
internal sealed class ConsoleConsumerOptions(OptionParser parser)
{
    /// <summary>The exclusive upper bound of the random suffix in a generated group ID.</summary>
    private const int GroupSuffixLimit = 100_000;

    public Option Topic { get; } = parser.Value("topic", "String: topic", "The topic to consume from.");

    public Option Include { get; } =
        parser.Value(
            "include",
            "String: Java regex (String)",
            "Consume from all topics that match this regular expression."
        );

    public Option Partition { get; } =
        parser.Value(
            "partition",
            "Integer: partition",
            "Consume only this partition, starting at its end unless --offset is given."
        );

    public Option Offset { get; } =
        parser.Value(
            "offset",
            "String: consume offset",
            "The offset to start from: a number, earliest or latest.",
            "latest"
        );

    public Option CommandProperty { get; } =
        parser.Value("command-property", "String: consumer_prop", "A consumer property, as NAME=VALUE.");

    public Option ConsumerProperty { get; } =
        parser.Value("consumer-property", "String: consumer_prop", "Deprecated: use --command-property.");

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: config file", "Properties file for the consumer.");

    public Option ConsumerConfig { get; } =
        parser.Value("consumer.config", "String: config file", "Deprecated: use --command-config.");

    public FormatterOptions Formatter { get; } = new(parser);

    public Option FromBeginning { get; } =
        parser.Flag("from-beginning", "Start at the earliest offset if the group has no committed offset.");

    public Option MaxMessages { get; } =
        parser.Value("max-messages", "Integer: num_messages", "Exit after this many records.");

    public Option TimeoutMs { get; } =
        parser.Value("timeout-ms", "Long: timeout_ms", "Exit if no record arrives within this time.");

    public Option SkipMessageOnError { get; } =
        parser.Flag("skip-message-on-error", "Skip records that cannot be printed instead of exiting.");

    public Option BootstrapServer { get; } =
        parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );

    public Option SystestEvents { get; } =
        parser.Flag("enable-systest-events", "Print lifecycle events for system tests.");

    public Option IsolationLevel { get; } =
        parser.Value("isolation-level", "String", "read_committed or read_uncommitted.", "read_uncommitted");

    public Option Group { get; } = parser.Value("group", "String: consumer group id", "The consumer group id.");

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Validate(ParsedOptions options)
    {
        options.Require(BootstrapServer);
        if (options.Has(Topic) == options.Has(Include))
            throw new UsageException("Exactly one of the following arguments is required: [topic], [include]");
        if (options.Has(Partition))
        {
            if (!options.Has(Topic))
                throw new UsageException("The topic is required when partition is specified.");
            if (options.Has(FromBeginning) && options.Has(Offset))
                throw new UsageException("Options from-beginning and offset cannot be specified together.");
        }
        else if (options.Has(Offset))
        {
            throw new UsageException("The partition is required when offset is specified.");
        }

        if (options.Has(Group) && options.Has(Partition))
            throw new UsageException("Options group and partition cannot be specified together.");
    }

    /// <summary>The start position for --partition.</summary>
    /// <exception cref="UsageException">The offset is not earliest, latest or a non-negative number.</exception>
    public StartAt ParseStartPosition(ParsedOptions options)
    {
        if (options.Has(FromBeginning))
            return StartAt.Earliest;
        var text = options.Text(Offset)!;
        if (text.Equals("earliest", StringComparison.OrdinalIgnoreCase))
            return StartAt.Earliest;
        if (text.Equals("latest", StringComparison.OrdinalIgnoreCase))
            return StartAt.Latest;
        if (JavaSyntax.Long(text) is { } offset && offset >= 0)
            return StartAt.At(new Offset(offset));
        throw new UsageException(
            $"The provided offset value '{text}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long."
        );
    }

    /// <summary>
    /// Builds the consumer's settings. Without a group ID, it generates one and disables auto-commit by default.
    /// </summary>
    public Dictionary<string, string> BuildSettings(ParsedOptions options, CliContext context)
    {
        var fileOption = Deprecated.Choose(options, CommandConfig, ConsumerConfig, context.Out, "Option");
        var propertyOption = Deprecated.Choose(options, CommandProperty, ConsumerProperty, context.Out, "Option");
        var fileProperties = options.Text(fileOption) is { } file ? PropertyList.ReadFile(file, context) : [];
        var commandLineProperties = new Dictionary<string, string>();
        PropertyList.Add(commandLineProperties, options.All(propertyOption));
        var groupId = FindGroupId(options, commandLineProperties, fileProperties);

        var settings = fileProperties;
        foreach (var (name, value) in commandLineProperties)
            settings[name] = value;
        settings["bootstrap.servers"] = options.Text(BootstrapServer)!;
        if (options.Has(IsolationLevel) || !settings.ContainsKey("isolation.level"))
            settings["isolation.level"] = options.Text(IsolationLevel)!;
        settings.TryAdd("client.id", "console-consumer");
        if (options.Has(FromBeginning))
            StartFromBeginning(settings);

        if (groupId is not null)
        {
            settings["group.id"] = groupId;
        }
        else
        {
            settings["group.id"] = $"console-consumer-{context.Random.Next(GroupSuffixLimit)}";
            settings.TryAdd("enable.auto.commit", "false");
        }

        // A manually assigned partition is read without a group.
        if (options.Has(Partition))
            settings.Remove("group.id");
        return settings;
    }

    /// <summary>Returns the group ID of --group or of the properties, or null if none of them has one.</summary>
    /// <exception cref="UsageException">They name different groups.</exception>
    private string? FindGroupId(
        ParsedOptions options,
        Dictionary<string, string> commandLineProperties,
        Dictionary<string, string> fileProperties
    )
    {
        string?[] groupBySource =
        [
            options.Text(Group),
            commandLineProperties.GetValueOrDefault("group.id")?.Trim(),
            fileProperties.GetValueOrDefault("group.id"),
        ];
        var groupIds = groupBySource.Where(g => g is not null).Distinct().ToList();
        if (groupIds.Count > 1)
            throw new UsageException(
                $"The group ids provided in different places (directly using '--group', via '--consumer-property', or via "
                    + $"'--consumer.config') do not match. Detected group ids: {string.Join(", ", groupIds.Select(g => $"'{g}'"))}"
            );
        return groupIds.FirstOrDefault();
    }

    private static void StartFromBeginning(Dictionary<string, string> settings)
    {
        if (settings.TryGetValue("auto.offset.reset", out var reset) && reset != "earliest")
            throw new ToolException(
                $"Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}', please remove one option"
            );
        settings["auto.offset.reset"] = "earliest";
    }
}
