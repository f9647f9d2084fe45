using System.Text;
using System.Text.RegularExpressions;

namespace Ottla.Security.Principals;

/// <summary>Translates a pattern of java.util.regex to .NET's syntax.</summary>
/// <exception cref="ArgumentException">The pattern is invalid.</exception>
public delegate string PatternTranslator(string javaPattern);

/// <summary>A regular expression in a principal mapping rule, with Java's syntax for replacements.</summary>
/// <remarks>Thread-safe. A match that takes too long throws <see cref="RegexMatchTimeoutException"/>.</remarks>
internal sealed class RulePattern
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    private readonly Regex _anywhere;
    private readonly Regex _whole;

    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public RulePattern(string pattern, PatternTranslator translate)
    {
        try
        {
            var translated = translate(pattern);
            _anywhere = new(translated, RegexOptions.CultureInvariant, _timeout);
            _whole = new($@"\A(?:{translated})\z", RegexOptions.CultureInvariant, _timeout);
        }
        catch (ArgumentException invalid)
        {
            throw new FormatException($"{pattern} is not a valid regular expression: {invalid.Message}", invalid);
        }
    }

    /// <summary>
    /// Applies a rule's case flag: `L` for lower case, `U` for upper case. To match Java, it also converts the German
    /// sharp s and the Turkish dotted and dotless i, which .NET's invariant culture leaves unchanged.
    /// </summary>
    public static string ChangeCase(string name, char flag) =>
        flag switch
        {
            'L' => name.Replace("\u0130", "i\u0307", StringComparison.Ordinal).ToLowerInvariant(),
            'U' => name.Replace("\u00df", "SS", StringComparison.Ordinal).Replace('\u0131', 'I').ToUpperInvariant(),
            _ => name,
        };

    public bool Matches(string text) => _whole.IsMatch(text);

    /// <summary>Replaces the first match, or all of them, like Java's `replaceFirst` and `replaceAll`.</summary>
    public string Replace(string text, string replacement, bool all) =>
        _anywhere.Replace(text, match => Expand(match, replacement), count: all ? -1 : 1);

    /// <summary>
    /// Builds the replacement for one match. `$1` and `${name}` insert a group, and a backslash escapes the next
    /// character. A number for which the pattern has no group is copied as text.
    /// </summary>
    private static string Expand(Match match, string replacement)
    {
        var result = new StringBuilder();
        var numberedGroupCount = match.Groups.Keys.Count(name => char.IsAsciiDigit(name[0]));
        var rest = replacement.AsSpan();
        while (!rest.IsEmpty)
        {
            if (rest is ['\\', var escaped, ..])
            {
                result.Append(escaped);
                rest = rest[2..];
            }
            else if (TryReadGroupName(ref rest, out var groupName))
            {
                result.Append(match.Groups[groupName].Value);
            }
            else if (TryReadGroupNumber(ref rest, numberedGroupCount, out var groupNumber))
            {
                result.Append(match.Groups[groupNumber].Value);
            }
            else
            {
                result.Append(rest[0]);
                rest = rest[1..];
            }
        }

        return result.ToString();
    }

    /// <summary>Consumes `${name}` if the text starts with it. The name must not be empty.</summary>
    private static bool TryReadGroupName(ref ReadOnlySpan<char> rest, out string name)
    {
        const string opening = "${";
        name = "";
        if (!rest.StartsWith(opening))
            return false;
        var closingBrace = rest.IndexOf('}');
        if (closingBrace <= opening.Length)
            return false;
        name = rest[opening.Length..closingBrace].ToString();
        rest = rest[(closingBrace + 1)..];
        return true;
    }

    /// <summary>
    /// Consumes `$` and, as in Java, as many digits as form the number of an existing group. With three groups, `$12`
    /// is group 1 followed by the text `2`.
    /// </summary>
    private static bool TryReadGroupNumber(ref ReadOnlySpan<char> rest, int groupCount, out int number)
    {
        number = 0;
        if (rest[0] != '$')
            return false;

        var end = 1;
        while (end < rest.Length && char.IsAsciiDigit(rest[end]))
        {
            var withNextDigit = (number * 10) + (rest[end] - '0');
            if (withNextDigit >= groupCount)
                break;
            number = withNextDigit;
            end++;
        }

        var hasNumber = end > 1;
        if (hasNumber)
            rest = rest[end..];
        return hasNumber;
    }
}
