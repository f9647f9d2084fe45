namespace Ottla.Cli.Options;

/// <summary>The parsed options of a command line.</summary>
internal sealed class ParsedOptions(
    Dictionary<Option, List<string>> given,
    IReadOnlyList<string> words,
    IReadOnlyList<Option> sequence
)
{
    /// <summary>Whether the verb had no arguments.</summary>
    public bool IsEmpty => words.Count == 0;

    /// <summary>The command line as it was, for messages that repeat it.</summary>
    public string CommandLine => string.Join(' ', words);

    /// <summary>The options in command-line order, for options that refer to the preceding one.</summary>
    public IReadOnlyList<Option> OptionsInOrder => sequence;

    /// <summary>The words that are neither an option nor its value. Kafka's tools ignore them.</summary>
    public IReadOnlyList<string> StrayWords { get; init; } = [];

    public bool Has(Option option) => given.ContainsKey(option);

    /// <summary>The value, or the default, or null.</summary>
    /// <exception cref="OptionException">It was given more than once.</exception>
    public string? Text(Option option)
    {
        if (!given.TryGetValue(option, out var values) || values.Count == 0)
            return option.Default;
        if (values.Count > 1)
            throw new OptionException($"Found multiple arguments for option {option.Name}, but you asked for only one");
        return values[0];
    }

    /// <summary>Every value, in order.</summary>
    public IReadOnlyList<string> All(Option option) => given.TryGetValue(option, out var values) ? values : [];

    /// <exception cref="OptionException">The value is not an integer, or is given more than once.</exception>
    public int? Int(Option option) => ParseValue(option, JavaSyntax.Int);

    /// <exception cref="OptionException">The value is not an integer, or is given more than once.</exception>
    public long? Long(Option option) => ParseValue(option, JavaSyntax.Long);

    /// <exception cref="OptionException">The value is not a number, or is given more than once.</exception>
    public double? Number(Option option) => ParseValue(option, JavaSyntax.Double);

    /// <exception cref="UsageException">One of the options is missing.</exception>
    public void Require(params ReadOnlySpan<Option> options)
    {
        foreach (var option in options)
        {
            if (!Has(option))
                throw new UsageException($"Missing required argument \"{option}\"");
        }
    }

    /// <exception cref="UsageException">
    /// <paramref name="used"/> is combined with one of <paramref name="others"/>.
    /// </exception>
    public void RejectCombination(Option used, params ReadOnlySpan<Option> others)
    {
        if (!Has(used))
            return;
        foreach (var other in others)
        {
            if (Has(other))
                throw new UsageException($"Option \"{used}\" can't be used with option \"{other}\"");
        }
    }

    /// <summary>Returns null if the option has neither a value nor a default.</summary>
    /// <param name="parse">Returns null for an invalid value.</param>
    private T? ParseValue<T>(Option option, Func<string, T?> parse)
        where T : struct
    {
        if (Text(option) is not { } text)
            return null;
        return parse(text) ?? throw ParseError(option, text);
    }

    private static OptionException ParseError(Option option, string text) =>
        new($"Cannot parse argument '{text}' of option {option.Name}");
}
