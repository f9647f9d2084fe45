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

    private const string SecretWord =
        "(password|passwd|pwd|passphrase|secret|token|credentials?|authorization"
        + "|(api|access|account|private|secret)[._-]?key)";

    public static string Redact(string trace, IReadOnlyDictionary<string, string> config)
    {
        // The longest comes first, because one secret can contain another.
        var secrets = config.SelectMany(SecretsOf).Where(secret => secret.Length >= SecretCharsMin).Distinct();
        foreach (var secret in secrets.OrderByDescending(secret => secret.Length))
            trace = trace.Replace(secret, Secrets.Hidden, StringComparison.Ordinal);
        return EmbeddedSecret().Replace(trace, "${before}" + Secrets.Hidden);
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
    /// Matches the password of a URL, that of Oracle's JDBC URL, an Authorization header, and a setting with or without
    /// quotes. The repetitions that can backtrack are bounded.
    /// </summary>
    [GeneratedRegex(
        $$"""
            (?<before> ://[^\s/:@]{0,200}: | :thin:\w{1,200}/ ) (?<secret> [^\s/]{1,500} ) (?=@)
            | (?<before> authorization\W{1,5}(basic|bearer)[ ] ) (?<secret> [^\s"']+ )
            | (?<before> {{SecretWord}} ["']?[ ]?[=:][ ]?" ) (?<secret> (\\.|[^"\n])+ )
            | (?<before> {{SecretWord}} ["']?[ ]?[=:][ ]?' ) (?<secret> [^'\n]+ )
            | (?<before> ({{SecretWord}}|\bsig|signature) (=|[ ]=[ ]) | password:[ ] ) (?<secret> [^\s&;]+ )
            """,
        RegexOptions.IgnoreCase
            | RegexOptions.CultureInvariant
            | RegexOptions.IgnorePatternWhitespace
            | RegexOptions.ExplicitCapture
    )]
    private static partial Regex EmbeddedSecret();
}
