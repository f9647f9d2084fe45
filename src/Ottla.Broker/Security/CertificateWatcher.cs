using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Ottla.Security.Settings;
using Ottla.Security.Tls;

namespace Ottla.Broker.Security;

/// <summary>A certificate that a listener uses.</summary>
/// <param name="Listener">The listener's name.</param>
/// <param name="Store">`keystore` or `truststore`.</param>
/// <param name="Certificate">The store's certificate that expires first.</param>
internal sealed record WatchedCertificate(string Listener, string Store, X509Certificate2 Certificate)
{
    public DateTimeOffset Expiry => Certificate.NotAfter.ToUniversalTime();
}

/// <summary>
/// Reloads the key stores and trust stores of a node when their files change, and warns of certificates that expire
/// soon.
/// </summary>
/// <remarks>
/// Any thread. Its timer exists only once there is a file to watch, and its callback may block on the disk.
/// </remarks>
internal sealed partial class CertificateWatcher(TimeProvider time, ILogger log) : IDisposable
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _warningInterval = TimeSpan.FromDays(1);

    /// <summary>
    /// How long before its expiry the warnings about a certificate begin. For a short-lived certificate, they begin in
    /// the last fifth of its lifetime instead.
    /// </summary>
    private static readonly TimeSpan _warningPeriod = TimeSpan.FromDays(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, ReloadableTls> _listeners = [];
    private readonly Dictionary<(string Listener, string Store), (DateTimeOffset Expiry, long At)> _lastWarnings = [];
    private ITimer? _timer;
    private bool _hasPolled;
    private RevocationFile? _revocations;

    /// <summary>The certificate that expires first in each listener's key store and trust store.</summary>
    public List<WatchedCertificate> Certificates
    {
        get
        {
            var watched = new List<WatchedCertificate>();
            foreach (var (listener, tls) in TlsByListener)
            {
                AddFirstToExpire(listener, "keystore", tls.Current.Chain);
                AddFirstToExpire(listener, "truststore", tls.Current.Trusted);
            }

            return watched;

            void AddFirstToExpire(string listener, string store, IEnumerable<X509Certificate2> certificates)
            {
                if (certificates.MinBy(certificate => certificate.NotAfter) is { } first)
                    watched.Add(new WatchedCertificate(listener, store, first));
            }
        }
    }

    public List<KeyValuePair<string, ReloadableTls>> TlsByListener
    {
        get
        {
            lock (_gate)
                return [.. _listeners];
        }
    }

    public void Watch(string listener, ReloadableTls tls)
    {
        lock (_gate)
        {
            _listeners[listener] = tls;
            StartPolling();
        }

        WarnOfExpiry();
    }

    public void Watch(RevocationFile revocations)
    {
        _revocations = revocations;
        lock (_gate)
            StartPolling();
    }

    /// <summary>
    /// Runs <paramref name="reload"/>, which returns whether it replaced the certificates, and logs the result. After a
    /// failure, the listener keeps its current certificates.
    /// </summary>
    public void ReloadAndLog(string listener, Func<bool> reload)
    {
        try
        {
            if (reload())
                LogReloaded(log, listener);
        }
        catch (SecurityConfigException invalid)
        {
            LogNotReloaded(log, listener, invalid.Message);
        }
    }

    public void Dispose()
    {
        lock (_gate)
            _timer?.Dispose();
    }

    private void StartPolling() => _timer ??= time.CreateTimer(_ => Poll(), null, _pollInterval, _pollInterval);

    private void Poll()
    {
        _revocations?.Poll();
        var isFirstPoll = !Interlocked.Exchange(ref _hasPolled, true);
        if (isFirstPoll)
            WarnIfNodesCannotConnect();
        foreach (var (listener, tls) in TlsByListener)
            ReloadAndLog(listener, tls.ReloadChangedFiles);
        WarnOfExpiry();
    }

    /// <summary>
    /// Warns if a node with the same stores could not connect to this one. It is not an error, because a node's trust
    /// store need not cover its own certificate.
    /// </summary>
    private void WarnIfNodesCannotConnect()
    {
        foreach (var (listener, tls) in TlsByListener)
        {
            if (tls.FailureBetweenNodes() is { } failure)
                LogUnfit(log, listener, failure.Message);
        }
    }

    private void WarnOfExpiry()
    {
        foreach (var watched in Certificates)
        {
            var (listener, store, certificate) = watched;
            var remaining = watched.Expiry - time.GetUtcNow();
            var lifetime = certificate.NotAfter - certificate.NotBefore;
            var expiresSoon = remaining <= _warningPeriod && remaining <= lifetime / 5;
            if (!expiresSoon)
                continue;
            lock (_gate)
            {
                var hasWarnedRecently =
                    _lastWarnings.TryGetValue((listener, store), out var last)
                    && last.Expiry == watched.Expiry
                    && time.GetElapsedTime(last.At) < _warningInterval;
                if (hasWarnedRecently)
                    continue;
                _lastWarnings[(listener, store)] = (watched.Expiry, time.GetTimestamp());
            }

            LogExpiry(
                log,
                certificate.Subject,
                store,
                listener,
                remaining > TimeSpan.Zero ? "expires" : "expired",
                watched.Expiry
            );
        }
    }

    [LoggerMessage(
        EventId = 1615,
        Level = LogLevel.Warning,
        Message = "A node with the same TLS stores as this one cannot connect to listener {Listener}: {Reason}"
    )]
    private static partial void LogUnfit(ILogger logger, string listener, string reason);

    [LoggerMessage(
        EventId = 1605,
        Level = LogLevel.Information,
        Message = "Reloaded the TLS certificates of listener {Listener}. Open connections are not affected"
    )]
    private static partial void LogReloaded(ILogger logger, string listener);

    [LoggerMessage(
        EventId = 1606,
        Level = LogLevel.Error,
        Message = "Listener {Listener} keeps its previous TLS certificates. {Reason}"
    )]
    private static partial void LogNotReloaded(ILogger logger, string listener, string reason);

    [LoggerMessage(
        EventId = 1607,
        Level = LogLevel.Warning,
        Message = "The certificate {Subject} in the {Store} of listener {Listener} {Verb} on {Expiry:yyyy-MM-dd HH:mm} UTC. Replace the file; no restart is needed"
    )]
    private static partial void LogExpiry(
        ILogger logger,
        string subject,
        string store,
        string listener,
        string verb,
        DateTimeOffset expiry
    );
}
