using System.Text.RegularExpressions;

namespace Ottla.Docs.Reference;

/// <summary>An option in a tool's help. Its name is the long one, with the dashes.</summary>
internal sealed record HelpOption(string Name, string Description);

/// <summary>The output of `ottla help VERB`, in either of the two formats of Kafka's tools.</summary>
internal sealed partial class HelpText(string text)
{
    public string Text { get; } = text.TrimEnd() + "\n";

    /// <summary>Whether the help has a table of options. The verbs that run nodes have free text instead.</summary>
    public bool HasOptionTable => TableStart().IsMatch(Text);

    public string[] Subcommands =>
        SubcommandList().Match(Text) is { Success: true } list ? list.Groups[1].Value.Split(',') : [];

    /// <summary>What the command does, on one line.</summary>
    public string Summary => OneLine(Usage().Replace(Text[..TableStart().Match(Text).Index], ""));

    /// <summary>All options except `--help` and `--version`.</summary>
    public IEnumerable<HelpOption> Options =>
        Row()
            .Matches(Examples().Replace(Text, ""), TableStart().Match(Text).Index)
            .Select(row => Parse(row.Value))
            .Where(option => option.Name is not ("--help" or "--version"));

    private static string OneLine(string text) => Spaces().Replace(text, " ").Trim();

    /// <summary>A row has two columns, and each of them can continue on further lines.</summary>
    private static HelpOption Parse(string row)
    {
        var lines = row.Split('\n');
        var descriptionColumn = NameColumn().Match(row).Length;
        var names = lines.Select(line => line[..Math.Min(descriptionColumn, line.Length)]);
        var description = lines.Select(line => line[Math.Min(descriptionColumn, line.Length)..]);
        return new(LongName().Match(string.Join(' ', names)).Value, OneLine(string.Join(' ', description)));
    }

    [GeneratedRegex(@"^(Option +Description|(positional|optional) arguments:|  Connection:)$", RegexOptions.Multiline)]
    private static partial Regex TableStart();

    [GeneratedRegex(@"\Ausage:[\s\S]*?\{([\w,-]+)\} \.\.\.\n")]
    private static partial Regex SubcommandList();

    [GeneratedRegex(@"\Ausage:.*\n( +.*\n)*")]
    private static partial Regex Usage();

    [GeneratedRegex(@"^(  )?--[a-z].*\n(  (?!--[a-z]|[A-Z][\w ]*:$).*\n)*", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex(@"\A *\S.*?(  +|$)", RegexOptions.Multiline)]
    private static partial Regex NameColumn();

    [GeneratedRegex(@"--[\w.-]+")]
    private static partial Regex LongName();

    [GeneratedRegex(@"^Examples:\n.*", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Examples();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
