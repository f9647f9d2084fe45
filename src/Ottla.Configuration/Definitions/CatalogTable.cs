using System.Globalization;
using Ottla.Protocol.Primitives;

namespace Ottla.Configuration.Definitions;

/// <summary>Parses the catalog tables, which have one config per line and space-separated columns.</summary>
/// <remarks>
/// Columns: name, type, default, allowed values, importance (low, medium, high) and flags.
/// Default: a value, `null`, `""` for an empty value, or `required`.
/// Allowed values: `any` allows everything; `1..` and `0..1` are ranges; `1..9|-1` is a range plus one value; `{a|b}`
/// lists choices; `{~a|b}` ignores case; `{a|b}+` requires at least one item; `nonempty`, `throttled-replicas` and
/// `reset{a|b}` are special validators.
/// Flags: `per-broker` or `cluster-wide` (otherwise read-only), and `internal`.
/// Parsing text is faster at startup than JIT-compiling 400 constructor calls. Likewise, lines are split manually to
/// avoid compiling .NET's vectorized splitters.
/// </remarks>
internal static class CatalogTable
{
    public static void Read(string table, Dictionary<string, ConfigDefinition> into)
    {
        var rest = table.AsSpan();
        while (!rest.IsEmpty)
        {
            var end = rest.IndexOf('\n');
            var line = end < 0 ? rest : rest[..end];
            rest = end < 0 ? [] : rest[(end + 1)..];
            if (line.IsEmpty || line[0] == '#')
                continue;
            var definition = ReadLine(line);
            var isNewName = into.TryAdd(definition.Name, definition);
            Invariant.That(isNewName);
        }
    }

    private static ReadOnlySpan<char> NextWord(ref ReadOnlySpan<char> rest)
    {
        var from = 0;
        while (from < rest.Length && rest[from] == ' ')
            from++;
        var to = from;
        while (to < rest.Length && rest[to] != ' ')
            to++;
        var word = rest[from..to];
        rest = rest[to..];
        return word;
    }

    private static ConfigDefinition ReadLine(ReadOnlySpan<char> line)
    {
        var name = NextWord(ref line);
        var type = ReadType(NextWord(ref line));
        var defaultColumn = NextWord(ref line);
        var allowed = NextWord(ref line);
        var importance = ReadImportance(NextWord(ref line));
        var update = UpdateMode.ReadOnly;
        var isInternal = false;
        while (NextWord(ref line) is { IsEmpty: false } flag)
        {
            if (flag is "cluster-wide")
                update = UpdateMode.ClusterWide;
            else if (flag is "per-broker")
                update = UpdateMode.PerBroker;
            else if (flag is "internal")
                isInternal = true;
            else
                Invariant.Fail("A catalog table has an unknown flag.");
        }

        var isRequired = defaultColumn is "required";
        var defaultText = defaultColumn switch
        {
            "null" or "required" => null,
            "\"\"" => "",
            _ => defaultColumn.ToString(),
        };
        return new ConfigDefinition(
            name.ToString(),
            type,
            defaultText,
            isRequired,
            ReadAllowed(type, allowed),
            importance,
            update,
            isInternal
        );
    }

    private static ConfigType ReadType(ReadOnlySpan<char> text) =>
        text switch
        {
            "bool" => ConfigType.Boolean,
            "string" => ConfigType.String,
            "int" => ConfigType.Int,
            "short" => ConfigType.Short,
            "long" => ConfigType.Long,
            "double" => ConfigType.Double,
            "list" => ConfigType.List,
            "class" => ConfigType.Class,
            "password" => ConfigType.Password,
            _ => throw new InvariantException($"{text} is not a valid config type."),
        };

    private static ConfigImportance ReadImportance(ReadOnlySpan<char> text) =>
        text switch
        {
            "low" => ConfigImportance.Low,
            "medium" => ConfigImportance.Medium,
            "high" => ConfigImportance.High,
            _ => throw new InvariantException($"{text} is not a valid config importance."),
        };

    private static AllowedValues ReadAllowed(ConfigType type, ReadOnlySpan<char> text)
    {
        switch (text)
        {
            case "any":
                return AllowedValues.Anything;
            case "nonempty":
                return new NonEmpty();
            case "throttled-replicas":
                return new ThrottledReplicas();
        }

        if (text[0] == '{')
            return ReadChoices(text);
        if (text.StartsWith("reset{"))
            return new OffsetReset(text["reset{".Length..^1].ToString().Split('|'));
        return ReadRange(type, text);
    }

    /// <summary>Reads `{a|b}`, `{~a|b}` or `{a|b}+`.</summary>
    private static AllowedStrings ReadChoices(ReadOnlySpan<char> text)
    {
        var ignoreCase = text[1] == '~';
        var needsItems = text[^1] == '+';
        var start = ignoreCase ? "{~".Length : "{".Length;
        var end = text.Length - (needsItems ? "}+".Length : "}".Length);
        var choices = text[start..end].ToString().Split('|');
        return new AllowedStrings(choices, ignoreCase, needsItems);
    }

    /// <summary>Reads `MIN..MAX` or `MIN..MAX|EXTRA`, where MAX may be empty.</summary>
    private static NumberRange ReadRange(ConfigType type, ReadOnlySpan<char> text)
    {
        var bar = text.IndexOf('|');
        var range = bar < 0 ? text : text[..bar];
        var dots = range.IndexOf("..");
        Invariant.That(dots > 0);
        var min = range[..dots];
        var max = range[(dots + 2)..];
        if (type == ConfigType.Double)
            return new NumberRange(ParseDouble(min), ParseDouble(max), minInteger: null, maxInteger: null);

        long? extraValue = bar < 0 ? null : ParseLong(text[(bar + 1)..]);
        return new NumberRange(minDouble: null, maxDouble: null, ParseLong(min), ParseLong(max), extraValue);
    }

    private static long? ParseLong(ReadOnlySpan<char> text) =>
        text.IsEmpty ? null : long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    private static double? ParseDouble(ReadOnlySpan<char> text) =>
        text.IsEmpty ? null : double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
}
