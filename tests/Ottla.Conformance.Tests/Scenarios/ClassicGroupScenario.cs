using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.GroupRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The classic group protocol, and the administration of groups.</summary>
internal sealed class ClassicGroupScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("classic");
        var member = await JoinAlone(new Member("classic"), topic);
        await Compare("a group that waits for its assignment", DescribeGroups(member.Group));
        await Compare("a group that waits for its assignment", Heartbeat(member));
        await Compare("a group that waits for its assignment", Commit(member, topic));
        await Compare("the leader", Sync(member, topic));
        await Compare("a stable group", DescribeGroups(member.Group));
        await Compare("a stable group", Heartbeat(member));
        await Compare("a member", Commit(member, topic));
        await Compare("no member of a group with members", Commit(new Member(member.Group), topic));
        await Compare("a subscribed topic", DeleteOffsets(member.Group, topic));
        await Compare("a classic group", DescribeConsumerGroups(member.Group));

        await CompareMemberRequests("a stale generation", member with { Epoch = 0 }, topic);
        await CompareStrangers("an unknown member", member with { Id = "unknown" }, topic);
        await CompareStrangers("a missing group", new Member("missing", "unknown", 1), topic);
        await CompareStrangers("an empty group ID", new Member("", "unknown", 1), topic);
        await Compare(
            "another protocol",
            Sync(member, topic).With(request => request.ProtocolName = "other"),
            since: 5
        );

        await CompareListing(member);
        await CompareRefusedJoins(member, topic);
        await CompareJoinsAndLeaves(topic);
        await CompareStaticMembers(topic);
        await CompareRebalance(member, topic);
    }

    private async Task<Member> JoinAlone(Member member, Topic topic)
    {
        var joined = await Call<JoinGroupResponse>(Join(member, topic));
        if (joined.ErrorCode == ErrorCode.MemberIdRequired)
            joined = await Call<JoinGroupResponse>(Join(member with { Id = joined.MemberId }, topic));
        Assert.Equal(ErrorCode.None, joined.ErrorCode);
        return member with { Id = joined.MemberId, Epoch = joined.GenerationId };
    }

    private async Task CompareMemberRequests(string situation, Member member, Topic topic)
    {
        await Compare(situation, Heartbeat(member));
        await Compare(situation, Sync(member, topic));
        await Compare(situation, Commit(member, topic));
    }

    private async Task CompareStrangers(string situation, Member member, Topic topic)
    {
        await CompareMemberRequests(situation, member, topic);
        await Compare(situation, Join(member, topic));
        await Compare(situation, Leave(member));
    }

    private async Task CompareListing(Member member)
    {
        await Compare("a missing group", DescribeGroups("missing"));
        await Compare("an empty group ID", DescribeGroups(""));
        await Compare("a name given twice", DescribeGroups(member.Group, member.Group));
        await Compare("all groups", new ListGroupsRequest());
        await Compare("a state", new ListGroupsRequest { StatesFilter = ["stable"] }, since: 4);
        await Compare("an unknown state", new ListGroupsRequest { StatesFilter = ["unknown"] }, since: 4);
        await Compare("a type", new ListGroupsRequest { TypesFilter = ["Classic"] }, since: 5);
        await Compare("an unknown type", new ListGroupsRequest { TypesFilter = ["other"] }, since: 5);
        await Compare("a group with members", DeleteGroups(member.Group));
        await Compare("a missing group", DeleteGroups("missing"));
        await Compare("an empty group ID", DeleteGroups(""));
        await Compare("a name given twice", DeleteGroups("missing", "missing"));
    }

    private async Task CompareRefusedJoins(Member member, Topic topic)
    {
        var newcomer = new Member(member.Group);
        await Compare("a short session timeout", Join(newcomer, topic).With(request => request.SessionTimeoutMs = 1));
        await Compare("another protocol type", Join(newcomer, topic).With(request => request.ProtocolType = "connect"));
        await Compare("no common protocol", Join(newcomer, topic).With(request => request.Protocols[0].Name = "other"));
        await Compare(
            "no protocol",
            Join(new Member("without-protocol"), topic).With(request => request.Protocols = [])
        );
    }

    private async Task CompareJoinsAndLeaves(Topic topic)
    {
        foreach (var version in Versions(ApiKey.JoinGroup))
        {
            var member = new Member($"joined-{version}");
            var first = await CompareAt<JoinGroupResponse>(version, "a first join", Join(member, topic));
            await CompareAt(version, "a join with a member ID", Join(member with { Id = first.MemberId }, topic));
        }

        foreach (var version in Versions(ApiKey.LeaveGroup))
        {
            await CompareAt(version, "a member", Leave(await JoinAlone(new Member($"left-{version}"), topic)));
            var repeated = Leave(await JoinAlone(new Member($"left-twice-{version}"), topic));
            await CompareAt(version, "a member given twice", repeated.Twice(request => request.Members));
        }

        await Compare("an empty group", DescribeGroups("left-0"));
        await Compare("an empty group", version => DeleteGroups($"left-{version}"));
        await Compare("an empty group given twice", version =>
            DeleteGroups($"left-twice-{version}", $"left-twice-{version}")
        );
    }

    private async Task CompareRebalance(Member member, Topic topic)
    {
        // The newcomer's join waits for the first member, so it needs a connection of its own.
        using var newcomer = await WireClient.Connect(Session.Cluster.PortOf(new(Listener, Clusters.User.Anonymous)));
        await newcomer.Send(ApiKey.JoinGroup, Join(new Member(member.Group, InstanceId: "newcomer"), topic), 9);
        await CallUntil<HeartbeatResponse>(Heartbeat(member), response => response.ErrorCode != ErrorCode.None);
        await CompareMemberRequests("a rebalance", member, topic);
        await Compare("a rebalance", DescribeGroups(member.Group));
        await CompareAt(5, "the end of a rebalance", Join(member, topic));
        await CompareMemberRequests("the generation before a rebalance", member, topic);
    }

    private async Task CompareStaticMembers(Topic topic)
    {
        var instance = new Member("static", InstanceId: "instance");
        var replaced = await JoinAlone(instance, topic);
        await Call<SyncGroupResponse>(Sync(replaced, topic));
        await Compare("a static member that returns", Join(instance, topic), since: 5);
        await Compare("a static member", DescribeGroups(instance.Group));
        await CompareStrangers("a fenced instance", replaced, topic);
        await Compare("an instance without its member ID", Leave(instance), since: 3);
    }
}
