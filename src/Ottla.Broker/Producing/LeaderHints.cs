using Ottla.Broker.Replication;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Producing;

/// <summary>
/// Adds the current leader and its endpoint to each partition of a Produce response that has NOT_LEADER_OR_FOLLOWER
/// (KIP-951).
/// </summary>
internal readonly struct LeaderHints(PartitionFinder finder, short version, bool byId, string listener)
{
    private const short FirstVersion = 10;

    public void AddTo(ProduceResponse response)
    {
        if (version < FirstVersion)
            return;
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                if (partition.ErrorCode == ErrorCode.NotLeaderOrFollower)
                    AddHint(response, topic, partition);
            }
        }
    }

    private void AddHint(
        ProduceResponse response,
        ProduceResponse.TopicProduceResponse topic,
        ProduceResponse.PartitionProduceResponse partition
    )
    {
        if (finder.LeaderOf(topic.Name, topic.TopicId, byId, partition.Index, listener) is not { } leader)
            return;
        partition.CurrentLeader.LeaderId = leader.Leader;
        partition.CurrentLeader.LeaderEpoch = leader.Epoch.Value;
        if (leader.Endpoint is not { } address)
            return;
        var isEndpointListed = response.NodeEndpoints.Exists(node => node.NodeId == leader.Leader);
        if (isEndpointListed)
            return;
        response.NodeEndpoints.Add(
            new()
            {
                NodeId = leader.Leader,
                Host = address.Host,
                Port = address.Port,
                Rack = leader.Rack,
            }
        );
    }
}
