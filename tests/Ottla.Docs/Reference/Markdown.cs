using System.Text.RegularExpressions;

namespace Ottla.Docs.Reference;

/// <summary>Formats the program's own texts for the generated pages.</summary>
internal static partial class Markdown
{
    public static string CodeList(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"`{name}`"));

    /// <summary>Keeps plain text from being read as a table's border, HTML or emphasis.</summary>
    public static string Escape(string text) =>
        Special().Replace(text.Trim(), found => found.Groups["code"].Success ? found.Value : $"\\{found.Value}");

    [GeneratedRegex(@"(?<code>`[^`]*`)|[|<*]")]
    private static partial Regex Special();
}
