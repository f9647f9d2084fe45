using System.Text;
using Ottla.Cli;

namespace Ottla.Docs.Reference;

/// <summary>
/// Generates `docs/reference/commands.md` from each verb's help. It names every option, and describes those that Kafka
/// lacks or treats differently.
/// </summary>
internal static class CommandsPage
{
    private const string OttlaOnly = "Ottla only";

    /// <summary>The page's introduction explains these.</summary>
    private static readonly string[] CommonOptions = ["--bootstrap-server", "--command-config", "--output"];

    public static async Task<string> Write(Reader reader)
    {
        var page = new StringBuilder(
            """
            # Command reference

            `ottla VERB` corresponds to Kafka's `kafka-VERB.sh` and takes the same options. This page names every option, and describes those that Kafka's tools lack or treat differently.
            `ottla help VERB` describes all of them, with examples.

            `--bootstrap-server HOST:PORT,...` names the brokers to connect to, and `--command-config FILE` has the client's properties. `--output json` prints one JSON object per line, and `--output table` prints a table.


            """
        );
        foreach (var verb in Verbs.Names)
        {
            var help = new HelpText(await reader.Run($"ottla help {verb}"));
            var isKafkas = Verbs.OfKafka.Contains(verb);
            page.Append($"## {verb}\n\n");
            if (!help.HasOptionTable)
            {
                page.Append($"```text\n{help.Text}```\n\n");
                continue;
            }

            HashSet<HelpOption> described = [];
            AddCommand(page, help, isKafkas, described);
            foreach (var subcommand in help.Subcommands)
            {
                page.Append($"**`{verb} {subcommand}`** ");
                AddCommand(page, new(await reader.Run($"ottla help {verb} {subcommand}")), isKafkas, described);
            }
        }

        return page.ToString().Replace(" \n", "\n", StringComparison.Ordinal);
    }

    /// <param name="described">What the verb's earlier subcommands have described, and is only named here.</param>
    private static void AddCommand(StringBuilder page, HelpText help, bool isKafkasVerb, HashSet<HelpOption> described)
    {
        var isOwn = !isKafkasVerb || help.Summary.Contains(OttlaOnly, StringComparison.Ordinal);
        var options = help.Options.ToList();
        var own = options
            .Where(option => !CommonOptions.Contains(option.Name) && !described.Contains(option))
            .Where(option => isOwn || DiffersFromKafka(option))
            .ToList();
        described.UnionWith(own);

        var names = Markdown.CodeList(options.Except(own).Select(option => option.Name));
        string[] paragraph = [isOwn ? Markdown.Escape(help.Summary) : "", names == "" ? "" : $"Options: {names}."];
        page.Append(string.Join(' ', paragraph).Trim());
        EndParagraph(page);
        foreach (var option in own)
            page.Append($"- `{option.Name}`: {Markdown.Escape(option.Description)}\n");
        EndParagraph(page);
    }

    private static bool DiffersFromKafka(HelpOption option) =>
        option.Description.Contains("ottla", StringComparison.OrdinalIgnoreCase)
        || option.Description.StartsWith("Ignored", StringComparison.Ordinal);

    private static void EndParagraph(StringBuilder page)
    {
        while (page[^1] != '\n' || page[^2] != '\n')
            page.Append('\n');
    }
}
