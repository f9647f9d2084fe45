using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Responses that depend on a request's version, or on how an older client fills it in.</summary>
/// <remarks>Ottla.Conformance.Tests compares all versions with Apache Kafka. These need no Kafka.</remarks>
public sealed class OlderRequestTests
{
    [Theory]
    [InlineData(6, ErrorCode.UnsupportedCompressionType)]
    [InlineData(7, ErrorCode.None)]
    public async Task Zstd_needs_Produce_7(short version, ErrorCode expected)
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        var batch = Batch.Of(new BatchOptions { Compression = CompressionType.Zstd }, "v");

        Assert.Equal(expected, (await client.Produce(topic, batch, version: version)).ErrorCode);
        Assert.Equal(expected == ErrorCode.None ? ["v"] : [], await client.Values(topic));
    }

    [Theory]
    [InlineData("")]
    [InlineData("unused")]
    public async Task Only_a_transactional_batch_needs_the_right_to_the_transactional_ID(string transactionalId)
    {
        await using var node = await TestNode.Start(
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("allow.everyone.if.no.acl.found", "true")
        );
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        var denial = new CreateAclsRequest.AclCreation
        {
            ResourceType = 5,
            ResourceName = "*",
            Principal = "User:*",
            Host = "*",
            Operation = 2,
            PermissionType = 2,
        };
        await client.Call<CreateAclsResponse>(new CreateAclsRequest { Creations = [denial] }, 3);
        var transactional = new BatchOptions
        {
            ProducerId = new(7),
            ProducerEpoch = 0,
            BaseSequence = 0,
            IsTransactional = true,
        };

        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, await Write(transactional));
        Assert.Equal(ErrorCode.None, await Write(new BatchOptions()));

        async Task<ErrorCode> Write(BatchOptions options)
        {
            var request = TopicClient.ProduceTo(topic, Batch.Of(options, "v"));
            request.TransactionalId = transactionalId;
            return (await client.Call<ProduceResponse>(request, 3)).Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    [Fact]
    public async Task Metadata_0_leaves_out_the_replicas_of_a_stopped_broker()
    {
        await using var cluster = await TestCluster.Start(["broker,controller", "broker"]);
        using var client = await cluster.Connect(1);
        await client.CreateTopicOn("t", [1, 2]);
        await cluster.Stop(2);
        var request = new MetadataRequest { Topics = [new() { Name = "t" }] };

        var oldest = await TestWait.Until(
            () => client.Call<MetadataResponse>(request, 0),
            response => response.Brokers.Count == 1
        );
        var newer = await client.Call<MetadataResponse>(request, 1);

        var partition = oldest.Topics[0].Partitions[0];
        Assert.Equal((ErrorCode.ReplicaNotAvailable, 1), (partition.ErrorCode, partition.LeaderId));
        Assert.Equal([1], partition.ReplicaNodes);
        Assert.Equal([1, 2], newer.Topics[0].Partitions[0].ReplicaNodes);
    }

    [Theory]
    [InlineData(5, ErrorCode.IllegalGeneration)]
    [InlineData(6, ErrorCode.GroupIdNotFound)]
    public async Task TxnOffsetCommit_names_a_missing_group_from_version_6(short version, ErrorCode expected)
    {
        await using var node = await TestNode.Start(
            ("transaction.state.log.replication.factor", "1"),
            ("transaction.state.log.min.isr", "1")
        );
        using var client = await node.Connect();
        var topic = await client.CreateTopic("t");
        await TransactionClient.FindCoordinator(client, "g", kind: 0);
        await TransactionClient.FindCoordinator(client, "x");
        var init = new InitProducerIdRequest { TransactionalId = "x", TransactionTimeoutMs = 600_000 };
        var producer = await TestWait.Until(
            () => client.Call<InitProducerIdResponse>(init, 5),
            response => response.ErrorCode == ErrorCode.None
        );
        var commit = new TxnOffsetCommitRequest
        {
            TransactionalId = "x",
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            GroupId = "g",
            MemberId = "m",
            GenerationIdOrMemberEpoch = 1,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    Partitions = [new()],
                },
            ],
        };

        var error = await TestWait.Until(
            async () => (await client.Call<TxnOffsetCommitResponse>(commit, version)).Topics[0].Partitions[0].ErrorCode,
            error => !error.IsRetriable()
        );

        Assert.Equal(expected, error);
    }
}
