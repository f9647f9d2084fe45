using System.Text.Json;
using Microsoft.Extensions.Logging;
using Ottla.Security.Jaas;
using Ottla.Security.OAuth;
using Ottla.Security.Settings;

namespace Ottla.Broker.Security;

/// <summary>The public keys of an identity provider (JWKS).</summary>
/// <remarks>
/// Any thread. The keys are fetched at startup, at a fixed interval, and when a token names an unknown key. While the
/// provider fails, the last keys stay in use. An empty key set withdraws them.
/// </remarks>
internal sealed partial class SigningKeys : IDisposable
{
    public const string UrlConfigName = "sasl.oauthbearer.jwks.endpoint.url";

    /// <summary>The minimum interval between refreshes for an unknown key id, which any client can present.</summary>
    private static readonly TimeSpan _unknownKeyRefreshInterval = TimeSpan.FromSeconds(10);

    private readonly SecurityProperties _properties;
    private readonly OAuthEndpoint _endpoint;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private volatile SigningKey[] _keys = [];
    private Task<string?>? _latestRefresh;
    private long? _lastUnknownKeyRefreshAt;

    /// <exception cref="SecurityConfigException">The URL is invalid or not allowed.</exception>
    public SigningKeys(SecurityProperties properties, JaasModule module, ILogger log)
    {
        (_properties, _log) = (properties, log);
        _endpoint = new OAuthEndpoint(properties, UrlConfigName, "sasl.oauthbearer.jwks.endpoint.retry.", module);
        var interval = properties.Duration("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3_600_000);
        _timer = properties.Environment.Time.CreateTimer(_ => Refresh(), null, interval, interval);
    }

    public bool IsEmpty => _keys.Length == 0;

    /// <summary>Whether the keys come from a local file instead of a provider.</summary>
    public bool IsFile => _endpoint.Url.IsFile;

    /// <summary>
    /// Starts the first fetch. This method waits for the result only if the URL names a local file, because a
    /// provider's outage must not keep a node from starting.
    /// </summary>
    /// <exception cref="SecurityConfigException">The file has no keys.</exception>
    public async Task Load()
    {
        var fetching = Refresh();
        if (!IsFile)
            return;
        var failure = await fetching.ConfigureAwait(false);
        if (failure is not null)
            throw _properties.Invalid(UrlConfigName, failure);
    }

    /// <summary>
    /// Returns the keys with the token's key ID, or all keys if the token names none. If no key matches, it tries a
    /// refresh first.
    /// </summary>
    public async ValueTask<SigningKey[]> Find(string? keyId)
    {
        if (Matching() is { Length: > 0 } known)
            return known;
        await RefreshForUnknownKey().ConfigureAwait(false);
        return Matching();

        SigningKey[] Matching() =>
            Array.FindAll(_keys, key => string.IsNullOrEmpty(keyId) || key.Published.Kid == keyId);
    }

    public void Dispose()
    {
        _timer.Dispose();
        _stopping.Cancel();
    }

    /// <summary>
    /// Refreshes the keys, unless an unknown key has caused a refresh recently. It then returns the latest refresh,
    /// which may have completed already.
    /// </summary>
    private Task<string?> RefreshForUnknownKey()
    {
        var time = _properties.Environment.Time;
        lock (_gate)
        {
            if (_lastUnknownKeyRefreshAt is { } last && time.GetElapsedTime(last) < _unknownKeyRefreshInterval)
                return _latestRefresh!;
            _lastUnknownKeyRefreshAt = time.GetTimestamp();
            return Refresh();
        }
    }

    /// <summary>
    /// Starts a fetch, or joins the one in progress. The result is the reason for a failure, or null.
    /// </summary>
    private Task<string?> Refresh()
    {
        lock (_gate)
        {
            if (_latestRefresh is null || _latestRefresh.IsCompleted)
                _latestRefresh = Fetch();
            return _latestRefresh;
        }
    }

    private async Task<string?> Fetch()
    {
        // Leave the caller's thread, which holds the lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        string failure;
        try
        {
            _keys = SigningKey.ReadSet(
                await _endpoint.Request(form: null, authorization: null, _stopping.Token).ConfigureAwait(false)
            );
            if (_keys.Length > 0)
                return null;
            failure = "the key set has no RSA or EC key for signatures";
        }
        catch (Exception unreachable) when (unreachable is IOException or OperationCanceledException)
        {
            failure = $"cannot fetch the keys: {unreachable.Message}";
        }
        catch (Exception invalid) when (invalid is ArgumentException or JsonException or InvalidOperationException)
        {
            failure = "the response is not a JSON Web Key Set";
        }

        if (_stopping.IsCancellationRequested)
            return failure;
        if (IsEmpty)
            LogNoKeys(_log, _properties.NameOf(UrlConfigName), failure);
        else
            LogKept(_log, _properties.NameOf(UrlConfigName), failure);
        return failure;
    }

    [LoggerMessage(
        EventId = 1611,
        Level = LogLevel.Error,
        Message = "{Property}: {Failure}. All tokens are refused until there is a key"
    )]
    private static partial void LogNoKeys(ILogger logger, string property, string failure);

    [LoggerMessage(
        EventId = 1604,
        Level = LogLevel.Warning,
        Message = "{Property}: {Failure}. The previous keys stay in use"
    )]
    private static partial void LogKept(ILogger logger, string property, string failure);
}
