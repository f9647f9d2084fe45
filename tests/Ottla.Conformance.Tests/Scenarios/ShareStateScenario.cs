using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The requests that brokers send to the share coordinator.</summary>
internal sealed class ShareStateScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("share-state");
        await Compare("no state", Read("state", topic));
        await Compare("no state", Summary("state", topic));
        await Compare("no state", Write("state", topic));
        await Compare("no state", Delete("state", topic));
        await Compare("a new state", Initialize("state", topic));
        await Compare("a new state", Read("state", topic));
        await Compare("a batch", Write("state", topic));
        await Compare("a written state", Read("state", topic));
        await Compare("a written state", Summary("state", topic));
        await Compare(
            "a stale state epoch",
            Write("state", topic).With(request => request.Topics[0].Partitions[0].StateEpoch = 1)
        );
        await Compare(
            "a stale state epoch",
            Initialize("state", topic).With(request => request.Topics[0].Partitions[0].StateEpoch = 1)
        );
        await Compare(
            "a stale leader epoch",
            Write("state", topic).With(request => request.Topics[0].Partitions[0].LeaderEpoch = 1)
        );
        await Compare(
            "a stale leader epoch",
            Read("state", topic).With(request => request.Topics[0].Partitions[0].LeaderEpoch = 1)
        );
        await Compare("a written state", Delete("state", topic));

        Func<string, Topic, IRequest>[] requests = [Initialize, Read, Summary, Write, Delete];
        foreach (var requestOf in requests)
            await Compare("a missing topic", requestOf("state", Missing));
    }

    private static InitializeShareGroupStateRequest Initialize(string group, Topic topic) =>
        new()
        {
            GroupId = group,
            Topics = [new() { TopicId = topic.Id, Partitions = [new() { StateEpoch = 2, StartOffset = 1 }] }],
        };

    private static ReadShareGroupStateRequest Read(string group, Topic topic) =>
        new() { GroupId = group, Topics = [new() { TopicId = topic.Id, Partitions = [new() { LeaderEpoch = 2 }] }] };

    private static ReadShareGroupStateSummaryRequest Summary(string group, Topic topic) =>
        new() { GroupId = group, Topics = [new() { TopicId = topic.Id, Partitions = [new() { LeaderEpoch = 2 }] }] };

    private static WriteShareGroupStateRequest Write(string group, Topic topic) =>
        new()
        {
            GroupId = group,
            Topics =
            [
                new()
                {
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            StateEpoch = 2,
                            LeaderEpoch = 2,
                            StartOffset = 1,
                            DeliveryCompleteCount = 2,
                            StateBatches =
                            [
                                new()
                                {
                                    FirstOffset = 2,
                                    LastOffset = 3,
                                    DeliveryState = 2,
                                    DeliveryCount = 1,
                                },
                            ],
                        },
                    ],
                },
            ],
        };

    private static DeleteShareGroupStateRequest Delete(string group, Topic topic) =>
        new() { GroupId = group, Topics = [new() { TopicId = topic.Id, Partitions = [new()] }] };
}
