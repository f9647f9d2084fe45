using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Ottla.Security.Sasl;
using Ottla.Security.Settings;

namespace Ottla.Broker.Security;

/// <summary>Validates the JSON Web Tokens of one OAUTHBEARER listener: signature, times, issuer and audience.</summary>
/// <remarks>
/// Any thread. Only the provider's keys count: a key or a URL in a token's header is never used. No message quotes a
/// token.
/// </remarks>
internal sealed class JwtValidator(TokenRules rules, SecurityEnvironment environment, ILogger log)
    : ITokenValidator,
        IDisposable
{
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

    /// <summary>Null if unsigned tokens are accepted.</summary>
    public SigningKeys? Keys { get; } = rules.KeySource is { } source ? new(source, environment.Time, log) : null;

    public async ValueTask<TokenVerdict> Validate(string token)
    {
        // Continue on a worker thread for cryptography.
        await environment.Workers;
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
            return rules.VerifyClaims(claims.RootElement);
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
}
