using System.Text;
using System.Text.RegularExpressions;

namespace Ottla.Schemas.Json;

/// <summary>A regular expression of a schema, which was written for JavaScript or Java. Thread-safe.</summary>
/// <remarks>
/// Where .NET's dialect has no equivalent, the result of a match is unknown, and a schema compatibility check must
/// allow for both a match and a mismatch.
/// </remarks>
internal sealed class JsonPattern(string text)
{
    private static readonly TimeSpan _matchTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The characters that each escape, such as `\d`, matches in JavaScript or Java. .NET lacks these escapes, or gives
    /// them another meaning.
    /// </summary>
    private static readonly Dictionary<string, string> _characterClasses = new()
    {
        ["d"] = "0-9",
        ["D"] = @"\0-/:-\uFFFF",
        ["w"] = "_a-zA-Z0-9",
        ["W"] = @"\0-/:-@\[-\^`{-\uFFFF",
        ["s"] = @"\uFEFF\p{Z}\t-\r",
        ["p{Letter}"] = @"\p{L}",
        ["p{Alpha}"] = "a-zA-Z",
        ["p{Alnum}"] = "a-zA-Z0-9",
        ["p{Digit}"] = "0-9",
        ["p{Lower}"] = "a-z",
        ["p{Upper}"] = "A-Z",
        ["p{XDigit}"] = "0-9a-fA-F",
        ["p{ASCII}"] = @"\0-\x7F",
    };

    /// <summary>
    /// The .NET regex, or the error from parsing it. Both are null if the pattern cannot be translated.
    /// </summary>
    private readonly Lazy<(Regex? Regex, RegexParseError? Error)> _compiled = new(() => Compile(text));

    public string Text => text;

    /// <summary>Whether it is invalid in every dialect.</summary>
    public bool IsInvalid =>
        _compiled.Value.Error
            is RegexParseError.InsufficientClosingParentheses
                or RegexParseError.InsufficientOpeningParentheses
                or RegexParseError.UnterminatedBracket
                or RegexParseError.QuantifierAfterNothing
                or RegexParseError.ReversedCharacterRange
                or RegexParseError.ReversedQuantifierRange
                or RegexParseError.UnescapedEndingBackslash;

    /// <summary>
    /// The text with which every matching string starts, such as "ab" for `^abc?`. It is empty if none is known.
    /// </summary>
    private string LiteralPrefix
    {
        get
        {
            if (!text.StartsWith('^') || text.Contains('|', StringComparison.Ordinal))
                return "";
            var length = text.Skip(1)
                .TakeWhile(letter => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '-')
                .Count();
            var afterPrefix = text.ElementAtOrDefault(length + 1);
            var isLastOptional = length > 0 && (afterPrefix is '?' or '*' or '{');
            return text.Substring(1, isLastOptional ? length - 1 : length);
        }
    }

    /// <summary>Whether the value matches. Null if the pattern cannot be evaluated in .NET.</summary>
    /// <exception cref="InvalidDataException">The match takes too long.</exception>
    public bool? Matches(string value)
    {
        try
        {
            return _compiled.Value.Regex?.IsMatch(value);
        }
        catch (RegexMatchTimeoutException failure)
        {
            throw new InvalidDataException($"A pattern of the schema cannot be evaluated: {failure.Message}", failure);
        }
    }

    /// <summary>Whether this pattern provably matches every string that the other matches.</summary>
    public bool IsKnownToInclude(JsonPattern other) => Includes(other) == true;

    /// <summary>Whether provably no string matches both patterns.</summary>
    public bool IsKnownToExclude(JsonPattern other) => Includes(other) == false;

