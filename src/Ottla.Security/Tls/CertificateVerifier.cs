using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Ottla.Security.Settings;

namespace Ottla.Security.Tls;

/// <summary>
/// Decides whether a peer's certificate is trusted, by Java's rules: every certificate of the trust store is a trust
/// anchor, even if it is not a self-signed root. A chain is trusted as soon as it reaches an anchor.
/// </summary>
/// <remarks>Thread-safe. No certificates or revocation lists are downloaded.</remarks>
/// <param name="trustAnchors">The certificates that are trusted directly.</param>
/// <param name="trustsSystem">Whether the operating system's authorities are trusted as well.</param>
/// <param name="environment">The time and the revoked certificates.</param>
internal sealed class CertificateVerifier(
    IReadOnlyList<X509Certificate2> trustAnchors,
    bool trustsSystem,
    SecurityEnvironment environment
)
{
    /// <summary>
    /// The chain errors that are ignored for individual certificates. The platform reports them for a trust anchor that
    /// is not a self-signed root, so VerifyChain looks for the anchor itself.
    /// </summary>
    private const X509ChainStatusFlags MissingRootFlags =
        X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>The DNS names and addresses that a certificate is for.</summary>
    public static List<string> AlternativeNames(X509Certificate2 certificate) =>
        [
            .. certificate
                .Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(names =>
                    names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString()))
                ),
        ];

    /// <summary>
    /// The error for a peer that sent no certificate. Clients withhold one whose issuer the server does not list, so
    /// the message names that as a likely cause.
    /// </summary>
    public static TlsException NoCertificate() =>
        new TlsException(
            TlsFailure.Untrusted,
            "no certificate was presented. The peer has no key store, or its issuer is not trusted"
        );

    /// <summary>
    /// Creates the chain policy for one handshake. It cannot be shared, because the platform adds the peer's
    /// intermediate certificates to it.
    /// </summary>
    public X509ChainPolicy NewPolicy()
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            VerificationTime = environment.Time.GetUtcNow().UtcDateTime,
            VerificationTimeIgnored = false,
            TrustMode = trustsSystem ? X509ChainTrustMode.System : X509ChainTrustMode.CustomRootTrust,
        };
        foreach (var certificate in trustAnchors)
        {
            // System trust mode allows no custom trust store. The anchors then only help to build the chain, and
            // VerifyChain recognizes them.
            var store = trustsSystem ? policy.ExtraStore : policy.CustomTrustStore;
            store.Add(certificate);
        }

        return policy;
    }

    /// <summary>Null if the certificate is acceptable.</summary>
    /// <param name="chain">Built under <see cref="NewPolicy"/>.</param>
    /// <param name="host">The name that the certificate must have; null for no check.</param>
    public TlsException? Verify(X509Chain? chain, string? host)
    {
        if (chain is not { ChainElements.Count: > 0 })
            return NoCertificate();
        var leaf = chain.ChainElements[0].Certificate;
        if (VerifyChain(chain, leaf) is { } failure && !IsTrustedByAnchorWithSameName(chain, leaf))
            return failure;
        return host is null ? null : VerifyHost(leaf, host);
    }

    /// <summary>
    /// Returns why a client's certificate is rejected, or null. Its key usage must also allow digital signatures,
    /// because a client proves its identity by signing the handshake.
    /// </summary>
    public TlsException? VerifyClient(X509Chain? chain)
    {
        if (Verify(chain, host: null) is { } failure)
            return failure;
        var leaf = chain!.ChainElements[0].Certificate;
        var maySign = leaf
            .Extensions.OfType<X509KeyUsageExtension>()
            .All(key => key.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature));
        return maySign
            ? null
            : new TlsException(
                TlsFailure.Untrusted,
                $"the key usage of the certificate {leaf.Subject} lacks digitalSignature"
            );
    }

    /// <summary>
    /// Retries a failed chain with each trust anchor that shares its subject name with another. Without key
    /// identifiers, the platform tries only one of them, which may be the wrong one.
    /// </summary>
    private bool IsTrustedByAnchorWithSameName(X509Chain failedChain, X509Certificate2 leaf)
    {
        var issuers = failedChain.ChainElements.Select(element => element.Certificate.Issuer).ToHashSet();
        var byName = trustAnchors.Where(anchor => issuers.Contains(anchor.Subject)).GroupBy(anchor => anchor.Subject);
        var anchorsWithSharedName = byName.Where(sameName => sameName.Count() > 1).SelectMany(sameName => sameName);
        foreach (var anchor in anchorsWithSharedName)
        {
            using var chain = new X509Chain { ChainPolicy = failedChain.ChainPolicy.Clone() };
            chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            chain.ChainPolicy.CustomTrustStore.Clear();
            chain.ChainPolicy.CustomTrustStore.Add(anchor);
            chain.Build(leaf);
            if (VerifyChain(chain, leaf) is null)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Walks from the leaf up to the first trust anchor. Returns the first problem, or null if the chain is trusted.
    /// </summary>
    private TlsException? VerifyChain(X509Chain chain, X509Certificate2 leaf)
    {
        foreach (var element in chain.ChainElements)
        {
            var certificate = element.Certificate;
            if (VerifyStatus(element) is { } statusFailure)
                return statusFailure;

            var isAnchor = IsTrustAnchor(certificate);
            var isSystemRoot = trustsSystem && element == chain.ChainElements[^1];
            if (CertificateStrength.WeaknessOf(certificate, isAnchor || isSystemRoot) is { } weakness)
                return new TlsException(TlsFailure.Untrusted, $"the certificate {certificate.Subject} {weakness}");
            if (IsRevoked(certificate))
                return new TlsException(
                    TlsFailure.Untrusted,
                    $"the certificate {certificate.Subject} (serial {certificate.SerialNumber}) is revoked"
                );
            if (isAnchor)
                return null;
        }

        // The chain contains no anchor from the trust store, so only the operating system's authorities can still make
        // it trusted.
        if (trustsSystem && chain.ChainStatus.All(status => status.Status == X509ChainStatusFlags.NoError))
            return null;
        return new TlsException(
            TlsFailure.Untrusted,
            $"the certificate {leaf.Subject} was issued by {leaf.Issuer}, which is not trusted. "
                + "Add that authority's certificate to the trust store (ssl.truststore.location)"
        );
    }

    /// <summary>Returns the problem that the platform found with one certificate of a chain, or null.</summary>
    private TlsException? VerifyStatus(X509ChainElement element)
    {
        var problems = X509ChainStatusFlags.NoError;
        foreach (var status in element.ChainElementStatus)
            problems |= status.Status;
        problems &= ~MissingRootFlags;
        if (problems == X509ChainStatusFlags.NoError)
            return null;

        var certificate = element.Certificate;
        if (problems == X509ChainStatusFlags.NotTimeValid)
            return new TlsException(
                TlsFailure.Expired,
                $"the certificate {certificate.Subject} {DescribeValidity(certificate)}"
            );
        return new TlsException(TlsFailure.Untrusted, $"the certificate {certificate.Subject} is invalid ({problems})");
    }

    private bool IsTrustAnchor(X509Certificate2 certificate) =>
        trustAnchors.Any(anchor => anchor.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    private bool IsRevoked(X509Certificate2 certificate) =>
        environment.RevokedCertificates is { } revoked && revoked.Current.Contains(CertificateId.Of(certificate));

    private static TlsException? VerifyHost(X509Certificate2 certificate, string host)
    {
        // An exact match is tried first, because the platform refuses names that DNS would not allow, such as a
        // container's kafka_1.
        var names = AlternativeNames(certificate);
        if (names.Contains(host, StringComparer.OrdinalIgnoreCase))
            return null;
        var isValidHostName = Uri.CheckHostName(host) != UriHostNameType.Unknown;
        var matches =
            isValidHostName
            && certificate.MatchesHostname(
                host,
                allowWildcards: true,
                allowCommonName: !IPAddress.TryParse(host, out _)
            );
        if (matches)
            return null;

        var validNames =
            names.Count == 0 ? "it has no subject alternative names" : $"it is for {string.Join(", ", names.Take(10))}";
        return new TlsException(
            TlsFailure.WrongHost,
            $"the certificate {certificate.Subject} is not valid for the host name {host}: " + validNames
        );
    }

    private string DescribeValidity(X509Certificate2 certificate) =>
        certificate.NotBefore.ToUniversalTime() > environment.Time.GetUtcNow().UtcDateTime
            ? $"is not valid before {FormatUtc(certificate.NotBefore)}"
            : $"expired on {FormatUtc(certificate.NotAfter)}";

    private static string FormatUtc(DateTime local) =>
        local.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
}
