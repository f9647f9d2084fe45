using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.TopicRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Creating, growing and deleting topics, and elections and reassignments on one broker.</summary>
internal sealed class TopicScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("existing.topic");
        await CompareCreation(topic);
        await CompareGrowth(topic);
        await CompareDeletion(topic);
        await CompareElectionsAndReassignments(topic);
        await CompareTimeoutsOfZero();
    }

    private async Task CompareCreation(Topic existing)
    {
        var name = Own("refused");
        await Compare("a new topic", version =>
            Create(NewTopic(Own($"new-{version}"), 2, 1, ("retention.ms", "1000000")))
        );
        await Compare("the defaults", version => Create(NewTopic(Own($"default-{version}"), -1, -1)));
        await Compare("an assignment", version => Create(NewTopicOn(Own($"assigned-{version}"), [1])));
        await Compare("only validation", Create(NewTopic(name)).With(request => request.ValidateOnly = true));
        await Compare("an existing topic", Create(NewTopic(existing.Name)));
        await Compare("a colliding name", Create(NewTopic(existing.Name.Replace('.', '_'))));
        await Compare(
            "invalid names",
            Create(NewTopic("a b"), NewTopic(""), NewTopic(".."), NewTopic(new string('x', 250)))
        );
        await Compare("the metadata log's topic", Create(NewTopic("__cluster_metadata")));
        await Compare("a name given twice", Create(NewTopic(name), NewTopic(name)));
        await Compare("no topic", Create());
        await Compare("no partitions", Create(NewTopic(name, partitions: 0)));
        await Compare("no replicas", Create(NewTopic(name, replicas: 0)));
        await Compare("more replicas than brokers", Create(NewTopic(name, replicas: 3)));
        await Compare("an unknown broker", Create(NewTopicOn(name, [9])));
        await Compare("a broker given twice", Create(NewTopicOn(name, [1, 1])));
        await Compare(
            "an assignment and a count",
            Create(NewTopicOn(name, [1]).With(topic => topic.NumPartitions = 1))
        );
        await Compare(
            "an assignment with a gap",
            Create(NewTopicOn(name, [1]).With(topic => topic.Assignments[0].PartitionIndex = 1))
        );
        await Compare("an unknown config", Create(NewTopic(name, 1, 1, ("no.such.config", "1"))));
        await Compare("an invalid config", Create(NewTopic(name, 1, 1, ("retention.ms", "soon"))));
        await Compare("a config without a value", Create(NewTopic(name, 1, 1, ("retention.ms", null))));
        await Compare("a config given twice", version =>
            Create(NewTopic(Own($"repeated-{version}"), 1, 1, ("flush.ms", "1"), ("flush.ms", "2")))
        );
    }

    private async Task CompareGrowth(Topic topic)
    {
        await Compare("more partitions", version => Grow(topic.Name, 2 + version));
        await Compare("only validation", Grow(topic.Name, 20).With(request => request.ValidateOnly = true));
        await Compare("fewer partitions", Grow(topic.Name, 1));
        await Compare("a missing topic", Grow(Missing.Name, 2));
        await Compare("a name given twice", Grow(topic.Name, 20).Twice(request => request.Topics));
        await Compare(
            "too few assignments",
            Grow(topic.Name, 20).With(request => request.Topics[0].Assignments = [new() { BrokerIds = [1] }])
        );
        await Compare(
            "an unknown broker",
            Grow(topic.Name, 6).With(request => request.Topics[0].Assignments = [new() { BrokerIds = [9] }])
        );
    }

    private async Task CompareDeletion(Topic kept)
    {
        foreach (var version in Versions(ApiKey.DeleteTopics))
            await CompareAt(version, "an existing topic", Delete((await CreateTopic($"deleted-{version}")).Name));

        await Compare("a missing topic", Delete(Missing.Name));
        await Compare("a name given twice", Delete(kept.Name, kept.Name));
        await Compare("a topic ID", ById((await CreateTopic("deleted-by-id")).Id), since: 6);
        await Compare("a missing topic ID", ById(Missing.Id), since: 6);
        await Compare("a topic ID given twice", ById(kept.Id).Twice(request => request.Topics), since: 6);
        await Compare("neither an ID nor a name", ById(Uuid.Zero), since: 6);
        await Compare("an ID with a name", ById(kept.Id).With(request => request.Topics[0].Name = kept.Name), since: 6);
        await Compare(
            "a topic, by name and by ID, given twice",
            ById(kept.Id).With(request => request.Topics.Add(new() { Name = kept.Name })),
            since: 6
        );
    }

    private async Task CompareElectionsAndReassignments(Topic topic)
    {
        await Compare("the preferred leader", Elect(topic));
        await Compare("a missing topic", Elect(Missing));
        await Compare("a missing partition", Elect(topic, partition: 99));
        await Compare("a name given twice", Elect(topic).Twice(request => request.TopicPartitions));
        await Compare("an unclean election with a leader", Elect(topic, type: 1), since: 1);

        await Compare("the same replicas", Reassign(topic, [1]));
        await Compare("nothing to cancel", Reassign(topic, null));
        await Compare("a missing topic", Reassign(Missing, [1]));
        await Compare("a missing partition", Reassign(topic, [1], partition: 99));
        await Compare("an unknown broker", Reassign(topic, [9]));
        await Compare("no replicas", Reassign(topic, []));
        await Compare("a broker given twice", Reassign(topic, [1, 1]));
        await Compare("a name given twice", Reassign(topic, [1]).Twice(request => request.Topics));
        await Compare("none in progress", new ListPartitionReassignmentsRequest());
        await Compare(
            "a missing topic",
            new ListPartitionReassignmentsRequest { Topics = [new() { Name = Missing.Name, PartitionIndexes = [0] }] }
        );
    }

    private async Task CompareTimeoutsOfZero()
    {
        const string Situation = "a timeout of 0";
        var topic = await CreateTopic("hurried");
        await Compare(Situation, Elect(topic).With(request => request.TimeoutMs = 0));
        await Compare(Situation, Reassign(topic, [1]).With(request => request.TimeoutMs = 0));
        await Compare(Situation, version => Grow(topic.Name, 2 + version).With(request => request.TimeoutMs = 0));
        await Compare(Situation, Delete(topic.Name).With(request => request.TimeoutMs = 0));
        await Compare(Situation, Create(NewTopic(topic.Name)).With(request => request.TimeoutMs = 0));
        await Call<DeleteTopicsResponse>(Delete(topic.Name));
    }

    private static DeleteTopicsRequest ById(Uuid id) =>
        Delete().With(request => request.Topics = [new() { TopicId = id }]);
}
