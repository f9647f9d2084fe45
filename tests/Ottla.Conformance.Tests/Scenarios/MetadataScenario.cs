using Ottla.Conformance.Tests.Clusters;
using static Ottla.Conformance.Tests.Scenarios.TopicRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The descriptions of topics and coordinators.</summary>
internal sealed class MetadataScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("described", partitions: 3);
        await Compare("one topic", MetadataOf(topic.Name));
        await Compare("an internal topic", MetadataOf("__consumer_offsets"));
        await Compare("an empty list", MetadataOf());
        await Compare("all topics", MetadataOf().With(request => request.Topics = null), since: 1);
        await Compare("a name given twice", MetadataOf(topic.Name, topic.Name));
        await Compare("a missing topic", MetadataOf(Missing.Name), since: 4);
        await Compare("a missing topic given twice", MetadataOf(Missing.Name, Missing.Name), since: 4);
        await Compare("an invalid name", MetadataOf("a b", ""));
        await Compare(
            "an invalid name that may be created",
            MetadataOf("a b").With(request => request.AllowAutoTopicCreation = true),
            since: 4
        );
        await Compare("the metadata log's topic", MetadataOf("__cluster_metadata"), since: 4);
        await Compare("a topic ID", ById(topic.Id), since: 10);
        await Compare("a missing topic ID", ById(Missing.Id), since: 10);
        await Compare("a topic ID given twice", ById(topic.Id).Twice(request => request.Topics), since: 10);
        await Compare(
            "a topic ID and a name",
            ById(topic.Id).With(request => request.Topics!.Add(new() { Name = Session.BarrierTopic })),
            since: 10
        );
        await Compare(
            "a topic with its ID and name",
            MetadataOf(topic.Name).With(request => request.Topics![0].TopicId = topic.Id),
            since: 10
        );

        await Compare("one topic", DescribePartitions(topic.Name));
        await Compare("all topics", DescribePartitions());
        await Compare("a missing topic", DescribePartitions(Missing.Name, "a b"));
        await Compare("a name given twice", DescribePartitions(topic.Name, topic.Name));
        await Compare(
            "a first page",
            DescribePartitions(topic.Name).With(request => request.ResponsePartitionLimit = 2)
        );
        await Compare(
            "a later page",
            DescribePartitions(topic.Name)
                .With(request => request.Cursor = new() { TopicName = topic.Name, PartitionIndex = 2 })
        );
        await Compare(
            "a cursor in another topic",
            DescribePartitions(topic.Name).With(request => request.Cursor = new() { TopicName = Missing.Name })
        );

        await Compare("a group", FindCoordinator(0, "g"));
        await Compare("an empty key", FindCoordinator(0, ""));
        await Compare("a key given twice", FindCoordinator(0, "g").Twice(request => request.CoordinatorKeys), since: 4);
        await Compare("a transaction", FindCoordinator(1, "t"), since: 1);
        await Compare("a share partition", FindCoordinator(2, $"g:{Missing.Id}:0"), since: 1);
        await Compare("an invalid share key", FindCoordinator(2, "g"), since: 1);
        await Compare("an unknown key type", FindCoordinator(9, "g"), since: 1);

        foreach (var version in Versions(ApiKey.Metadata))
        {
            var request = MetadataOf($"automatic-{version}").With(request => request.AllowAutoTopicCreation = true);
            await CompareAt(version, "automatic creation", request);
            await CallUntil<MetadataResponse>(request, created => created.Topics[0].ErrorCode == ErrorCode.None);
            await CompareAs(User.Anonymous, version, "an automatic topic", request);
        }
    }

    private static MetadataRequest ById(Uuid id) =>
        MetadataOf().With(request => request.Topics = [new() { Name = null, TopicId = id }]);

    private static FindCoordinatorRequest FindCoordinator(sbyte type, string key) =>
        new()
        {
            KeyType = type,
            Key = key,
            CoordinatorKeys = [key],
        };
}
