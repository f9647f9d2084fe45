using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Groups;

/// <summary>The options of `share-groups`, and which of them go together.</summary>
internal sealed class ShareGroupsOptions(OptionParser parser)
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

    public Option Describe { get; } = parser.Flag("describe", "Show the offsets, members or state of groups.");

    public Option Delete { get; } = parser.Flag("delete", "Delete groups that have no members.");

    public Option DeleteOffsets { get; } =
        parser.Flag("delete-offsets", "Delete a group's offsets for the given topics.");

    public Option ResetOffsets { get; } =
        parser.Flag("reset-offsets", "Reset the offsets of a group that has no members.");

    public Option Group { get; } = parser.Value("group", "String: share group", "The group. Can be repeated.");

    public Option AllGroups { get; } = parser.Flag("all-groups", "All groups.");

    public Option Topic { get; } =
        parser.Value("topic", "String: topic", "The topic; with --reset-offsets also `topic:0,1`. Can be repeated.");

    public Option AllTopics { get; } =
        parser.Flag("all-topics", "With --reset-offsets: all topics that the group has consumed.");

    public Option Members { get; } = parser.Flag("members", "With --describe: show the members.");

    public Option Offsets { get; } =
        parser.Flag("offsets", "With --describe: show offsets per partition (the default).");

    public Option State { get; } =
        parser.OptionalValue(
            "state",
            "String",
            "With --describe: show the state. With --list: show states, or filter by them (`stable,empty`)."
        );

    public Option Verbose { get; } = parser.Flag("verbose", "With --describe: show more columns.");

    public Option ToEarliest { get; } = parser.Flag("to-earliest", "Reset to the earliest offset.");

    public Option ToLatest { get; } = parser.Flag("to-latest", "Reset to the latest offset.");

    public Option ToDatetime { get; } =
        parser.Value(
            "to-datetime",
            "String: datetime",
            "Reset to the first record at or after this time: YYYY-MM-DDTHH:mm:ss.sss, in UTC unless a zone is given."
        );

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
        if (options.Has(Describe))
            CheckDescribe(options);
        if (options.Has(Delete) && !options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {Delete} takes one of these options: {AllGroups}, {Group}");
        if (options.Has(Delete) && options.Has(Topic))
            throw new UsageException(
                "The consumer does not support topic-specific offset deletion from a share group."
            );
        if (options.Has(DeleteOffsets) && (!options.Has(Group) || !options.Has(Topic)))
            throw new UsageException($"Option {DeleteOffsets} takes the following options: {Group}, {Topic}");
        if (options.Has(ResetOffsets))
            CheckReset(options);
        options.RejectCombination(Group, AllGroups, List);
        options.RejectCombination(Topic, Describe, List);
        options.RejectCombination(DryRun, Delete, DeleteOffsets);
    }

    private void CheckDescribe(ParsedOptions options)
    {
        if (!options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {Describe} takes one of these options: {AllGroups}, {Group}");
        if (new[] { Members, Offsets, State }.Count(options.Has) > 1)
            throw new UsageException(
                $"Option {Describe} takes at most one of these options: {Members}, {Offsets}, {State}"
            );
        if (options.All(State).Count > 0)
            throw new UsageException($"Option {Describe} does not take a value for {State}");
    }

    private void CheckReset(ParsedOptions options)
    {
        if (!options.Has(Group))
            throw new UsageException($"Option {ResetOffsets} takes the option: {Group}");
        if (options.Has(Topic) == options.Has(AllTopics))
            throw new UsageException($"Option {ResetOffsets} takes one of these options: {AllTopics}, {Topic}");
        if (options.Has(DryRun) && options.Has(Execute))
            throw new UsageException($"Option {ResetOffsets} only accepts one of {Execute} and {DryRun}");
        if (new[] { ToEarliest, ToLatest, ToDatetime }.Count(options.Has) != 1)
            throw new UsageException(
                $"Option {ResetOffsets} takes exactly one of these options: {ToDatetime}, {ToEarliest}, {ToLatest}"
            );
    }
}
