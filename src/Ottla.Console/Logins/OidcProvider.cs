using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Ottla.Configuration.Definitions;
using Ottla.Console.Http;
using Ottla.Schemas.Remote;
using Ottla.Security.Http;
using Ottla.Security.OAuth;

namespace Ottla.Console.Logins;

/// <summary>The console's requests to an OpenID Connect provider. It is thread-safe.</summary>
/// <remarks>
/// Failures are a <see cref="RefusedException"/>: with status 502 if a retry can help, and 403 if the provider refused.
/// </remarks>
internal sealed class OidcProvider(OidcLogin settings, TimeProvider time) : IDocumentRetriever
{
    private const int ResponseBytesMax = 1 << 20;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long the discovery result, including a failure, is cached. Anyone can begin a login, so without the cache
    /// anyone could flood the provider. It is short so that new keys are picked up.
    /// </summary>
    private static readonly TimeSpan _configurationLifetime = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task<OpenIdConnectConfiguration>? _configuration;
    private long _discoveryStartedAt;

    /// <summary>The provider's endpoints and keys.</summary>
    public Task<OpenIdConnectConfiguration> GetConfiguration()
    {
        lock (_lock)
        {
            var isExpired = time.GetElapsedTime(_discoveryStartedAt) > _configurationLifetime;
            var isInFlight = _configuration is { IsCompleted: false };
            if (_configuration is not null && (isInFlight || !isExpired))
                return _configuration;
            _discoveryStartedAt = time.GetTimestamp();
            return _configuration = Discover();
        }
    }

    /// <summary>
    /// Returns the provider's URL at which the browser starts this login attempt (authorization code flow with PKCE).
    /// </summary>
    public async Task<string> BuildAuthorizationUrl(OidcAttempt attempt, HttpRequest browserRequest)
    {
        var configuration = await GetConfiguration().ConfigureAwait(false);
        var message = new OpenIdConnectMessage
        {
            IssuerAddress = RequireSecure(configuration.AuthorizationEndpoint).AbsoluteUri,
            EnableTelemetryParameters = false,
            ResponseType = OpenIdConnectResponseType.Code,
            ClientId = settings.ClientId,
            Scope = settings.Scopes,
            RedirectUri = attempt.RedirectUri(browserRequest),
            State = attempt.State,
            Nonce = attempt.Nonce,
            Parameters = { ["code_challenge"] = attempt.CodeChallenge, ["code_challenge_method"] = "S256" },
        };
        return message.CreateAuthenticationRequestUrl();
    }

    public Task<OpenIdConnectMessage> RedeemAuthorizationCode(
        string code,
        OidcAttempt attempt,
        HttpRequest browserRequest
    ) =>
        RequestTokens(
            new()
            {
                GrantType = OpenIdConnectGrantTypes.AuthorizationCode,
                Code = code,
                RedirectUri = attempt.RedirectUri(browserRequest),
                Parameters = { ["code_verifier"] = attempt.CodeVerifier },
            }
        );

    public Task<OpenIdConnectMessage> Refresh(string refreshToken) =>
        RequestTokens(new() { GrantType = OpenIdConnectGrantTypes.RefreshToken, RefreshToken = refreshToken });

    /// <summary>The user's claims; null if the provider has no UserInfo endpoint for this token.</summary>
    public async Task<JsonElement?> FetchUserInfo(string? accessToken)
    {
        var configuration = await GetConfiguration().ConfigureAwait(false);
        if (configuration.UserInfoEndpoint is not { Length: > 0 } address)
            return null;
        using var request = HttpCaller.Request("GET", RequireSecure(address).AbsoluteUri, $"Bearer {accessToken}");
        var (status, text) = await Send(request).ConfigureAwait(false);
        // If the access token was issued for the brokers as its audience, the UserInfo endpoint may reject it. That is
        // not an error.
        if (status is (401 or 403) && settings.SendsAccessToken)
            return null;
        var hasClaims = status == 200 && JwtText.ParseObject(text) is not null;
        if (!hasClaims)
            throw ProviderUnavailableError($"its UserInfo endpoint returned HTTP {status} without claims in JSON");
        return JsonElement.Parse(text);
    }

