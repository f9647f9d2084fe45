using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Groups;

/// <summary>The options of `consumer-groups`, and which of them go together.</summary>
internal sealed class ConsumerGroupsOptions(OptionParser parser) : IResetOptions
{
    public Option BootstrapServer { get; } =
        parser.Value("bootstrap-server", "String: server to connect to", "The brokers to connect to first, HOST:PORT,...");

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: command config property file", "A file with properties for the admin client.");

    public Option Timeout { get; } = parser.Value("timeout", "Long: timeout (ms)", "How long an answer is waited for.", "30000");

    public Option List { get; } = parser.Flag("list", "List the groups.");

    public Option Describe { get; } = parser.Flag("describe", "Show how far groups have read, who is in them, or their states.");

    public Option Delete { get; } = parser.Flag("delete", "Delete groups that have no members.");

    public Option DeleteOffsets { get; } = parser.Flag("delete-offsets", "Forget what a group has committed of topics.");

    public Option ResetOffsets { get; } = parser.Flag("reset-offsets", "Say from where a group without members is to read on.");

    public Option ValidateRegex { get; } =
        parser.Value("validate-regex", "String: regex", "Say whether a pattern for subscriptions is one.");

    public Option Group { get; } = parser.Value("group", "String: consumer group", "The group; may be given several times.");

    public Option AllGroups { get; } = parser.Flag("all-groups", "All groups.");

    public Option Topic { get; } = parser.Value("topic", "String: topic",
        "The topic; `topic:0,1` for some of its partitions. May be given several times.");

    public Option AllTopics { get; } = parser.Flag("all-topics", "With --reset-offsets: all topics that the group committed offsets of.");

    public Option Members { get; } = parser.Flag("members", "With --describe: the members.");

    public Option Offsets { get; } = parser.Flag("offsets", "With --describe: offsets and lag of each partition, as without it.");

    public Option State { get; } = parser.OptionalValue("state", "String",
        "With --describe: the state. With --list: show states, or only groups in such states (`stable,empty`).");

    public Option Type { get; } =
        parser.OptionalValue("type", "String", "With --list: show types, or only groups of such types (`classic,consumer`).");

    public Option Verbose { get; } = parser.Flag("verbose", "With --describe: more columns.");

    public Option Watch { get; } = parser.OptionalValue("watch", "Double: seconds", "Ours, with --describe: show it again and again, every so many seconds.");

    public Option ToOffset { get; } = parser.Value("to-offset", "Long: offset", "Reset to this offset.");

    public Option ToEarliest { get; } = parser.Flag("to-earliest", "Reset to the earliest offset.");

    public Option ToLatest { get; } = parser.Flag("to-latest", "Reset to the latest offset.");

    public Option ToCurrent { get; } = parser.Flag("to-current", "Reset to what is committed now; the latest where nothing is.");

    public Option ShiftBy { get; } = parser.Value("shift-by", "Long: number-of-offsets", "Reset by so many offsets, forward or (-n) back.");

    public Option ToDatetime { get; } =
        parser.Value("to-datetime", "String: datetime", "Reset to the first record from a time on: YYYY-MM-DDTHH:mm:ss.sss, with a zone or in UTC.");

    public Option ByDuration { get; } =
        parser.Value("by-duration", "String: duration", "Reset to the first record from so long ago on: PnDTnHnMnS.");

    public Option FromFile { get; } =
        parser.Value("from-file", "String: path to CSV file", "Reset to what a file says that --export printed.");

    public Option Export { get; } = parser.Flag("export", "With --reset-offsets: print the offsets as CSV, for --from-file.");

    public Option DryRun { get; } = parser.Flag("dry-run", "With --reset-offsets: show what would be done.");

    public Option Execute { get; } = parser.Flag("execute", "With --reset-offsets: do it.");

    private Option[] Scenarios => [ToOffset, ToEarliest, ToLatest, ToCurrent, ShiftBy, ToDatetime, ByDuration, FromFile];

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Check(ParsedOptions options)
    {
        foreach (var option in new[] { Verbose, Members, Offsets, Watch })
        {
            if (options.Has(option) && !options.Has(Describe)) throw Unavailable(option);
        }

        if (options.Has(State) && !options.Has(Describe) && !options.Has(List)) throw Unavailable(State);
        if (options.Has(Type) && !options.Has(List)) throw Unavailable(Type);
        if (!options.Has(ValidateRegex)) options.Require(BootstrapServer);
        CheckDescribe(options);
        CheckDeletions(options);
        if (options.Has(ResetOffsets)) CheckReset(options);
        options.Exclude(Group, AllGroups, List);
        foreach (var option in new[] { AllGroups, AllTopics }) options.Exclude(option, List);
        options.Exclude(Topic, Describe, List);
        options.Exclude(DryRun, Delete, DeleteOffsets);
        Option[] actions = [List, Describe, Delete, ResetOffsets, DeleteOffsets, ValidateRegex];
        if (actions.Count(options.Has) != 1)
            throw new UsageException(
                "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, --validate-regex");
    }

    private static OptionException Unavailable(Option option) =>
        new($"Option(s) {option} are unavailable given other options on the command line");

    private void CheckDescribe(ParsedOptions options)
    {
        if (!options.Has(Describe)) return;
        if (!options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {Describe} takes one of these options: {AllGroups}, {Group}");
        if (new[] { Members, Offsets, State }.Count(options.Has) > 1)
            throw new UsageException($"Option {Describe} takes at most one of these options: {Members}, {Offsets}, {State}");
        if (options.All(State).Count > 0) throw new UsageException($"Option {Describe} does not take a value for {State}");
    }

    private void CheckDeletions(ParsedOptions options)
    {
        if (options.Has(Delete) && !options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {Delete} takes one of these options: {Group}, {AllGroups}");
        if (options.Has(Delete) && options.Has(Topic))
            throw new UsageException("The consumer does not support topic-specific offset deletion from a consumer group.");
        if (options.Has(DeleteOffsets) && (!options.Has(Group) || !options.Has(Topic)))
            throw new UsageException($"Option {DeleteOffsets} takes the following options: {Topic}, {Group}");
    }

    private void CheckReset(ParsedOptions options)
    {
        if (options.Has(DryRun) && options.Has(Execute))
            throw new UsageException($"Option {ResetOffsets} only accepts one of {Execute} and {DryRun}");
        if (!options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {ResetOffsets} takes one of these options: {Group}, {AllGroups}");
        foreach (var scenario in Scenarios) options.Exclude(scenario, [.. Scenarios.Where(other => other != scenario)]);
        if (!options.Has(FromFile) && !options.Has(Topic) && !options.Has(AllTopics))
            throw new UsageException("One of the reset scopes should be defined: --all-topics, --topic.");
        if (!Scenarios.Any(options.Has))
            throw new UsageException(
                $"Option '{ResetOffsets}' requires one of the following scenarios: [{string.Join(", ", Scenarios.AsEnumerable())}]");
    }
}
