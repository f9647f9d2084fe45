using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <param name="Epoch">The generation of a classic group, or else the member epoch.</param>
internal sealed record Member(string Group, string Id = "", int Epoch = -1, string? InstanceId = null);

internal static class GroupRequests
{
    public static JoinGroupRequest Join(Member member, Topic topic) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            GroupInstanceId = member.InstanceId,
            SessionTimeoutMs = 1_800_000,
            RebalanceTimeoutMs = 1_800_000,
            ProtocolType = "consumer",
            Protocols =
            [
                new() { Name = "range", Metadata = TestSupport.Coordinators.ClassicFixture.Subscription(topic.Name) },
            ],
        };

    public static SyncGroupRequest Sync(Member member, Topic topic) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            GenerationId = member.Epoch,
            GroupInstanceId = member.InstanceId,
            ProtocolType = "consumer",
            ProtocolName = "range",
            Assignments =
            [
                new()
                {
                    MemberId = member.Id,
                    Assignment = TestSupport.Coordinators.ClassicFixture.Assignment(topic.Name, [0]),
                },
            ],
        };

    public static HeartbeatRequest Heartbeat(Member member) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            GenerationId = member.Epoch,
            GroupInstanceId = member.InstanceId,
        };

    public static LeaveGroupRequest Leave(Member member) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            Members = [new() { MemberId = member.Id, GroupInstanceId = member.InstanceId }],
        };

    public static DescribeGroupsRequest DescribeGroups(params string[] groups) =>
        new() { Groups = [.. groups], IncludeAuthorizedOperations = true };

    public static DeleteGroupsRequest DeleteGroups(params string[] groups) => new() { GroupsNames = [.. groups] };

    public static OffsetCommitRequest Commit(Member member, Topic topic, int partition = 0, string? metadata = "m") =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            GenerationIdOrMemberEpoch = member.Epoch,
            GroupInstanceId = member.InstanceId,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CommittedOffset = 1,
                            CommittedLeaderEpoch = 0,
                            CommittedMetadata = metadata,
                        },
                    ],
                },
            ],
        };

    /// <param name="topic">Null fetches the offsets of all topics.</param>
    public static OffsetFetchRequest FetchOffsets(string group, Topic? topic, int partition = 0) =>
        new()
        {
            GroupId = group,
            Topics = topic is null ? null : [new() { Name = topic.Name, PartitionIndexes = [partition] }],
            Groups =
            [
                new()
                {
                    GroupId = group,
                    Topics = topic is null
                        ? null
                        :
                        [
                            new()
                            {
                                Name = topic.Name,
                                TopicId = topic.Id,
                                PartitionIndexes = [partition],
                            },
                        ],
                },
            ],
        };

    public static OffsetDeleteRequest DeleteOffsets(string group, Topic topic, int partition = 0) =>
        new()
        {
            GroupId = group,
            Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = partition }] }],
        };

    public static ConsumerGroupHeartbeatRequest ConsumerJoin(string group, Topic topic, string member = "member") =>
        new()
        {
            GroupId = group,
            MemberId = member,
            RebalanceTimeoutMs = 1_800_000,
            SubscribedTopicNames = [topic.Name],
            TopicPartitions = [],
        };

    public static ConsumerGroupDescribeRequest DescribeConsumerGroups(params string[] groups) =>
        new() { GroupIds = [.. groups], IncludeAuthorizedOperations = true };
}
