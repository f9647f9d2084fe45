using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>One request for each way in which a client creates state. Each returns its error code.</summary>
internal sealed class StateRequests(WireClient client, Topic topic)
{
    /// <summary>Creates the item with this number, and retries while its coordinator is loading.</summary>
    public Task<ErrorCode> Create(string way, int number) =>
        TestWait.Until(
            () => Send(way, number, $"item-{number}"),
            error => error is not (ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator)
        );

    public async Task<ErrorCode> Commit(string group, string metadata = "")
    {
        var request = new OffsetCommitRequest
        {
            GroupId = group,
            Topics =
            [
                new() { Name = topic.Name, Partitions = [new() { CommittedOffset = 1, CommittedMetadata = metadata }] },
            ],
        };
        return (await client.Call<OffsetCommitResponse>(request, 8)).Topics[0].Partitions[0].ErrorCode;
    }

    /// <summary>Joins a classic group as its only member, in a version that needs no member ID.</summary>
    public Task<JoinGroupResponse> JoinAlone(string group, string member = "", int metadataBytes = 0)
    {
        var request = new JoinGroupRequest
        {
            GroupId = group,
            MemberId = member,
            SessionTimeoutMs = 600_000,
            RebalanceTimeoutMs = 600_000,
            ProtocolType = "connect",
            Protocols = [new() { Name = "default", Metadata = new byte[metadataBytes] }],
        };
        return client.Call<JoinGroupResponse>(request, 3);
    }

    public async Task<ErrorCode> Assign(string group, JoinGroupResponse joined, int bytes)
    {
        var request = new SyncGroupRequest
        {
            GroupId = group,
            GenerationId = joined.GenerationId,
            MemberId = joined.MemberId,
            Assignments = [new() { MemberId = joined.MemberId, Assignment = new byte[bytes] }],
        };
        return (await client.Call<SyncGroupResponse>(request, 3)).ErrorCode;
    }

    /// <summary>Sends the request once.</summary>
    public async Task<ErrorCode> Send(string way, int number, string name) =>
        way switch
        {
            "commit" => await Commit(name),
            "large commit" => await Commit(name, new string('m', 8000)),
            "member of many groups" => await JoinConsumerGroup($"members-{number % 200}", name),
            "classic group" => await Join(name),
            "pending member" => await Join("one"),
            "consumer group" => await JoinConsumerGroup(name, "member"),
            "consumer member" => await JoinConsumerGroup("one", name),
            "share group" => await JoinShareGroup(name),
            "streams group" => await JoinStreamsGroup(name),
            "transactional id" => await InitProducer(name),
            "producer" => (await client.Produce(topic, Batch.From(number, 0, "x"))).ErrorCode,
            "topic" => await CreateTopic(name),
            "automatic topic" => await TestWait.Until(
                () => DescribeTopic(name),
                error => error != ErrorCode.UnknownTopicOrPartition
            ),
            "partition" => await Grow(number + 2),
            "acl" => await CreateAcl(name),
            "group config" => await SetGroupConfig(name),
            "quota" => await SetQuota(name),
            "scram user" => await CreateUser(name),
            _ => throw new ArgumentOutOfRangeException(nameof(way)),
        };

    private async Task<ErrorCode> Join(string group)
    {
        var request = new JoinGroupRequest
        {
            GroupId = group,
            SessionTimeoutMs = 600_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range" }],
        };
        var error = (await client.Call<JoinGroupResponse>(request, 5)).ErrorCode;
        return error == ErrorCode.MemberIdRequired ? ErrorCode.None : error;
    }

    private async Task<ErrorCode> JoinConsumerGroup(string group, string member)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = member,
            RebalanceTimeoutMs = 600_000,
            SubscribedTopicNames = [topic.Name],
            TopicPartitions = [],
        };
        return (await client.Call<ConsumerGroupHeartbeatResponse>(request, 1)).ErrorCode;
    }

    private async Task<ErrorCode> JoinShareGroup(string group)
    {
        var request = new ShareGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = "member",
            SubscribedTopicNames = [topic.Name],
        };
        return (await client.Call<ShareGroupHeartbeatResponse>(request, 1)).ErrorCode;
    }

    private async Task<ErrorCode> JoinStreamsGroup(string group)
    {
        var request = new StreamsGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = "member",
            ProcessId = "process",
            RebalanceTimeoutMs = 600_000,
            Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = [topic.Name] }] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };
        return (await client.Call<StreamsGroupHeartbeatResponse>(request, 0)).ErrorCode;
    }

    private async Task<ErrorCode> InitProducer(string id)
    {
        var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 };
        return (await client.Call<InitProducerIdResponse>(request, 5)).ErrorCode;
    }

    private async Task<ErrorCode> CreateTopic(string name)
    {
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
        };
        var error = (await client.Call<CreateTopicsResponse>(request, 7)).Topics[0].ErrorCode;
        return error == ErrorCode.TopicAlreadyExists ? ErrorCode.None : error;
    }

    private async Task<ErrorCode> DescribeTopic(string name)
    {
        var request = new MetadataRequest { Topics = [new() { Name = name }], AllowAutoTopicCreation = true };
        return (await client.Call<MetadataResponse>(request, 9)).Topics[0].ErrorCode;
    }

    private async Task<ErrorCode> Grow(int count)
    {
        var request = new CreatePartitionsRequest
        {
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    Count = count,
                    Assignments = null,
                },
            ],
        };
        var error = (await client.Call<CreatePartitionsResponse>(request, 3)).Results[0].ErrorCode;
        return error == ErrorCode.InvalidPartitions ? ErrorCode.None : error;
    }

    private async Task<ErrorCode> CreateAcl(string name)
    {
        var request = new CreateAclsRequest();
        request.Creations.Add(
            new()
            {
                ResourceType = 2,
                ResourceName = name,
                ResourcePatternType = 3,
                Principal = "User:a",
                Host = "*",
                Operation = 3,
                PermissionType = 3,
            }
        );
        return (await client.Call<CreateAclsResponse>(request, 3)).Results[0].ErrorCode;
    }

    private async Task<ErrorCode> SetGroupConfig(string group)
    {
        var request = new IncrementalAlterConfigsRequest();
        request.Resources.Add(
            new()
            {
                ResourceType = 32,
                ResourceName = group,
                Configs = [new() { Name = "share.auto.offset.reset", Value = "earliest" }],
            }
        );
        return (await client.Call<IncrementalAlterConfigsResponse>(request, 1)).Responses[0].ErrorCode;
    }

    private async Task<ErrorCode> SetQuota(string user)
    {
        var request = new AlterClientQuotasRequest();
        request.Entries.Add(
            new()
            {
                Entity = [new() { EntityType = "user", EntityName = user }],
                Ops = [new() { Key = "producer_byte_rate", Value = 1000 }],
            }
        );
        return (await client.Call<AlterClientQuotasResponse>(request, 1)).Entries[0].ErrorCode;
    }

    private async Task<ErrorCode> CreateUser(string user)
    {
        var request = new AlterUserScramCredentialsRequest
        {
            Upsertions =
            [
                new()
                {
                    Name = user,
                    Mechanism = 1,
                    Iterations = 4096,
                    Salt = new byte[16],
                    SaltedPassword = new byte[32],
                },
            ],
        };
        return (await client.Call<AlterUserScramCredentialsResponse>(request, 0)).Results[0].ErrorCode;
    }
}