    /// <summary>
    /// Whether the strings that match the other pattern also match this one: true for all of them, false for none of
    /// them (the patterns are disjoint), and null if neither can be shown. Only the literal prefixes are compared.
    /// </summary>
    public bool? Includes(JsonPattern other)
    {
        if (text == other.Text || text is "" or ".*")
            return true;

        // `^a` matches all strings of `^ab`. But `^a[0-9]` requires more than its prefix, so it may not.
        if (other.LiteralPrefix.StartsWith(LiteralPrefix, StringComparison.Ordinal))
        {
            var requiresOnlyPrefix = text == "^" + LiteralPrefix;
            return requiresOnlyPrefix ? true : null;
        }

        // `^ab` matches no string of `^b`, but some strings of `^a`.
        var prefixesConflict = !LiteralPrefix.StartsWith(other.LiteralPrefix, StringComparison.Ordinal);
        return prefixesConflict ? false : null;
    }

    private static (Regex?, RegexParseError?) Compile(string text)
    {
        try
        {
            if (Translate(text) is not { } translated)
                return (null, null);
            return (new Regex(translated, RegexOptions.CultureInvariant, _matchTimeout), null);
        }
        catch (RegexParseException invalid)
        {
            return (null, invalid.Error);
        }
    }

    /// <summary>
    /// Translates the pattern to .NET's dialect. Returns null if .NET would accept it but give it another meaning.
    /// </summary>
    private static string? Translate(string text)
    {
        var output = new StringBuilder();
        var isInCharacterClass = false;
        for (var at = 0; at < text.Length; at++)
        {
            var rest = text.AsSpan(at);

            if (HasOtherMeaningInDotNet(rest, isInCharacterClass))
                return null;
            if (isInCharacterClass && rest is ['-', '\\', 'd' or 'w' or 's', ..])
            {
                // A class of characters cannot end a range, so the hyphen stands for itself.
                output.Append(@"\x2D");
            }
            else if (rest is ['\\', var escaped, ..])
            {
                // An escape is one character, as in `\d`, or a named class, as in `\p{Alpha}`.
                var closingBrace = escaped == 'p' ? rest.IndexOf('}') : -1;
                var name = closingBrace > 0 ? rest[1..(closingBrace + 1)].ToString() : $"{escaped}";
                at += name.Length;
                output.Append(TranslateEscape(name, isInCharacterClass));
            }
            else if (rest.Length > 1 && char.IsSurrogatePair(rest[0], rest[1]))
            {
                // Group the pair, so that a quantifier applies to the whole code point.
                output.Append("(?:").Append(rest[..2]).Append(')');
                at++;
            }
            else
            {
                output.Append(TranslateCharacter(rest[..1], isInCharacterClass));
                if (rest[0] == '[')
                    isInCharacterClass = true;
                else if (rest[0] == ']')
                    isInCharacterClass = false;
            }
        }

        return output.ToString();
    }

    private static ReadOnlySpan<char> TranslateCharacter(ReadOnlySpan<char> character, bool isInCharacterClass)
    {
        // In .NET, `$` also matches before a final line feed.
        if (character is "$" && !isInCharacterClass)
            return @"\z";
        // In .NET, `[` inside a class can start a subtraction of another class.
        if (character is "[" && isInCharacterClass)
            return @"\[";
        return character;
    }

    private static bool HasOtherMeaningInDotNet(ReadOnlySpan<char> rest, bool isInCharacterClass)
    {
        // In JavaScript, `[]` and `[^]` are complete classes.
        if (!isInCharacterClass)
            return rest.StartsWith("[]") || rest.StartsWith("[^]");

        // .NET treats the halves of a surrogate pair as two members of the class. They can be literal, or escapes from
        // U+D800 to U+DFFF.
        var isSurrogate = char.IsSurrogate(rest[0]) || rest is ['\\', 'u', 'd' or 'D', > '7', ..];
        var isJavaClassIntersection = rest.StartsWith("&&");
        return isSurrogate || isJavaClassIntersection;
    }

    /// <summary>Translates what follows a backslash: one character, or a name such as `p{Alpha}`.</summary>
    private static string TranslateEscape(string name, bool isInCharacterClass)
    {
        if (_characterClasses.TryGetValue(name, out var members))
            return isInCharacterClass ? members : $"[{members}]";
        var needsNoEscape = name[0] == '_' || !char.IsAscii(name[0]);
        return needsNoEscape ? name : $"\\{name}";
    }
}