    /// <summary>
    /// Creates the exception for an OAuth error response. It includes the description, which often has the only useful
    /// hint, such as an expired client secret.
    /// </summary>
    public RefusedException LoginRefusedError(string? error, string? description)
    {
        var reason = string.IsNullOrWhiteSpace(description) ? $"{error}" : $"{error}: {description}";
        if (settings.ClientSecret is { } secret)
            reason = reason.Replace(secret, "[hidden]", StringComparison.Ordinal);
        var shown = Quote.Within(reason.ReplaceLineEndings(" "))!.TrimEnd('.');
        return new($"The identity provider refused the login: {shown}.", StatusCodes.Status403Forbidden);
    }

    async Task<string> IDocumentRetriever.GetDocumentAsync(string address, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, RequireSecure(address));
        var (status, text) = await Send(request).ConfigureAwait(false);
        return status == StatusCodes.Status200OK
            ? text
            : throw ProviderUnavailableError($"{address} returned HTTP {status}");
    }

    private async Task<OpenIdConnectConfiguration> Discover()
    {
        var address = $"{settings.Issuer.TrimEnd('/')}/.well-known/openid-configuration";
        try
        {
            var found = await OpenIdConnectConfigurationRetriever
                .GetAsync(address, this, CancellationToken.None)
                .ConfigureAwait(false);
            return found.Issuer == settings.Issuer
                ? found
                : throw ProviderUnavailableError($"its issuer is {found.Issuer}, not {settings.Issuer}");
        }
        catch (Exception invalid) when (invalid is ArgumentException or JsonException or InvalidOperationException)
        {
            throw ProviderUnavailableError($"{address} or its key set is not valid JSON");
        }
    }

    private async Task<OpenIdConnectMessage> RequestTokens(OpenIdConnectMessage form)
    {
        var configuration = await GetConfiguration().ConfigureAwait(false);
        using var request = new HttpRequestMessage(HttpMethod.Post, RequireSecure(configuration.TokenEndpoint));
        var methods = configuration.TokenEndpointAuthMethodsSupported;

        // client_secret_basic is the default if the provider lists no methods.
        var supportsBasicAuth = methods.Count == 0 || methods.Contains("client_secret_basic");
        if (settings.ClientSecret is { } secret && supportsBasicAuth)
        {
            var credentials = $"{Uri.EscapeDataString(settings.ClientId)}:{Uri.EscapeDataString(secret)}";
            request.Headers.Add("Authorization", RegistryEndpoint.Basic(credentials));
        }
        else
        {
            (form.ClientId, form.ClientSecret) = (settings.ClientId, settings.ClientSecret);
        }

        request.Content = new FormUrlEncodedContent(form.Parameters);
        var (status, text) = await Send(request).ConfigureAwait(false);
        // 400, 401 and 403 carry an OAuth error response.
        if (status is not (200 or 400 or 401 or 403))
            throw ProviderUnavailableError($"its token endpoint returned HTTP {status}");
        try
        {
            var response = new OpenIdConnectMessage(text);
            return status == 200 ? response : throw LoginRefusedError(response.Error, response.ErrorDescription);
        }
        catch (ArgumentException)
        {
            throw ProviderUnavailableError($"its token endpoint returned HTTP {status} without valid JSON");
        }
    }

    private async Task<(int Status, string Text)> Send(HttpRequestMessage request)
    {
        var proxy = OAuthEndpoint.ProxyFor(request.RequestUri!, settings.Listener.Environment);
        var caller = new HttpCaller(ResponseBytesMax, settings.ProviderTls) { Proxy = proxy };
        using var timeout = new CancellationTokenSource(_timeout, time);
        request.Headers.Accept.ParseAdd("application/json");
        try
        {
            var response = await caller.Send(request, timeout.Token).ConfigureAwait(false);
            // Remove a byte order mark.
            return (response.Status, Encoding.UTF8.GetString(response.Body).TrimStart('\uFEFF'));
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            throw ProviderUnavailableError(
                timeout.IsCancellationRequested ? $"no response within {_timeout.TotalSeconds:0} s" : failure.Message
            );
        }
    }

    private Uri RequireSecure(string? address) =>
        OidcLogin.IsSecure(address)
            ? new(address)
            : throw ProviderUnavailableError($"its endpoint {address} is not an https URL");

    private RefusedException ProviderUnavailableError(string reason) =>
        new(
            $"Cannot use the identity provider {settings.Issuer}: {reason.TrimEnd('.')}.",
            StatusCodes.Status502BadGateway
        );
}
