using System.Security.Cryptography;
using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Security.Sasl;

namespace Ottla.Client.Admin;

/// <summary>How a user proves his password; the values are the protocol's.</summary>
public enum ScramMechanism : sbyte
{
    /// <summary>SCRAM-SHA-256.</summary>
    Sha256 = 1,

    /// <summary>SCRAM-SHA-512.</summary>
    Sha512 = 2,
}

/// <summary>That a user has a password for a mechanism.</summary>
public readonly record struct ScramCredential(string User, ScramMechanism Mechanism, int Iterations);

/// <summary>Passwords of users for SCRAM (KIP-554). None leaves this process: brokers get salted hashes.</summary>
/// <remarks>Any thread; errors as <see cref="AdminClient"/> has them.</remarks>
public sealed class ScramAdmin
{
    private const int SaltBytes = 24;

    private readonly AdminCalls _calls;

    internal ScramAdmin(AdminCalls calls) => _calls = calls;

    /// <param name="user">Null for all; nothing comes of one who has no password.</param>
    /// <param name="cancellation">Gives up.</param>
    public async Task<IReadOnlyList<ScramCredential>> Describe(string? user, CancellationToken cancellation = default)
    {
        var request = new DescribeUserScramCredentialsRequest { Users = user is null ? null : [new() { Name = user }] };
        var answer = await _calls.Ask(
            "describeUserScramCredentials", Apis.DescribeUserScramCredentials, request, a => a.ErrorCode, cancellation).ConfigureAwait(false);
        BrokerException.ThrowIf(answer.ErrorCode, answer.ErrorMessage);
        foreach (var result in answer.Results) BrokerException.ThrowIf(result.ErrorCode == ErrorCode.ResourceNotFound ? ErrorCode.None : result.ErrorCode, result.ErrorMessage);
        return [.. answer.Results.SelectMany(r => r.CredentialInfos.Select(info => new ScramCredential(r.User, (ScramMechanism)info.Mechanism, info.Iterations)))];
    }

    /// <exception cref="BrokerException">It was refused.</exception>
    public async Task Alter(
        string user, IReadOnlyCollection<(ScramMechanism Mechanism, int Iterations, string Password)> set, IReadOnlyCollection<ScramMechanism> removed,
        CancellationToken cancellation = default)
    {
        if (set.Count > 0 && OpenSsl.IsMissing) throw new BrokerException(ErrorCode.UnsupportedSaslMechanism, OpenSsl.Advice);
        var request = new AlterUserScramCredentialsRequest
        {
            Deletions = [.. removed.Select(mechanism => new AlterUserScramCredentialsRequest.ScramCredentialDeletion { Name = user, Mechanism = (sbyte)mechanism })],
            Upsertions = [.. set.Select(credential => Upsertion(user, credential.Mechanism, credential.Iterations, credential.Password))],
        };
        var answer = await _calls.Ask("alterUserScramCredentials", Apis.AlterUserScramCredentials, request, a =>
            a.Results.Count > 0 ? a.Results[0].ErrorCode : ErrorCode.None, cancellation).ConfigureAwait(false);
        foreach (var result in answer.Results) BrokerException.ThrowIf(result.ErrorCode, result.ErrorMessage);
    }

    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion Upsertion(string user, ScramMechanism mechanism, int iterations, string password)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        var hash = mechanism == ScramMechanism.Sha256 ? ScramHash.Sha256 : ScramHash.Sha512;
        return new()
        {
            Name = user,
            Mechanism = (sbyte)mechanism,
            Iterations = iterations,
            Salt = salt,
            // beyond what brokers take it would only cost time
            SaltedPassword = hash.SaltPassword(password, salt, Math.Clamp(iterations, 1, 16_384)),
        };
    }
}
