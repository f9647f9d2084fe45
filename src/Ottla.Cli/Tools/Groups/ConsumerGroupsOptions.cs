using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Groups;

/// <summary>The options of `consumer-groups`, and which of them go together.</summary>
internal sealed class ConsumerGroupsOptions(OptionParser parser) : IResetOptions
{
    public Option BootstrapServer { get; } =
        parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,..."
        );

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: command config property file", "Properties file for the admin client.");

    public Option Timeout { get; } =
        parser.Value("timeout", "Long: timeout (ms)", "How long to wait for a response.", "30000");

    public Option List { get; } = parser.Flag("list", "List the groups.");

    public Option Describe { get; } = parser.Flag("describe", "Show the offsets and lag, members or state of groups.");

    public Option Delete { get; } = parser.Flag("delete", "Delete groups that have no members.");

    public Option DeleteOffsets { get; } =
        parser.Flag("delete-offsets", "Delete a group's committed offsets for the given topics.");

    public Option ResetOffsets { get; } =
        parser.Flag("reset-offsets", "Reset the offsets of a group that has no members.");

    public Option ValidateRegex { get; } =
        parser.Value("validate-regex", "String: regex", "Check whether a subscription pattern is valid.");

    public Option Group { get; } = parser.Value("group", "String: consumer group", "The group. Can be repeated.");

    public Option AllGroups { get; } = parser.Flag("all-groups", "All groups.");

    public Option Topic { get; } =
        parser.Value("topic", "String: topic", "The topic, or `topic:0,1` for specific partitions. Can be repeated.");

    public Option AllTopics { get; } =
        parser.Flag("all-topics", "With --reset-offsets: all topics for which the group has committed offsets.");

    public Option Members { get; } = parser.Flag("members", "With --describe: show the members.");

    public Option Offsets { get; } =
        parser.Flag("offsets", "With --describe: show offsets and lag per partition (the default).");

    public Option State { get; } =
        parser.OptionalValue(
            "state",
            "String",
            "With --describe: show the state. With --list: show states, or filter by them (`stable,empty`)."
        );

    public Option Type { get; } =
        parser.OptionalValue("type", "String", "With --list: show types, or filter by them (`classic,consumer`).");

    public Option Verbose { get; } = parser.Flag("verbose", "With --describe: show more columns.");

    public Option Watch { get; } =
        parser.OptionalValue(
            "watch",
            "Double: seconds",
            "Ottla only, with --describe: refresh the output at this interval, in seconds."
        );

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
            "Reset to the offsets in a CSV file written by --export, or in saved output of --describe."
        );

    public Option Export { get; } =
        parser.Flag("export", "With --reset-offsets: print the offsets as CSV, for --from-file.");

    public Option DryRun { get; } =
        parser.Flag("dry-run", "With --reset-offsets: show the new offsets without applying them.");

    public Option Execute { get; } = parser.Flag("execute", "With --reset-offsets: apply the new offsets.");

    private Option[] ResetScenarios =>
        [ToOffset, ToEarliest, ToLatest, ToCurrent, ShiftBy, ToDatetime, ByDuration, FromFile];

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Validate(ParsedOptions options)
    {
        foreach (var option in new[] { Verbose, Members, Offsets, Watch })
        {
            if (options.Has(option) && !options.Has(Describe))
                throw UnavailableOptionError(option);
        }

        if (options.Has(State) && !options.Has(Describe) && !options.Has(List))
            throw UnavailableOptionError(State);
        if (options.Has(Type) && !options.Has(List))
            throw UnavailableOptionError(Type);
        if (!options.Has(ValidateRegex))
            options.Require(BootstrapServer);
        CheckDescribe(options);
        CheckDeletions(options);
        if (options.Has(ResetOffsets))
            CheckReset(options);
        options.RejectCombination(Group, AllGroups, List);
        foreach (var option in new[] { AllGroups, AllTopics })
            options.RejectCombination(option, List);
        options.RejectCombination(Topic, Describe, List);
        options.RejectCombination(DryRun, Delete, DeleteOffsets);
        Option[] actions = [List, Describe, Delete, ResetOffsets, DeleteOffsets, ValidateRegex];
        if (actions.Count(options.Has) != 1)
            throw new UsageException(
                "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, --validate-regex"
            );
    }

    private static OptionException UnavailableOptionError(Option option) =>
        new($"Option(s) {option} are unavailable given other options on the command line");

    private void CheckDescribe(ParsedOptions options)
    {
        if (!options.Has(Describe))
            return;
        if (!options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {Describe} takes one of these options: {AllGroups}, {Group}");
        if (new[] { Members, Offsets, State }.Count(options.Has) > 1)
            throw new UsageException(
                $"Option {Describe} takes at most one of these options: {Members}, {Offsets}, {State}"
            );
        if (options.All(State).Count > 0)
            throw new UsageException($"Option {Describe} does not take a value for {State}");
    }

    private void CheckDeletions(ParsedOptions options)
    {
        if (options.Has(Delete) && !options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {Delete} takes one of these options: {Group}, {AllGroups}");
        if (options.Has(Delete) && options.Has(Topic))
            throw new UsageException(
                "The consumer does not support topic-specific offset deletion from a consumer group."
            );
        if (options.Has(DeleteOffsets) && (!options.Has(Group) || !options.Has(Topic)))
            throw new UsageException($"Option {DeleteOffsets} takes the following options: {Topic}, {Group}");
    }

    private void CheckReset(ParsedOptions options)
    {
        if (options.Has(DryRun) && options.Has(Execute))
            throw new UsageException($"Option {ResetOffsets} only accepts one of {Execute} and {DryRun}");
        if (!options.Has(Group) && !options.Has(AllGroups))
            throw new UsageException($"Option {ResetOffsets} takes one of these options: {Group}, {AllGroups}");
        foreach (var scenario in ResetScenarios)
            options.RejectCombination(scenario, [.. ResetScenarios.Where(other => other != scenario)]);
        if (!options.Has(FromFile) && !options.Has(Topic) && !options.Has(AllTopics))
            throw new UsageException("One of the reset scopes should be defined: --all-topics, --topic.");
        if (!ResetScenarios.Any(options.Has))
            throw new UsageException(
                $"Option '{ResetOffsets}' requires one of the following scenarios: [{string.Join(", ", ResetScenarios.AsEnumerable())}]"
            );
    }
}
