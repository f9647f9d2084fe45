using Ottla.Conformance.Tests.Clusters;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>The Raft requests. None of them may end the term of the only voter, which leads in epoch 1.</summary>
internal sealed class QuorumScenario : Scenario
{
    private static readonly Topic _log = new("__cluster_metadata", Uuid.MetadataTopic);

    public override async Task Run()
    {
        await Compare("the metadata log", DescribeQuorum(_log));
        await Compare("another topic", DescribeQuorum(Missing));
        await Compare("a static quorum", AddVoter(NodeProcess.ClusterId));
        await Compare("another cluster", AddVoter("another"));
        await Compare(
            "a static quorum",
            new RemoveRaftVoterRequest
            {
                ClusterId = NodeProcess.ClusterId,
                VoterId = 9,
                VoterDirectoryId = Missing.Id,
            }
        );
        await Compare(
            "another cluster",
            new RemoveRaftVoterRequest
            {
                ClusterId = "another",
                VoterId = 9,
                VoterDirectoryId = Missing.Id,
            }
        );
        if (Listener != Listener.Controller)
            return;

        await CompareRequests("a stale epoch", NodeProcess.ClusterId, _log);
        await CompareRequests("another cluster", "another", _log);
        await CompareRequests("another topic", NodeProcess.ClusterId, Missing);
        await Compare(
            "a pre-vote while the leader lives",
            Vote(NodeProcess.ClusterId, _log).With(request => request.Topics[0].Partitions[0].PreVote = true),
            since: 2
        );
        await Compare("a missing snapshot", FetchSnapshot(NodeProcess.ClusterId, _log, epoch: 1));
        await Compare("a future epoch", FetchSnapshot(NodeProcess.ClusterId, _log, epoch: 9));
        await Compare("a future epoch of the quorum", Fetch(NodeProcess.ClusterId, _log, epoch: 9), since: 9);
    }

    private async Task CompareRequests(string situation, string clusterId, Topic topic)
    {
        await Compare(situation, Vote(clusterId, topic));
        await Compare(
            situation,
            new BeginQuorumEpochRequest
            {
                ClusterId = clusterId,
                Topics = [new() { TopicName = topic.Name, Partitions = [new() { LeaderId = 9 }] }],
            }
        );
        await Compare(
            situation,
            new EndQuorumEpochRequest
            {
                ClusterId = clusterId,
                Topics = [new() { TopicName = topic.Name, Partitions = [new() { LeaderId = 9 }] }],
            }
        );
        await Compare(situation, FetchSnapshot(clusterId, topic, epoch: 0));
        await Compare(
            situation,
            new UpdateRaftVoterRequest
            {
                ClusterId = clusterId,
                VoterId = 9,
                VoterDirectoryId = Missing.Id,
            }
        );
        // Versions below 9 have no epoch, and would return the log, whose records differ.
        var since = (short)(topic == _log ? 9 : 0);
        await Compare($"{situation} at the quorum", Fetch(clusterId, topic, epoch: 0), since);
    }

    private static FetchRequest Fetch(string clusterId, Topic topic, int epoch)
    {
        var request = RecordRequests.Fetch(topic, leaderEpoch: epoch);
        request.ClusterId = clusterId;
        request.Topics[0].Partitions[0].LastFetchedEpoch = 0;
        return request;
    }

    private static DescribeQuorumRequest DescribeQuorum(Topic topic) =>
        new() { Topics = [new() { TopicName = topic.Name, Partitions = [new()] }] };

    /// <summary>A candidate cannot have epoch 0, so this one has the leader's.</summary>
    private static VoteRequest Vote(string clusterId, Topic topic) =>
        new()
        {
            ClusterId = clusterId,
            Topics = [new() { TopicName = topic.Name, Partitions = [new() { ReplicaId = 9, ReplicaEpoch = 1 }] }],
        };

    private static FetchSnapshotRequest FetchSnapshot(string clusterId, Topic topic, int epoch) =>
        new()
        {
            ClusterId = clusterId,
            ReplicaId = 9,
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        new()
                        {
                            CurrentLeaderEpoch = epoch,
                            SnapshotId = new() { EndOffset = 9, Epoch = 1 },
                        },
                    ],
                },
            ],
        };

    private static AddRaftVoterRequest AddVoter(string clusterId) =>
        new()
        {
            ClusterId = clusterId,
            TimeoutMs = TopicRequests.TimeoutMs,
            VoterId = 9,
            VoterDirectoryId = Missing.Id,
            Listeners =
            [
                new()
                {
                    Name = "CONTROLLER",
                    Host = "127.0.0.1",
                    Port = 1,
                },
            ],
        };
}
