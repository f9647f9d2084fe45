using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Groups;

/// <summary>The options of `streams-groups`, and which of them go together.</summary>
internal sealed class StreamsGroupsOptions(OptionParser parser) : IResetOptions
{
    public Option BootstrapServer { get; } =
        parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: command config property file", "Properties file for the admin client.");

    public Option Timeout { get; } =
        parser.Value("timeout", "Long: timeout (ms)", "How long to wait for a response.", "30000");

    public Option List { get; } = parser.Flag("list", "List the groups.");

    public Option Describe { get; } = parser.Flag("describe", "Show the offsets and lag, members or state of groups.");

    public Option Delete { get; } =
        parser.Flag(
            "delete",
            "Delete groups that have no members. Their internal topics are kept unless --delete-all-internal-topics is given."
        );

    public Option DeleteOffsets { get; } =
        parser.Flag("delete-offsets", "Delete a group's committed offsets for input topics.");

    public Option ResetOffsets { get; } =
        parser.Flag("reset-offsets", "Reset the offsets of a group that has no members.");

    public Option Group { get; } =
        parser.Value("group", "String: streams group", "The group (the application.id). Can be repeated.");

    public Option AllGroups { get; } = parser.Flag("all-groups", "All groups.");

    public Option Topic { get; } =
        parser.Value(
            "input-topic",
            "String: topic",
            "An input topic, or `topic:0,1` for specific partitions. Can be repeated."
        );

    public Option AllInputTopics { get; } = parser.Flag("all-input-topics", "All input topics.");

    public Option DeleteInternalTopic { get; } =
        parser.Value("delete-internal-topic", "String: topic", "With --reset-offsets: delete this internal topic.");

    public Option DeleteAllInternalTopics { get; } =
        parser.Flag(
            "delete-all-internal-topics",
            "With --delete, or --reset-offsets --execute: delete the group's changelog and repartition topics."
        );

    public Option Members { get; } = parser.Flag("members", "With --describe: show the members and their tasks.");

    public Option Offsets { get; } =
        parser.Flag("offsets", "With --describe: show offsets and lag per partition (the default).");

    public Option State { get; } =
        parser.OptionalValue(
            "state",
            "String",
            "With --describe: show the state. With --list: show states, or filter by them (`stable,empty`)."
        );

    public Option Verbose { get; } = parser.Flag("verbose", "With --describe: show more columns.");

    public Option ToOffset { get; } = parser.Value("to-offset", "Long: offset", "Reset to this offset.");

    public Option ToEarliest { get; } = parser.Flag("to-earliest", "Reset to the earliest offset.");

    public Option ToLatest { get; } = parser.Flag("to-latest", "Reset to the latest offset.");

    public Option ToCurrent { get; } =
        parser.Flag("to-current", "Reset to the committed offset, or to the latest offset if there is none.");

    public Option ShiftBy { get; } =
        parser.Value("shift-by", "Long: number-of-offsets", "Shift offsets by n; a negative n shifts backward.");

    public Option ToDatetime { get; } =
        parser.Value(
            "to-datetime",
            "String: datetime",
            "Reset to the first record at or after this time: YYYY-MM-DDTHH:mm:ss.sss, in UTC unless a zone is given."
        );

    public Option ByDuration { get; } =
        parser.Value(
            "by-duration",
            "String: duration",
            "Reset to the first record within this duration before now: PnDTnHnMnS."
        );

    public Option FromFile { get; } =
        parser.Value(
            "from-file",
            "String: path to CSV file",
            "Reset to the offsets in a CSV file written by --export."
        );

    public Option Export { get; } =
        parser.Flag("export", "With --reset-offsets: print the offsets as CSV, for --from-file.");

    public Option DryRun { get; } =
        parser.Flag("dry-run", "With --reset-offsets: show the new offsets without applying them.");

    public Option Execute { get; } = parser.Flag("execute", "With --reset-offsets: apply the new offsets.");

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Validate(ParsedOptions options)
    {
        options.Require(BootstrapServer);
        if (new[] { List, Describe, Delete, ResetOffsets, DeleteOffsets }.Count(options.Has) != 1)
            throw new UsageException(
                "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets."
            );
        foreach (var action in new[] { Describe, Delete, ResetOffsets })
        {
            if (options.Has(action) && !options.Has(Group) && !options.Has(AllGroups))
                throw new UsageException($"Option {action} takes one of these options: {AllGroups}, {Group}");
        }

        if (options.Has(Describe) && new[] { Members, Offsets, State }.Count(options.Has) > 1)
            throw new UsageException(
                $"Option {Describe} takes at most one of these options: {Members}, {Offsets}, {State}"
            );
        var selectsTopics = options.Has(Topic) || options.Has(AllInputTopics);
        if (options.Has(DeleteOffsets) && (!options.Has(Group) || !selectsTopics))
            throw new UsageException(
                $"Option {DeleteOffsets} takes the {Group} option and one of these options: {AllInputTopics}, {Topic}"
            );
        options.RejectCombination(Group, AllGroups, List);
        options.RejectCombination(Topic, AllInputTopics, Describe, List);
        options.RejectCombination(Delete, Topic, AllInputTopics, DeleteInternalTopic);
        options.RejectCombination(DryRun, Delete, DeleteOffsets);
        options.RejectCombination(DeleteInternalTopic, DeleteAllInternalTopics);
        if (options.Has(ResetOffsets))
            CheckReset(options);
    }

    private void CheckReset(ParsedOptions options)
    {
        if (options.Has(DryRun) && options.Has(Execute))
            throw new UsageException($"Option {ResetOffsets} only accepts one of {Execute} and {DryRun}");
        Option[] scenarios = [ToOffset, ToEarliest, ToLatest, ToCurrent, ShiftBy, ToDatetime, ByDuration, FromFile];
        if (scenarios.Count(options.Has) != 1)
            throw new UsageException(
                $"Option {ResetOffsets} takes exactly one of these options: {string.Join(", ", scenarios.AsEnumerable())}"
            );
        if (!options.Has(Topic) && !options.Has(AllInputTopics) && !options.Has(FromFile))
            throw new UsageException($"Option {ResetOffsets} takes one of these options: {AllInputTopics}, {Topic}");
    }
}
