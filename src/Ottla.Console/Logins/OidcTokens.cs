using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;
using Ottla.Console.Http;
using Ottla.Security.OAuth;

namespace Ottla.Console.Logins;

/// <summary>
/// The tokens of one user's single sign-on. The node sends them only to the identity provider and the cluster. It is
/// thread-safe.
/// </summary>
/// <remarks>
/// The web console logs in to the brokers with the broker token, which is the ID token or, if so configured, the access
/// token. The brokers verify it, and take the principal and the groups from it.
/// </remarks>
internal sealed class OidcTokens
{
    private static readonly TimeSpan _retryBackoff = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly OidcProvider _provider;
    private readonly OidcLogin _settings;

    /// <summary>The `sub` claim of the first ID token, which identifies the user's account.</summary>
    private readonly string _subject;
    private volatile Grant _grant;
    private Task _refreshing = Task.CompletedTask;

    private OidcTokens(OidcProvider provider, OidcLogin settings, string subject, OpenIdConnectMessage response)
    {
        (_provider, _settings, _subject) = (provider, settings, subject);
        _grant = ParseGrant(response, refreshToken: null);
    }

    public string User => _settings.Claims.UserOf(_grant.Claims);

    public IReadOnlyList<string> Groups => _settings.Claims.GroupsOf(_grant.Claims) ?? [];

    /// <summary>
    /// A readable name to show instead of the principal, which is often an opaque ID. Users may be able to choose this
    /// name themselves, so it must not be used for authorization.
    /// </summary>
    public string? DisplayName =>
        IdentityClaims.TextOf(_grant.Claims, "name") ?? IdentityClaims.TextOf(_grant.Claims, "preferred_username");

    /// <summary>The newest token for the brokers.</summary>
    public string BrokerToken => _grant.Token;

    private DateTimeOffset Now => _settings.Listener.Environment.Time.GetUtcNow();

    /// <summary>Verifies the response to an authorization code (OpenID Connect Core, section 3.1.3.7).</summary>
    /// <exception cref="RefusedException">Its ID token is invalid, or is not for this attempt.</exception>
    public static async Task<OidcTokens> Verify(
        OidcProvider provider,
        OidcLogin settings,
        OpenIdConnectMessage response,
        OidcAttempt attempt
    )
    {
        var idToken = await VerifyIdToken(provider, settings, response).ConfigureAwait(false);
        if (ClaimOf(idToken, "nonce") != attempt.Nonce)
            throw InvalidResponseError("its ID token is for another login");
        var tokens = new OidcTokens(provider, settings, idToken.Subject, response);
        await tokens.CompareWithUserInfo(tokens._grant, response).ConfigureAwait(false);
        return tokens;
    }

    /// <summary>
    /// Refreshes the token after half of its lifetime. False if it has expired, or the provider has ended the session.
    /// </summary>
    public async Task<bool> EnsureFresh()
    {
        Task refreshing;
        lock (_lock)
        {
            // Providers revoke a refresh token that is used twice, so concurrent requests share one refresh.
            if (_refreshing.IsCompleted && _grant.RefreshToken is not null && Now >= _grant.RefreshAt)
                _refreshing = Refresh(_grant);
            refreshing = _refreshing;
        }

        await refreshing.ConfigureAwait(false);
        return Now < _grant.ExpiresAt;
    }

    private static async Task<JsonWebToken> VerifyIdToken(
        OidcProvider provider,
        OidcLogin settings,
        OpenIdConnectMessage response
    )
    {
        var configuration = await provider.GetConfiguration().ConfigureAwait(false);
        var parameters = new TokenValidationParameters
        {
            ValidIssuer = settings.Issuer,
            ValidAudience = settings.ClientId,
            IgnoreTrailingSlashWhenValidatingAudience = false,
            IssuerSigningKeys = configuration.SigningKeys.OfType<AsymmetricSecurityKey>(),
        };
        var result = await new JsonWebTokenHandler()
            .ValidateTokenAsync(response.IdToken, parameters)
            .ConfigureAwait(false);
        if (!result.IsValid)
            throw InvalidResponseError("the signature, issuer, audience or lifetime of its ID token is invalid");
        var idToken = (JsonWebToken)result.SecurityToken;
        var authorizedParty = ClaimOf(idToken, "azp");
        if (authorizedParty is not null && authorizedParty != settings.ClientId)
            throw InvalidResponseError("its ID token is for another client");
        return string.IsNullOrEmpty(idToken.Subject)
            ? throw InvalidResponseError("its ID token has no sub claim")
            : idToken;
    }

