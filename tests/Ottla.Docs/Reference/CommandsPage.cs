using System.Text;
using System.Text.RegularExpressions;
using Ottla.Cli;

namespace Ottla.Docs.Reference;

/// <summary>Generates `docs/reference/commands.md` from each verb's help, without what the help texts repeat.</summary>
internal static partial class CommandsPage
{
    public static async Task<string> Write(Reader reader)
    {
        var page = new StringBuilder(
            """
            # Command reference

            `ottla VERB` corresponds to Kafka's `kafka-VERB.sh` and takes the same options. `ottla tools link DIR` creates links with Kafka's script names.

            This page leaves out `--help` and `--version`. The tools that list these options without a description all give them the same meaning:

            | Option | Meaning |
            |---|---|
            | `--bootstrap-server HOST:PORT,...`, `--broker-list` | The brokers to bootstrap from |
            | `--bootstrap-controller HOST:PORT,...` | The controllers to bootstrap from, instead of brokers |
            | `--command-config FILE` | A properties file for the tool's client |
            | `--output json`, `--output table` | Ottla only: prints one JSON object per line, or a table, instead of Kafka's format |


            """
        );
        foreach (var verb in Verbs.Names)
        {
            var help = await reader.Run($"ottla help {verb}");
            var commands = new Dictionary<string, string>();
            foreach (var command in SubcommandsIn(help))
                commands[command] = Shorten(await reader.Run($"ottla help {verb} {command}"));

            page.Append($"## {verb}\n\n{Block(Shorten(help))}");
            AddSubcommands(page, verb, Examples().Match(help).Value.Trim(), commands);
        }

        return page.ToString();
    }

    private static string[] SubcommandsIn(string help) =>
        SubcommandList().Match(help) is { Success: true } list ? list.Groups[1].Value.Split(',') : [];

    private static void AddSubcommands(
        StringBuilder page,
        string verb,
        string verbExamples,
        Dictionary<string, string> commands
    )
    {
        var sharedOptions = commands
            .Values.SelectMany(help => Option().Matches(help))
            .CountBy(option => option.Value)
            .Where(option => option.Value > 1 && option.Value == commands.Count)
            .Select(option => option.Key)
            .ToList();
        if (sharedOptions.Count > 0)
            page.Append($"Every subcommand has these options:\n\n{Block(string.Concat(sharedOptions))}");

        foreach (var (command, help) in commands)
        {
            var own = Option().Replace(help, option => sharedOptions.Contains(option.Value) ? "" : option.Value);
            own = Examples().Replace(own, examples => examples.Value.Trim() == verbExamples ? "" : examples.Value);
            page.Append($"### {verb} {command}\n\n{Block(own)}");
        }
    }

    private static string Shorten(string help) =>
        Option().Replace(TableHeader().Replace(help.TrimEnd() + "\n", "\n"), option => ShortenOption(option.Value));

    /// <summary>Reduces a common option to its names, unless this tool gives it another meaning.</summary>
    private static string ShortenOption(string option)
    {
        if (HelpOrVersion().IsMatch(option))
            return "";

        var lines = option.Split('\n');
        var descriptionColumn = NameColumn().Match(option).Length;
        var description = string.Join(' ', lines.Select(line => line[Math.Min(descriptionColumn, line.Length)..]));
        if (CommonDescription().Match(description.Trim()) is not { Success: true } common)
            return option;

        var nameText = string.Join(' ', lines.Select(line => line[..Math.Min(descriptionColumn, line.Length)]));
        var names = string.Join(", ", OptionName().Matches(nameText).Select(name => name.Value));
        var indent = option[..option.IndexOf('-')];
        return $"{indent}{names}{(common.Groups["required"].Success ? " (required)" : "")}\n";
    }

    private static string Block(string text) => $"```text\n{EmptySection().Replace(text, "").Trim('\n')}\n```\n\n";

    [GeneratedRegex(@"\Ausage:.*\{(.*)\} \.\.\.\n")]
    private static partial Regex SubcommandList();

    [GeneratedRegex(@"^Option +Description\n-+ +-+\n", RegexOptions.Multiline)]
    private static partial Regex TableHeader();

    /// <summary>An option with its description. Their further lines are indented.</summary>
    [GeneratedRegex(@"^(  )?--?[a-z].*\n(  (?!--?[a-z]).*\n)*", RegexOptions.Multiline)]
    private static partial Regex Option();

    [GeneratedRegex(@"\A *(-h, )?--(help|version) +(Print this help\.|Print the version\.|show this help)\n\z")]
    private static partial Regex HelpOrVersion();

    [GeneratedRegex(@"\A *\S.*?  +")]
    private static partial Regex NameColumn();

    [GeneratedRegex(@"(?<!\S)--?[A-Za-z][\w.-]*")]
    private static partial Regex OptionName();

    [GeneratedRegex(
        @"\A(?<required>REQUIRED: )?("
            + @"The brokers to bootstrap from, as HOST:PORT,\.\.\."
            + @"|The controllers to bootstrap from, instead of brokers\."
            + @"|Properties file for the (admin client|client|consumer|producer)\."
            + @"|Ottla only: print json .* format\.)\z"
    )]
    private static partial Regex CommonDescription();

    [GeneratedRegex(@"^(  Help|optional arguments):\n(\n|\z)", RegexOptions.Multiline)]
    private static partial Regex EmptySection();

    [GeneratedRegex(@"^Examples:\n.*", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Examples();
}
