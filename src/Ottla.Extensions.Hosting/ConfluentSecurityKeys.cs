using Microsoft.Extensions.Configuration;
using Ottla.Client;
using Ottla.Client.Settings;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Applies security settings that are configured under Confluent.Kafka's names, such as <c>SecurityProtocol</c> and
/// <c>SaslUsername</c>. If they were ignored, an application that migrates from that library would silently connect in
/// plaintext.
/// </summary>
/// <remarks>
/// This client's own keys, such as <c>Security:Protocol</c>, are bound afterwards, so they take precedence. Error
/// messages name keys but never values, which may be secrets.
/// </remarks>
internal sealed class ConfluentSecurityKeys(IConfiguration configuration)
{
    private static readonly string[] Sections = ["Security", "Producer", "Consumer"];

    private readonly HashSet<string> _appliedPaths = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// The keys by normalized name, so that <c>SecurityProtocol</c>, librdkafka's <c>security.protocol</c> and the
    /// environment variable style <c>SECURITY_PROTOCOL</c> are all found.
    /// </summary>
    private readonly ILookup<string, IConfigurationSection> _keysByName = configuration
        .GetChildren()
        .Concat(Sections.SelectMany(name => configuration.GetSection(name).GetChildren()))
        .Where(key => !string.IsNullOrEmpty(key.Value))
        .ToLookup(NormalizedNameOf, StringComparer.OrdinalIgnoreCase);

    public bool WasApplied(IConfigurationSection key) => _appliedPaths.Contains(key.Path);

    /// <exception cref="SettingException">
    /// A value is invalid, or one key requires TLS and another turns it off.
    /// </exception>
    public void ApplyTo(KafkaSecurityOptions security)
    {
        var protocolKeys = _keysByName["SecurityProtocol"].Where(IsKafkaProtocolKey).ToList();
        if (protocolKeys.Count == 0)
            return;
        var ownProtocolKey = configuration.GetSection("Security:Protocol");
        var effectiveProtocolKey = string.IsNullOrEmpty(ownProtocolKey.Value) ? protocolKeys[0] : ownProtocolKey;
        var protocol = Parse<KafkaSecurityProtocol>(effectiveProtocolKey);
        if (!UsesTls(protocol))
            ThrowIfAnyRequiresTls(protocolKeys, effectiveProtocolKey);
        // If the client's own key sets the protocol, none of Confluent.Kafka's keys is applied.
        if (effectiveProtocolKey == ownProtocolKey)
            return;
        FindAndMarkApplied("SecurityProtocol");
        security.Protocol = protocol;
        if (protocol is KafkaSecurityProtocol.SaslPlaintext or KafkaSecurityProtocol.SaslSsl)
            ApplySasl(security);
        if (UsesTls(protocol))
            ApplyTls(security);
    }

    /// <summary>The key's name without dots and underscores.</summary>
    /// <remarks>
    /// Underscores are kept at the configuration root, which also has other programs' environment variables.
    /// </remarks>
    private static string NormalizedNameOf(IConfigurationSection key)
    {
        var isAtRoot = key.Path == key.Key;
        var name = isAtRoot ? key.Key : key.Key.Replace("_", "");
        return name.Replace(".", "");
    }

    private static bool UsesTls(KafkaSecurityProtocol protocol) =>
        protocol is KafkaSecurityProtocol.Ssl or KafkaSecurityProtocol.SaslSsl;

    /// <summary>Ignores case and punctuation, so that <c>SASL_SSL</c> parses as <c>SaslSsl</c>.</summary>
    private static T? TryParse<T>(IConfigurationSection key)
        where T : struct, Enum =>
        Enum.TryParse<T>(string.Concat(key.Value!.Where(char.IsLetterOrDigit)), ignoreCase: true, out var value)
            ? value
            : null;

    private static T Parse<T>(IConfigurationSection key)
        where T : struct, Enum =>
        TryParse<T>(key)
        ?? throw new SettingException(
            $"The configuration key {key.Path} must be one of {string.Join(", ", Enum.GetNames<T>())}."
        );

    private static void ThrowIfAnyRequiresTls(
        List<IConfigurationSection> protocolKeys,
        IConfigurationSection effectiveProtocolKey
    )
    {
        var stricter = protocolKeys.Find(key => UsesTls(Parse<KafkaSecurityProtocol>(key)));
        if (stricter is not null)
            throw new SettingException(
                $"The configuration key {stricter.Path} requires TLS, but {effectiveProtocolKey.Path} does not. Remove one."
            );
    }

    /// <summary>
    /// In the root of a configuration, a key named <c>SecurityProtocol</c> may belong to another library. There it
    /// counts only if its value is one of Kafka's protocols.
    /// </summary>
    private bool IsKafkaProtocolKey(IConfigurationSection key)
    {
        var isKafkaSection = configuration is IConfigurationSection;
        return isKafkaSection || TryParse<KafkaSecurityProtocol>(key) is not null;
    }

    private void ApplySasl(KafkaSecurityOptions security)
    {
        if (FindAndMarkApplied("SaslMechanism") is { } mechanism)
        {
            // Confluent.Kafka numbers the mechanisms differently.
            if (int.TryParse(mechanism.Value, out _))
                throw new SettingException($"Set {mechanism.Path} to a name instead of a number.");
            security.SaslMechanism = Parse<KafkaSaslMechanism>(mechanism);
        }

        security.Username = FindAndMarkApplied("SaslUsername")?.Value ?? security.Username;
        security.Password = FindAndMarkApplied("SaslPassword")?.Value ?? security.Password;
    }

    private void ApplyTls(KafkaSecurityOptions security)
    {
        security.CaCertificatePath = FindAndMarkApplied("SslCaLocation")?.Value ?? security.CaCertificatePath;
        security.CaCertificatePem = FindAndMarkApplied("SslCaPem")?.Value ?? security.CaCertificatePem;
        security.CertificatePath = FindAndMarkApplied("SslCertificateLocation")?.Value ?? security.CertificatePath;
        security.CertificatePem = FindAndMarkApplied("SslCertificatePem")?.Value ?? security.CertificatePem;
        security.KeyPath = FindAndMarkApplied("SslKeyLocation")?.Value ?? security.KeyPath;
        security.KeyPem = FindAndMarkApplied("SslKeyPem")?.Value ?? security.KeyPem;
        security.KeyPassword = FindAndMarkApplied("SslKeyPassword")?.Value ?? security.KeyPassword;
    }

    /// <summary>
    /// Returns the first key with this name. That key, and every other key with the same name and value, is marked as
    /// applied, so that it is not reported as unknown.
    /// </summary>
    private IConfigurationSection? FindAndMarkApplied(string name)
    {
        var first = _keysByName[name].FirstOrDefault();
        _appliedPaths.UnionWith(_keysByName[name].Where(key => key.Value == first!.Value).Select(key => key.Path));
        return first;
    }
}
