using System.Text.RegularExpressions;

namespace Ottla.Docs;

/// <summary>A command on a page, with its documented output.</summary>
/// <remarks>
/// Within a line, `…` matches any text. On its own, it matches any lines. The amount of white space is ignored.
/// The line <see cref="LeaveRunning"/> or <see cref="Repeat"/> above a block applies to its last command.
/// </remarks>
internal sealed partial record Step(int Line, string Command, IReadOnlyList<string> Output)
{
    public const string LeaveRunning = "<!-- leave it running -->";
    public const string Repeat = "<!-- repeat if necessary -->";

    private const string Anything = "…";

    /// <summary>What the hidden line above the block says about this command.</summary>
    public string Instruction { get; init; } = "";

    /// <summary>The command starts a node or a lab, which keeps running during the next steps.</summary>
    public bool StaysUp => Instruction == LeaveRunning || StayingUp().IsMatch(Command);

    /// <summary>The command changes nothing, so it may be repeated until its output matches.</summary>
    public bool IsReadOnly => Instruction == Repeat || ReadOnlyCommand().IsMatch(Command);

    /// <param name="printed">The actual output, without notices about waiting.</param>
    public bool Matches(string printed)
    {
        var pattern = string.Concat(
            Output.Select(static line =>
                line.Trim() == Anything
                    ? @"(?:[^\n]*\n)*?"
                    : Regex.Replace(Regex.Escape(Flat(line)), Anything, "[^\n]*?") + @"\n"
            )
        );
        var text = string.Concat(
            printed.Split('\n').Select(Flat).Where(static line => line.Length > 0).Select(static line => line + "\n")
        );
        return Regex.IsMatch(text, $@"\A{pattern}{(StaysUp ? "" : @"\z")}");
    }

    /// <summary>Parses the commands that follow `$` in a page's `console` blocks.</summary>
    public static IEnumerable<Step> Of(string[] page)
    {
        for (var at = 0; at < page.Length; at++)
        {
            if (page[at].Trim() != "```console")
                continue;
            var lineAbove = at > 0 ? page[at - 1].Trim() : "";
            for (at++; at < page.Length && page[at].Trim() != "```"; )
            {
                var line = at + 1;
                var command = page[at++].TrimStart()["$ ".Length..];
                while (command.EndsWith('\\'))
                    command = command[..^1] + page[at++].Trim();
                var output = new List<string>();
                for (
                    ;
                    at < page.Length
                        && page[at].Trim() != "```"
                        && !page[at].TrimStart().StartsWith("$ ", StringComparison.Ordinal);
                    at++
                )
                {
                    if (page[at].Trim().Length > 0)
                        output.Add(page[at]);
                }

                var isLast = at < page.Length && page[at].Trim() == "```";
                yield return new Step(line, command, output) { Instruction = isLast ? lineAbove : "" };
            }
        }
    }

    private static string Flat(string line) => Spaces().Replace(line, " ").Trim();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex("^((out/)?ottla|dotnet run .* --) (start|lab [0-9]|console --)|kafka-server-start")]
    private static partial Regex StayingUp();

    [GeneratedRegex(
        "^(ottla|kafka).* (--describe|--list|--explain|status)( |$)|^ottla get-offsets|^ottla rebalance (?!.*--(execute|cancel))"
    )]
    private static partial Regex ReadOnlyCommand();
}
