using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.RecordRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Reading records and offsets, and deleting records.</summary>
internal sealed class FetchScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("fetched", partitions: 2);
        await Append(topic, BatchOf("a", "b", "c"));
        await Append(topic, BatchOf("d"));
        await CompareFetches(topic);
        await CompareSessions(topic);
        await CompareOffsets(topic);
        await CompareDeletion(topic);
    }

    private async Task CompareFetches(Topic topic)
    {
        await Compare("the start", Fetch(topic));
        await Compare("inside a batch", Fetch(topic, 1));
        await Compare("the end", Fetch(topic, 4));
        await Compare("beyond the end", Fetch(topic, 5));
        await Compare("a negative offset", Fetch(topic, -1));
        await Compare("an empty partition", Fetch(topic, partition: 1));
        await Compare("committed records", Fetch(topic).With(request => request.IsolationLevel = 1));
        await Compare("committed records beyond the end", Fetch(topic, 5).With(request => request.IsolationLevel = 1));
        await Compare(
            "a limit below the first batch",
            Fetch(topic).With(request => request.Topics[0].Partitions[0].PartitionMaxBytes = 1)
        );
        await Compare("a response limit of 0", Fetch(topic).With(request => request.MaxBytes = 0));
        await Compare("no topic", new FetchRequest());
        await Compare("a name given twice", Fetch(topic).Twice(request => request.Topics));
        await Compare("a partition given twice", Fetch(topic).Twice(request => request.Topics[0].Partitions));
        await Compare(
            "a missing and an existing topic",
            Fetch(Missing).With(request => request.Topics.AddRange(Fetch(topic).Topics))
        );
        await Compare("the current leader epoch", Fetch(topic, leaderEpoch: 0), since: 9);
        await Compare("a future leader epoch", Fetch(topic, leaderEpoch: 9), since: 9);
        await Compare(
            "a diverging log",
            Fetch(topic, 9).With(request => request.Topics[0].Partitions[0].LastFetchedEpoch = 0),
            since: 12
        );
        await Compare("a rack", Fetch(topic).With(request => request.RackId = "second"), since: 11);
        await Compare(
            "a broker that is no replica",
            Fetch(topic).With(request => request.ReplicaId = request.ReplicaState.ReplicaId = 9)
        );
    }

    private async Task CompareSessions(Topic topic)
    {
        foreach (var version in Versions(ApiKey.Fetch, since: 7))
        {
            var opened = await CompareAs(
                User.Anonymous,
                version,
                "a new session",
                Fetch(topic, 4).With(request => request.SessionEpoch = 0)
            );
            var id = Assert.IsType<FetchResponse>(opened).SessionId;
            FetchRequest InSession(FetchRequest request, int epoch) =>
                request.With(_ => (request.SessionId, request.SessionEpoch) = (id, epoch));

            await CompareAs(User.Anonymous, version, "a session without changes", InSession(new(), 1));
            await CompareAs(
                User.Anonymous,
                version,
                "a session with an added partition",
                InSession(Fetch(topic, partition: 1), 2)
            );
            await CompareAs(User.Anonymous, version, "a session with a missing topic", InSession(Fetch(Missing), 3));
            await CompareAs(User.Anonymous, version, "a stale session epoch", InSession(new(), 1));
            await CompareAs(User.Anonymous, version, "the end of a session", InSession(Fetch(topic), -1));
            await CompareAs(User.Anonymous, version, "an unknown session", InSession(Fetch(topic), 4));
        }
    }

    private async Task CompareOffsets(Topic topic)
    {
        for (var special = -1; special >= -7; special--)
        {
            await Compare($"timestamp {special}", ListOffsets(topic, special));
            await Compare($"timestamp {special} in an empty partition", ListOffsets(topic, special, partition: 1));
        }

        await Compare("a time", ListOffsets(topic, TimestampMs + 1));
        await Compare("a time after all records", ListOffsets(topic, TimestampMs + 9));
        await Compare("a name given twice", ListOffsets(topic).Twice(request => request.Topics));
        await Compare("a partition given twice", ListOffsets(topic).Twice(request => request.Topics[0].Partitions));
        await Compare("a future leader epoch", ListOffsets(topic, leaderEpoch: 9), since: 4);
        await Compare("a replica", ListOffsets(topic).With(request => request.ReplicaId = 9));

        await Compare("the current epoch", EndOfEpoch(topic));
        await Compare("an empty partition", EndOfEpoch(topic, partition: 1));
        await Compare("an epoch that has not begun", EndOfEpoch(topic, 9));
        await Compare("no epoch", EndOfEpoch(topic, -1));
        await Compare("a future leader epoch", EndOfEpoch(topic, leaderEpoch: 9));
        await Compare("a name given twice", EndOfEpoch(topic).Twice(request => request.Topics));
    }

    private async Task CompareDeletion(Topic topic)
    {
        await Compare("some records", version => DeleteRecords(topic, version + 1));
        await Compare("deleted records", DeleteRecords(topic, 1));
        await Compare("beyond the end", DeleteRecords(topic, 9));
        await Compare("a negative offset", DeleteRecords(topic, -2));
        await Compare("a name given twice", DeleteRecords(topic, 1).Twice(request => request.Topics));
        await Compare("deleted records", Fetch(topic));
        await Compare("deleted records", ListOffsets(topic, -2));
        await Compare("all records", DeleteRecords(topic, -1));
    }
}
