using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Access;

/// <param name="Mechanisms">Mechanism names, such as `SCRAM-SHA-256`.</param>
internal sealed record UserRow(string Name, string[] Mechanisms);

internal sealed record PasswordRequest(string Name, string Mechanism, string Password);

/// <summary>Manages SCRAM users with DescribeUserScramCredentials and AlterUserScramCredentials.</summary>
internal sealed class UsersApi(ConsoleCluster cluster)
{
    private const int Iterations = 8192;

    private static readonly Dictionary<string, ScramMechanism> _mechanisms = new()
    {
        ["SCRAM-SHA-256"] = ScramMechanism.Sha256,
        ["SCRAM-SHA-512"] = ScramMechanism.Sha512,
    };

    public Task<Listing<UserRow>> List(HttpRequest request, CancellationToken cancellation) =>
        Listing.Of(ListAll(cancellation));

    public async Task<string> SetPassword(PasswordRequest request, CancellationToken cancellation)
    {
        if (!_mechanisms.TryGetValue(request.Mechanism, out var mechanism))
            throw new RefusedException("The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512.");
        if (request.Password.Length == 0)
            throw new RefusedException("The password is empty.");
        var existing = await cluster.Admin.Scram.Describe(request.Name, cancellation).ConfigureAwait(false);

        // The old password would still work with any mechanism that is left out. Kafka takes one for each request.
        var mechanisms = existing.Select(credential => credential.Mechanism).Union([mechanism]).ToList();
        foreach (var changed in mechanisms)
        {
            await cluster
                .Admin.Scram.Alter(request.Name, [(changed, Iterations, request.Password)], [], cancellation)
                .ConfigureAwait(false);
        }

        return $"Saved the {string.Join(" and ", mechanisms.Select(NameOf))} password of user {request.Name}.";
    }

    public async Task<string> Delete(NameRequest user, CancellationToken cancellation)
    {
        var credentials = await cluster.Admin.Scram.Describe(user.Name, cancellation).ConfigureAwait(false);
        if (credentials.Count == 0)
            throw new RefusedException($"User {user.Name} has no credentials.");

        // Kafka refuses a request that names a user twice.
        foreach (var credential in credentials)
            await cluster.Admin.Scram.Alter(user.Name, [], [credential.Mechanism], cancellation).ConfigureAwait(false);
        return $"Deleted the credentials of user {user.Name}.";
    }

    private static string NameOf(ScramMechanism mechanism) =>
        _mechanisms.FirstOrDefault(entry => entry.Value == mechanism).Key ?? "unknown";

    private async Task<IEnumerable<UserRow>> ListAll(CancellationToken cancellation) =>
        (await cluster.Admin.Scram.Describe(null, cancellation).ConfigureAwait(false))
            .GroupBy(credential => credential.User)
            .Select(user => new UserRow(user.Key, [.. user.Select(credential => NameOf(credential.Mechanism))]));
}
