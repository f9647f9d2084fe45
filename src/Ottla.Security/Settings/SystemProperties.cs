using System.Text;

namespace Ottla.Security.Settings;

/// <summary>
/// Java system properties, which Kafka installations set with `-Dname=value` in the variable KAFKA_OPTS.
/// </summary>
public static class SystemProperties
{
    public const string Variable = "KAFKA_OPTS";
    public const string JaasFile = "java.security.auth.login.config";
    public const string KerberosConfig = "java.security.krb5.conf";
    public const string AllowedLoginModules = "org.apache.kafka.allowed.login.modules";
    public const string DisallowedLoginModules = "org.apache.kafka.disallowed.login.modules";
    public const string AllowedUrls = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
    public const string AllowedFiles = "org.apache.kafka.sasl.oauthbearer.allowed.files";
    public const string TrustStore = "javax.net.ssl.trustStore";
    public const string TrustStorePassword = "javax.net.ssl.trustStorePassword";

    /// <summary>The properties that enable Java's checks for revoked certificates.</summary>
    public static IReadOnlyList<string> Revocation { get; } =
    [
        "com.sun.net.ssl.checkRevocation",
        "com.sun.security.enableCRLDP",
        "ocsp.enable",
        "jdk.tls.server.enableStatusRequestExtension",
    ];

    /// <summary>Reads the `-D` options of a command line. Other options are ignored.</summary>
    public static IReadOnlyDictionary<string, string> Parse(string? options)
    {
        var properties = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var word in Words(options ?? ""))
        {
            if (!word.StartsWith("-D", StringComparison.Ordinal))
                continue;
            var equals = word.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0)
                properties[word[2..]] = "";
            else
                properties[word[2..equals]] = word[(equals + 1)..];
        }

        return properties;
    }

    /// <summary>Splits at whitespace outside single or double quotes, and removes the quotes.</summary>
    private static IEnumerable<string> Words(string text)
    {
        var word = new StringBuilder();
        var quote = '\0';
        foreach (var letter in text + " ")
        {
            var isInQuotes = quote != '\0';
            if (isInQuotes && letter == quote)
                quote = '\0';
            else if (!isInQuotes && letter is '"' or '\'')
                quote = letter;
            else if (isInQuotes || !char.IsWhiteSpace(letter))
                word.Append(letter);
            else if (word.Length > 0)
            {
                yield return word.ToString();
                word.Clear();
            }
        }
    }
}
