using Ottla.Broker.Cluster.Health;

namespace Ottla.Broker.Replication;

/// <summary>The failure detector's verdicts on the followers of one partition.</summary>
internal interface IFollowerStandings
{
    /// <summary>A verdict never takes or keeps the ISR below this size.</summary>
    int IsrFloor { get; }

    ReplicaStanding Of(int broker);
}
