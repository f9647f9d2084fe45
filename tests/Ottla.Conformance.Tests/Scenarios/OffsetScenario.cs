using Ottla.Conformance.Tests.Clusters;
using static Ottla.Conformance.Tests.Scenarios.GroupRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The offsets of a group without members.</summary>
internal sealed class OffsetScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("committed", partitions: 2);
        var client = new Member("simple");
        foreach (var version in Versions(ApiKey.OffsetCommit))
        {
            await CompareAt(version, "no member", Commit(client, topic));
            await CompareAs(User.Anonymous, 9, $"a commit of version {version}", FetchOffsets(client.Group, topic));
        }

        await Compare("a missing topic", Commit(client, Missing));
        await Compare("a missing partition", Commit(client, topic, partition: 9));
        await Compare(
            "a missing and an existing topic",
            Commit(client, Missing).With(request => request.Topics.AddRange(Commit(client, topic).Topics))
        );
        await Compare("a name given twice", Commit(client, topic).Twice(request => request.Topics));
        await Compare("a partition given twice", Commit(client, topic).Twice(request => request.Topics[0].Partitions));
        await Compare("metadata that is too long", Commit(client, topic, metadata: new string('x', 5_000)));
        await Compare("no metadata", Commit(client, topic, metadata: null));
        await Compare("no topic", Commit(client, topic).With(request => request.Topics = []));
        await Compare("no member and an empty group ID", Commit(new Member(""), topic));
        await CompareAs(User.GroupsOnly, "a denied topic", Commit(client, topic));

        await Compare("a committed offset", FetchOffsets(client.Group, topic));
        await Compare("no committed offset", FetchOffsets(client.Group, topic, partition: 1));
        await Compare("all topics", FetchOffsets(client.Group, null), since: 2);
        await Compare("a missing topic", FetchOffsets(client.Group, Missing));
        await Compare("a missing partition", FetchOffsets(client.Group, topic, partition: 9));
        await Compare("a missing group", FetchOffsets("missing", topic));
        await Compare("all topics of a missing group", FetchOffsets("missing", null), since: 2);
        await Compare("an empty group ID", FetchOffsets("", topic));
        await Compare(
            "a name given twice",
            FetchOffsets(client.Group, topic)
                .Twice(request => request.Topics)
                .Twice(request => request.Groups[0].Topics)
        );
        await Compare(
            "a group given twice",
            FetchOffsets(client.Group, topic).Twice(request => request.Groups),
            since: 8
        );
        await CompareAs(User.GroupsOnly, "a denied topic", FetchOffsets(client.Group, topic));
        await CompareAs(User.GroupsOnly, 7, "all denied topics", FetchOffsets(client.Group, null));
        await CompareAs(User.GroupsOnly, 10, "all denied topics", FetchOffsets(client.Group, null));
        await Compare("a group with only offsets", DescribeGroups(client.Group));

        await CompareAs(User.GroupsOnly, "a denied topic", DeleteOffsets(client.Group, topic));
        await Compare("a missing group", DeleteOffsets("missing", topic));
        await Compare("an empty group ID", DeleteOffsets("", topic));
        await Compare("a missing topic", DeleteOffsets(client.Group, Missing));
        await Compare("a missing partition", DeleteOffsets(client.Group, topic, partition: 9));
        await Compare(
            "a name given twice",
            DeleteOffsets(client.Group, topic, partition: 1).Twice(request => request.Topics)
        );
        await Compare("a committed offset", DeleteOffsets(client.Group, topic));
        await Compare("a deleted offset", FetchOffsets(client.Group, topic));
    }
}
