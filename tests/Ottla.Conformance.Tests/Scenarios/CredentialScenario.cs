using Ottla.Conformance.Tests.Clusters;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>SCRAM credentials and delegation tokens.</summary>
internal sealed class CredentialScenario : Scenario
{
    public override async Task Run()
    {
        await CompareScram(Own("scram"));
        await CompareTokens();
    }

    private async Task CompareScram(string user)
    {
        await Compare("a new user", Upsert(user));
        await Compare("too few iterations", Upsert(user, iterations: 1));
        await Compare("too many iterations", Upsert(user, iterations: 100_000));
        await Compare("an unknown mechanism", Upsert(user, mechanism: 9));
        await Compare("an empty name", Upsert(""));
        await Compare("a name given twice", Upsert(user).Twice(request => request.Upsertions));
        await Compare(
            "two mechanisms",
            Upsert(user).With(request => request.Upsertions.AddRange(Upsert(user, mechanism: 2).Upsertions))
        );
        // Kafka never responds to this request if it fails, as it does on a controller and for a denied user.
        if (Listener == Listener.Broker)
            await CompareAs(User.Anonymous, "all users", new DescribeUserScramCredentialsRequest { Users = null });
        await Compare("an empty list", Describe());
        await Compare("a user and a missing one", Describe(user, "missing"));
        await Compare("a name given twice", Describe(user, user));
        await Compare(
            "a deletion",
            new AlterUserScramCredentialsRequest { Deletions = [new() { Name = user, Mechanism = 1 }] }
        );
        await Compare(
            "a missing user",
            new AlterUserScramCredentialsRequest { Deletions = [new() { Name = "missing", Mechanism = 1 }] }
        );
    }

    private async Task CompareTokens()
    {
        var create = new CreateDelegationTokenRequest
        {
            MaxLifetimeMs = -1,
            OwnerPrincipalType = null,
            OwnerPrincipalName = null,
        };
        var describe = new DescribeDelegationTokenRequest
        {
            Owners = [new() { PrincipalType = "User", PrincipalName = nameof(User.Admin) }],
        };
        await CompareAs(User.Anonymous, "no login", create);
        await CompareAs(User.Anonymous, "no login", describe);
        foreach (var version in Versions(ApiKey.CreateDelegationToken))
        {
            var created = Assert.IsType<CreateDelegationTokenResponse>(
                await CompareAs(User.Admin, version, "a token", create)
            );
            await CompareAs(User.Admin, version, "a token", describe);
            await CompareAs(User.Nobody, version, "a token", describe);
            await CompareRenewalAndExpiry(Math.Min(version, (short)2), $"a token of version {version}", created.Hmac);
        }

        foreach (var version in Versions(ApiKey.RenewDelegationToken))
            await CompareRenewalAndExpiry(version, "a missing token", new byte[64]);
        await CompareAs(User.Admin, "no owner", new DescribeDelegationTokenRequest { Owners = [] });
        await CompareAs(
            User.Admin,
            "a renewer that is no user",
            create.With(request => request.Renewers = [new() { PrincipalType = "Group", PrincipalName = "g" }])
        );
        var forOther = new CreateDelegationTokenRequest
        {
            MaxLifetimeMs = -1,
            OwnerPrincipalType = "User",
            OwnerPrincipalName = "other",
        };
        await CompareAs(User.Nobody, 3, "another owner", forOther);
        await CompareAs(User.Admin, 3, "another owner", forOther);
    }

    private async Task CompareRenewalAndExpiry(short version, string situation, ReadOnlyMemory<byte> hmac)
    {
        foreach (var user in new[] { User.Anonymous, User.Nobody, User.Admin })
        {
            await CompareAs(
                user,
                version,
                situation,
                new RenewDelegationTokenRequest { Hmac = hmac, RenewPeriodMs = 7_200_000 }
            );
            await CompareAs(
                user,
                version,
                situation,
                new ExpireDelegationTokenRequest { Hmac = hmac, ExpiryTimePeriodMs = -1 }
            );
        }
    }

    private static AlterUserScramCredentialsRequest Upsert(string user, sbyte mechanism = 1, int iterations = 4096) =>
        new()
        {
            Upsertions =
            [
                new()
                {
                    Name = user,
                    Mechanism = mechanism,
                    Iterations = iterations,
                    Salt = new byte[16],
                    SaltedPassword = new byte[mechanism == 2 ? 64 : 32],
                },
            ],
        };

    private static DescribeUserScramCredentialsRequest Describe(params string[] users) =>
        new() { Users = [.. users.Select(user => new DescribeUserScramCredentialsRequest.UserName { Name = user })] };
}
