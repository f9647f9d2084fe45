using System.Buffers;
using System.Text;
using Ottla.Runtime.Text;

namespace Ottla.Configuration.Sources;

/// <summary>
/// Finds values that are valid in a properties file but probably do not mean what their author intended.
/// </summary>
/// <remarks>
/// The value is used as Java reads it, so that Kafka and Ottla agree on it. Warnings never contain a secret value.
/// </remarks>
internal static class PropertyWarnings
{
    private const string Quotes = "\"'\u201C\u201D\u2018\u2019";

    private static readonly SearchValues<char> _invisibleCharacters = SearchValues.Create(
        "\u00A0\u200B\u200E\u200F\u2060\uFEFF"
    );

    /// <summary>The warning for an entry; null if there is none.</summary>
    /// <param name="hasPublicValue">Returns whether the value of a name may be quoted.</param>
    public static string? For(PropertyEntry entry, bool isUtf8, Func<string, bool> hasPublicValue)
    {
        if (FindLikelyMistake(entry, isUtf8, hasPublicValue) is not { } cause)
            return null;
        var shown = entry
            .Value.Trim(' ', '\t')
            .Replace("\t", "<TAB>", StringComparison.Ordinal)
            .Replace("\n", "<LF>", StringComparison.Ordinal)
            .Replace("\r", "<CR>", StringComparison.Ordinal)
            .Replace("\f", "<FF>", StringComparison.Ordinal);
        return hasPublicValue(entry.Name)
            ? $"{entry.Name} is read as '{Secrets.Redact(shown)}': {cause}."
            : $"{entry.Name}: {cause}.";
    }

    private static string? FindLikelyMistake(PropertyEntry entry, bool isUtf8, Func<string, bool> hasPublicValue)
    {
        var raw = entry.RawValue.TrimEnd(' ', '\t');
        var isPath = HasEnding(entry.Name, ".dir", ".dirs", ".location", ".path", ".file");
        if (raw.Contains(" #", StringComparison.Ordinal) || raw.Contains("\t#", StringComparison.Ordinal))
            return "the text after # is part of the value. Put a comment on a line of its own";
        if (IsQuoted(raw))
            return "the quotes are part of the value. Remove them";
        if (LosesBackslash(raw, isPath))
            return @"a backslash starts an escape. Write \\ for a backslash, or / in a path";
        if (raw.AsSpan().ContainsAny(_invisibleCharacters))
            return "the value contains a non-breaking space or an invisible character. Type it again";
        if (raw.Length > 1 && raw[^1] == ';' && !HasEnding(entry.Name, "jaas.config"))
            return "the semicolon is part of the value. Remove it";
        return isPath ? FindPathMistake(raw, isUtf8, hasPublicValue(entry.Name)) : null;
    }

    private static bool IsQuoted(string raw) =>
        raw.Length > 1
        && Quotes.Contains(raw[0], StringComparison.Ordinal)
        && Quotes.Contains(raw[^1], StringComparison.Ordinal);

    /// <summary>Matches ~, %NAME% and $NAME, but not ${...}, which is a config provider reference.</summary>
    private static bool NeedsShellExpansion(string path) => path is ['~' or '%', ..] or ['$', not '{', ..];

    private static string? FindPathMistake(string raw, bool isUtf8, bool mayQuote)
    {
        var paths = raw.Split(',', StringSplitOptions.TrimEntries);
        if (Array.Exists(paths, NeedsShellExpansion))
            return "~ and shell variables are not expanded. Write the full path";
        if (!isUtf8 || Ascii.IsValid(raw))
            return null;

        var pathOfKafka = mayQuote ? $"'{KafkaDirectoryNames.AsKafkaReads(raw)}'" : "another path";
        return $@"Apache Kafka reads this file as ISO 8859-1 and would use {pathOfKafka}. Use \uXXXX escapes if both read it";
    }

    /// <summary>
    /// Whether the value has a backslash that was probably meant literally. Java drops a backslash before a letter or
    /// digit that starts no escape. In a path such as `C:\temp`, even a valid escape (here a tab) is a mistake.
    /// </summary>
    private static bool LosesBackslash(string raw, bool isPath)
    {
        for (var at = 0; at < raw.Length - 1; at++)
        {
            if (raw[at] != '\\')
                continue;
            var escaped = raw[++at];
            var isControlEscape = escaped is 't' or 'n' or 'r' or 'f';
            var isMistake = isControlEscape ? isPath : escaped != 'u' && char.IsLetterOrDigit(escaped);
            if (isMistake)
                return true;
        }

        return false;
    }

    private static bool HasEnding(string name, params ReadOnlySpan<string> endings)
    {
        foreach (var ending in endings)
        {
            if (name.EndsWith(ending, StringComparison.Ordinal))
                return true;
        }

        return false;
    }
}
