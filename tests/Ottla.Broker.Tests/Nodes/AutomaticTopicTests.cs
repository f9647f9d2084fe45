using Ottla.Broker.Shares.InFlight;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Node 1 is the controller, and clients connect to broker 2.</summary>
public sealed class AutomaticTopicTests
{
    private static readonly string[] _roles = ["controller", "broker", "broker"];
    private static readonly (string, string)[] _controllerDefaults =
    [
        ("num.partitions@1", "3"),
        ("default.replication.factor@1", "2"),
    ];

    [Theory]
    [InlineData("auto.create.topics.enable", "true", 3, 2)]
    [InlineData("num.partitions@2", "1", 1, 2)]
    [InlineData("default.replication.factor@2", "1", 3, 1)]
    [InlineData("ottla.topic.policy.min.replication.factor", "2", 3, 2)]
    public async Task A_default_that_the_broker_does_not_set_is_that_of_the_controller(
        string name,
        string value,
        int partitions,
        int replicas
    )
    {
        await using var cluster = await TestCluster.Start(_roles, [.. _controllerDefaults, (name, value)]);
        using var client = await cluster.Connect(2);

        Assert.Equal((partitions, replicas), await WaitForTopic(client, "t", allowsCreation: true));
    }

    [Fact]
    public async Task A_dead_letter_topic_has_the_defaults_of_the_controller()
    {
        await using var cluster = await TestCluster.Start(
            ["controller", "broker"],
            ("num.partitions@1", "3"),
            (DeadLetters.AutoCreateConfig, "true"),
            ("offsets.topic.replication.factor", "1"),
            ("share.coordinator.state.topic.replication.factor", "1"),
            ("share.coordinator.state.topic.min.isr", "1")
        );
        using var client = await cluster.Connect(2);
        var topic = await client.CreateTopic("jobs");
        await client.Produce(topic, Batch.Of("v"));
        await ShareClient.CreateGroup(
            client,
            "g",
            topic,
            ("share.auto.offset.reset", "earliest"),
            (DeadLetters.TopicConfig, "dlq.jobs")
        );
        using var worker = new ShareClient(await cluster.Connect(2), "g", "a", topic);
        await worker.Take();

        await worker.Acknowledge(0, 0, AcknowledgeType.Reject);

        Assert.Equal((3, 1), await WaitForTopic(client, "dlq.jobs", allowsCreation: false));
    }

    private static async Task<(int Partitions, int Replicas)> WaitForTopic(
        WireClient client,
        string name,
        bool allowsCreation
    )
    {
        var request = new MetadataRequest { Topics = [new() { Name = name }], AllowAutoTopicCreation = allowsCreation };
        var response = await TestWait.Until(
            () => client.Call<MetadataResponse>(request, 12),
            found => found.Topics[0].Partitions.Count > 0
        );
        var partitions = response.Topics[0].Partitions;
        return (partitions.Count, partitions[0].ReplicaNodes.Count);
    }
}
