namespace Ottla.Security.Jaas;

/// <summary>A login module of a JAAS configuration with its options, which may hold passwords.</summary>
public sealed class JaasModule(string className, IReadOnlyDictionary<string, string> options)
{
    public const string Plain = "org.apache.kafka.common.security.plain.PlainLoginModule";
    public const string Scram = "org.apache.kafka.common.security.scram.ScramLoginModule";
    public const string OAuthBearer = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
    public const string Kerberos = "com.sun.security.auth.module.Krb5LoginModule";

    public string ClassName => className;

    public IReadOnlyDictionary<string, string> Options => options;

    /// <summary>Null if the option is not set or empty.</summary>
    public string? this[string option] => options.GetValueOrDefault(option) is { Length: > 0 } value ? value : null;

    public bool IsTrue(string option) => string.Equals(this[option], "true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Writes a value for `sasl.jaas.config`.</summary>
    public static string Format(string className, params IEnumerable<(string Name, string Value)> options)
    {
        var assignments = options.Select(option => $" {NameOf(option.Name)}={Quote(option.Value)}");
        return $"{className} required{string.Concat(assignments)};";
    }

    private static string NameOf(string name) =>
        name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_') ? name : Quote(name);

    private static string Quote(string value) =>
        $"\"{value.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n").Replace("\r", "\\r")}\"";
}
