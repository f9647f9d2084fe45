using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Ottla.Console.Logins;

/// <summary>
/// A single sign-on in progress. It is stored only in a cookie, so unauthenticated clients use no memory on the node.
/// </summary>
/// <param name="Secret">A random value from which the state, the nonce and the PKCE verifier are derived.</param>
/// <param name="IsHttps">Whether the browser reaches the console over HTTPS, possibly through a proxy.</param>
internal sealed record OidcAttempt(string Secret, bool IsHttps)
{
    public const string CallbackPath = "/api/sso/callback";

    /// <summary>The provider returns it with its redirect, which ties the redirect to this browser's cookie.</summary>
    public string State => Hash($"state {Secret}");

    /// <summary>The provider puts it into the ID token, which ties the token to this attempt.</summary>
    public string Nonce => Hash($"nonce {Secret}");

    /// <summary>
    /// Sent with the authorization code to redeem it (PKCE, RFC 7636). A stolen code is useless without it.
    /// </summary>
    public string CodeVerifier => Hash($"verifier {Secret}");

    /// <summary>Sent at the start of the login, so that the provider can later check the verifier.</summary>
    public string CodeChallenge => Hash(CodeVerifier);

    private string Scheme => IsHttps ? "https" : "http";

    public static OidcAttempt? FromCookie(string? cookie) =>
        cookie?.Split('.') is [var scheme, { Length: > 0 } secret] ? new(secret, scheme == "https") : null;

    public string ToCookie() => $"{Scheme}.{Secret}";

    /// <summary>
    /// The URL to which the provider redirects the browser. Taking the host from the request is safe, because the
    /// provider rejects a URL that is not registered for the client.
    /// </summary>
    public string RedirectUri(HttpRequest browser) => $"{Scheme}://{browser.Host}{browser.PathBase}{CallbackPath}";

    private static string Hash(string text) => Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
