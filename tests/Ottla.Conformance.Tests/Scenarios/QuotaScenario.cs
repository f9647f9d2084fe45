namespace Ottla.Conformance.Tests.Scenarios;

internal sealed class QuotaScenario : Scenario
{
    private const sbyte DefaultEntity = 1;
    private const sbyte AnyEntity = 2;

    public override async Task Run()
    {
        var user = Own("limited");
        await Compare("a user", Alter("user", user));
        await Compare(
            "a user and a client ID",
            Alter("user", user)
                .With(request =>
                    request.Entries[0].Entity.Add(new() { EntityType = "client-id", EntityName = "client" })
                )
        );
        await Compare("the default client ID", Alter("client-id", null, value: 1e12));
        await Compare("an address", Alter("ip", "127.0.0.9", "connection_creation_rate"));
        await Compare("a wrong key for an address", Alter("ip", "127.0.0.9"));
        await Compare("an unknown entity type", Alter("other", user));
        await Compare("an empty name", Alter("user", ""));
        await Compare("no entity", Alter("user", user).With(request => request.Entries[0].Entity = []));
        await Compare("an unknown key", Alter("user", user, "no_such_rate"));
        await Compare("a negative value", Alter("user", user, value: -1));
        await Compare("a fraction of a byte", Alter("user", user, value: 1.5));
        await Compare("a name given twice", Alter("user", user).Twice(request => request.Entries));
        await Compare("a key given twice", Alter("user", user).Twice(request => request.Entries[0].Ops));
        await Compare("only validation", Alter("user", "validated").With(request => request.ValidateOnly = true));

        await Compare("all quotas", new DescribeClientQuotasRequest());
        await Compare("a user", Describe("user", user));
        await Compare("only a user", Describe("user", user).With(request => request.Strict = true));
        await Compare("any user", Describe("user", null, AnyEntity));
        await Compare("the default client ID", Describe("client-id", null, DefaultEntity));
        await Compare("a missing user", Describe("user", "missing"));
        await Compare("an exact match without a name", Describe("user", null));
        await Compare("an unknown entity type", Describe("other", user));
        await Compare("a type given twice", Describe("user", user).Twice(request => request.Components));
        await Compare("a removal", Alter("client-id", null).With(request => request.Entries[0].Ops[0].Remove = true));
    }

    private static AlterClientQuotasRequest Alter(
        string type,
        string? name,
        string key = "producer_byte_rate",
        double value = 1_000
    ) =>
        new()
        {
            Entries =
            [
                new()
                {
                    Entity = [new() { EntityType = type, EntityName = name }],
                    Ops = [new() { Key = key, Value = value }],
                },
            ],
        };

    private static DescribeClientQuotasRequest Describe(string type, string? name, sbyte matchType = 0) =>
        new()
        {
            Components =
            [
                new()
                {
                    EntityType = type,
                    Match = name,
                    MatchType = matchType,
                },
            ],
        };
}
