using Ottla.Client.Settings;
using Ottla.Runtime.Platform;
using Ottla.Runtime.Text;
using Ottla.Security.Jaas;

namespace Ottla.Client;

/// <summary>How a client's connections are secured.</summary>
public enum KafkaSecurityProtocol
{
    /// <summary>Neither encryption nor authentication.</summary>
    Plaintext,

    /// <summary>TLS, with a client certificate if one is given.</summary>
    Ssl,

    /// <summary>SASL authentication without encryption.</summary>
    SaslPlaintext,

    /// <summary>SASL authentication over TLS.</summary>
    SaslSsl,
}

/// <summary>A SASL mechanism that authenticates with a user name and a password.</summary>
public enum KafkaSaslMechanism
{
    /// <summary>PLAIN, which sends the password itself.</summary>
    Plain,

    /// <summary>SCRAM-SHA-256.</summary>
    ScramSha256,

    /// <summary>SCRAM-SHA-512.</summary>
    ScramSha512,
}

/// <summary>Encryption and authentication of a client's connections.</summary>
/// <remarks>For OAUTHBEARER and GSSAPI, set the Java client's `sasl.*` properties in <see cref="KafkaClientOptions.Properties"/>.</remarks>
public sealed class KafkaSecurityOptions
{
    private const int PemBytesMax = 1 << 20;

    /// <summary>The protocol. The default is plaintext, with which the other options must not be set.</summary>
    public KafkaSecurityProtocol Protocol { get; set; }

    /// <summary>The SASL mechanism. The default is PLAIN.</summary>
    public KafkaSaslMechanism SaslMechanism { get; set; }

    /// <summary>The SASL user name.</summary>
    public string? Username { get; set; }

    /// <summary>The SASL password.</summary>
    public string? Password { get; set; }

    /// <summary>A PEM, PKCS12 or JKS file with the authorities to trust. By default, those of the operating system are trusted.</summary>
    public string? CaCertificatePath { get; set; }

    /// <summary>The authorities to trust as PEM text, instead of a file.</summary>
    public string? CaCertificatePem { get; set; }

    /// <summary>A PEM, PKCS12 or JKS file with the client's certificate, and with its key unless that is given separately.</summary>
    public string? CertificatePath { get; set; }

    /// <summary>The client's certificate as PEM text, instead of a file.</summary>
    public string? CertificatePem { get; set; }

    /// <summary>A PEM file with the client's private key.</summary>
    public string? KeyPath { get; set; }

    /// <summary>The client's private key as PEM text, instead of a file.</summary>
    public string? KeyPem { get; set; }

    /// <summary>The password of the private key, or of the file that contains it.</summary>
    public string? KeyPassword { get; set; }

    /// <summary>Whether a broker's certificate must match its host name. The default is true.</summary>
    public bool VerifyHostName { get; set; } = true;

    internal void AddTo(OptionProperties properties, IDictionary<string, string> overrides)
    {
        var protocol = overrides.TryGetValue("security.protocol", out var given) && given is not null ? given
            : OptionProperties.Choice(Protocol, ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]);
        if (!protocol.Equals("PLAINTEXT", StringComparison.OrdinalIgnoreCase)) properties["security.protocol"] = protocol;

        // connecting without the security that was configured would be worse than failing
        if (protocol.StartsWith("SASL", StringComparison.OrdinalIgnoreCase)) AddSasl(properties, overrides);
        else OptionChecks.Require(Username is null && Password is null, nameof(Protocol), Protocol, "a user name and password need SaslSsl or SaslPlaintext");
        var hasCertificates = (CaCertificatePath ?? CaCertificatePem ?? CertificatePath ?? CertificatePem ?? KeyPath ?? KeyPem) is not null;
        if (protocol.EndsWith("SSL", StringComparison.OrdinalIgnoreCase)) AddTls(properties);
        else OptionChecks.Require(!hasCertificates, nameof(Protocol), Protocol, "certificates need Ssl or SaslSsl");
    }

    private static string? ReadPem(string? path)
    {
        try
        {
            return path is null ? null : TextDecoder.Decode(new OsFileSystem().ReadAll(path, PemBytesMax));
        }
        catch (Exception unreadable) when (unreadable is IOException or TextFormatException or ArgumentException)
        {
            throw new SettingException($"Cannot read the PEM file '{path}': {unreadable.Message}");
        }
    }

    private void AddSasl(OptionProperties properties, IDictionary<string, string> overrides)
    {
        properties["sasl.mechanism"] = OptionProperties.Choice(SaslMechanism, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]);
        if (Username is null && overrides.Keys.Any(name => name is "sasl.jaas.config" or "sasl.mechanism")) return;
        OptionChecks.Require(!string.IsNullOrEmpty(Username) && !string.IsNullOrEmpty(Password), nameof(Username), Username, "SASL needs Username and Password");
        var module = SaslMechanism == KafkaSaslMechanism.Plain ? JaasModule.Plain : JaasModule.Scram;
        properties["sasl.jaas.config"] = JaasModule.Format(module, ("username", Username!), ("password", Password!));
    }

    private void AddTls(OptionProperties properties)
    {
        properties["ssl.truststore.location"] = CaCertificatePath;
        properties["ssl.truststore.certificates"] = CaCertificatePem;
        properties["ssl.endpoint.identification.algorithm"] = VerifyHostName ? null : "";
        properties["ssl.key.password"] = KeyPassword;
        if ((KeyPem ?? ReadPem(KeyPath)) is { } key)
        {
            properties["ssl.keystore.key"] = key;
            properties["ssl.keystore.certificate.chain"] = CertificatePem ?? ReadPem(CertificatePath);
        }
        else
        {
            OptionChecks.Require(CertificatePem is null, nameof(KeyPem), "", "CertificatePem needs KeyPem or KeyPath");
            properties["ssl.keystore.location"] = CertificatePath;
        }
    }
}
