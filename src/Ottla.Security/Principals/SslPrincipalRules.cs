using System.Text.RegularExpressions;

namespace Ottla.Security.Principals;

/// <summary>
/// Maps the subject of a client certificate to a user name, by `ssl.principal.mapping.rules`: a comma-separated list of
/// `RULE:pattern/replacement/[L|U]` and `DEFAULT`. The first match wins. Kafka's counterpart is SslPrincipalMapper.
/// </summary>
public sealed class SslPrincipalRules
{
    public const string Name = "ssl.principal.mapping.rules";
    private const string Default = "DEFAULT";
    private const string RulePrefix = "RULE:";

    private const char KeepCase = '\0';

    private readonly List<Rule> _rules = [];

    /// <exception cref="FormatException">A rule is invalid.</exception>
    public SslPrincipalRules(string text, PatternTranslator translate)
    {
        const string separators = ", \t\r\n";
        for (var rest = text.AsSpan().TrimStart(separators); !rest.IsEmpty; rest = rest.TrimStart(separators))
        {
            if (rest.StartsWith(Default))
            {
                _rules.Add(new(Pattern: null, Replacement: "", KeepCase));
                rest = rest[Default.Length..];
            }
            else if (rest.StartsWith(RulePrefix))
            {
                rest = rest[RulePrefix.Length..];
                _rules.Add(ReadRule(ref rest, translate));
            }
            else
            {
                throw Malformed(_rules.Count + 1);
            }

            var isAtEndOfRule = rest.TrimStart() is [] or [',', ..];
            if (!isAtEndOfRule)
                throw Malformed(_rules.Count);
        }

        if (_rules.Count == 0)
            _rules.Add(new(Pattern: null, Replacement: "", KeepCase));
    }

    /// <summary>The user name for a subject; null if no rule matches, or matching takes too long.</summary>
    public string? Map(string subject)
    {
        try
        {
            var rule = _rules.Find(rule => rule.Pattern?.Matches(subject) ?? true);
            if (rule is null)
                return null;
            if (rule.Pattern is null)
                return subject;
            return RulePattern.ChangeCase(rule.Pattern.Replace(subject, rule.Replacement, all: true), rule.Case);
        }
        catch (RegexMatchTimeoutException)
        {
            return null;
        }
    }

    private static FormatException Malformed(int number) =>
        new($"rule {number} is neither DEFAULT nor RULE:pattern/replacement/[L|U]");

    /// <summary>Consumes `pattern/replacement/[L|U]`, up to the next comma.</summary>
    private Rule ReadRule(ref ReadOnlySpan<char> rest, PatternTranslator translate)
    {
        var pattern = new RulePattern(ReadToSlash(ref rest), translate);
        var replacement = ReadToSlash(ref rest);
        var caseFlag = rest is ['L' or 'U', ..] ? rest[0] : KeepCase;

        // Kafka ignores whatever else precedes the comma.
        var comma = rest.IndexOf(',');
        rest = comma >= 0 ? rest[comma..] : [];
        return new Rule(pattern, replacement, caseFlag);
    }

    /// <summary>Reads up to the next slash that is not escaped with a backslash, and consumes that slash.</summary>
    private string ReadToSlash(ref ReadOnlySpan<char> rest)
    {
        var at = 0;
        while (at < rest.Length && rest[at] != '/')
            at += rest[at] == '\\' ? 2 : 1;
        if (at >= rest.Length)
            throw Malformed(_rules.Count + 1);
        var part = rest[..at].ToString();
        rest = rest[(at + 1)..];
        return part;
    }

    /// <summary>
    /// One rule. Without a pattern it is DEFAULT, which matches every subject and leaves it unchanged.
    /// </summary>
    private sealed record Rule(RulePattern? Pattern, string Replacement, char Case);
}
