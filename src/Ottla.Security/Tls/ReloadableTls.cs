using System.Security.Cryptography.X509Certificates;
using Ottla.Security.KeyStores;
using Ottla.Security.Settings;

namespace Ottla.Security.Tls;

/// <summary>The TLS context of a listener, which is replaced when its properties or its files change.</summary>
/// <remarks>
/// <para>
/// For a config change, <see cref="Validate"/> runs before the change is stored, and <see cref="Reload"/> afterwards.
/// Changed files are found by polling <see cref="ReloadChangedFiles"/>. In both cases, the new key and trust stores
/// are first tested with in-memory handshakes, so that a mistake does not lock out clients or other nodes.
/// </para>
/// <para>
/// Thread-safe. Open connections keep the context of their handshake. A change that fails leaves the current context in
/// use.
/// </para>
/// </remarks>
public sealed class ReloadableTls
{
    private readonly Lock _gate = new();
    private readonly bool _isServer;
    private readonly StoreFileWatcher _fileWatcher;
    private volatile TlsContext _current;

    /// <param name="properties">The `ssl.*` properties.</param>
    /// <param name="isServer">False for a listener that the node only connects to, which needs no key store.</param>
    /// <exception cref="SecurityConfigException">The context cannot be loaded, or it can serve no client.</exception>
    public ReloadableTls(SecurityProperties properties, bool isServer = true)
    {
        _isServer = isServer;
        _fileWatcher = new StoreFileWatcher(properties);
        _current = Load(properties);
        if (isServer)
            RequireHandshake(_current);
    }

    public TlsContext Current => _current;

    /// <summary>
    /// The listener's `ssl.client.auth` if nodes connect to each other with this context; otherwise null.
    /// </summary>
    public ClientAuth? ClientAuthBetweenNodes { get; set; }

    /// <summary>
    /// Checks that the stores work in a handshake, and that the certificate keeps its identity, on which ACLs depend.
    /// </summary>
    /// <exception cref="SecurityConfigException">The change must be refused.</exception>
    public TlsContext Validate(SecurityProperties properties)
    {
        var next = LoadAndTest(properties);
        if (_current.Certificate is not { } before || next.Certificate is not { } after)
            return next;
        RequireSameSubject(before, after, properties);
        RequireNoNameRemoved(before, after, properties);
        return next;
    }

    /// <summary>Applies properties that were validated before they were stored.</summary>
    /// <exception cref="SecurityConfigException">They cannot be loaded now.</exception>
    public void Reload(SecurityProperties properties)
    {
        lock (_gate)
        {
            // Read the files before loading them, so that a change during the load is still detected later.
            var files = StoreFileWatcher.ReadFiles(properties);
            _current = LoadAndTest(properties);
            _fileWatcher.MarkLoaded(files);
        }
    }

    /// <summary>
    /// Reloads if the files differ from the loaded ones and have stayed the same since the previous call, so that a
    /// file is not read half-written.
    /// </summary>
    /// <remarks>
    /// Contents are compared, not times: Kubernetes replaces a mounted secret by swapping a symbolic link.
    /// </remarks>
    /// <returns>Whether the context was replaced.</returns>
    /// <exception cref="SecurityConfigException">
    /// The new files are invalid. This is thrown once for each change.
    /// </exception>
    public bool ReloadChangedFiles()
    {
        lock (_gate)
        {
            if (!_fileWatcher.TryTakeStableChange(_current.Properties))
                return false;
            _current = Validate(_current.Properties);
            return true;
        }
    }

    /// <summary>
    /// Why two nodes with the current stores could not connect; null if they could, or if they do not use this
    /// listener.
    /// </summary>
    public TlsException? FailureBetweenNodes() =>
        ClientAuthBetweenNodes is { } auth && _current.Certificate is not null
            ? TrialHandshake.Run(_current, _current, auth)
            : null;

    private static void RequireSameSubject(
        X509Certificate2 before,
        X509Certificate2 after,
        SecurityProperties properties
    )
    {
        if (before.Subject != after.Subject && !properties.Bool("ssl.allow.dn.changes"))
        {
            throw properties.Invalid(
                KeyStoreLoader.KeyStoreLocation,
                $"the subject would change from {before.Subject} to {after.Subject}. Restart the node, or start it with ssl.allow.dn.changes=true"
            );
        }
    }

    private static void RequireNoNameRemoved(
        X509Certificate2 before,
        X509Certificate2 after,
        SecurityProperties properties
    )
    {
        var removedNames = CertificateVerifier
            .AlternativeNames(before)
            .Except(CertificateVerifier.AlternativeNames(after), StringComparer.OrdinalIgnoreCase)
            .ToList();
        if (removedNames.Count == 0 || properties.Bool("ssl.allow.san.changes"))
            return;
        throw properties.Invalid(
            KeyStoreLoader.KeyStoreLocation,
            $"the new certificate lacks the names {string.Join(", ", removedNames)}. Restart the node, or start it with ssl.allow.san.changes=true"
        );
    }

