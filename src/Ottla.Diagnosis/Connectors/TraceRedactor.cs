using System.Text.RegularExpressions;
using Ottla.Configuration.Sources;

namespace Ottla.Diagnosis.Connectors;

/// <summary>Hides the secrets that a connector's exception quotes.</summary>
/// <remarks>
/// It knows the secrets in the connector's config, and recognizes the usual forms of others, such as those from a
/// config provider. That cannot be complete, so reading a trace also needs a right.
/// </remarks>
internal static partial class TraceRedactor
{
    /// <summary>A shorter value occurs in every trace by chance.</summary>
    private const int SecretCharsMin = 4;

    /// <summary>A longer word or number is no part of a class name or a port by chance.</summary>
    private const int CommonWordCharsMax = 15;

    private const string KeyWord = "(api|access|account|private|secret|subscription)[._-]?key";

    private const string SecretWord =
        $"(password|passwd|pwd|passphrase|secret|token|credentials?|authorization|{KeyWord})";

    private const string SecretHeader = $@"({KeyWord}|\bx-[\w-]{{1,40}}-key|clientsecret|(?<=[_-])({SecretWord}|auth))";
    private const string Scheme = "(token|api-?key|negotiate|ntlm)[ ]{1,3}";
    private const string Separator = @"[ ]?[=:][ \t]{0,3}";

    /// <summary>A lowercase word after another one is text, as in "Failed authorization: no right".</summary>
    private const string NotInSentence = "(?-i:(?<![a-z][ ](?=[a-z])))";

    public static string Redact(string trace, IReadOnlyDictionary<string, string> config)
    {
        // The longest comes first, because one secret can contain another.
        var secrets = config.SelectMany(SecretsOf).Where(secret => secret.Length >= SecretCharsMin).Distinct();
        foreach (var secret in secrets.OrderByDescending(secret => secret.Length))
            trace = Hide(secret, trace);
        return EmbeddedSecret().Replace(trace, "${before}" + Secrets.Hidden);
    }

    /// <summary>
    /// A lowercase word is left inside a name that every reader knows, such as org.postgresql or org.apache.kafka,
    /// because the gap would reveal it. So is a number inside a longer one.
    /// </summary>
    private static string Hide(string secret, string trace)
    {
        var isShort = secret.Length <= CommonWordCharsMax;
        if (isShort && secret.All(char.IsAsciiDigit))
            return Regex.Replace(trace, $@"((?<!\d)|(?<=%\w\w|\\u\w{{4}})){secret}(?!\d)", Secrets.Hidden);
        if (!isShort || !secret.All(char.IsAsciiLetterLower))
            return trace.Replace(secret, Secrets.Hidden, StringComparison.Ordinal);

        return NameToken()
            .Replace(trace, token =>
                IsKnownName(token.Value, secret)
                    ? token.Value
                    : token.Value.Replace(secret, Secrets.Hidden, StringComparison.Ordinal)
            );
    }

    /// <summary>Whether a token is a qualified name, or the word begins a longer one in it.</summary>
    private static bool IsKnownName(string token, string word)
    {
        var parts = token.Split('.', StringSplitOptions.RemoveEmptyEntries);
        return parts.Length > 2
            || Array.Exists(parts, part =>
                part.Length > word.Length && part.StartsWith(word, StringComparison.Ordinal)
            );
    }

    [GeneratedRegex(@"[\w.$-]+", RegexOptions.CultureInvariant)]
    private static partial Regex NameToken();

    private static IEnumerable<string> SecretsOf(KeyValuePair<string, string> entry)
    {
        var value = entry.Value.Trim();
        var hasSecretName = Secrets.IsSecret(entry.Key) || SecretName().IsMatch(entry.Key);
        if (hasSecretName && !bool.TryParse(value, out _))
            yield return value;
        if (entry.Key.EndsWith("user.info", StringComparison.Ordinal))
            yield return value.Split(':', 2)[^1];
        foreach (Match match in EmbeddedSecret().Matches(value))
        {
            yield return match.Groups["secret"].Value;
            // A config can list several headers.
            yield return match.Groups["secret"].Value.Split('|', ',')[0];
            yield return Uri.UnescapeDataString(match.Groups["secret"].Value);
        }
    }

    [GeneratedRegex(SecretWord + @"|keyfile|\.pass$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SecretName();

    /// <summary>
    /// Matches the password of a URL, that of Oracle's JDBC URL, an Authorization header with a known scheme, a setting
    /// with quotes, any other Authorization or Cookie header, a setting without quotes, a header such as X-Api-Key, and
    /// a bearer token. The repetitions that can backtrack are bounded.
    /// </summary>
    [GeneratedRegex(
        $$"""
            (?<before> ://[^\s/:@]{0,200}: | :thin:\w{1,200}/ ) (?<secret> [^\s/]{1,500} ) (?=@)
            | (?<before> authorization\W{1,5}(basic|bearer)[ ]{1,3} ) (?<secret> [^\s"']+ )
            | (?<before> authorization["']?[ ]?[=:]\W{0,3}{{Scheme}} ) (?!token=) (?<secret> [^\s"']+ )
            | (?<before> {{SecretWord}} (\\")?{{Separator}}\[?\\" ) (?<secret> [^\\\n]+ )
            | (?<before> {{SecretWord}} ["']?{{Separator}}\[?" ) (?<secret> (\\.|[^"\n])+ )
            | (?<before> {{SecretWord}} ["']?{{Separator}}\[?' ) (?<secret> [^'\n]+ )
            | {{NotInSentence}} (?<before> \b(authorization|cookie){{Separator}} ) (?<secret> [^\s&][^\r\n&]* )
            | (?<before> ({{SecretWord}}|\bsig|signature) (=|[ ]=[ ]) | password:[ ] ) (?<secret> [^\s&;]+ )
            | (?<before> {{SecretHeader}} :[ \t]{0,3}(bearer[ ])? ) (?<secret> [^\s&;]+ )
            | (?<before> [:="][ ]?bearer[ ] ) (?<secret> [^\s"']+ )
            """,
        RegexOptions.IgnoreCase
            | RegexOptions.CultureInvariant
            | RegexOptions.IgnorePatternWhitespace
            | RegexOptions.ExplicitCapture
    )]
    private static partial Regex EmbeddedSecret();
}
