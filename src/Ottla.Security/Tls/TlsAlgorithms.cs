using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using Ottla.Security.Settings;

#pragma warning disable CA5398 // The user's configuration selects the versions.

namespace Ottla.Security.Tls;

/// <summary>The TLS versions and cipher suites that `ssl.enabled.protocols` and `ssl.cipher.suites` select.</summary>
/// <param name="Protocols">As in Java, a version is disabled if none of its cipher suites is listed.</param>
/// <param name="Ciphers">Null for the platform's defaults.</param>
internal sealed record TlsAlgorithms(SslProtocols Protocols, CipherSuitesPolicy? Ciphers)
{
    private const string SuitesName = "ssl.cipher.suites";

    /// <exception cref="SecurityConfigException">A name is unknown, or no handshake would be possible.</exception>
    public static TlsAlgorithms Of(SecurityProperties properties)
    {
        var protocols = ProtocolsOf(properties);

        // Java lists this signaling value (RFC 5746) among its cipher suites, but it selects no cipher.
        var names = properties.List(SuitesName).Where(name => name != "TLS_EMPTY_RENEGOTIATION_INFO_SCSV");
        var suites = names.Select(name => SuiteOf(name, properties)).ToList();
        if (suites.Count == 0)
            return new TlsAlgorithms(protocols, Ciphers: null);
        if (!suites.Exists(IsTls13Suite))
            protocols &= SslProtocols.Tls12;
        if (suites.TrueForAll(IsTls13Suite))
            protocols &= SslProtocols.Tls13;
        if (protocols == SslProtocols.None)
            throw properties.Invalid(SuitesName, "no suite belongs to a version in ssl.enabled.protocols");
        if (OperatingSystem.IsWindows())
            throw properties.Invalid(SuitesName, "Windows selects cipher suites by system policy; remove the setting");
        try
        {
            return new TlsAlgorithms(protocols, new CipherSuitesPolicy(suites));
        }
        catch (Exception failure) when (failure is CryptographicException or PlatformNotSupportedException)
        {
            throw properties.Invalid(SuitesName, failure.Message, failure);
        }
    }

    private static bool IsTls13Suite(TlsCipherSuite suite) =>
        suite is >= TlsCipherSuite.TLS_AES_128_GCM_SHA256 and <= TlsCipherSuite.TLS_AES_128_CCM_8_SHA256;

    /// <summary>Java's names of the oldest suites begin with SSL_ instead of TLS_.</summary>
    private static TlsCipherSuite SuiteOf(string name, SecurityProperties properties)
    {
        var iana = name.StartsWith("SSL_", StringComparison.Ordinal) ? "TLS_" + name["SSL_".Length..] : name;
        if (iana.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse<TlsCipherSuite>(iana, out var suite))
            return suite;
        throw properties.Invalid(
            SuitesName,
            $"{name} is not the IANA name of a cipher suite, such as TLS_AES_256_GCM_SHA384"
        );
    }

    /// <summary>Older versions may be listed but are never enabled, as in current Java releases.</summary>
    private static SslProtocols ProtocolsOf(SecurityProperties properties)
    {
        const string name = "ssl.enabled.protocols";
        var enabled = SslProtocols.None;
        var listed = properties.List(name) is { Length: > 0 } given ? given : ["TLSv1.2", "TLSv1.3"];
        foreach (var protocol in listed)
        {
            enabled |= protocol switch
            {
                "TLSv1.2" => SslProtocols.Tls12,
                "TLSv1.3" => SslProtocols.Tls13,
                "TLSv1.1" or "TLSv1" or "SSLv3" or "SSLv2Hello" => SslProtocols.None,
                _ => throw properties.Invalid(name, $"{protocol} is unknown; use TLSv1.2 and TLSv1.3"),
            };
        }

        return enabled != SslProtocols.None
            ? enabled
            : throw properties.Invalid(name, "it must include TLSv1.2 or TLSv1.3");
    }
}
