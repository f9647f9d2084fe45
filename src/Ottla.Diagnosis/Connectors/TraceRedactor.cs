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

    public static string Redact(string trace, IReadOnlyDictionary<string, string> config)
    {
        // The longest comes first, because one secret can contain another.
        var secrets = config.SelectMany(SecretsOf).Where(secret => secret.Length >= SecretCharsMin).Distinct();
        foreach (var secret in secrets.OrderByDescending(secret => secret.Length))
            trace = Hide(secret, trace);
        return EmbeddedSecret().Replace(trace, "${before}" + Secrets.Hidden);
    }

    /// <summary>
    /// A plain word or number is hidden only where it stands alone. Inside a name that every reader knows, such as
    /// org.postgresql or org.apache.kafka, the gap would reveal it.
    /// </summary>
    private static string Hide(string secret, string trace)
    {
        var isWordOrNumber = secret.All(char.IsAsciiLetter) || secret.All(char.IsAsciiDigit);
        if (!isWordOrNumber || secret.Length > CommonWordCharsMax)
            return trace.Replace(secret, Secrets.Hidden, StringComparison.Ordinal);

        // An escape such as %20 or \n ends with a digit or letter, but is no part of the word after it.
        const string wordStart = @"((?<!\w[.$-]?)|(?<=%[0-9A-Fa-f]{2}|\\[nrt]))";
        const string wordEnd = @"(?![.$-]?\w)";
        return Regex.Replace(trace, wordStart + secret + wordEnd, Secrets.Hidden);
    }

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
            yield return Uri.UnescapeDataString(match.Groups["secret"].Value);
        }
    }

    [GeneratedRegex(SecretWord + @"|keyfile|\.pass$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SecretName();

    /// <summary>
    /// Matches the password of a URL, that of Oracle's JDBC URL, an Authorization header with a known scheme, a setting
    /// with quotes, any other Authorization or Cookie header, a setting without quotes, and a header such as X-Api-Key.
    /// The repetitions that can backtrack are bounded.
    /// </summary>
    [GeneratedRegex(
        $$"""
            (?<before> ://[^\s/:@]{0,200}: | :thin:\w{1,200}/ ) (?<secret> [^\s/]{1,500} ) (?=@)
            | (?<before> authorization\W{1,5}(basic|bearer)[ ] ) (?<secret> [^\s"']+ )
            | (?<before> authorization["']?[ ]?[=:]\W{0,3}(token|api-?key|negotiate|ntlm)[ ] ) (?<secret> [^\s"']+ )
            | (?<before> {{SecretWord}} ["']?[ ]?[=:][ ]?" ) (?<secret> (\\.|[^"\n])+ )
            | (?<before> {{SecretWord}} ["']?[ ]?[=:][ ]?' ) (?<secret> [^'\n]+ )
            | (?<before> \b(authorization|cookie)[ ]?[=:][ ]? ) (?<secret> [^\s&][^\r\n&]* )
            | (?<before> ({{SecretWord}}|\bsig|signature) (=|[ ]=[ ]) | password:[ ] ) (?<secret> [^\s&;]+ )
            | (?<before> ({{KeyWord}} | (?<=[_-])({{SecretWord}}|auth)) :[ ]? ) (?<secret> [^\s&;]+ )
            """,
        RegexOptions.IgnoreCase
            | RegexOptions.CultureInvariant
            | RegexOptions.IgnorePatternWhitespace
            | RegexOptions.ExplicitCapture
    )]
    private static partial Regex EmbeddedSecret();
}
