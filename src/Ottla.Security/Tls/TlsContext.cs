using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ottla.Security.KeyStores;
using Ottla.Security.Settings;

namespace Ottla.Security.Tls;

/// <summary>`ssl.client.auth`: whether a server asks for a client certificate.</summary>
public enum ClientAuth
{
    None,
    Requested,
    Required,
}

/// <summary>Loaded `ssl.*` properties: the own certificate, the trusted ones, versions and cipher suites. Immutable.</summary>
public sealed class TlsContext
{
    private SslStreamCertificateContext? _identity;
    private readonly SslProtocols _protocols;
    private readonly CipherSuitesPolicy? _ciphers;
    private readonly bool _verifiesHost;
    private CertificateVerifier _verifier;

    /// <exception cref="SecurityConfigException">A property is invalid, or a store cannot be loaded.</exception>
    public TlsContext(SecurityProperties properties)
    {
        properties.RequireCryptography(KeyStoreLoader.KeyStoreLocation);
        properties.BuiltInClass("ssl.engine.factory.class", "DefaultSslEngineFactory");
        Properties = properties;
        _protocols = Protocols(properties);
        _ciphers = Ciphers(properties);
        _verifiesHost = VerifiesHost(properties);
        Chain = KeyStoreLoader.LoadKeyStore(properties);
        Trusted = KeyStoreLoader.LoadTrustStore(properties);
        _verifier = new(Trusted, trustsSystem: Trusted.Count == 0, properties.Environment.Time);
        try
        {
            if (Certificate is not null) _identity = SslStreamCertificateContext.Create(Certificate, [.. Chain.Skip(1)], offline: true);
        }
        catch (Exception failure) when (failure is CryptographicException or NotSupportedException)
        {
            throw properties.Invalid(KeyStoreLoader.KeyStoreLocation, $"the certificate cannot be used for TLS: {failure.Message}", failure);
        }
    }

    public SecurityProperties Properties { get; }

    /// <summary>The own certificate; null without a key store.</summary>
    public X509Certificate2? Certificate => Chain.Count > 0 ? Chain[0] : null;

    /// <summary>The certificates of the key store, the own one first.</summary>
    public IReadOnlyList<X509Certificate2> Chain { get; }

    /// <summary>The certificates of the trust store; empty if the operating system's are used.</summary>
    public IReadOnlyList<X509Certificate2> Trusted { get; }

    /// <summary>Loads the context of a listener, which needs a certificate.</summary>
    /// <exception cref="SecurityConfigException">A property is invalid or missing, or a store cannot be loaded.</exception>
    public static TlsContext OfServer(SecurityProperties properties) => new TlsContext(properties) is { Certificate: not null } context ? context
        : throw new SecurityConfigException(properties.PrefixedName(KeyStoreLoader.KeyStoreLocation),
            $"a TLS listener needs a key store. Set this property or {KeyStoreLoader.KeyStoreLocation}");

    /// <summary>For a node's connections to its own listener and its siblings, since a listener need not have a trust store.</summary>
    public TlsContext TrustingOwnChain()
    {
        var copy = (TlsContext)MemberwiseClone();
        copy._verifier = new([.. Trusted, .. Chain], trustsSystem: Trusted.Count == 0, Properties.Environment.Time);
        return copy;
    }

    /// <summary>A copy that presents no client certificate.</summary>
    public TlsContext WithoutIdentity()
    {
        var copy = (TlsContext)MemberwiseClone();
        copy._identity = null;
        return copy;
    }

    /// <summary>The options of one handshake as a client.</summary>
    /// <param name="host">The name that was connected to.</param>
    /// <param name="rejected">Receives the reason if the server's certificate is rejected.</param>
    internal SslClientAuthenticationOptions ClientOptions(string host, Action<TlsException> rejected) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _identity,
        EnabledSslProtocols = _protocols,
        CipherSuitesPolicy = _ciphers,
        AllowRenegotiation = false,
        AllowTlsResume = false,
        CertificateChainPolicy = _verifier.NewPolicy(),
        RemoteCertificateValidationCallback = (_, _, chain, _) => Accepts(chain, _verifiesHost ? host : null, rejected),
    };

    /// <summary>The options of one handshake as a server.</summary>
    internal SslServerAuthenticationOptions ServerOptions(ClientAuth clientAuth, Action<TlsException> rejected)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = _identity,
            EnabledSslProtocols = _protocols,
            CipherSuitesPolicy = _ciphers,
            AllowRenegotiation = false,
        };
        if (clientAuth == ClientAuth.None) return options;

        // A resumed session lacks the client's intermediate certificates.
        options.AllowTlsResume = false;
        options.ClientCertificateRequired = true;
        options.CertificateChainPolicy = _verifier.NewPolicy();
        options.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            (certificate is null && clientAuth == ClientAuth.Requested) || Accepts(chain, null, rejected);
        return options;
    }

    private bool Accepts(X509Chain? chain, string? host, Action<TlsException> rejected)
    {
        if (_verifier.Verify(chain, host) is not { } reason) return true;
        rejected(reason);
        return false;
    }

    private static bool VerifiesHost(SecurityProperties properties)
    {
        const string name = "ssl.endpoint.identification.algorithm";
        return properties[name]?.ToUpperInvariant() switch
        {
            null or "HTTPS" or "LDAPS" => true,
            "" => false,
            _ => throw properties.Invalid(name, $"{properties[name]} is unknown; use https, or an empty value to turn host name verification off"),
        };
    }

    /// <summary>Older versions may be listed but are never enabled, as in current Java releases.</summary>
    private static SslProtocols Protocols(SecurityProperties properties)
    {
        const string name = "ssl.enabled.protocols";
        var enabled = SslProtocols.None;
        var listed = properties.List(name) is { Length: > 0 } given ? given : ["TLSv1.2", "TLSv1.3"];
        foreach (var protocol in listed)
        {
            enabled |= protocol switch
            {
#pragma warning disable CA5398 // The user's configuration selects the versions.
                "TLSv1.2" => SslProtocols.Tls12,
                "TLSv1.3" => SslProtocols.Tls13,
#pragma warning restore CA5398
                "TLSv1.1" or "TLSv1" or "SSLv3" or "SSLv2Hello" => SslProtocols.None,
                _ => throw properties.Invalid(name, $"{protocol} is unknown; use TLSv1.2 and TLSv1.3"),
            };
        }

        return enabled != SslProtocols.None ? enabled : throw properties.Invalid(name, "it must include TLSv1.2 or TLSv1.3");
    }

    private static CipherSuitesPolicy? Ciphers(SecurityProperties properties)
    {
        const string name = "ssl.cipher.suites";
        var suites = properties.List(name).Where(suite => suite != "TLS_EMPTY_RENEGOTIATION_INFO_SCSV").Select(Parse).ToList();
        if (suites.Count == 0) return null;
        if (OperatingSystem.IsWindows()) throw properties.Invalid(name, "Windows selects cipher suites by system policy; remove the setting");
        try
        {
            return new(suites);
        }
        catch (Exception failure) when (failure is CryptographicException or PlatformNotSupportedException)
        {
            throw properties.Invalid(name, failure.Message, failure);
        }

        TlsCipherSuite Parse(string suite) => suite.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse<TlsCipherSuite>(suite, out var known)
            ? known
            : throw properties.Invalid(name, $"{suite} is not the IANA name of a cipher suite, such as TLS_AES_256_GCM_SHA384");
    }
}
