using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.RecordRequests;
using static Ottla.Conformance.Tests.Scenarios.TopicRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Partitions that node 1 shares with broker 2, while that broker runs and after it has stopped.</summary>
internal sealed class ReplicaScenario : Scenario
{
    public override async Task Run()
    {
        await Session.Cluster.StartSecondBroker();
        await CallUntil<DescribeClusterResponse>(new DescribeClusterRequest(), cluster => cluster.Brokers.Count == 2);
        var led = await CreateTopic(NewTopicOn("led", [1, 2], ("min.insync.replicas", "2")));
        var followed = await CreateTopic(NewTopicOn("followed", [2, 1]));
        var remote = await CreateTopic(NewTopicOn("remote", [2]));
        var local = await CreateTopic(NewTopicOn("local", [1]));
        await Append(led, BatchOf("a"));

        await Compare("two brokers", new DescribeClusterRequest());
        await CompareDescriptions("two brokers", led, followed, remote);
        await Compare("two replicas", Produce(led, BatchOf("b")));
        foreach (var request in ToLeaderOf(followed))
            await Compare("a follower", request);
        foreach (var request in ToLeaderOf(remote))
            await Compare("a broker without a replica", request);
        await Compare("a broker without a replica", LogDirs(remote));
        await Compare("a broker without a replica", MoveTo(Session.Cluster.FirstDisk, remote));

        await Session.Cluster.StopSecondBroker();
        await CallUntil<DescribeClusterResponse>(new DescribeClusterRequest(), cluster => cluster.Brokers.Count == 1);
        await Session.WaitForMetadata();
        await CompareStoppedReplica(led, followed, remote);
        await CompareReassignment(local);
    }

    private async Task CompareDescriptions(string situation, params Topic[] topics)
    {
        string[] names = [.. topics.Select(topic => topic.Name)];
        await Compare(situation, MetadataOf(names));
        await Compare(situation, DescribePartitions(names));
    }

    private async Task CompareStoppedReplica(Topic led, Topic takenOver, Topic offline)
    {
        await Compare("a stopped broker", new DescribeClusterRequest { IncludeFencedBrokers = true });
        await CompareDescriptions("a stopped replica", led, takenOver, offline);
        await Compare("too few in-sync replicas", Produce(led, BatchOf("c")));
        await Compare("acks=1 with too few in-sync replicas", Produce(led, BatchOf("c"), acks: 1));
        await Compare("too few in-sync replicas", ListOffsets(led));
        foreach (var request in ToLeaderOf(offline))
            await Compare("a partition without a leader", request);

        await Compare("a stale leader epoch", Fetch(takenOver, leaderEpoch: 0), since: 9);
        await Compare("a stale leader epoch", ListOffsets(takenOver, leaderEpoch: 0), since: 4);
        await Compare("a stale leader epoch", EndOfEpoch(takenOver, leaderEpoch: 0));
        await Compare("a new leader", Produce(takenOver, BatchOf("a")));
        await Compare("a new leader", EndOfEpoch(takenOver));
        await Compare("a new leader", ListOffsets(takenOver));
        await Compare("a stopped preferred leader", Elect(takenOver));
        await Compare("no replica that can lead", Elect(offline, type: 1), since: 1);
        await Compare("all partitions", new ElectLeadersRequest { TopicPartitions = null });
        await Compare("more replicas than running brokers", version =>
            Create(NewTopic($"under-replicated-{version}", replicas: 2))
        );
        await Compare("only stopped brokers", Create(NewTopicOn("refused", [2])));
    }

    private async Task CompareReassignment(Topic topic)
    {
        await Compare(
            "a forbidden change of the replication factor",
            Reassign(topic, [1, 2]).With(request => request.AllowReplicationFactorChange = false),
            since: 1
        );
        foreach (var version in Versions(ApiKey.AlterPartitionReassignments))
        {
            await CompareAt(version, "a stopped broker", Reassign(topic, [2]));
            await CompareAt(0, $"a reassignment of version {version}", new ListPartitionReassignmentsRequest());
            await CompareDescriptions($"a reassignment of version {version}", topic);
            await CompareAt(version, "a cancellation", Reassign(topic, null));
        }
    }
}