    /// <summary>
    /// Refuses a token that lacks relevant claims, such as groups, which the provider returns from its UserInfo
    /// endpoint. The brokers see only the token and would miss them.
    /// </summary>
    private async Task CompareWithUserInfo(Grant grant, OpenIdConnectMessage response)
    {
        if (!_settings.Claims.NeedsUserInfo(grant.Claims))
            return;
        if (await _provider.FetchUserInfo(response.AccessToken).ConfigureAwait(false) is not { } info)
            return;
        if (IdentityClaims.TextOf(info, "sub") != _subject)
            throw InvalidResponseError("its UserInfo is of another account");
        if (_settings.Claims.WhyIncomplete(grant.Claims, info) is { } reason)
            throw InvalidResponseError(reason);
    }

    private async Task Refresh(Grant old)
    {
        try
        {
            var response = await _provider.Refresh(old.RefreshToken!).ConfigureAwait(false);

            // Keep the new refresh token at once. The previous refresh token is no longer valid, even if the
            // verification below fails.
            old = old with { RefreshToken = response.RefreshToken ?? old.RefreshToken };
            // The broker token can be missing, because a provider need not return a new ID token. In that case, stop
            // refreshing, and let the session end when the current token expires.
            if (BrokerTokenOf(response) is null)
                _grant = old with { RefreshToken = null };
            else
                _grant = await VerifyRefreshedGrant(old, response).ConfigureAwait(false);
        }
        catch (RefusedException failure)
        {
            // Retry later if the provider is unavailable. Any other failure ends the session.
            var isRetriable = failure.Status == StatusCodes.Status502BadGateway;
            if (isRetriable)
                _grant = old with { RefreshAt = Now + _retryBackoff };
            else
                _grant = old with { RefreshToken = null, ExpiresAt = DateTimeOffset.MinValue };
        }
    }

    /// <summary>Verifies the response to a refresh (OpenID Connect Core, section 12.2).</summary>
    private async Task<Grant> VerifyRefreshedGrant(Grant old, OpenIdConnectMessage response)
    {
        var next = ParseGrant(response, old.RefreshToken);
        // Compare the subject of the new ID token. If the response has none, compare the subjects of the old and new
        // access tokens.
        var isSameAccount = response.IdToken is null
            ? IdentityClaims.TextOf(next.Claims, "sub") == IdentityClaims.TextOf(old.Claims, "sub")
            : (await VerifyIdToken(_provider, _settings, response).ConfigureAwait(false)).Subject == _subject;
        if (!isSameAccount || _settings.Claims.UserOf(next.Claims) != User)
            throw InvalidResponseError("the new token is of another user");
        await CompareWithUserInfo(next, response).ConfigureAwait(false);
        return next;
    }

    private Grant ParseGrant(OpenIdConnectMessage response, string? refreshToken)
    {
        try
        {
            var jwt = new JsonWebToken(BrokerTokenOf(response));
            var claims = JsonElement.Parse(Base64UrlEncoder.DecodeBytes(jwt.EncodedPayload));
            if (_settings.Claims.WhyRefused(claims) is { } reason)
                throw InvalidResponseError(reason);
            var expiry = new DateTimeOffset(jwt.ValidTo, TimeSpan.Zero);
            var refreshAt = Now + (expiry - Now) / 2;
            return new Grant(claims, jwt.EncodedToken, expiry, response.RefreshToken ?? refreshToken, refreshAt);
        }
        catch (Exception invalid) when (invalid is ArgumentException or JsonException or InvalidOperationException)
        {
            throw InvalidResponseError("its token is not a JWT");
        }
    }

    private string? BrokerTokenOf(OpenIdConnectMessage response) =>
        _settings.SendsAccessToken ? response.AccessToken : response.IdToken;

    private static string? ClaimOf(JsonWebToken token, string name) =>
        token.TryGetPayloadValue(name, out string value) ? value : null;

    private static RefusedException InvalidResponseError(string reason) =>
        new($"The response of the identity provider was refused: {reason}.", StatusCodes.Status403Forbidden);

    /// <summary>
    /// The token for the brokers, with its claims and what is needed to refresh it. It is replaced as a whole.
    /// </summary>
    private sealed record Grant(
        JsonElement Claims,
        string Token,
        DateTimeOffset ExpiresAt,
        string? RefreshToken,
        DateTimeOffset RefreshAt
    );
}
