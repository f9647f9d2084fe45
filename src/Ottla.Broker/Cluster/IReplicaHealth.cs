using Ottla.Broker.Cluster.Health;

namespace Ottla.Broker.Cluster;

/// <summary>What the failure detector needs of a broker's partitions. No member may wait for a disk or a writer lock.</summary>
internal interface IReplicaHealth
{
    IReadOnlyList<DirectorySample> SampleDirectories();

    IReadOnlyList<FollowerSample> SampleFollowers();

    /// <summary>The ISRs may have to change.</summary>
    void StandingsChanged();

    /// <summary>Stops leading the partitions that have a later leader, ahead of the metadata.</summary>
    void Supersede(LeaderUpdate update);

    /// <summary>Stops leading all partitions, ahead of the metadata. The broker is fenced, which has raised their leader epochs.</summary>
    void SupersedeAll();
}
