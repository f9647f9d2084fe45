using System.Text.RegularExpressions;

namespace Ottla.Docs;

/// <summary>A command that a page shows without what it prints: in a block of its own, or in a sentence.</summary>
internal sealed partial record PlainCommand(string Page, int Line, string Text)
{
    private static readonly string Root = Path.GetFullPath(Path.Combine(PagesTests.Folder, ".."));

    /// <summary>The commands of the README and of all pages except the generated reference.</summary>
    public static IReadOnlyList<PlainCommand> All { get; } =
    [
        .. Directory
            .EnumerateFiles(PagesTests.Folder, "*.md", SearchOption.AllDirectories)
            .Where(static path => Path.GetFileName(path) is not ("commands.md" or "configs.md" or "metrics.md"))
            .Prepend(Path.Combine(Root, "README.md"))
            .SelectMany(static path => Of(Path.GetRelativePath(Root, path), File.ReadAllLines(path))),
    ];

    public static IEnumerable<PlainCommand> Of(string page, string[] lines)
    {
        var fence = "";
        for (var at = 0; at < lines.Length; at++)
        {
            var line = lines[at];
            if (line.TrimStart().StartsWith("```", StringComparison.Ordinal))
            {
                fence = fence == "" ? line.Trim() : "";
            }
            else if (fence == "" && !line.StartsWith("    ", StringComparison.Ordinal))
            {
                foreach (Match command in InSentence().Matches(line))
                    yield return new(page, at + 1, command.Groups[1].Value);
            }
            // Other tests run console blocks and source code. A line that begins with `ottla: ` is a tool's output.
            else if (
                !ConsoleOrSource().IsMatch(fence)
                && line.Trim() != ""
                && !line.StartsWith("    ottla: ", StringComparison.Ordinal)
            )
            {
                yield return new(page, at + 1, line.Trim());
            }
        }
    }

    public override string ToString() => $"{Page}, line {Line}: {Text}";

    // Matches a program name that is followed by arguments.
    [GeneratedRegex(
        @"`((?:ottla|dotnet|dnx|podman|docker|apt|apt-get|chown|packaging/[\w/]+|[\w/-]+\.sh) (?!\.\.\.)[^`]+)`"
    )]
    private static partial Regex InSentence();

    [GeneratedRegex("^```(console|csharp|java|python|go|js|json|yaml|nginx|powershell|properties|text)$")]
    private static partial Regex ConsoleOrSource();
}
