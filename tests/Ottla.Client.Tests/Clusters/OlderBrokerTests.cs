using Ottla.Client.Admin;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Network;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.Tests.Clusters;

/// <summary>The admin client against scripted brokers with ZooKeeper. Ottla.OlderKafka.Tests uses real ones.</summary>
public sealed class OlderBrokerTests : IDisposable
{
    private static readonly TopicPartition _partition = new("t", 0);

    private readonly OlderBrokers _brokers = new();
    private readonly AdminClient _admin;

    public OlderBrokerTests()
    {
        var options = new ClientOptions { BootstrapServers = [new("scripted", 1)], RetryBackoffMs = 1 };
        _admin = new(options, new(_brokers, TimeProvider.System, new Random(1)));
    }

    public void Dispose() => _admin.Dispose();

    [Fact]
    public async Task A_request_for_the_controller_follows_it_from_broker_to_broker()
    {
        foreach (var controller in new[] { 2, 1, 2 })
        {
            _brokers.Controller = controller;
            var results = await _admin.Replicas.ElectLeaders(ElectionType.Preferred, [_partition]);
            Assert.Equal(ErrorCode.None, results[_partition].Error);
        }
    }

    [Fact]
    public async Task A_topic_without_an_ID_is_fetched_by_name()
    {
        await _admin.DescribeAll();
        var offsets = new Dictionary<TopicPartition, Offset> { [_partition] = new(0) };
        var reads = await _admin.Replicas.Read(broker: 1, offsets, bytesMax: 1, waitMs: 0);
        Assert.Equal(new Offset(7), reads[_partition].HighWatermark);
    }

    [Fact]
    public async Task A_coordinator_that_takes_one_group_per_request_returns_its_offsets()
    {
        var offsets = await _admin.Groups.Offsets("g");
        Assert.Equal(new Offset(5), offsets[_partition].Offset);
    }

    [Theory]
    [InlineData(-2, ErrorCode.None)]
    [InlineData(-3, ErrorCode.UnsupportedVersion)]
    [InlineData(-4, ErrorCode.UnsupportedVersion)]
    [InlineData(-5, ErrorCode.UnsupportedVersion)]
    [InlineData(-6, ErrorCode.UnsupportedVersion)]
    [InlineData(-7, ErrorCode.UnsupportedVersion)]
    public async Task A_special_timestamp_is_sent_only_to_a_broker_that_knows_it(long timestamp, ErrorCode expected)
    {
        var found = await _admin.ListOffsets(new Dictionary<TopicPartition, long> { [_partition] = timestamp });
        Assert.Equal(expected, found[_partition].Error);
    }

    [Fact]
    public async Task An_error_names_the_release_that_a_request_needs()
    {
        await AssertNeeds("Kafka 3.0 or later, in KRaft mode.", () => _admin.Quorum.Describe());
        await AssertNeeds("Kafka 3.0 or later.", () => _admin.Transactions.List());
        await AssertNeeds("Kafka 4.1 or later.", () => _admin.Transactions.List(pattern: "x"));
        await AssertNeeds("Kafka 4.0 or later.", () => _admin.Nodes.Describe(includeFenced: true));
        await AssertNeeds("Kafka 3.1 or later.", () => _admin.DescribeTopics([new Uuid(7, 7)]));
        await AssertNeeds("Kafka 4.0 or later.", () => _admin.DescribeConfigs([new(ConfigResourceType.Group, "g")]));
    }

    [Fact]
    public async Task An_empty_list_of_log_directories_is_a_denial()
    {
        var denied = await Assert.ThrowsAsync<BrokerException>(() => _admin.Replicas.DescribeLogDirs([1]));
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, denied.Code);
    }

    private static async Task AssertNeeds(string release, Func<Task> call)
    {
        var failure = await Assert.ThrowsAsync<BrokerException>(call);
        Assert.Equal(ErrorCode.UnsupportedVersion, failure.Code);
        Assert.Contains($"needs {release}", failure.Message);
    }

    /// <summary>
    /// Brokers 1 and 2, each on the port equal to its ID. They have the versions of Kafka 2.8, and a Fetch with IDs.
    /// </summary>
    private sealed class OlderBrokers : ITransport
    {
        private static readonly (ApiKey Api, short Max)[] _versions =
        [
            (ApiKey.Metadata, 11),
            (ApiKey.Fetch, 13),
            (ApiKey.ListOffsets, 6),
            (ApiKey.OffsetFetch, 7),
            (ApiKey.FindCoordinator, 3),
            (ApiKey.ElectLeaders, 2),
            (ApiKey.DescribeLogDirs, 2),
            (ApiKey.DescribeCluster, 0),
        ];

        public int Controller { get; set; } = 2;

        public IServerSocket Listen(string host, int port, int backlog) => throw new NotSupportedException();

        public ValueTask<IByteStream> Connect(string host, int port, CancellationToken cancellation) =>
            new ScriptedPeer(
                (header, _) => ScriptedPeer.Frame(header, Respond(port, header), header.ApiVersion)
            ).Connect(host, port, cancellation);

        private IMessage Respond(int broker, RequestHeader header) =>
            header.ApiKey switch
            {
                ApiKey.ApiVersions => new ApiVersionsResponse
                {
                    ApiKeys =
                    [
                        .. _versions.Select(served => new ApiVersionsResponse.ApiVersion
                        {
                            ApiKey = (short)served.Api,
                            MaxVersion = served.Max,
                        }),
                    ],
                },
                ApiKey.Metadata => new MetadataResponse
                {
                    ControllerId = Controller,
                    Brokers = [Node(1), Node(2)],
                    Topics = [new() { Name = "t", Partitions = [new() { LeaderId = 1 }] }],
                },
                ApiKey.FindCoordinator => new FindCoordinatorResponse
                {
                    NodeId = 1,
                    Host = "scripted",
                    Port = 1,
                },
                ApiKey.Fetch when header.ApiVersion >= 13 => new FetchResponse { ErrorCode = ErrorCode.UnknownTopicId },
                ApiKey.Fetch => new FetchResponse
                {
                    Responses = [new() { Topic = "t", Partitions = [new() { HighWatermark = 7 }] }],
                },
                ApiKey.ListOffsets => new ListOffsetsResponse
                {
                    Topics = [new() { Name = "t", Partitions = [new() { Offset = 0 }] }],
                },
                ApiKey.OffsetFetch => new OffsetFetchResponse
                {
                    Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = 5 }] }],
                },
                ApiKey.ElectLeaders => Election(broker == Controller ? ErrorCode.None : ErrorCode.NotController),
                _ => new DescribeLogDirsResponse(),
            };

        private static MetadataResponse.MetadataResponseBroker Node(int id) =>
            new()
            {
                NodeId = id,
                Host = "scripted",
                Port = id,
            };

        private static ElectLeadersResponse Election(ErrorCode error) =>
            new() { ReplicaElectionResults = [new() { Topic = "t", PartitionResult = [new() { ErrorCode = error }] }] };
    }
}
