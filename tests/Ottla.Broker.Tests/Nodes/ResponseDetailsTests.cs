using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// Tests response details beyond the error code: error messages, and which entries are repeated or omitted.
/// </summary>
/// <remarks>Each expectation was compared with Apache Kafka's response to the same request.</remarks>
public sealed class ResponseDetailsTests
{
    [Fact]
    public async Task Success_has_the_message_that_clients_expect_of_each_api()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var created = await client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                Topics =
                [
                    new()
                    {
                        Name = "events",
                        NumPartitions = 1,
                        ReplicationFactor = 1,
                    },
                ],
            },
            7
        );
        Assert.Null(created.Topics[0].ErrorMessage);
        var described = await client.Call<DescribeConfigsResponse>(
            new DescribeConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = "events" }] },
            4
        );
        Assert.Equal("", described.Results[0].ErrorMessage);
        Assert.Null(
            (
                await client.Call<ListPartitionReassignmentsResponse>(new ListPartitionReassignmentsRequest(), 0)
            ).ErrorMessage
        );
        Assert.Null(
            (
                await client.Call<AlterPartitionReassignmentsResponse>(new AlterPartitionReassignmentsRequest(), 0)
            ).ErrorMessage
        );
        var found = await TestWait.Until(
            () => client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { Key = "g" }, 3),
            response => response.ErrorCode == ErrorCode.None
        );
        Assert.Equal("NONE", found.ErrorMessage);
        Assert.Equal(
            "",
            (await client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = ["g"] }, 4))
                .Coordinators[0]
                .ErrorMessage
        );
    }

    [Fact]
    public async Task Finding_a_share_coordinator_creates_its_topic_and_checks_the_key()
    {
        const string Key = "g:AAAAAAAAAAAAAAAAAAAAAQ:7";
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var request = new FindCoordinatorRequest
        {
            KeyType = 2,
            CoordinatorKeys = [Key, "g", "g:t:7", "g:AAAAAAAAAAAAAAAAAAAAAQ:-1"],
        };
        var found = (await client.Call<FindCoordinatorResponse>(request, 6)).Coordinators;
        Assert.Equal(
            [ErrorCode.None, ErrorCode.InvalidRequest, ErrorCode.InvalidRequest, ErrorCode.InvalidRequest],
            found.Select(one => one.ErrorCode)
        );
        Assert.Equal(1, found[0].NodeId);
    }

    [Fact]
    public async Task An_unknown_topic_is_rejected_with_the_standard_message()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var deleted = await client.Call<DeleteTopicsResponse>(
            new DeleteTopicsRequest { Topics = [new() { Name = "nope" }, new() { TopicId = new Uuid(1, 2) }] },
            6
        );
        Assert.Equal(
            [
                (ErrorCode.UnknownTopicOrPartition, "This server does not host this topic-partition."),
                (ErrorCode.UnknownTopicId, "This server does not host this topic ID."),
            ],
            deleted.Responses.Select(response => (response.ErrorCode, response.ErrorMessage!))
        );
        var producers = await client.Call<DescribeProducersResponse>(
            new DescribeProducersRequest { Topics = [new() { Name = "nope", PartitionIndexes = [0] }] },
            0
        );
        Assert.Equal("This server does not host this topic-partition.", producers.Topics[0].Partitions[0].ErrorMessage);
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(2, 1)]
    [InlineData(int.MaxValue, 0)]
    public async Task A_page_of_partitions_begins_at_the_cursor_wherever_that_is(int from, int partitions)
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        await client.CreateTopic("events", partitions: 3);
        var request = new DescribeTopicPartitionsRequest
        {
            Topics = [new() { Name = "events" }],
            ResponsePartitionLimit = int.MaxValue,
            Cursor = new() { TopicName = "events", PartitionIndex = from },
        };
        var page = await client.Call<DescribeTopicPartitionsResponse>(request, 0);
        Assert.Equal(partitions, Assert.Single(page.Topics).Partitions.Count);
        Assert.Null(page.NextCursor);
    }

    [Theory]
    [InlineData("events", -1)]
    [InlineData("others", 0)]
    public async Task An_invalid_cursor_is_rejected(string topic, int partition)
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        await client.CreateTopic("events");
        var request = new DescribeTopicPartitionsRequest
        {
            Topics = [new() { Name = "events" }],
            Cursor = new() { TopicName = topic, PartitionIndex = partition },
        };
        var response = Assert.Single((await client.Call<DescribeTopicPartitionsResponse>(request, 0)).Topics);
        Assert.Equal(
            ("events", ErrorCode.InvalidRequest, 0),
            (response.Name, response.ErrorCode, response.Partitions.Count)
        );
    }

    [Fact]
    public async Task A_resource_that_is_requested_twice_is_described_twice()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        DescribeConfigsRequest.DescribeConfigsResource one = new()
        {
            ResourceType = 4,
            ResourceName = "1",
            ConfigurationKeys = ["log.dirs", "log.dirs"],
        };
        var described = await client.Call<DescribeConfigsResponse>(
            new DescribeConfigsRequest { Resources = [one, one] },
            4
        );
        Assert.Equal(2, described.Results.Count);
        Assert.All(described.Results, result => Assert.Single(result.Configs));
    }

    [Fact]
    public async Task An_unknown_group_has_no_authorized_operations()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        await client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { Key = "nope" }, 3);
        var classic = await TestWait.Until(
            () =>
                client.Call<DescribeGroupsResponse>(
                    new DescribeGroupsRequest { Groups = ["nope"], IncludeAuthorizedOperations = true },
                    6
                ),
            response =>
                response.Groups[0].ErrorCode
                    is not (
                        ErrorCode.CoordinatorLoadInProgress
                        or ErrorCode.CoordinatorNotAvailable
                        or ErrorCode.NotCoordinator
                    )
        );
        Assert.Equal(
            (ErrorCode.GroupIdNotFound, int.MinValue),
            (classic.Groups[0].ErrorCode, classic.Groups[0].AuthorizedOperations)
        );
        var consumer = await client.Call<ConsumerGroupDescribeResponse>(
            new ConsumerGroupDescribeRequest { GroupIds = ["nope"], IncludeAuthorizedOperations = true },
            1
        );
        Assert.Equal(
            (ErrorCode.GroupIdNotFound, int.MinValue),
            (consumer.Groups[0].ErrorCode, consumer.Groups[0].AuthorizedOperations)
        );
    }

    [Fact]
    public async Task ListOffsets_rejects_a_duplicate_partition()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events", partitions: 2);
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        new() { PartitionIndex = 0, Timestamp = -1 },
                        new() { PartitionIndex = 1, Timestamp = -1 },
                        new() { PartitionIndex = 0, Timestamp = -2 },
                    ],
                },
            ],
        };
        var response = await client.Call<ListOffsetsResponse>(request, 11);
        Assert.Equal(
            [(0, ErrorCode.InvalidRequest), (1, ErrorCode.None)],
            response.Topics[0].Partitions.Select(partition => (partition.PartitionIndex, partition.ErrorCode))
        );
    }

    [Fact]
    public async Task A_broker_rejects_DescribeCluster_for_the_controller_endpoint_type()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var response = await client.Call<DescribeClusterResponse>(new DescribeClusterRequest { EndpointType = 2 }, 2);
        Assert.Equal((ErrorCode.MismatchedEndpointType, (sbyte)1), (response.ErrorCode, response.EndpointType));
    }

    [Fact]
    public async Task An_unknown_log_directory_is_reported_before_an_unknown_topic()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var response = await client.Call<AlterReplicaLogDirsResponse>(
            new AlterReplicaLogDirsRequest
            {
                Dirs = [new() { Path = "/nowhere", Topics = [new() { Name = "nope", Partitions = [0] }] }],
            },
            2
        );
        Assert.Equal(ErrorCode.LogDirNotFound, response.Results[0].Partitions[0].ErrorCode);
    }
}
