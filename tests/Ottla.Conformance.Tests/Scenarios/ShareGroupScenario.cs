using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Share groups (KIP-932), as their members and administrators see them.</summary>
internal sealed class ShareGroupScenario : Scenario
{
    private const sbyte Accept = 1;
    private const sbyte Release = 2;
    private const sbyte Renew = 4;

    private static readonly string _memberId = new Uuid(8, 8).ToString();

    public override async Task Run()
    {
        var topic = await CreateTopic("queue");
        await Append(topic, RecordRequests.BatchOf("a", "b", "c"));
        foreach (var version in Versions(ApiKey.ShareFetch))
            await CompareDelivery(version, await JoinAtStart($"queue-{version}", topic), topic);

        var member = await JoinAtStart("queue", topic);
        await CompareMembership(member, topic);
        await CompareAdministration(member, topic);
    }

    private async Task<Member> JoinAtStart(string group, Topic topic)
    {
        await Call<IncrementalAlterConfigsResponse>(
            ConfigRequests.Set(ConfigRequests.GroupType, group, "share.auto.offset.reset", "earliest")
        );
        // The coordinator assigns a partition only after it has initialized its state.
        var joined = await CallUntil<ShareGroupHeartbeatResponse>(Join(group, topic), response =>
            response.ErrorCode != ErrorCode.None || response.Assignment is { TopicPartitions.Count: > 0 }
        );
        return new Member(group, _memberId, joined.MemberEpoch);
    }

    private async Task CompareDelivery(short version, Member member, Topic topic)
    {
        await CompareAt(version, "an unknown session", Fetch(member, topic, epoch: 1));
        await CompareAt(version, "an unknown session", Acknowledge(member, topic, epoch: 1, offset: 0, Accept));
        await CompareAt(
            version,
            "a new session",
            Fetch(member, topic, epoch: 0).With(request => request.MaxWaitMs = TopicRequests.TimeoutMs)
        );
        await CompareAt(version, "an accepted record", Acknowledge(member, topic, epoch: 1, offset: 0, Accept));
        await CompareAt(
            version,
            "a record that is not acquired",
            Acknowledge(member, topic, epoch: 2, offset: 9, Accept)
        );
        await CompareAt(version, "an unknown type", Acknowledge(member, topic, epoch: 3, offset: 1, type: 9));
        await CompareAt(
            version,
            "a renewal",
            Acknowledge(member, topic, epoch: 4, offset: 1, Renew).With(request => request.IsRenewAck = true)
        );
        await CompareAt(version, "a missing topic", Acknowledge(member, Missing, epoch: 5, offset: 0, Accept));
        await CompareAt(version, "a released record", Acknowledge(member, topic, epoch: 6, offset: 1, Release));
        await CompareAt(
            version,
            "a second delivery",
            Fetch(member, topic, epoch: 7).With(request => request.MaxWaitMs = TopicRequests.TimeoutMs)
        );
        await CompareAt(version, "a stale session epoch", Fetch(member, topic, epoch: 1));
        await CompareAt(version, "a stale session epoch", Acknowledge(member, topic, epoch: 1, offset: 1, Accept));
        await CompareAt(version, "the first epoch", Acknowledge(member, topic, epoch: 0, offset: 1, Accept));
        await CompareAt(version, "the end of a session", Acknowledge(member, topic, epoch: -1, offset: 1, Accept));
        await CompareAt(version, "a missing topic", Fetch(member, Missing, epoch: 0));
        await CompareAs(User.GroupsOnly, version, "a denied topic", Fetch(member, topic, epoch: 0));
        await CompareAt(version, "no member ID", Fetch(member with { Id = "" }, Missing, epoch: 0));
    }

