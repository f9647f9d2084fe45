using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Streams groups (KIP-1071).</summary>
internal sealed class StreamsGroupScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("stream", partitions: 2);
        foreach (var version in Versions(ApiKey.StreamsGroupHeartbeat))
        {
            var joined = await CompareAt<StreamsGroupHeartbeatResponse>(
                version,
                "a join",
                Join($"streams-{version}", topic)
            );
            var member = new Member($"streams-{version}", "member", joined.MemberEpoch);
            await CompareAt(version, "a heartbeat", Heartbeat(member));
            await CompareAt(version, "a stable group", Describe(member.Group));
            await CompareAt(version, "a wrong epoch", Heartbeat(member with { Epoch = 9 }));
            await CompareAt(version, "an unknown member", Heartbeat(member with { Id = "unknown", Epoch = 1 }));
            await CompareAt(
                0,
                $"a member of version {version}",
                new StreamsGroupTopologyDescriptionUpdateRequest { GroupId = member.Group, MemberId = member.Id }
            );
            await Compare($"a streams member of version {version}", GroupRequests.Commit(member, topic));
            await Compare(
                $"a wrong epoch of a streams member of version {version}",
                GroupRequests.Commit(member with { Epoch = 9 }, topic)
            );
            await CompareAt(version, "a leave", Heartbeat(member with { Epoch = -1 }));
            await CompareAt(version, "an empty group", Describe(member.Group));
        }

        await Compare("a missing topic", version => Join($"waiting-streams-{version}", Missing));
        await Compare("a missing group", Heartbeat(new Member("missing", "member", 1)));
        await Compare(
            "a missing group",
            new StreamsGroupTopologyDescriptionUpdateRequest { GroupId = "missing", MemberId = "member" }
        );
        await Compare("an empty group ID", Join("", topic));
        await Compare("a classic group", Join("classic", topic));
        await Compare("no topology", Join("refused-streams", topic).With(request => request.Topology = null));
        await Compare("an invalid topic name", Join("refused-streams", topic with { Name = "a b" }));
        await CompareAs(User.GroupsOnly, "a denied topic", Join("refused-streams", topic));
        await Compare("other groups", Describe("missing", "classic", ""));
        await Compare("a name given twice", Describe("streams-0", "streams-0"));
        await CompareAs(User.GroupsOnly, "a denied topic", Describe("streams-0"));
    }

    public static StreamsGroupHeartbeatRequest Join(string group, Topic topic) =>
        new()
        {
            GroupId = group,
            MemberId = "member",
            ProcessId = "process",
            RebalanceTimeoutMs = 1_800_000,
            Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = [topic.Name] }] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };

    private static StreamsGroupHeartbeatRequest Heartbeat(Member member) =>
        new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
        };

    private static StreamsGroupDescribeRequest Describe(params string[] groups) =>
        new()
        {
            GroupIds = [.. groups],
            IncludeAuthorizedOperations = true,
            IncludeTopologyDescription = true,
        };
}
