using System.Text.RegularExpressions;
using Ottla.Cli.Options;
using Ottla.Configuration.Patterns;

namespace Ottla.Cli.Tools.Filters;

/// <summary>
/// Selects topics by a name, or by a regular expression that must match the whole name and in which a comma means "or".
/// </summary>
internal sealed partial class TopicFilter
{
    private readonly string _expression;
    private readonly JavaPattern? _pattern;

    /// <exception cref="ToolException">The expression is invalid.</exception>
    public TopicFilter(string text)
        : this(text, keepsQuantifiers: false) { }

    private TopicFilter(string text, bool keepsQuantifiers)
    {
        var pattern = Unquote(text).Replace(" ", "", StringComparison.Ordinal);
        _expression = keepsQuantifiers ? CommaOutsideQuantifier().Replace(pattern, "|") : pattern.Replace(',', '|');
        if (IsLiteral(_expression))
            return;
        try
        {
            _pattern = new JavaPattern(_expression);
        }
        catch (ArgumentException invalid)
        {
            throw new ToolException($"{_expression} is an invalid regex: {invalid.Message}");
        }
    }

    /// <summary>
    /// Creates a filter in which the comma of a quantifier such as `{1,3}` is kept, as in the `--include` option of
    /// Kafka's consumers. The constructor turns every comma into "or".
    /// </summary>
    /// <exception cref="ToolException">The expression is invalid.</exception>
    public static TopicFilter WithQuantifiers(string text) => new(text, keepsQuantifiers: true);

    /// <summary>Removes the quotes that a shell has left around an expression.</summary>
    public static string Unquote(string text) => text.Trim().Trim('"', '\'');

    /// <summary>Splits a list of expressions at its commas, except those in quantifiers such as `{1,3}`.</summary>
    public static IEnumerable<string> SplitList(string list) =>
        CommaOutsideQuantifier().Split(list).Select(static entry => entry.Trim());

    /// <exception cref="ToolException">The expression takes too long.</exception>
    public bool Accepts(string topic)
    {
        try
        {
            return _pattern is null ? topic == _expression : _pattern.Matches(topic);
        }
        catch (TimeoutException timeout)
        {
            throw new ToolException(timeout.Message);
        }
    }

    /// <summary>
    /// Whether the text can be compared without a regular expression. A dot is a wildcard, so a name with one is not
    /// literal.
    /// </summary>
    private static bool IsLiteral(string text)
    {
        foreach (var letter in text)
        {
            if (!char.IsAsciiLetterOrDigit(letter) && letter is not ('_' or '-'))
                return false;
        }

        return true;
    }

    [GeneratedRegex(@"(?<!\{[0-9]+),")]
    private static partial Regex CommaOutsideQuantifier();
}
