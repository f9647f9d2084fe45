using System.Text;

namespace Ottla.RecordSets.Filters;

/// <summary>
/// A part of a record. For `value.address.city`, the name is `value` and the path is `address`, `city`.
/// </summary>
/// <param name="End">The index after the field and its trailing spaces, where an operator would begin.</param>
internal sealed record FilterField(string Name, string[] Path, int End);

/// <summary>
/// Recognizes what begins at a given position of a filter: a field, an operator, a keyword or quoted text. It has no
/// position of its own, so <see cref="FilterParser"/> can look ahead without consuming anything.
/// </summary>
internal sealed class FilterScanner(string text)
{
    /// <summary>The longer symbols come first, because the first match wins. `~` means "contains".</summary>
    private static readonly string[] _operators = ["!=", "<>", ">=", "<=", "==", "!~", "=", ">", "<", "~"];

    /// <summary>
    /// Returns the content of the quoted text at a position and the index after it, or null if the quote is not closed.
    /// A backslash escapes the quote or another backslash.
    /// </summary>
    public (string Content, int End)? QuotedAt(int start)
    {
        var content = new StringBuilder();
        for (var at = start + 1; at < text.Length; at++)
        {
            if (text[at] == text[start])
                return (content.ToString(), at + 1);
            if (text[at] == '\\' && (CharAt(at + 1) == text[start] || CharAt(at + 1) == '\\'))
                at++;
            content.Append(text[at]);
        }

        return null;
    }

    /// <summary>
    /// Returns the field at a position, such as `value.a.0`, `value.a[0]` or `value['a.b']`, or null if none begins
    /// there.
    /// </summary>
    public FilterField? FieldAt(int start)
    {
        var at = start;
        while (char.IsLetterOrDigit(CharAt(at)))
            at++;
        var name = text[start..at].ToLowerInvariant() switch
        {
            "header" => "headers",
            "time" => "timestamp",
            var other => other,
        };
        if (name is not ("key" or "value" or "headers" or "offset" or "partition" or "timestamp"))
            return null;
        List<string> path = [];
        while (CharAt(at) is '.' or '[')
        {
            var isBracket = text[at] == '[';
            var separatorAt = at;
            at++;
            path.Add(ReadPathName(ref at));

            // If the bracket is not closed, the field ends before it.
            if (isBracket && CharAt(at) != ']')
                return new FilterField(name, [.. path], End: separatorAt);
            if (isBracket)
                at++;
        }

        return new FilterField(name, [.. path], NextNonSpace(at));
    }

    /// <summary>Reads one quoted or unquoted name of a path, and moves <paramref name="at"/> past it.</summary>
    private string ReadPathName(ref int at)
    {
        if (CharAt(at) is '"' or '\'' && QuotedAt(at) is { } quoted)
        {
            at = quoted.End;
            return quoted.Content;
        }

        var start = at;
        while (!IsNameEndAt(at))
            at++;
        return text[start..at].Trim();
    }

    private bool IsNameEndAt(int at)
    {
        if (at == text.Length)
            return true;
        if (text[at] is '.' or '[' or ']' or '(' or ')' or '=' or '!' or '<' or '>' or '~')
            return true;
        if (HasTextAt(at, "&&") || HasTextAt(at, "||"))
            return true;

        // A name may contain spaces, so a space ends it only before a keyword.
        return char.IsWhiteSpace(text[at])
            && (IsWordAt(at + 1, "and") || IsWordAt(at + 1, "or") || IsWordAt(at + 1, "contains"));
    }

    public string? OperatorSymbolAt(int at) => Array.Find(_operators, op => HasTextAt(at, op));

    public string? OperatorAt(int at) => IsWordAt(at, "contains") ? "contains" : OperatorSymbolAt(at);

    public bool StartsComparison(int at) => FieldAt(at) is { } field && OperatorAt(field.End) is not null;

    /// <summary>
    /// Returns the length of the `not` or `!` at this position, or 0 if there is no negation. A `!` directly before a
    /// word is search text (`!important`), unless the word starts a comparison.
    /// </summary>
    public int NegationLength(int at)
    {
        if (IsWordAt(at, "not"))
            return "not".Length;
        if (text[at] != '!')
            return 0;
        var isNegation = CharAt(at + 1) is '(' or '"' or '\'' or ' ' || StartsComparison(at + 1);
        return isNegation ? 1 : 0;
    }

    public bool IsConditionEndAt(int at) =>
        at == text.Length
        || text[at] == ')'
        || HasTextAt(at, "&&")
        || HasTextAt(at, "||")
        || IsWordAt(at, "and")
        || IsWordAt(at, "or");

    public bool IsLastWordOfCondition(int at, string word) =>
        IsWordAt(at, word) && IsConditionEndAt(NextNonSpace(at + word.Length));

    /// <summary>Whether the whole word is at this position, and not just the start of a longer one.</summary>
    public bool IsWordAt(int at, string word)
    {
        if (!HasTextAt(at, word))
            return false;
        var next = CharAt(at + word.Length);
        return next is '\0' or '(' or ')' or '"' or '\'' || char.IsWhiteSpace(next);
    }

    public bool HasTextAt(int at, string expected) =>
        text.AsSpan(at).StartsWith(expected, StringComparison.OrdinalIgnoreCase);

    /// <summary>The character at a position, or `\0` past the end of the text.</summary>
    public char CharAt(int at) => at < text.Length ? text[at] : '\0';

    public int NextNonSpace(int at)
    {
        while (char.IsWhiteSpace(CharAt(at)))
            at++;
        return at;
    }
}
