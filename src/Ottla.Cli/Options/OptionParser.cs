using System.Globalization;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Options;

/// <summary>Reads a command line by the rules of Apache Kafka's tools (those of jopt-simple).</summary>
/// <remarks>
/// Accepts `--name value`, `--name=value` and `-name value`, without abbreviations. A required value is always the next
/// argument (`--partitions -1`). An optional value cannot start with a dash unless it is a number. `--` ends the
/// options. Types are checked when a value is read, so `--help` works despite an invalid value.
/// .NET parsing libraries are not used because their rules differ (abbreviations, response files, `/name`) and they
/// load more code than an entire tool.
/// </remarks>
internal sealed class OptionParser
{
    private readonly List<Option> _options = [];

    public IReadOnlyList<Option> Options => _options;

    /// <summary>Declares an option without a value.</summary>
    public Option Flag(string name, string description) => Add(new Option(name, description));

    /// <summary>
    /// Declares an option that must be followed by a value. With <paramref name="required"/>, the option itself is
    /// mandatory.
    /// </summary>
    public Option Value(
        string name,
        string kind,
        string description,
        string? defaultValue = null,
        bool required = false
    ) => Add(new Option(name, description, Argument.Required, kind, defaultValue, required));

    public Option OptionalValue(string name, string kind, string description, string? defaultValue = null) =>
        Add(new Option(name, description, Argument.Optional, kind, defaultValue));

    /// <exception cref="OptionException">A word is no option of this tool, or a value is missing.</exception>
    public ParsedOptions Parse(IReadOnlyList<string> words)
    {
        var valuesByOption = new Dictionary<Option, List<string>>();
        var optionsInOrder = new List<Option>();
        var strayWords = new List<string>();
        for (var i = 0; i < words.Count; i++)
        {
            var word = words[i];
            if (word == "--")
                break;
            if (!LooksLikeAnOption(word))
            {
                strayWords.Add(word);
                continue;
            }

            var (option, value) = Match(word);
            optionsInOrder.Add(option);
            if (!valuesByOption.TryGetValue(option, out var values))
                valuesByOption[option] = values = [];
            if (option.Argument == Argument.None)
                continue;

            if (value is not null)
            {
                // The word has the form --name=value.
                values.Add(value);
                continue;
            }

            var hasNextWord = i + 1 < words.Count;
            var isValueRequired = option.Argument == Argument.Required;
            if (isValueRequired && !hasNextWord)
                throw new OptionException($"Option {option.Name} requires an argument");
            if (isValueRequired || (hasNextWord && CanBeValue(words[i + 1], option)))
            {
                i++;
                values.Add(words[i]);
            }
        }

        return new ParsedOptions(valuesByOption, words, optionsInOrder) { StrayWords = strayWords };
    }

    /// <summary>Whether the argument is an option of this tool, with or without `=value`.</summary>
    public bool IsKnownOption(string word) =>
        LooksLikeAnOption(word) && _options.Exists(o => o.Name == word.TrimStart('-').Split('=')[0]);

    private static bool CanBeValue(string word, Option option) =>
        !LooksLikeAnOption(word) || (option.IsNumber && long.TryParse(word, CultureInfo.InvariantCulture, out _));

    private static bool LooksLikeAnOption(string word) => word.Length > 1 && word[0] == '-';

    private (Option Option, string? Value) Match(string word)
    {
        var body = word.StartsWith("--", StringComparison.Ordinal) ? word[2..] : word[1..];
        var equalsAt = body.IndexOf('=', StringComparison.Ordinal);
        var name = equalsAt < 0 ? body : body[..equalsAt];
        foreach (var option in _options)
        {
            if (option.Name == name)
                return (option, equalsAt < 0 ? null : body[(equalsAt + 1)..]);
        }

        // An unknown name after a single dash is a cluster of one-letter options. Kafka's tools have none, so its first
        // letter is reported.
        var reportedName = word.StartsWith("--", StringComparison.Ordinal) ? name : name[..Math.Min(1, name.Length)];
        throw new OptionException($"{reportedName} is not a recognized option")
        {
            Hint = RemovedOptions.Explain(word)
                ?? SpellingSuggestion.Hint($"--{name}", [.. _options.Select(o => $"--{o.Name}")]),
        };
    }

    private Option Add(Option option)
    {
        _options.Add(option);
        return option;
    }
}
