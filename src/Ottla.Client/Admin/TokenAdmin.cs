using Ottla.Client.Connections;
using Ottla.Protocol.Messages;

namespace Ottla.Client.Admin;

/// <summary>A principal, which has a type such as <c>User</c> and a name.</summary>
public readonly record struct Principal(string Type, string Name)
{
    /// <summary>Returns the type and the name, as in <c>User:alice</c>.</summary>
    public override string ToString() => $"{Type}:{Name}";
}

/// <summary>
/// A delegation token (KIP-48). Times are in milliseconds since 1970, and <c>LatestMs</c> is the time beyond which the
/// token cannot be renewed.
/// </summary>
public sealed record DelegationToken(
    string Id,
    ReadOnlyMemory<byte> Hmac,
    Principal Owner,
    Principal Requester,
    IReadOnlyList<Principal> Renewers,
    long IssuedMs,
    long ExpiresMs,
    long LatestMs
);

/// <summary>Manages delegation tokens.</summary>
/// <remarks>
/// It is thread-safe, and reports errors like <see cref="AdminClient"/>. All calls need an authenticated connection.
/// </remarks>
public sealed class TokenAdmin
{
    private readonly AdminCalls _calls;

    internal TokenAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Creates a delegation token.</summary>
    /// <param name="owner">The owner, or null for the caller.</param>
    /// <param name="lifeMs">The maximum lifetime, or -1 for the broker's default.</param>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task<DelegationToken> Create(
        Principal? owner,
        IReadOnlyList<Principal> renewers,
        long lifeMs,
        CancellationToken cancellation = default
    )
    {
        var request = new CreateDelegationTokenRequest
        {
            MaxLifetimeMs = lifeMs,
            Renewers =
            [
                .. renewers.Select(r => new CreateDelegationTokenRequest.CreatableRenewers
                {
                    PrincipalType = r.Type,
                    PrincipalName = r.Name,
                }),
            ],
        };
        var api = Apis.CreateOwnDelegationToken;
        if (owner is { } principal)
        {
            api = Apis.CreateDelegationToken;
            request.OwnerPrincipalType = principal.Type;
            request.OwnerPrincipalName = principal.Name;
        }

        var created = await _calls
            .Call("createDelegationToken", api, request, reply => reply.ErrorCode, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(created.ErrorCode);
        var tokenOwner = new Principal(created.PrincipalType, created.PrincipalName);
        return new DelegationToken(
            created.TokenId,
            created.Hmac,
            tokenOwner,
            RequesterOf(tokenOwner, new(created.TokenRequesterPrincipalType, created.TokenRequesterPrincipalName)),
            renewers,
            created.IssueTimestampMs,
            created.ExpiryTimestampMs,
            created.MaxTimestampMs
        );
    }

    /// <summary>Renews a delegation token.</summary>
    /// <returns>The new expiry time, in milliseconds since 1970.</returns>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task<long> Renew(ReadOnlyMemory<byte> hmac, long periodMs, CancellationToken cancellation = default)
    {
        var request = new RenewDelegationTokenRequest { Hmac = hmac, RenewPeriodMs = periodMs };
        var response = await _calls
            .Call("renewDelegationToken", Apis.RenewDelegationToken, request, reply => reply.ErrorCode, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        return response.ExpiryTimestampMs;
    }

    /// <summary>Changes when a delegation token expires.</summary>
    /// <param name="periodMs">The remaining lifetime. With -1, the token expires immediately.</param>
    /// <returns>The new expiry time, in milliseconds since 1970.</returns>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task<long> Expire(ReadOnlyMemory<byte> hmac, long periodMs, CancellationToken cancellation = default)
    {
        var request = new ExpireDelegationTokenRequest { Hmac = hmac, ExpiryTimePeriodMs = periodMs };
        var response = await _calls
            .Call("expireDelegationToken", Apis.ExpireDelegationToken, request, reply => reply.ErrorCode, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        return response.ExpiryTimestampMs;
    }

    /// <summary>Lists delegation tokens.</summary>
    /// <param name="owners">The owners. If empty, all tokens that the caller may describe are listed.</param>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task<IReadOnlyList<DelegationToken>> List(
        IReadOnlyList<Principal> owners,
        CancellationToken cancellation = default
    )
    {
        // Null requests the tokens of all owners.
        var request = new DescribeDelegationTokenRequest { Owners = null };
        if (owners.Count != 0)
        {
            request.Owners =
            [
                .. owners.Select(owner => new DescribeDelegationTokenRequest.DescribeDelegationTokenOwner
                {
                    PrincipalType = owner.Type,
                    PrincipalName = owner.Name,
                }),
            ];
        }

        var response = await _calls
            .Call(
                "describeDelegationToken",
                Apis.DescribeDelegationToken,
                request,
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        return [.. response.Tokens.Select(ToToken)];
    }

    private static DelegationToken ToToken(DescribeDelegationTokenResponse.DescribedDelegationToken token)
    {
        var owner = new Principal(token.PrincipalType, token.PrincipalName);
        return new DelegationToken(
            token.TokenId,
            token.Hmac,
            owner,
            RequesterOf(owner, new(token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName)),
            [.. token.Renewers.Select(renewer => new Principal(renewer.PrincipalType, renewer.PrincipalName))],
            token.IssueTimestamp,
            token.ExpiryTimestamp,
            token.MaxTimestamp
        );
    }

    /// <summary>Versions before 3 report no requester, because users can create tokens only for themselves.</summary>
    private static Principal RequesterOf(Principal owner, Principal reported) =>
        reported.Type.Length == 0 ? owner : reported;
}
