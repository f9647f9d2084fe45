using Ottla.Cli.Options;
using Ottla.Cli.Tools.Filters;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.ClusterCopy.State;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Filters;
using Ottla.RecordSets.Reading;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The records that a command line selects: by topic, range and filter.</summary>
internal sealed class RecordSelection
{
    public const string SchemaAdvice =
        "Name the registry with --schema-registry. If the bytes only look like a schema ID, use --key-format, "
        + "--value-format or --ignore-schema-ids.";

    private readonly ParsedCommand _command;
    private readonly ClusterClients _cluster;
    private readonly CliContext _context;
    private readonly RecordFilter? _filter;
    private readonly TopicFilter? _pattern;

    /// <exception cref="ToolException">An option is invalid.</exception>
    public RecordSelection(ParsedCommand command, ClusterClients cluster, CliContext context)
    {
        (_command, _cluster, _context) = (command, cluster, context);
        if (command.Text(RecordsOptions.Filter) is { } filter)
        {
            // An unset shell variable must not select everything.
            if (string.IsNullOrWhiteSpace(filter))
                throw new ToolException("--filter is empty. Leave it out to select all records.");
            _filter = RecordFilter.Parse(filter);
        }

        _pattern = command.Text(RecordsOptions.Topics) is { } pattern ? TopicFilter.WithQuantifiers(pattern) : null;
        Bounds = ParseBounds(command, context.Time.GetUtcNow());
        Formats = new(
            FieldFormats.Parse(command.Text(RecordsOptions.KeyFormat)),
            FieldFormats.Parse(command.Text(RecordsOptions.ValueFormat))
        );
        Decoder = new RecordDecoder(keySchema: null, valueSchema: null, cluster.Registry, Formats);
    }

    public RecordBounds Bounds { get; }

    public FieldFormats Formats { get; }

    public RecordDecoder Decoder { get; }

    public bool IgnoresSchemaIds => _command.Has(RecordsOptions.IgnoreSchemaIds);

    public bool NamesTopics => _pattern is not null || _command.Has(RecordsOptions.Topic);

    public IsolationLevel Isolation =>
        _command.Text(RecordsOptions.Isolation) == "read_committed"
            ? IsolationLevel.ReadCommitted
            : IsolationLevel.ReadUncommitted;

    /// <summary>The range of times with its zone, to append to a sentence. Empty if there is none.</summary>
    public string TimesText =>
        (Bounds.FromMs is { } from ? $" from {TypedTime.Format(from)}" : "")
        + (Bounds.UntilMs is { } until ? $" until {TypedTime.Format(until)}" : "");

    /// <summary>Options that select the same times in a later run, also if they were relative.</summary>
    public string FixedTimeOptions =>
        (Bounds.FromMs is { } from ? $" --from \"{TypedTime.Format(from)}\"" : "")
        + (Bounds.UntilMs is { } until ? $" --until \"{TypedTime.Format(until)}\"" : "");

    public bool HasTopic(string name) =>
        _command.All(RecordsOptions.Topic).Contains(name)
        || (name != RegistryLocator.Topic && _pattern?.Accepts(name) == true);

    /// <summary>Creates a matcher that stops the action at a record which the filter cannot decode.</summary>
    public RecordMatcher CreateMatcher() => CreateMatcher(StopUnlessIgnored);

    public RecordMatcher CreateMatcher(Action<string> onMissingSchema) =>
        new(Bounds, _filter, Decoder, onMissingSchema);

    public void StopUnlessIgnored(string missingSchema)
    {
        if (!IgnoresSchemaIds)
            throw new RecordSetException($"{missingSchema} {SchemaAdvice}");
    }

    /// <exception cref="ToolException">A topic or partition is missing, or the pattern matches nothing.</exception>
    public async Task<IReadOnlyList<TopicDescription>> DescribeTopics()
    {
        if (!NamesTopics)
            throw new ToolException("Select topics with --topic NAME or --topics PATTERN.");
        var names = new SortedSet<string>(_command.All(RecordsOptions.Topic), StringComparer.Ordinal);
        if (_pattern is not null)
        {
            var listed = await _cluster.Admin.ListTopics(includeInternal: false, _context.Cancelled);
            var matching = listed.Select(topic => topic.Name).Where(HasTopic).ToList();
            if (matching.Count == 0)
                throw new ToolException(
                    $"No topic that you may describe matches {_command.Text(RecordsOptions.Topics)}."
                );
            names.UnionWith(matching);
        }

        var topics = await _cluster.DescribeTopics(names);
        var highestPartition = Bounds.Partitions?.Max() ?? 0;
        if (topics.All(topic => topic.Partitions.Count <= highestPartition))
            throw new ToolException($"There is no partition {highestPartition} in {NameList.Of(names)}.");
        return topics;
    }

    /// <summary>Fixes the offsets to read, and reports where older records are missing.</summary>
    public async Task<RangeLookup> FindRanges(IReadOnlyList<TopicDescription> topics)
    {
        var lookup = await RangeLookup.Run(_cluster.Admin, topics, Bounds, _context.Cancelled);
        if (lookup.Trimmed.Count > 0)
            _context.WriteNotice($"ottla: older records of {NameList.Of(lookup.Trimmed)} have been deleted");
        return lookup;
    }

    private static RecordBounds ParseBounds(ParsedCommand command, DateTimeOffset now)
    {
        var partitions = command.All(RecordsOptions.Partition).Select(text => JavaSyntax.Int(text)!.Value).ToHashSet();
        var bounds = new RecordBounds
        {
            Partitions = partitions.Count > 0 ? partitions : null,
            FromOffset = ParseOffset(RecordsOptions.FromOffset),
            UntilOffset = ParseOffset(RecordsOptions.UntilOffset),
            FromMs = ParseTime(RecordsOptions.From),
            UntilMs = ParseTime(RecordsOptions.Until),
        };
        if (bounds.FromOffset < 0 || bounds.UntilOffset < 0 || partitions.Any(partition => partition < 0))
            throw new ToolException("Partitions and offsets cannot be negative.");
        if (bounds.FromOffset >= bounds.UntilOffset)
            throw new ToolException("--until-offset is exclusive, so it must be above --from-offset.");
        if (bounds is { FromMs: { } from, UntilMs: { } until } && from >= until)
            throw new ToolException(
                $"--until is {TypedTime.Format(until)}, but must be after --from, {TypedTime.Format(from)}."
            );
        return bounds;

        long? ParseOffset(CommandOption option) => command.Has(option) ? command.Long(option) : null;

        long? ParseTime(CommandOption option)
        {
            if (command.Text(option) is not { } text)
                return null;
            var time = TypedTime.Parse(text, now)
                ?? throw new ToolException($"Invalid time '{text}' for {option}. Use {TypedTime.Forms}.");
            return time.ToUnixTimeMilliseconds();
        }
    }
}
