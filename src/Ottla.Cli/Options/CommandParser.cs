using Ottla.Runtime.Text;

namespace Ottla.Cli.Options;

/// <summary>
/// Parses the command lines of tools that have subcommands (such as `storage format`) or long lists of options: global
/// options, one subcommand, and then its options with long or short names.
/// </summary>
/// <remarks>
/// The rules and messages are those of Apache Kafka's newer tools (argparse4j). `-h` prints the help to standard output
/// and exits with 0. An error prints the usage and `NAME: error: ...` to standard error and exits with 1.
/// </remarks>
internal sealed class CommandParser(string program, string description, params Command[] commands)
{
    /// <summary>The options that precede the subcommand.</summary>
    public CommandOption[] GlobalOptions { get; init; } = [];

    /// <summary>Whether errors are a single line without the usage text, as in the `features` tool.</summary>
    public bool ErrorsInOneLine { get; init; }

    private CommandHelp Help => new(program, description, GlobalOptions, commands);

    /// <summary>The shell completions: the subcommands, or the options of the selected one.</summary>
    public IEnumerable<string> GetCompletions(IReadOnlyList<string> words)
    {
        var command = Array.Find(commands, c => c.Name.Length == 0 || words.Contains(c.Name));
        return command is null
            ? commands.Select(c => c.Name).Concat(GlobalOptions.Select(o => $"--{o.Name}"))
            : command.Options.Select(o => $"--{o.Name}");
    }

    /// <param name="addDefaults">May add values to the command before the required options are checked.</param>
    /// <returns>The parsed command, or null if help was requested and printed.</returns>
    /// <exception cref="OptionException">The command line cannot be read; the usage was printed.</exception>
    public ParsedCommand? Parse(
        IReadOnlyList<string> words,
        TextWriter output,
        TextWriter error,
        Action<ParsedCommand>? addDefaults = null
    )
    {
        var valuesByOption = new Dictionary<CommandOption, List<string>>();
        var wordIndex = 0;
        // A tool without subcommands has one unnamed command. In other tools, the global options and the subcommand's
        // name come first.
        Command command;
        if (commands is [{ Name: "" }])
        {
            command = commands[0];
        }
        else
        {
            if (!ParseOptions(command: null, GlobalOptions, words, ref wordIndex, valuesByOption, output, error))
                return null;
            if (wordIndex >= words.Count)
                throw UsageError(null, "too few arguments", error);
            command = FindSubcommand(words[wordIndex], error);
            wordIndex++;
        }

        if (!ParseOptions(command, command.Options, words, ref wordIndex, valuesByOption, output, error))
            return null;
        if (wordIndex < words.Count && command.PositionalName is null)
            throw UsageError(command, $"unrecognized arguments: '{words[wordIndex]}'", error);
        var parsed = new ParsedCommand(command, valuesByOption, [.. words.Skip(wordIndex)]);
        addDefaults?.Invoke(parsed);
        CheckRequiredOptions(command, valuesByOption, error);
        return parsed;
    }

    /// <summary>
    /// Creates an exception in the format of parse errors, and prints the usage unless errors are single lines.
    /// </summary>
    public OptionException UsageError(Command? command, string message, TextWriter error)
    {
        if (ErrorsInOneLine)
            return new OptionException($"Command line error: {message}. Type --help for help.");
        error.WriteLine(Help.Usage(command));
        return new OptionException($"{program}: error: {message}");
    }

    private Command FindSubcommand(string name, TextWriter error)
    {
        if (Array.Find(commands, c => c.Name == name) is { } command)
            return command;

        var choices = string.Join(", ", commands.Select(c => $"'{c.Name}'"));
        throw UsageError(null, $"invalid choice: '{name}' (choose from {choices})", error);
    }

    private void CheckRequiredOptions(
        Command command,
        Dictionary<CommandOption, List<string>> valuesByOption,
        TextWriter error
    )
    {
        foreach (var option in GlobalOptions.Concat(command.Options))
        {
            if (option.Required && !valuesByOption.ContainsKey(option))
                throw UsageError(command, $"argument {option} is required", error);

            var lacksRequiredGroup =
                option.IsGroupRequired
                && !valuesByOption.Keys.Any(other => other.ExclusiveGroup == option.ExclusiveGroup);
            if (lacksRequiredGroup)
            {
                var alternatives = GlobalOptions
                    .Concat(command.Options)
                    .Where(o => o.ExclusiveGroup == option.ExclusiveGroup);
                throw UsageError(command, $"one of the arguments {string.Join(' ', alternatives)} is required", error);
            }
        }
    }

