using Ottla.Conformance.Tests.Clusters;
using static Ottla.Conformance.Tests.Scenarios.TopicRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>A user over the quota for changes of partitions, whom only newer versions can refuse (KIP-599).</summary>
internal sealed class ThrottleScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("throttled");
        var quota = new AlterClientQuotasRequest.EntryData
        {
            Entity = [new() { EntityType = "user", EntityName = nameof(User.Admin) }],
            Ops = [new() { Key = "controller_mutation_rate", Value = 0.001 }],
        };
        await Call<AlterClientQuotasResponse>(new AlterClientQuotasRequest { Entries = [quota] });
        await Session.WaitForMetadata();

        // A throttled connection is muted, so each request gets a new one.
        await CompareThrottled(7, "the request that uses up the quota", Create(NewTopic("within-quota")));
        foreach (var version in Versions(ApiKey.CreateTopics, since: 6))
            await CompareThrottled(version, "an exceeded quota", Create(NewTopic("over-quota")));
        await CompareThrottled(3, "an exceeded quota", Grow(topic.Name, 2));
        foreach (var version in Versions(ApiKey.DeleteTopics, since: 5))
            await CompareThrottled(version, "an exceeded quota", Delete(topic.Name));
        await CompareThrottled(5, "an exceeded quota", Create(NewTopic("over-quota")));
        await CompareThrottled(2, "an exceeded quota", Grow(topic.Name, 2));
        await CompareThrottled(4, "an exceeded quota", Delete(topic.Name));
    }

    private async Task CompareThrottled(short version, string situation, IRequest request)
    {
        Session.Disconnect(new Route(Listener, User.Admin));
        await CompareAs(User.Admin, version, situation, request);
    }
}
