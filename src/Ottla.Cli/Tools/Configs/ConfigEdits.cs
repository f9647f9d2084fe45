using Ottla.Cli.Options;
using Ottla.Configuration.Settings;

namespace Ottla.Cli.Tools.Configs;

/// <summary>The configs to set and to delete.</summary>
internal sealed record ConfigEdits(IReadOnlyDictionary<string, string> Added, IReadOnlyList<string> Deleted)
{
    /// <param name="added">A list such as `k1=v1,k2=[a,b]`. Brackets enclose a value that contains commas.</param>
    /// <exception cref="ToolException">An entry is malformed.</exception>
    public static ConfigEdits Parse(string? added, string? deleted)
    {
        var values = new Dictionary<string, string>();
        foreach (var entry in SplitOutsideBrackets(added ?? ""))
        {
            var equals = entry.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
                throw new ToolException(
                    "requirement failed: Invalid entity config: all configs to be added must be in the format \"key=val\" or  "
                        + "\"key=[val1,val2]\" to group values which contain commas."
                );
            var name = entry[..equals].Trim();
            var value = entry[(equals + 1)..].Trim();
            values[name] = IsGrouped(name, value) ? value[1..^1] : value;
        }

        return new ConfigEdits(
            values,
            [.. (deleted ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)]
        );
    }

    /// <summary>Adds configs to set. They replace those with the same name.</summary>
    public ConfigEdits With(IReadOnlyDictionary<string, string> more) =>
        this with
        {
            Added = Added.Concat(more).GroupBy(c => c.Key).ToDictionary(c => c.Key, c => c.Last().Value),
        };

    /// <summary>
    /// Whether the value is enclosed in brackets that only group its commas. The topic policy's configs hold patterns
    /// such as `[a-z]+-[0-9]`, where the outer brackets are not a pair and must stay.
    /// </summary>
    private static bool IsGrouped(string name, string value)
    {
        if (!value.StartsWith('[') || !value.EndsWith(']'))
            return false;
        if (name is not (TopicRules.PatternName or TopicRules.ExemptName))
            return true;

        // The outer brackets are a pair only if the first one is not closed before the end.
        var depth = 0;
        foreach (var letter in value[..^1])
        {
            if (letter == '[')
                depth++;
            if (letter == ']')
                depth--;
            if (depth == 0)
                return false;
        }

        return true;
    }

    private static IEnumerable<string> SplitOutsideBrackets(string text)
    {
        var (start, depth) = (0, 0);
        for (var i = 0; i <= text.Length; i++)
        {
            if (i == text.Length || (text[i] == ',' && depth == 0))
            {
                var entry = text[start..i].Trim();
                if (entry.Length > 0)
                    yield return entry;
                start = i + 1;
            }
            else if (text[i] == '[')
                depth++;
            else if (text[i] == ']')
                depth = Math.Max(0, depth - 1);
        }
    }
}
