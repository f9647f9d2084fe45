namespace Ottla.Cli.Options;

/// <summary>An option of a command: `--config FILE`, short `-c`.</summary>
/// <param name="ShortName">The one-letter name, or <see cref="NoShortName"/>.</param>
internal sealed record CommandOption(
    string Name,
    char ShortName,
    string Description,
    bool TakesValue = true,
    bool Required = false,
    bool Repeatable = false
)
{
    public const char NoShortName = '\0';

    /// <summary>Options of the same group exclude each other.</summary>
    public string? ExclusiveGroup { get; init; }

    /// <summary>Whether one option of its group is required.</summary>
    public bool IsGroupRequired { get; init; }

    /// <summary>
    /// Whether a second, different value is an error. If false, the last value applies, as in Apache Kafka's tools.
    /// </summary>
    public bool RejectsConflictingValues { get; init; }

    public bool IsInteger { get; init; }

    public bool IsLong { get; init; }

    public bool IsDouble { get; init; }

    /// <summary>Takes every word up to the next option: `--command-property acks=1 linger.ms=5`.</summary>
    public bool TakesMultipleWords { get; init; }

    /// <summary>The allowed values. Empty allows any value.</summary>
    public string[] Choices { get; init; } = [];

    /// <summary>The value where the option is not given.</summary>
    public string? Default { get; init; }

    public override string ToString() => ShortName == NoShortName ? $"--{Name}" : $"--{Name}/-{ShortName}";

    /// <summary>
    /// Returns the error for an invalid value, worded as in Apache Kafka's tools, or null if it is valid.
    /// </summary>
    public string? Validate(string? value)
    {
        if (value is null)
            return null;
        if (Choices.Length > 0 && !Choices.Contains(value))
            return $"invalid choice: '{value}' (choose from {{{string.Join(',', Choices)}}})";
        return ViolatedType(value) is { } violatedType
            ? $"could not convert '{value}' to {violatedType} (For input string: \"{value}\")"
            : null;
    }

    /// <summary>
    /// Returns the Java name of the option's number type if the value does not parse as that type, otherwise null.
    /// </summary>
    private string? ViolatedType(string value)
    {
        if (IsInteger && JavaSyntax.Int(value) is null)
            return "Integer";
        if (IsLong && JavaSyntax.Long(value) is null)
            return "Long";
        return IsDouble && JavaSyntax.Double(value) is null ? "Double" : null;
    }
}

/// <summary>
/// A subcommand of a tool, such as `format` in `storage format`. A tool without subcommands is represented by a single
/// command with an empty name.
/// </summary>
internal sealed record Command(string Name, string Description, params CommandOption[] Options)
{
    /// <summary>The name of the positional arguments in the help text, or null if the command takes none.</summary>
    public string? PositionalName { get; init; }
}

/// <summary>The selected <see cref="Command"/> with its parsed options.</summary>
/// <param name="Positionals">The positional arguments after the options.</param>
internal sealed record ParsedCommand(
    Command Command,
    Dictionary<CommandOption, List<string>> ValuesByOption,
    IReadOnlyList<string> Positionals
)
{
    public bool Has(CommandOption option) => ValuesByOption.ContainsKey(option);

    /// <summary>The last value given, or the default; null without one.</summary>
    public string? Text(CommandOption option) =>
        ValuesByOption.TryGetValue(option, out var values) && values.Count > 0 ? values[^1] : option.Default;

    /// <summary>The value of an integer option. The parser has validated it.</summary>
    public int Int(CommandOption option) => JavaSyntax.Int(Text(option)!)!.Value;

    /// <summary>The value of a long option. The parser has validated it.</summary>
    public long Long(CommandOption option) => JavaSyntax.Long(Text(option)!)!.Value;

    /// <summary>The value of a floating-point option. The parser has validated it.</summary>
    public double Number(CommandOption option) => JavaSyntax.Double(Text(option)!)!.Value;

    public IReadOnlyList<string> All(CommandOption option) =>
        ValuesByOption.TryGetValue(option, out var values) ? values : [];
}