    private async Task CompareMembership(Member member, Topic topic)
    {
        await Compare("a join", Join("new-queue", topic));
        await Compare("a heartbeat", Heartbeat(member));
        await Compare("a wrong epoch", Heartbeat(member with { Epoch = 99 }));
        await Compare("an unknown member", Heartbeat(member with { Id = "unknown", Epoch = 1 }));
        await Compare("a missing group", Heartbeat(member with { Group = "missing", Epoch = 1 }));
        await Compare("an empty group ID", Join("", topic));
        await Compare("a classic group", Join("classic", topic));
        await Compare("a missing topic", Join("waiting-queue", Missing));
        await CompareAs(User.GroupsOnly, "a denied topic", Join("denied-queue", topic));
        await Compare(
            "several groups",
            new ShareGroupDescribeRequest
            {
                GroupIds = [member.Group, "missing", "classic", ""],
                IncludeAuthorizedOperations = true,
            }
        );
        await Compare("a name given twice", new ShareGroupDescribeRequest { GroupIds = [member.Group, member.Group] });
        await Compare("a share group", GroupRequests.DescribeGroups(member.Group));
        await Compare("a share group", GroupRequests.FetchOffsets(member.Group, topic));
    }

    private async Task CompareAdministration(Member member, Topic topic)
    {
        await Compare("a group with members", AlterOffset(member.Group, topic));
        await Compare("a group with members", DeleteOffsets(member.Group, topic));
        await Compare("a leave", Heartbeat(member with { Epoch = -1 }));
        await Compare("no start offset", DescribeOffsets(member.Group, topic));
        await Compare("an empty group", AlterOffset(member.Group, topic));
        await Compare("a start offset", DescribeOffsets(member.Group, topic));
        await Compare(
            "all topics",
            DescribeOffsets(member.Group, topic).With(request => request.Groups[0].Topics = null)
        );
        await Compare("a name given twice", DescribeOffsets(member.Group, topic).Twice(request => request.Groups));
        await Compare("a missing group", DescribeOffsets("missing", topic));
        await Compare("a missing group", DeleteOffsets("missing", topic));
        await Compare("a new group", AlterOffset("altered-queue", topic));
        await Compare("a classic group", AlterOffset("classic", topic));
        Func<string, Topic, IRequest>[] requests = [DescribeOffsets, AlterOffset, DeleteOffsets];
        foreach (var requestOf in requests)
        {
            await Compare("a missing topic", requestOf(member.Group, Missing));
            await CompareAs(User.GroupsOnly, "a denied topic", requestOf(member.Group, topic));
        }

        await Compare("an empty group", DeleteOffsets(member.Group, topic));
        await Compare("a share group", GroupRequests.DeleteGroups(member.Group));
    }

    private static ShareGroupHeartbeatRequest Join(string group, Topic topic) =>
        new()
        {
            GroupId = group,
            MemberId = _memberId,
            SubscribedTopicNames = [topic.Name],
        };

    private static ShareGroupHeartbeatRequest Heartbeat(Member member) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
        };

    private static ShareFetchRequest Fetch(Member member, Topic topic, int epoch) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            ShareSessionEpoch = epoch,
            MinBytes = 1,
            MaxRecords = 100,
            BatchSize = 100,
            Topics = [new() { TopicId = topic.Id, Partitions = [new()] }],
        };

    private static ShareAcknowledgeRequest Acknowledge(
        Member member,
        Topic topic,
        int epoch,
        long offset,
        sbyte type
    ) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            ShareSessionEpoch = epoch,
            Topics =
            [
                new()
                {
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            AcknowledgementBatches =
                            [
                                new()
                                {
                                    FirstOffset = offset,
                                    LastOffset = offset,
                                    AcknowledgeTypes = [type],
                                },
                            ],
                        },
                    ],
                },
            ],
        };

    private static DescribeShareGroupOffsetsRequest DescribeOffsets(string group, Topic topic) =>
        new() { Groups = [new() { GroupId = group, Topics = [new() { TopicName = topic.Name, Partitions = [0] }] }] };

    private static AlterShareGroupOffsetsRequest AlterOffset(string group, Topic topic) =>
        new()
        {
            GroupId = group,
            Topics = [new() { TopicName = topic.Name, Partitions = [new() { StartOffset = 1 }] }],
        };

    private static DeleteShareGroupOffsetsRequest DeleteOffsets(string group, Topic topic) =>
        new() { GroupId = group, Topics = [new() { TopicName = topic.Name }] };
}
