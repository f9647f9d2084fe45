using System.Text.RegularExpressions;
using Ottla.Configuration.Definitions;

namespace Ottla.Configuration.Patterns;

/// <summary>
/// A user-supplied regular expression with java.util.regex semantics, as in Kafka. A match must cover the whole input.
/// </summary>
/// <remarks>
/// <see cref="JavaPatternTranslator"/> converts it to .NET syntax. Both engines backtrack, so a match has a timeout to
/// avoid blocking the caller. Group subscriptions use RE2/J syntax and have their own matcher.
/// </remarks>
public sealed class JavaPattern
{
    /// <summary>Far longer than a reasonable pattern needs for a name of 249 characters.</summary>
    private static readonly TimeSpan _matchTimeout = TimeSpan.FromSeconds(1);

    private readonly string _text;
    private readonly string _translated;
    private readonly Regex _regex;
    private Regex? _separator;

    /// <exception cref="ArgumentException">The pattern is invalid.</exception>
    public JavaPattern(string text)
    {
        _text = text;
        _translated = Translate(text);
        _regex = new Regex($@"\A(?:{_translated})\z", RegexOptions.CultureInvariant, _matchTimeout);
    }

    /// <summary>The same pattern in .NET's syntax.</summary>
    /// <exception cref="ArgumentException">The pattern is invalid.</exception>
    public static string Translate(string text) => new JavaPatternTranslator(text).Translate();

    /// <exception cref="TimeoutException">Matching takes more than a second.</exception>
    public bool Matches(string name)
    {
        try
        {
            return _regex.IsMatch(name);
        }
        catch (RegexMatchTimeoutException)
        {
            throw TimedOut(Quote.Of(name));
        }
    }

    /// <summary>
    /// Splits at each match as Java's `Pattern.split` does: groups are not returned, and trailing empty parts are
    /// dropped.
    /// </summary>
    /// <exception cref="TimeoutException">Finding a match takes more than a second.</exception>
    public IReadOnlyList<string> Split(string text)
    {
        _separator ??= new Regex(_translated, RegexOptions.CultureInvariant, _matchTimeout);
        var parts = new List<string>();
        var start = 0;
        try
        {
            foreach (var match in _separator.EnumerateMatches(text))
            {
                // As in Java, an empty match at the start does not produce an empty first part.
                if (match is { Index: 0, Length: 0 })
                    continue;
                parts.Add(text[start..match.Index]);
                start = match.Index + match.Length;
            }
        }
        catch (RegexMatchTimeoutException)
        {
            throw TimedOut("the input");
        }

        if (parts.Count == 0)
            return [text];
        parts.Add(text[start..]);
        var lastNonEmpty = parts.FindLastIndex(static part => part.Length > 0);
        return parts[..(lastNonEmpty + 1)];
    }

    private TimeoutException TimedOut(string? input) =>
        new($"{Quote.Of(_text)} takes more than {_matchTimeout.TotalSeconds:0} s on {input}: avoid nested repetition.");
}
