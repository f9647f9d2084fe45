using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using Ottla.Console.Http;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Schemas.Remote;
using Ottla.Security;
using Ottla.Security.Sasl;

namespace Ottla.Console.Logins;

/// <summary>
/// The credentials of a user who logged in to the web console as a Kafka principal. They are kept in memory until the
/// session ends.
/// </summary>
/// <remarks>
/// It is thread-safe. A broker keeps serving a connection whose user was deleted, so the credentials are verified again
/// periodically.
/// </remarks>
internal sealed class KafkaIdentity
{
    private static readonly TimeSpan _verificationInterval = TimeSpan.FromMinutes(1);
    private static readonly LinkOptions _connectionOptions = new()
    {
        ClientId = "ottla-console",
        ConnectTimeoutMs = 8_000,
        RequestTimeoutMs = 8_000,
    };

    private readonly KafkaLogin _login;
    private readonly NetworkPlatform _platform;

    /// <summary>Returns the Authorization header for the cluster's schema registry.</summary>
    private readonly Func<string> _getAuthorizationHeader;

    private long _verifiedAt;

    private KafkaIdentity(
        KafkaLogin login,
        NetworkPlatform platform,
        ISaslClient sasl,
        Func<string> getAuthorizationHeader
    )
    {
        (_login, _getAuthorizationHeader) = (login, getAuthorizationHeader);
        _platform = platform with { Security = new ClientSecurity(login.Tls, sasl) };
        _verifiedAt = platform.Time.GetTimestamp();
    }

    /// <summary>The user's display name and groups from the token, for the page's header.</summary>
    public IEnumerable<Claim> Claims =>
        Tokens is null
            ? []
            :
            [
                new(ClaimTypes.GivenName, Tokens.DisplayName ?? Tokens.User),
                .. Tokens.Groups.Select(name => new Claim(ClaimTypes.Role, name)),
            ];

    /// <summary>Null for a login with a password.</summary>
    private OidcTokens? Tokens { get; init; }

    /// <summary>
    /// Logs in to a broker with a password. Returns null if the cluster rejects the password for every mechanism.
    /// </summary>
    /// <exception cref="RefusedException">No broker could be reached.</exception>
    public static async Task<KafkaIdentity?> LogIn(
        KafkaLogin login,
        NetworkPlatform platform,
        string user,
        string password
    )
    {
        // Mechanisms for which the user is known to have no credential come last. They are still tried after a wrong
        // password, so that timing does not reveal which users exist.
        foreach (var mechanism in login.Mechanisms.OrderBy(mechanism => login.LacksUser?.Invoke(mechanism, user)))
        {
            var sasl = SaslMechanisms.CreatePasswordClient(mechanism, user, password, login.Environment);
            var identity = new KafkaIdentity(login, platform, sasl, () => RegistryEndpoint.Basic($"{user}:{password}"));
            if (await identity.IsAccepted().ConfigureAwait(false))
                return identity;
        }

        return null;
    }

    /// <summary>
    /// Logs in to a broker with a single sign-on (OIDC) token. Returns null if the cluster rejects the token.
    /// </summary>
    /// <exception cref="RefusedException">No broker could be reached.</exception>
    public static async Task<KafkaIdentity?> LogIn(KafkaLogin login, NetworkPlatform platform, OidcTokens tokens)
    {
        var sasl = SaslMechanisms.CreateOAuthClient(CurrentToken, extensions: [], login.Environment);
        var identity = new KafkaIdentity(login, platform, sasl, () => $"Bearer {tokens.BrokerToken}")
        {
            Tokens = tokens,
        };
        return await identity.IsAccepted().ConfigureAwait(false) ? identity : null;

        // The token's lifetime is reported as 0, so that the SASL client requests the current token for each login.
        async Task<(string, double?)> CurrentToken() =>
            await tokens.EnsureFresh().ConfigureAwait(false)
                ? (tokens.BrokerToken, 0)
                : throw new IOException("the single sign-on has ended");
    }

    /// <summary>
    /// Returns the console's options for this user. The configured metrics addresses are removed, so the console must
    /// discover them with DescribeConfigs as this user. A user without that permission therefore sees no metrics.
    /// </summary>
    public ConsoleOptions ApplyTo(ConsoleOptions options) =>
        options with
        {
            BootstrapServers = _login.BootstrapServers,
            Connection = new()
            {
                BootstrapServers = _login.BootstrapServers(),
                ClientId = _connectionOptions.ClientId,
                Security = _platform.Security,
            },
            Metrics = new Dictionary<int, NodeAddress>(),
            Registry = options.Registry?.ForPrincipal(_getAuthorizationHeader),
        };

    /// <summary>
    /// Checks that the session may continue, by logging in to a broker at most once a minute. Returns false only if a
    /// broker rejects the credentials or the single sign-on has ended, so an unreachable cluster logs no user out.
    /// </summary>
    public async ValueTask<bool> IsStillValid()
    {
        if (Tokens is not null && !await Tokens.EnsureFresh().ConfigureAwait(false))
            return false;
        var lastVerifiedAt = Volatile.Read(ref _verifiedAt);
        if (_platform.Time.GetElapsedTime(lastVerifiedAt) < _verificationInterval)
            return true;

        var isAnotherCallerVerifying =
            Interlocked.CompareExchange(ref _verifiedAt, _platform.Time.GetTimestamp(), lastVerifiedAt)
            != lastVerifiedAt;
        if (isAnotherCallerVerifying)
            return true;

        var error = await TryAuthenticate().ConfigureAwait(false);
        return error?.Failure != LinkFailure.Authentication;
    }

    private async Task<bool> IsAccepted()
    {
        var error = await TryAuthenticate().ConfigureAwait(false);
        if (error is null)
            return true;
        if (error.Failure == LinkFailure.Authentication)
            return false;
        throw new RefusedException($"Cannot verify the login: {error.Text}.", StatusCodes.Status502BadGateway);
    }

    /// <summary>
    /// Tries the bootstrap servers until one accepts or rejects the credentials. Returns null on success, and otherwise
    /// the last error.
    /// </summary>
    private async Task<LinkError?> TryAuthenticate()
    {
        LinkError? error = null;
        foreach (var address in _login.BootstrapServers())
        {
            var opened = await Connection
                .Open(address, _connectionOptions, _platform, CancellationToken.None)
                .ConfigureAwait(false);
            opened.Connection?.Dispose();
            error = opened.Error;
            if (error is null or { Failure: LinkFailure.Authentication })
                return error;
        }

        // Without an error, the list of bootstrap servers was empty.
        return error ?? throw new RefusedException("The node is still starting. Try again in a moment.");
    }
}
