using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.TestSupport.Clients;

/// <summary>An application that sends each request once, so that a test decides exactly what the brokers see.</summary>
internal sealed class RawClient(ClientOptions options, TimeProvider clock) : IDisposable
{
    public const string Group = "billing";

    private readonly AdminClient _admin = new(options, AdministeredCluster.Platform);
    private string _memberId = "";
    private int _epoch = -1;

    public int? PollIntervalMs { get; set; }

    public async Task<TResponse> Send<TRequest, TResponse>(Api<TRequest, TResponse> api, TRequest request)
        where TRequest : IRequest<TRequest>
        where TResponse : IResponse<TResponse> =>
        await (await _admin.Calls.Cluster.ConnectToAny(default)).SendRequest(api, request, default);

    public async Task Produce(
        string topic,
        int count = 1,
        int bytes = 10,
        int partition = 0,
        string? key = "key",
        long ageMs = 0
    )
    {
        var record = new TestRecord(clock.GetUtcNow().ToUnixTimeMilliseconds() - ageMs, key, new string('v', bytes));
        var batch = TestRecord.BuildBatch(new BatchOptions(), Enumerable.Repeat(record, count));
        var request = new ProduceRequest { Acks = -1, TimeoutMs = 20_000 };
        request.TopicData.Add(
            new() { Name = topic, PartitionData = [new() { Index = partition, Records = new(batch) }] }
        );
        var metadata = await _admin.DescribeAll();
        var leader = metadata.Partition(new(topic, partition))?.Leader ?? 1;
        var connection = await _admin.Calls.Cluster.ConnectToNode(leader, ConnectionPurpose.Control, default);
        await connection.SendRequest(Apis.ProduceTransactionV1, request, default);
    }

    /// <summary>Joins with the classic protocol as the only member, and takes partition 0 of the topic.</summary>
    public async Task Join(
        string topic = "orders",
        int sessionMs = 1_800_000,
        string? instanceId = null,
        int partitions = 1
    )
    {
        await _admin.Groups.Offsets(Group);
        var subscription = EmbeddedProtocol.EncodeSubscription(new Subscriber("", null, [topic]));
        var request = new JoinGroupRequest
        {
            GroupId = Group,
            SessionTimeoutMs = sessionMs,
            RebalanceTimeoutMs = PollIntervalMs ?? 1_800_000,
            ProtocolType = "consumer",
            GroupInstanceId = instanceId,
            Protocols = [new() { Name = "range", Metadata = subscription }],
        };
        var joined = await Send(Apis.JoinGroup, request);
        request.MemberId = joined.MemberId;
        if (joined.ErrorCode == ErrorCode.MemberIdRequired)
            joined = await Send(Apis.JoinGroup, request);
        if (joined.ErrorCode != ErrorCode.None)
            return;

        (_memberId, _epoch) = (joined.MemberId, joined.GenerationId);
        var assignment = EmbeddedProtocol.EncodeAssignment(
            Enumerable.Range(0, partitions).Select(index => new TopicPartition(topic, index))
        );
        await Send(
            Apis.SyncGroup,
            new SyncGroupRequest
            {
                ProtocolType = "consumer",
                ProtocolName = "range",
                GroupId = Group,
                MemberId = _memberId,
                GenerationId = _epoch,
                Assignments = [new() { MemberId = _memberId, Assignment = assignment }],
            }
        );
    }

    /// <summary>Joins with the consumer protocol, or stays in the group.</summary>
    public async Task Heartbeat(string topic = "orders")
    {
        await _admin.Groups.Offsets(Group);
        _memberId = options.ClientId;
        var response = await Send(
            Apis.ConsumerGroupHeartbeat,
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = Group,
                MemberId = _memberId,
                MemberEpoch = Math.Max(0, _epoch),
                RebalanceTimeoutMs = PollIntervalMs ?? 300_000,
                SubscribedTopicNames = [topic],
                TopicPartitions = [],
            }
        );
        _epoch = response.MemberEpoch;
    }

    public Task Commit(long offset, int partition = 0) =>
        Send(
            Apis.OffsetCommit,
            new OffsetCommitRequest
            {
                GroupId = Group,
                MemberId = _memberId,
                GenerationIdOrMemberEpoch = _epoch,
                Topics =
                [
                    new()
                    {
                        Name = "orders",
                        Partitions = [new() { PartitionIndex = partition, CommittedOffset = offset }],
                    },
                ],
            }
        );

    public Task Leave(string reason = "the consumer is being closed") =>
        Send(
            Apis.LeaveGroup,
            new LeaveGroupRequest { GroupId = Group, Members = [new() { MemberId = _memberId, Reason = reason }] }
        );

    public void Dispose() => _admin.Dispose();
}
