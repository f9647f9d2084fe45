using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.RecordRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>A client that still knows a topic after it was deleted, and after another has taken its name.</summary>
internal sealed class RecreatedTopicScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("recreated");
        await Append(topic, BatchOf("old"));
        var sessionIds = new Dictionary<short, int>();
        foreach (var version in Versions(ApiKey.Fetch, since: 7))
        {
            var opened = await CompareAs(
                Clusters.User.Anonymous,
                version,
                "a session before a deletion",
                Fetch(topic, 1).With(request => request.SessionEpoch = 0)
            );
            sessionIds[version] = Assert.IsType<FetchResponse>(opened).SessionId;
        }

        await Call<DeleteTopicsResponse>(TopicRequests.Delete(topic.Name));
        await CompareRequests("a deleted topic", topic, sessionIds, sessionEpoch: 1);
        await CreateTopic(topic.Name);
        await CompareRequests("a recreated topic", topic, sessionIds, sessionEpoch: 2);
    }

    private async Task CompareRequests(string situation, Topic old, Dictionary<short, int> sessionIds, int sessionEpoch)
    {
        foreach (var (version, id) in sessionIds)
            await CompareAs(
                Clusters.User.Anonymous,
                version,
                $"a session with {situation}",
                new FetchRequest { SessionId = id, SessionEpoch = sessionEpoch }
            );
        foreach (var request in ToLeaderOf(old))
            await Compare(situation, request);
        await Compare(situation, GroupRequests.Commit(new Member("recreated"), old));
        await Compare(situation, GroupRequests.FetchOffsets("recreated", old));
    }
}
