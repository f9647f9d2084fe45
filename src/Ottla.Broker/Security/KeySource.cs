using System.Net.Http.Headers;
using Ottla.Security.Jaas;
using Ottla.Security.OAuth;
using Ottla.Security.Settings;

namespace Ottla.Broker.Security;

/// <summary>Which values of a key's `use` allow it to verify tokens.</summary>
internal enum KeyUse
{
    SignatureOrUnset,
    Signature,
    Any,
}

/// <summary>Where a listener gets its provider's keys, how often, and which of them count.</summary>
/// <param name="Name">The setting with the URL, for messages.</param>
internal sealed record KeySource(string Name, OAuthEndpoint Endpoint, TimeSpan RefreshInterval)
{
    public const string UrlConfigName = "sasl.oauthbearer.jwks.endpoint.url";

    /// <summary>The minimum interval between refreshes for an unknown key ID, which any client can present.</summary>
    public TimeSpan UnknownKeyPause { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long fetched keys stay in use while the provider fails.</summary>
    public TimeSpan Lifetime { get; init; } = TimeSpan.MaxValue;

    public KeyUse Use { get; init; }

    /// <summary>Whether a token must name its key. Of several keys with one ID, only the last then counts.</summary>
    public bool RequiresKeyId { get; init; }

    /// <summary>Whether the node starts only with keys. By default, a provider's outage does not stop it.</summary>
    public bool IsRequiredAtStart { get; init; } = Endpoint.Url.IsFile;

    /// <summary>Returns the credential for a request. It may throw <see cref="IOException"/>.</summary>
    public Func<AuthenticationHeaderValue?> Authorize { get; init; } = static () => null;

    /// <exception cref="SecurityConfigException">The URL is invalid or not allowed.</exception>
    public static KeySource OfKafka(SecurityProperties properties, JaasModule module) =>
        new(
            properties.NameOf(UrlConfigName),
            new OAuthEndpoint(properties, UrlConfigName, "sasl.oauthbearer.jwks.endpoint.retry.", module),
            properties.Duration("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3_600_000)
        );
}
