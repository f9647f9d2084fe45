using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Ottla.Configuration.Catalogs;
using Ottla.Security.Jaas;
using Ottla.Security.OAuth;
using Ottla.Security.Sasl;
using Ottla.Security.Settings;

namespace Ottla.Broker.Security;

/// <summary>Validates the JSON Web Tokens of one OAUTHBEARER listener: signature, times, issuer and audience.</summary>
/// <remarks>
/// Any thread. Only the provider's keys count: a key or a URL in a token's header is never used. No message quotes a
/// token.
/// </remarks>
internal sealed class JwtValidator : ITokenValidator, IDisposable
{
    private const string Prefix = "sasl.oauthbearer.";
    private const string UnsecuredHandler = "OAuthBearerUnsecuredValidatorCallbackHandler";

    /// <summary>Asymmetric only: with HMAC, a public key could be used as the secret.</summary>
    private static readonly string[] _algorithms =
    [
        "RS256",
        "RS384",
        "RS512",
        "PS256",
        "PS384",
        "PS512",
        "ES256",
        "ES384",
        "ES512",
    ];
    private static readonly JsonWebTokenHandler _handler = new();

    private readonly SecurityEnvironment _environment;
    private readonly string? _issuer;
    private readonly string[] _audiences;

    /// <summary>Reads the user and the groups from a token's claims, and checks that they may log in.</summary>
    private readonly IdentityClaims _identity;
    private readonly long _skewSeconds;

    /// <exception cref="SecurityConfigException">
    /// The JWKS URL, the expected issuer or the expected audience is missing, and no setting explicitly allows that.
    /// </exception>
    public JwtValidator(SecurityProperties properties, JaasModule module, ILogger log)
    {
        _environment = properties.Environment;
        // BuiltInClass throws if the setting names a Java class other than the listed ones, which Ottla implements
        // itself.
        var handler = properties.BuiltInClass(
            "sasl.server.callback.handler.class",
            "OAuthBearerValidatorCallbackHandler",
            UnsecuredHandler
        );
        properties.BuiltInClass(Prefix + "jwt.validator.class", "DefaultJwtValidator", "BrokerJwtValidator");
        _issuer = properties.Text(Prefix + "expected.issuer");
        _audiences = properties.List(Prefix + "expected.audience");
        _identity = new IdentityClaims(properties);
        _skewSeconds = properties.Number(Prefix + "clock.skew.seconds", 30);
        if (properties.Text(SigningKeys.UrlConfigName) is null)
        {
            var acceptsUnsignedTokens =
                handler == UnsecuredHandler || (handler is null && properties.Bool(OwnConfig.UnsignedTokensName));
            if (acceptsUnsignedTokens)
                return;

            var missingUrl = properties.Invalid(
                SigningKeys.UrlConfigName,
                $"it is required to verify tokens, and must also be listed in -D{SystemProperties.AllowedUrls} in "
                    + $"{SystemProperties.Variable}. For development only, {OwnConfig.UnsignedTokensName}=true accepts "
                    + "unsigned tokens"
            );

            // If errors are collected, the operator learns of the claims in the same run.
            _environment.Errors.Report(missingUrl);
            RequireExpectedClaims();
            throw missingUrl;
        }

        RequireExpectedClaims();
        Keys = new SigningKeys(properties, module, log);

        void RequireExpectedClaims()
        {
            RequireExpectedClaim("audience", _audiences.Length > 0);
            RequireExpectedClaim("issuer", _issuer is not null);
        }

        void RequireExpectedClaim(string claim, bool isSet)
        {
            var exemption = $"{Prefix}allow.unverified.{claim}";
            if (!isSet && !properties.Bool(exemption))
                _environment.Errors.Report(
                    properties.Invalid($"{Prefix}expected.{claim}", $"it is required, unless {exemption}=true")
                );
        }
    }

    /// <summary>Null if unsigned tokens are accepted.</summary>
    public SigningKeys? Keys { get; }

    public async ValueTask<TokenVerdict> Validate(string token)
    {
        // Continue on a worker thread for cryptography.
        await _environment.Workers;
        try
        {
            var jwt = _handler.ReadJsonWebToken(token);
            using var header = Parse(jwt.EncodedHeader);

            // "crit" lists extensions that a recipient must understand (RFC 7515). Ottla supports none.
            if (header.RootElement.TryGetProperty("crit", out _))
                return TokenVerdict.Invalid("the token requires an unsupported extension");
            if (await VerifySignature(jwt).ConfigureAwait(false) is { } problem)
                return TokenVerdict.Invalid(problem);
            using var claims = Parse(jwt.EncodedPayload);
            return VerifyClaims(claims.RootElement);
        }
        catch (Exception malformed)
            when (malformed
                    is ArgumentException
                        or FormatException
                        or SecurityTokenException
                        or InvalidOperationException
                        or JsonException
            )
        {
            return TokenVerdict.Invalid("the token is not a valid JWT");
        }
    }