    /// <summary>
    /// Checks that the server can complete a handshake, because OpenSSL rejects a weak certificate only then. Trust and
    /// expiry are left to the clients.
    /// </summary>
    private static void RequireHandshake(TlsContext server)
    {
        var clientWithoutCertificate = server.TrustingOwnChain().WithoutIdentity();
        var failure = TrialHandshake.Run(clientWithoutCertificate, server, ClientAuth.None);
        if (failure?.Failure != TlsFailure.Negotiation)
            return;
        var store = server.Properties.Text(KeyStoreLoader.KeyStoreLocation) ?? "the key store";
        var remedy = RemedyFor(failure);
        var reason =
            $"every TLS handshake with {store} ({server.Certificate!.Subject}) would fail: {failure.Message}. {remedy}";
        throw server.Properties.Invalid(KeyStoreLoader.KeyStoreLocation, reason, failure);
    }

    private static string RemedyFor(TlsException failure)
    {
        var isWeak =
            failure.Message.Contains("too weak", StringComparison.Ordinal)
            || failure.Message.Contains("too small", StringComparison.Ordinal);
        return isWeak
            ? "Reissue the certificate and its intermediate authorities with SHA-256 and keys of at least 2048 bits (RSA) or 256 bits "
                + "(EC), or lower OpenSSL's security level with a file in OPENSSL_CONF (docs/security.md#weak-certificates)"
            : "Check that the certificate's key and key usage suit ssl.enabled.protocols and ssl.cipher.suites";
    }

    /// <summary>
    /// Loads a context, and throws if its test handshakes fail. If the certificate is not valid yet, it also records
    /// when to retry.
    /// </summary>
    private TlsContext LoadAndTest(SecurityProperties properties)
    {
        var next = Load(properties);
        if (next.Certificate is not { } newCertificate)
            return next;

        var failure = TestNewStores(next);
        if (failure is null)
            return next;
        ScheduleRetryIfNotValidYet(newCertificate, properties);

        var changedProperty = newCertificate.Equals(_current.Certificate)
            ? KeyStoreLoader.TrustStoreLocation
            : KeyStoreLoader.KeyStoreLocation;
        throw properties.Invalid(
            changedProperty,
            $"a TLS handshake with the new settings fails: {failure.Message}",
            failure
        );
    }

    private void ScheduleRetryIfNotValidYet(X509Certificate2 newCertificate, SecurityProperties properties)
    {
        DateTimeOffset validFrom = newCertificate.NotBefore.ToUniversalTime();
        lock (_gate)
        {
            var isNotValidYet = validFrom > properties.Environment.Time.GetUtcNow();
            if (isNotValidYet)
                _fileWatcher.RetryAt(validFrom);
        }
    }

    /// <summary>
    /// Tests new stores with in-memory handshakes. Returns the failure, or null if the stores can be used.
    /// </summary>
    /// <remarks>
    /// On a listener between nodes, this node plays both sides, in place of its peers. That predicts what they accept
    /// only if the node trusts its own certificate: the current stores must pass the same test, or fail it only because
    /// of expiry.
    /// </remarks>
    private TlsException? TestNewStores(TlsContext next)
    {
        var currentFailure = FailureBetweenNodes();
        var trustsOwnCertificate = currentFailure is null or { Failure: TlsFailure.Expired };
        if (ClientAuthBetweenNodes is not { } auth || !trustsOwnCertificate)
            return TestWithTrustingClient(next);

        if (TrialHandshake.Run(next, next, auth) is { } failureWithNewStores)
            return failureWithNewStores;

        // Nodes that still have an expired certificate cannot connect anyway.
        var isCurrentCertificateExpired = currentFailure is not null;
        return isCurrentCertificateExpired ? null : TestAgainstCurrentStores(next, auth);
    }

    /// <summary>Tests only a handshake with a client that trusts the new certificate.</summary>
    private TlsException? TestWithTrustingClient(TlsContext next)
    {
        var failure = TrialHandshake.Run(next.TrustingOwnChain(), next, ClientAuth.None);

        if (_isServer)
            return failure;

        // The test uses the certificate on the server's side. This one is used only to connect, so it need not be valid
        // for a server, and only its validity period counts.
        return failure?.Failure == TlsFailure.Expired ? failure : null;
    }

    /// <summary>
    /// Tests the new stores against the current ones in both directions, because other nodes keep the old stores during
    /// a rolling change.
    /// </summary>
    private TlsException? TestAgainstCurrentStores(TlsContext next, ClientAuth auth)
    {
        var failure = TrialHandshake.Run(next, _current, auth) ?? TrialHandshake.Run(_current, next, auth);
        return failure is null
            ? null
            : new TlsException(
                failure.Failure,
                "nodes that still have the previous stores could not connect. Trust both "
                    + $"authorities before you replace the key store, or restart the node. The cause: {failure.Message}"
            );
    }

    private TlsContext Load(SecurityProperties properties) =>
        _isServer ? TlsContext.OfServer(properties) : new TlsContext(properties);
}
