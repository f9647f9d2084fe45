using System.Security.Cryptography;
using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Security.Sasl;

namespace Ottla.Client.Admin;

/// <summary>A SCRAM mechanism.</summary>
public enum ScramMechanism : sbyte
{
    /// <summary>SCRAM-SHA-256.</summary>
    Sha256 = 1,

    /// <summary>SCRAM-SHA-512.</summary>
    Sha512 = 2,
}

/// <summary>A user's credential for one SCRAM mechanism.</summary>
public readonly record struct ScramCredential(string User, ScramMechanism Mechanism, int Iterations);

/// <summary>Manages SCRAM credentials (KIP-554). Brokers receive salted hashes, never passwords.</summary>
/// <remarks>It is thread-safe, and reports errors like <see cref="AdminClient"/>.</remarks>
public sealed class ScramAdmin
{
    private const int SaltBytes = 24;

    private readonly AdminCalls _calls;

    internal ScramAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists SCRAM credentials.</summary>
    /// <param name="user">The user, or null for all. A user without credentials is omitted.</param>
    /// <param name="cancellation">Cancels the call.</param>
    public async Task<IReadOnlyList<ScramCredential>> Describe(string? user, CancellationToken cancellation = default)
    {
        // Null also means all users, but Apache Kafka never responds to that if it denies the request.
        var request = new DescribeUserScramCredentialsRequest { Users = user is null ? [] : [new() { Name = user }] };
        var response = await _calls
            .Call(
                "describeUserScramCredentials",
                Apis.DescribeUserScramCredentials,
                request,
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        foreach (var result in response.Results)
        {
            if (result.ErrorCode != ErrorCode.ResourceNotFound)
                BrokerException.ThrowIf(result.ErrorCode, result.ErrorMessage);
        }
        return
        [
            .. response.Results.SelectMany(r =>
                r.CredentialInfos.Select(info => new ScramCredential(
                    r.User,
                    (ScramMechanism)info.Mechanism,
                    info.Iterations
                ))
            ),
        ];
    }

    /// <summary>Sets or deletes SCRAM credentials.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task Alter(
        string user,
        IReadOnlyCollection<(ScramMechanism Mechanism, int Iterations, string Password)> set,
        IReadOnlyCollection<ScramMechanism> removed,
        CancellationToken cancellation = default
    )
    {
        // Hashing a password needs the system's OpenSSL library.
        if (set.Count > 0 && OpenSsl.IsMissing)
            throw new BrokerException(ErrorCode.UnsupportedSaslMechanism, OpenSsl.Advice);
        var request = new AlterUserScramCredentialsRequest
        {
            Deletions =
            [
                .. removed.Select(mechanism => new AlterUserScramCredentialsRequest.ScramCredentialDeletion
                {
                    Name = user,
                    Mechanism = (sbyte)mechanism,
                }),
            ],
            Upsertions =
            [
                .. set.Select(credential =>
                    Upsertion(user, credential.Mechanism, credential.Iterations, credential.Password)
                ),
            ],
        };
        var response = await _calls
            .Call(
                "alterUserScramCredentials",
                Apis.AlterUserScramCredentials,
                request,
                reply => reply.Results.Count > 0 ? reply.Results[0].ErrorCode : ErrorCode.None,
                cancellation
            )
            .ConfigureAwait(false);
        foreach (var result in response.Results)
            BrokerException.ThrowIf(result.ErrorCode, result.ErrorMessage);
    }

    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion Upsertion(
        string user,
        ScramMechanism mechanism,
        int iterations,
        string password
    )
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        var hash = mechanism == ScramMechanism.Sha256 ? ScramHash.Sha256 : ScramHash.Sha512;
        return new()
        {
            Name = user,
            Mechanism = (sbyte)mechanism,
            Iterations = iterations,
            Salt = salt,
            // Brokers reject more than 16,384 iterations, so computing more would only waste time.
            SaltedPassword = hash.SaltPassword(password, salt, Math.Clamp(iterations, 1, 16_384)),
        };
    }
}
