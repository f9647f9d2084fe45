using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.GroupRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The consumer group protocol (KIP-848).</summary>
internal sealed class ConsumerGroupScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("consumed", partitions: 2);
        foreach (var version in Versions(ApiKey.ConsumerGroupHeartbeat))
        {
            var joined = await CompareAt<ConsumerGroupHeartbeatResponse>(
                version,
                "a join",
                ConsumerJoin($"consumers-{version}", topic)
            );
            var member = new Member($"consumers-{version}", "member", joined.MemberEpoch);
            await CompareAt(version, "a heartbeat", ConsumerHeartbeat(member));
            await CompareAt(version, "a wrong epoch", ConsumerHeartbeat(member with { Epoch = 9 }));
            await CompareAt(version, "an unknown member", ConsumerHeartbeat(member with { Id = "unknown", Epoch = 1 }));
            await CompareAt(version, "a leave", ConsumerHeartbeat(member with { Epoch = -1 }));
        }

        await Compare("an empty group", DescribeConsumerGroups("consumers-0"));
        await CompareUnusualJoins(topic);
        await CompareGroupWithMember(topic);
    }

    private static ConsumerGroupHeartbeatRequest ConsumerHeartbeat(Member member) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
        };

    private async Task CompareUnusualJoins(Topic topic)
    {
        await Compare("a missing group", ConsumerHeartbeat(new Member("missing", "member", 1)));
        await Compare("an empty group ID", ConsumerJoin("", topic));
        await Compare("no member ID", version => ConsumerJoin($"unnamed-{version}", topic, member: ""));
        await Compare("a missing topic", version => ConsumerJoin($"waiting-{version}", Missing));
        await Compare("a name given twice", version =>
            ConsumerJoin($"repeating-{version}", topic).Twice(request => request.SubscribedTopicNames)
        );
        await Compare(
            "no subscription",
            ConsumerJoin("refused", topic).With(request => request.SubscribedTopicNames = null)
        );
        await Compare(
            "an unknown assignor",
            ConsumerJoin("refused", topic).With(request => request.ServerAssignor = "unknown")
        );
        await Compare(
            "an invalid pattern",
            ConsumerJoin("refused", topic).With(request => request.SubscribedTopicRegex = "["),
            since: 1
        );
        await CompareAs(User.GroupsOnly, "a denied topic", ConsumerJoin("refused", topic));
        await Compare(
            "an instance",
            ConsumerJoin("instances", topic).With(request => request.InstanceId = "one"),
            since: 1
        );
        await Compare(
            "an instance in use",
            ConsumerJoin("instances", topic, "other").With(request => request.InstanceId = "one")
        );
    }

    private async Task CompareGroupWithMember(Topic topic)
    {
        var joined = await Call<ConsumerGroupHeartbeatResponse>(ConsumerJoin("consumers", topic));
        var member = new Member("consumers", "member", joined.MemberEpoch);
        await Compare("a stable group", DescribeConsumerGroups(member.Group));
        await Compare("a missing group", DescribeConsumerGroups("missing"));
        await Compare("an empty group ID", DescribeConsumerGroups(""));
        await Compare("a name given twice", DescribeConsumerGroups(member.Group, member.Group));
        await CompareAs(User.GroupsOnly, "a denied topic", DescribeConsumerGroups(member.Group));
        await Compare("a consumer group", DescribeGroups(member.Group));
        await Compare("a consumer group", DeleteGroups(member.Group));
        await Compare("a consumer group", DeleteOffsets(member.Group, topic));
        await Compare("consumer groups", new ListGroupsRequest { TypesFilter = ["consumer"] }, since: 5);

        (string Situation, Member Member)[] senders =
        [
            ("a consumer group's member", member),
            ("a wrong member epoch", member with { Epoch = 9 }),
            ("a stranger in a consumer group", member with { Id = "unknown" }),
        ];
        foreach (var (situation, sender) in senders)
        {
            await Compare(situation, Commit(sender, topic));
            await Compare(situation, Heartbeat(sender));
            var fetch = FetchOffsets(member.Group, topic);
            (fetch.Groups[0].MemberId, fetch.Groups[0].MemberEpoch) = (sender.Id, sender.Epoch);
            await Compare(situation, fetch, since: 9);
        }
    }
}