    public void Dispose() => Keys?.Dispose();

    /// <summary>Returns why the token's signature is not accepted, or null if it is.</summary>
    private async ValueTask<string?> VerifySignature(JsonWebToken jwt)
    {
        if (jwt.IsEncrypted)
            return "encrypted tokens are not supported";
        if (Keys is null)
            return jwt.Alg == SecurityAlgorithms.None ? null : "the token is signed, but no JWKS URL is configured";
        if (!_algorithms.Contains(jwt.Alg))
            return "the token is unsigned, or not signed with an RSA or EC key";
        var keysWithId = await Keys.Find(jwt.Kid).ConfigureAwait(false);
        if (keysWithId.Length == 0)
            return Keys.IsEmpty
                ? "the provider's keys are not available"
                : "the provider has no key with the token's key id";
        var keys = keysWithId.Where(key => key.Allows(jwt.Alg)).Select(key => key.Key).ToList();
        if (keys.Count == 0)
            return $"the provider's key is not for {jwt.Alg}, or is an RSA key of less than {SigningKey.RsaBitsMin} bits";

#pragma warning disable CA5404 // The claims are checked by VerifyClaims, on the node's clock.
        var parameters = new TokenValidationParameters
        {
            IssuerSigningKeys = keys,
            ValidAlgorithms = _algorithms,
            RequireSignedTokens = true,
            ValidateLifetime = false,
            ValidateIssuer = false,
            ValidateAudience = false,
        };
#pragma warning restore CA5404
        var result = await _handler.ValidateTokenAsync(jwt, parameters).ConfigureAwait(false);
        return result.IsValid ? null : "the token's signature is invalid";
    }

    /// <summary>
    /// Parses a token's header or payload strictly. The JWT library's own result is not used, because it converts
    /// claims between types and accepts duplicates.
    /// </summary>
    private static JsonDocument Parse(string part) =>
        JsonDocument.Parse(Base64UrlEncoder.DecodeBytes(part), new() { AllowDuplicateProperties = false });

    /// <exception cref="InvalidOperationException">A claim has the wrong type.</exception>
    private TokenVerdict VerifyClaims(JsonElement claims)
    {
        var nowSeconds = _environment.UnixMs / 1000.0;
        if (Claim("exp")?.GetDouble() is not { } expirySeconds)
            return TokenVerdict.Invalid("the token has no exp claim");
        var requiresSignedTokens = Keys is not null;
        if (requiresSignedTokens && Claim("iat")?.GetDouble() is null)
            return TokenVerdict.Invalid("the token has no iat claim");
        if (nowSeconds - _skewSeconds >= expirySeconds)
            return TokenVerdict.Invalid("the token has expired");
        if (Claim("nbf")?.GetDouble() is { } notBefore && nowSeconds + _skewSeconds < notBefore)
            return TokenVerdict.Invalid("the token is not valid yet");
        if (_issuer is not null && Claim("iss")?.GetString() != _issuer)
            return TokenVerdict.Invalid($"the token's issuer is not {_issuer}");
        if (_audiences.Length > 0 && !TextsOf(Claim("aud")).Intersect(_audiences).Any())
            return TokenVerdict.Invalid($"the token's audience is not one of {string.Join(", ", _audiences)}");
        if (_identity.WhyRefused(claims) is { } reason)
            return TokenVerdict.Invalid(reason);
        // The cap keeps a huge exp claim from overflowing later arithmetic.
        var expiryMs = (long)Math.Min(expirySeconds * 1000, long.MaxValue / 2);
        return new TokenVerdict(_identity.UserOf(claims), expiryMs, Problem: null)
        {
            Groups = _identity.GroupsOf(claims),
        };

        JsonElement? Claim(string name) =>
            claims.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null ? value : null;
    }

    /// <summary>Returns the strings of a claim that may be either one string or an array.</summary>
    private static List<string?> TextsOf(JsonElement? claim) =>
        claim is { ValueKind: JsonValueKind.Array } list
            ? [.. list.EnumerateArray().Select(item => item.GetString())]
            : [claim?.GetString()];
}
