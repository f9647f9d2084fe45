using System.Text;
using System.Text.RegularExpressions;

namespace Ottla.MetricRules;

/// <summary>The texts that every match of a Java pattern contains, in their order.</summary>
/// <remarks>
/// Most rules do not match most attributes, and a pattern with several `(.+)` backtracks for long before it fails.
/// Searching for its literals first rejects nearly all of those attributes. Only literals outside groups count, and
/// a pattern with flags, alternatives outside groups or unusual syntax has none.
/// </remarks>
internal sealed partial class RequiredLiterals(string pattern)
{
    private readonly string[] _literals = Find(pattern);

    /// <summary>If it returns false, the pattern cannot match the text.</summary>
    public bool AreIn(ReadOnlySpan<char> text)
    {
        foreach (var literal in _literals)
        {
            var at = text.IndexOf(literal);
            if (at < 0)
                return false;
            text = text[(at + literal.Length)..];
        }

        return true;
    }

    private static string[] Find(string pattern)
    {
        // A literal is printable, so a line break can mark its end.
        const char gap = '\n';
        var literals = new StringBuilder();
        var depth = 0;
        foreach (Match token in Token().Matches(pattern))
        {
            if (token.Groups["unusual"].Success || (token.Value == "|" && depth == 0))
                return [];

            if (token.Value == "(")
                depth++;
            else if (token.Value == ")")
                depth--;

            var isRequired = depth == 0 && token.Groups["literal"].Success && !token.Groups["quantifier"].Success;
            literals.Append(isRequired ? token.Value[^1] : gap);
        }

        return literals.ToString().Split(gap, StringSplitOptions.RemoveEmptyEntries);
    }

    [GeneratedRegex(
        """
            (?<literal> [a-zA-Z0-9_\ ,=<>:/"-] | \\[!-/:-@\[-^{-~] ) (?<quantifier> (?=[*+?{]) )?
            | \\[dDsSwWbB]
            | \[ (?>\^?) ( [^\[\]\\] | \\[^Qc] )+ \]
            | \{ [0-9,]+ \}
            | \( (?! \?[^:=!<>] )
            | [).*+?|^$]
            | (?<unusual> . )
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline
    )]
    private static partial Regex Token();
}
