using Ottla.Broker.Cluster.Forwarding;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Security;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Tests clusters of several nodes.</summary>
public sealed class ClusterTests
{
    private static readonly string[] _three = ["broker,controller", "broker,controller", "broker,controller"];

    [Fact]
    public async Task A_sole_controller_fences_its_only_broker_when_the_session_expires()
    {
        await using var cluster = await TestCluster.Start(
            ["controller", "broker"],
            ("broker.session.timeout.ms@1", "1000"),
            ("broker.heartbeat.interval.ms", "100")
        );
        await cluster.Kill(2);
        await TestWait.Until(
            () => cluster.Metrics(1),
            metrics => metrics["kafka_controller_kafkacontroller_fencedbrokercount"] == 1
        );
    }

    [Fact]
    public async Task Three_combined_nodes_form_a_cluster_whose_topics_can_be_made_at_any_of_them()
    {
        await using var cluster = await TestCluster.Start(_three);
        for (var id = 1; id <= 3; id++)
        {
            using var client = await cluster.Connect(id);
            var described = await TestWait.Until(
                () => client.Call<DescribeClusterResponse>(new DescribeClusterRequest(), 1),
                d => d.Brokers.Count == 3
            );
            Assert.Equal([1, 2, 3], described.Brokers.Select(b => b.BrokerId).Order());
            var created = await client.Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    Topics =
                    [
                        new()
                        {
                            Name = $"t{id}",
                            NumPartitions = 3,
                            ReplicationFactor = 3,
                        },
                    ],
                    TimeoutMs = 20_000,
                },
                7
            );
            Assert.Equal((ErrorCode.None, null), (created.Topics[0].ErrorCode, created.Topics[0].ErrorMessage));
            var metadata = await client.Call<MetadataResponse>(
                new MetadataRequest { Topics = [new() { Name = $"t{id}" }] },
                12
            );
            Assert.Equal(ErrorCode.None, metadata.Topics[0].ErrorCode);
            Assert.Equal(3, metadata.Topics[0].Partitions.Count);
        }
    }

    [Fact]
    public async Task A_follower_reports_its_own_full_disk_and_catches_up_once_it_has_space()
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("replica.lag.time.max.ms", "1000")
        );
        using var client = await cluster.Connect(1);
        var created = await client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                Topics =
                [
                    new()
                    {
                        Name = "t",
                        NumPartitions = -1,
                        ReplicationFactor = -1,
                        Assignments = [new() { PartitionIndex = 0, BrokerIds = [1, 2] }],
                    },
                ],
                TimeoutMs = 20_000,
            },
            7
        );
        var topic = new Topic("t", created.Topics[0].TopicId);
        Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.OfBytes(1_000))).ErrorCode);
        var disk = cluster.DiskOf(2);
        // Leave enough space for the metadata log.
        disk.CapacityBytes -= disk.Space("/data").UsableBytes - 100_000;
        await client.Call<ProduceResponse>(TopicClient.ProduceTo(topic, Batch.OfBytes(200_000), acks: 1), 13);
        Assert.Equal([1], await TestWait.Until(InSync, isr => isr.Count == 1));
        await TestWait.Until(
            () => Task.FromResult(cluster.Warnings()),
            warnings => warnings.Contains("the disk is full")
        );
        disk.CapacityBytes += 10_000_000;
        await TestWait.Until(InSync, isr => isr.Count == 2);
        Assert.DoesNotContain("check the disk of node 1", cluster.Warnings());

        async Task<List<int>> InSync() =>
            (await client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }] }, 12))
                .Topics[0]
                .Partitions[0]
                .IsrNodes;
    }

    [Fact]
    public async Task A_broker_forwards_controller_requests()
    {
        await using var cluster = await TestCluster.Start(["controller", "broker"]);
        using var client = await cluster.Connect(2);
        var created = await client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                Topics =
                [
                    new()
                    {
                        Name = "t",
                        NumPartitions = 1,
                        ReplicationFactor = 1,
                    },
                ],
                TimeoutMs = 20_000,
            },
            7
        );
        Assert.Equal(ErrorCode.None, created.Topics[0].ErrorCode);
        var quorum = await client.Call<DescribeQuorumResponse>(
            new DescribeQuorumRequest
            {
                Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }],
            },
            2
        );
        Assert.Equal(1, quorum.Topics[0].Partitions[0].LeaderId);
        using var tool = await cluster.ConnectToController(1);
        var controllers = await TestWait.Until(
            () => tool.Call<DescribeClusterResponse>(new DescribeClusterRequest { EndpointType = 2 }, 1),
            described => described.Brokers.Count > 0
        );
        Assert.Equal(1, controllers.ControllerId);
        Assert.Equal([1], controllers.Brokers.Select(b => b.BrokerId));
        Assert.Equal(
            ErrorCode.MismatchedEndpointType,
            (await tool.Call<DescribeClusterResponse>(new DescribeClusterRequest { EndpointType = 1 }, 1)).ErrorCode
        );
    }

    /// <summary>
    /// An Apache Kafka broker keeps using a controller until the envelope itself returns NOT_CONTROLLER.
    /// </summary>
    [Fact]
    public async Task A_standby_controller_rejects_a_forwarded_DescribeQuorum_in_the_envelope()
    {
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }],
        };
        await using var cluster = await TestCluster.Start(_three);
        using var client = await cluster.Connect(1);
        var leader = (await client.Call<DescribeQuorumResponse>(request, 2)).Topics[0].Partitions[0].LeaderId;
        using var standby = await cluster.ConnectToController(leader == 1 ? 2 : 1);
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            (await standby.Call<DescribeQuorumResponse>(request, 2)).Topics[0].Partitions[0].ErrorCode
        );
        var envelope = new EnvelopeRequest
        {
            RequestData = WireClient.Frame(ApiKey.DescribeQuorum, request, 2, 1).AsMemory(4..),
            RequestPrincipal = PrincipalSerializer.Write(Principal.Anonymous),
            ClientHostAddress = new byte[4],
        };
        Assert.Equal(ErrorCode.NotController, (await standby.Call<EnvelopeResponse>(envelope, 0)).ErrorCode);
    }

    [Fact]
    public async Task Each_broker_allocates_sequential_producer_IDs_from_its_own_block()
    {
        await using var cluster = await TestCluster.Start(_three);
        var ids = new List<long>();
        for (var id = 1; id <= 3; id++)
        {
            for (var i = 0; i < 3; i++)
            {
                using var client = await cluster.Connect(id);
                var begun = await client.Call<InitProducerIdResponse>(
                    new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 1_000 },
                    5
                );
                Assert.Equal(ErrorCode.None, begun.ErrorCode);
                ids.Add(begun.ProducerId);
            }
        }

        Assert.Equal([0, 1, 2, 1000, 1001, 1002, 2000, 2001, 2002], ids);
    }

    [Fact]
    public async Task Quotas_apply_on_all_nodes_and_the_controller_charges_forwarded_mutations_to_their_client()
    {
        await using var cluster = await TestCluster.Start(_three);
        using (var client = await cluster.Connect(2))
        {
            var altered = await client.Call<AlterClientQuotasResponse>(
                new AlterClientQuotasRequest
                {
                    Entries =
                    [
                        new()
                        {
                            Entity = [new() { EntityType = "client-id", EntityName = null }],
                            Ops =
                            [
                                new() { Key = "controller_mutation_rate", Value = 1 },
                                new() { Key = "producer_byte_rate", Value = 1_000 },
                            ],
                        },
                    ],
                },
                1
            );
            Assert.Equal(ErrorCode.None, altered.Entries[0].ErrorCode);
        }

        for (var id = 1; id <= 3; id++)
        {
            using var client = await cluster.Connect(id);
            // The first request that exceeds the quota is still accepted.
            var created = await client.Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    Topics =
                    [
                        new()
                        {
                            Name = $"t{id}",
                            NumPartitions = 20,
                            ReplicationFactor = 3,
                        },
                    ],
                    TimeoutMs = 20_000,
                },
                7
            );
            Assert.Equal(
                (id == 1 ? ErrorCode.None : ErrorCode.ThrottlingQuotaExceeded, id > 1),
                (created.Topics[0].ErrorCode, created.ThrottleTimeMs > 0)
            );
            // Produced bytes count even if another broker leads the partition. Use a new connection, because a
            // throttled one is muted.
            using var producer = await cluster.Connect(id);
            var produced = await producer.Call<ProduceResponse>(
                TopicClient.ProduceTo(new Topic("t1", Uuid.Zero), Batch.Of(new string('x', 30_000))),
                12
            );
            Assert.True(produced.ThrottleTimeMs > 0);
        }
    }

    /// <summary>
    /// Clients send a broker's config changes to that broker, whereas the active controller receives those of all
    /// brokers.
    /// </summary>
    [Fact]
    public async Task Each_broker_lets_its_own_configs_be_altered_and_no_others()
    {
        await using var cluster = await TestCluster.Start(_three);
        for (var id = 1; id <= 3; id++)
        {
            using var client = await cluster.Connect(id);
            string[] names = [$"{id}", $"{id % 3 + 1}"];
            var altered = await client.Call<IncrementalAlterConfigsResponse>(
                new IncrementalAlterConfigsRequest
                {
                    Resources =
                    [
                        .. names.Select(name => new IncrementalAlterConfigsRequest.AlterConfigsResource
                        {
                            ResourceType = 4,
                            ResourceName = name,
                            Configs =
                            [
                                new()
                                {
                                    Name = "follower.replication.throttled.rate",
                                    ConfigOperation = 0,
                                    Value = "2000000",
                                },
                            ],
                        }),
                    ],
                },
                1
            );
            Assert.Equal(
                [ErrorCode.None, ErrorCode.InvalidRequest],
                names.Select(name => altered.Responses.Single(r => r.ResourceName == name).ErrorCode)
            );
            var replaced = await client.Call<AlterConfigsResponse>(
                new AlterConfigsRequest
                {
                    Resources =
                    [
                        .. names.Select(name => new AlterConfigsRequest.AlterConfigsResource
                        {
                            ResourceType = 4,
                            ResourceName = name,
                            Configs = [new() { Name = "leader.replication.throttled.rate", Value = "3000000" }],
                        }),
                    ],
                },
                2
            );
            Assert.Equal(
                [ErrorCode.None, ErrorCode.InvalidRequest],
                names.Select(name => replaced.Responses.Single(r => r.ResourceName == name).ErrorCode)
            );
        }
    }

    [Fact]
    public async Task A_broker_config_is_validated_against_that_brokers_current_value()
    {
        await using var cluster = await TestCluster.Start(["controller", "broker"]);
        using var client = await cluster.Connect(2);
        foreach (
            var (threads, expected) in new[]
            {
                ("16", ErrorCode.None),
                ("32", ErrorCode.None),
                ("100", ErrorCode.InvalidRequest),
                ("20", ErrorCode.None),
            }
        )
        {
            // The broker validates against a change only after it has read it from the metadata log.
            await TestWait.Until(() => Alter(threads), error => error == expected);
        }

        async Task<ErrorCode> Alter(string threads) => (
                await client.Call<IncrementalAlterConfigsResponse>(
                    new IncrementalAlterConfigsRequest
                    {
                        Resources =
                        [
                            new()
                            {
                                ResourceType = 4,
                                ResourceName = "2",
                                Configs =
                                [
                                    new()
                                    {
                                        Name = "num.io.threads",
                                        ConfigOperation = 0,
                                        Value = threads,
                                    },
                                ],
                            },
                        ],
                    },
                    1
                )
            ).Responses.Single().ErrorCode;
    }

    [Fact]
    public async Task An_auto_created_topic_gets_the_defaults_of_the_broker_that_received_the_request()
    {
        await using var cluster = await TestCluster.Start(
            ["controller", "broker", "broker"],
            ("num.partitions@2", "3"),
            ("default.replication.factor@2", "2")
        );
        using var client = await cluster.Connect(2);
        var made = await TestWait.Until(
            async () =>
                (
                    await client.Call<MetadataResponse>(
                        new MetadataRequest { Topics = [new() { Name = "t" }], AllowAutoTopicCreation = true },
                        12
                    )
                ).Topics[0],
            static topic => topic.ErrorCode == ErrorCode.None
        );
        Assert.Equal([2, 2, 2], made.Partitions.Select(static partition => partition.ReplicaNodes.Count));
    }

    /// <summary>`transactions find-hanging --broker-id` queries one broker for all its partitions.</summary>
    [Fact]
    public async Task A_follower_describes_the_producers_in_its_own_log()
    {
        await using var cluster = await TestCluster.Start(["broker,controller", "broker"]);
        using var leader = await cluster.Connect(1);
        using var follower = await cluster.Connect(2);
        var created = await leader.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                Topics =
                [
                    new()
                    {
                        Name = "t",
                        NumPartitions = -1,
                        ReplicationFactor = -1,
                        Assignments = [new() { PartitionIndex = 0, BrokerIds = [1, 2] }],
                    },
                ],
                TimeoutMs = 20_000,
            },
            7
        );
        var topic = new Topic("t", created.Topics[0].TopicId);
        Assert.Equal(ErrorCode.None, (await leader.Produce(topic, Batch.From(7, 0, "x"))).ErrorCode);
        var known = await TestWait.Until(
            async () =>
                (
                    await follower.Call<DescribeProducersResponse>(
                        new DescribeProducersRequest { Topics = [new() { Name = "t", PartitionIndexes = [0] }] },
                        0
                    )
                )
                    .Topics[0]
                    .Partitions[0],
            static response => response.ErrorCode != ErrorCode.None || response.ActiveProducers.Count > 0
        );
        Assert.Equal((ErrorCode.None, 7L), (known.ErrorCode, known.ActiveProducers.FirstOrDefault()?.ProducerId));
    }

    [Fact]
    public async Task The_kraft_version_can_be_upgraded_online_but_not_downgraded()
    {
        await using var cluster = await TestCluster.Start(_three);
        using var client = await cluster.Connect(2);
        // Wait until every voter has reported that it supports this level.
        await TestWait.Until(() => Set(1, validateOnly: true), set => set.ErrorCode == ErrorCode.None);
        Assert.Equal(0, await Level());
        Assert.All(await Voters(), voter => Assert.Equal(Uuid.Zero, voter.ReplicaDirectoryId));
        Assert.Equal(ErrorCode.None, (await Set(1)).ErrorCode);
        await TestWait.Until(Level, level => level == 1);
        Assert.Equal(ErrorCode.InvalidUpdateVersion, (await Set(0)).ErrorCode);
        Assert.All(await Voters(), voter => Assert.NotEqual(Uuid.Zero, voter.ReplicaDirectoryId));

        async Task<List<DescribeQuorumResponse.ReplicaState>> Voters()
        {
            var request = new DescribeQuorumRequest
            {
                Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }],
            };
            return (await client.Call<DescribeQuorumResponse>(request, 2)).Topics[0].Partitions[0].CurrentVoters;
        }

        async Task<UpdateFeaturesResponse> Set(short level, bool validateOnly = false) =>
            await client.Call<UpdateFeaturesResponse>(
                new UpdateFeaturesRequest
                {
                    FeatureUpdates =
                    [
                        new()
                        {
                            Feature = "kraft.version",
                            MaxVersionLevel = level,
                            UpgradeType = (sbyte)(level == 0 ? 2 : 1),
                        },
                    ],
                    ValidateOnly = validateOnly,
                },
                2
            );

        async Task<short> Level()
        {
            var versions = await client.Call<ApiVersionsResponse>(
                new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
                4
            );
            return versions.FinalizedFeatures.Find(feature => feature.Name == "kraft.version")?.MaxVersionLevel ?? 0;
        }
    }

    /// <summary>
    /// Static voters cannot be changed. Only the quorum leader returns that error, so it proves that the request was
    /// forwarded.
    /// </summary>
    [Fact]
    public async Task Any_broker_forwards_voter_changes_to_the_quorum_leader()
    {
        await using var cluster = await TestCluster.Start([
            "broker,controller",
            "broker,controller",
            "broker,controller",
            "broker",
        ]);
        for (var id = 1; id <= 4; id++)
        {
            using var client = await cluster.Connect(id);
            var added = await client.Call<AddRaftVoterResponse>(
                new AddRaftVoterRequest
                {
                    ClusterId = null,
                    VoterId = 9,
                    VoterDirectoryId = new Uuid(9, 9),
                    TimeoutMs = 20_000,
                    Listeners =
                    [
                        new()
                        {
                            Name = "CONTROLLER",
                            Host = "127.0.0.1",
                            Port = 9,
                        },
                    ],
                },
                1
            );
            Assert.Equal(ErrorCode.UnsupportedVersion, added.ErrorCode);
            var removed = await client.Call<RemoveRaftVoterResponse>(
                new RemoveRaftVoterRequest
                {
                    ClusterId = null,
                    VoterId = 2,
                    VoterDirectoryId = new Uuid(9, 9),
                },
                0
            );
            Assert.Equal(ErrorCode.UnsupportedVersion, removed.ErrorCode);
        }
    }

    [Fact]
    public async Task No_voter_can_be_unregistered()
    {
        await using var cluster = await TestCluster.Start(_three);
        using var client = await cluster.Connect(1);
        for (var id = 1; id <= 3; id++)
        {
            var request = new UnregisterControllerRequest { ControllerId = id };
            var response = await client.Call<UnregisterControllerResponse>(request, 0);
            Assert.Equal(ErrorCode.InvalidRequest, response.ErrorCode);
        }
    }

    /// <summary>The session timeout is longer than any wait in the test.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_killed_node_is_fenced_before_its_session_expires(int victim)
    {
        await using var cluster = await TestCluster.Start(
            _three,
            ("broker.session.timeout.ms", "600000"),
            ("controlled.shutdown.enable", "false")
        );
        var witness = victim == 1 ? 2 : 1;
        using var client = await cluster.Connect(witness);
        await TestWait.Until(
            () => client.Call<DescribeClusterResponse>(new DescribeClusterRequest(), 1),
            d => d.Brokers.Count == 3
        );
        await cluster.WaitUntilMonitored(victim);
        await cluster.Kill(victim);
        await TestWait.Until(
            () => client.Call<DescribeClusterResponse>(new DescribeClusterRequest(), 1),
            d => d.Brokers.Count == 2
        );
    }
}