    /// <summary>
    /// Parses options into <paramref name="valuesByOption"/>, and advances <paramref name="wordIndex"/> to the first
    /// positional argument. <paramref name="command"/> is null while the global options are parsed.
    /// </summary>
    /// <returns>False if help was requested and printed.</returns>
    private bool ParseOptions(
        Command? command,
        CommandOption[] options,
        IReadOnlyList<string> words,
        ref int wordIndex,
        Dictionary<CommandOption, List<string>> valuesByOption,
        TextWriter output,
        TextWriter error
    )
    {
        for (; wordIndex < words.Count; wordIndex++)
        {
            if (words[wordIndex] is "-h" or "--help")
            {
                Help.Write(command, output);
                return false;
            }

            if (!words[wordIndex].StartsWith('-'))
                return true;
            ParseOption(command, options, words, ref wordIndex, valuesByOption, error);
        }

        return true;
    }

    /// <summary>
    /// Parses the option at <paramref name="wordIndex"/> with its values, and leaves the index at the last word used.
    /// </summary>
    private void ParseOption(
        Command? command,
        CommandOption[] options,
        IReadOnlyList<string> words,
        ref int wordIndex,
        Dictionary<CommandOption, List<string>> valuesByOption,
        TextWriter error
    )
    {
        var word = words[wordIndex];
        var (option, value) = Match(options, word) ?? throw UnknownOption(command, options, word, error);
        if (!valuesByOption.TryGetValue(option, out var values))
            valuesByOption[option] = values = [];

        var isValueInNextWord = option.TakesValue && value is null;
        if (isValueInNextWord)
        {
            wordIndex++;
            if (wordIndex >= words.Count || IsKnownOption(options, words[wordIndex]))
                throw UsageError(command, $"argument {option}: expected one argument", error);
            value = words[wordIndex];
        }

        ValidateValue(command, option, value, values, error);
        if (value is not null)
            values.Add(value);

        if (option.TakesMultipleWords)
        {
            while (wordIndex + 1 < words.Count && !words[wordIndex + 1].StartsWith('-'))
            {
                wordIndex++;
                values.Add(words[wordIndex]);
            }
        }

        RejectConflict(command, option, valuesByOption.Keys, error);
    }

    private void ValidateValue(
        Command? command,
        CommandOption option,
        string? value,
        List<string> earlierValues,
        TextWriter error
    )
    {
        if (option.Validate(value) is { } fault)
            throw UsageError(command, $"argument {option}: {fault}", error);
        // Repeating an option with the same value is allowed.
        if (option.RejectsConflictingValues && earlierValues.Exists(earlier => earlier != value))
            throw UsageError(command, $"argument {option}: only one value is allowed", error);
    }

    private void RejectConflict(
        Command? command,
        CommandOption option,
        IEnumerable<CommandOption> given,
        TextWriter error
    )
    {
        // Options of the same group are mutually exclusive.
        var conflicting = option.ExclusiveGroup is null
            ? null
            : given.FirstOrDefault(other => other != option && other.ExclusiveGroup == option.ExclusiveGroup);
        if (conflicting is not null)
            throw UsageError(command, $"argument {option}: not allowed with argument {conflicting}", error);
    }

    private OptionException UnknownOption(Command? command, CommandOption[] options, string word, TextWriter error)
    {
        var message = UsageError(command, $"unrecognized arguments: '{word}'", error).Message;
        return new OptionException(message)
        {
            Hint = RemovedOptions.Explain(word)
                ?? SpellingSuggestion.Hint(word, [.. options.Select(o => $"--{o.Name}")]),
        };
    }

    private static bool IsKnownOption(CommandOption[] options, string word) =>
        word.Length > 1 && word[0] == '-' && Match(options, word) is not null;

    /// <summary>
    /// Finds the option of `--name`, `-n`, `--name=value`, `-n=value` or `-nvalue`. The value is null in the first two
    /// forms.
    /// </summary>
    private static (CommandOption Option, string? Value)? Match(CommandOption[] options, string word)
    {
        foreach (var option in options)
        {
            var startsWithShortName = word.Length >= 2 && word[0] == '-' && word[1] == option.ShortName;
            if (word == $"--{option.Name}" || (startsWithShortName && word.Length == 2))
                return (option, null);
            if (!option.TakesValue)
                continue;

            var longPrefix = $"--{option.Name}=";
            if (word.StartsWith(longPrefix, StringComparison.Ordinal))
                return (option, word[longPrefix.Length..]);
            if (startsWithShortName)
                return (option, word[2] == '=' ? word[3..] : word[2..]);
        }

        return null;
    }
}
