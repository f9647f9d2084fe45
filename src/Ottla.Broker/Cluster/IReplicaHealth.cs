using Ottla.Broker.Cluster.Health;
using Ottla.Log.Directories;
using Ottla.Protocol.MetadataRecords;

namespace Ottla.Broker.Cluster;

/// <summary>
/// What the failure detector needs of a broker's partitions. No member may wait for a disk or a writer lock.
/// </summary>
internal interface IReplicaHealth
{
    /// <summary>The online log directories. Any thread.</summary>
    IEnumerable<LogDirectory> Directories { get; }

    IReadOnlyList<DirectorySample> SampleDirectories();

    IReadOnlyList<FollowerSample> SampleFollowers();

    /// <summary>
    /// Called when a follower has been found faulty or has recovered, so that leaders check their ISRs again.
    /// </summary>
    void OnReplicaHealthChanged();

    /// <summary>
    /// Stops leading the partitions that have a newer leader in the update. The update comes from a heartbeat response,
    /// while a hung disk keeps this broker from applying new metadata.
    /// </summary>
    void StopLeading(LeaderUpdate update);

    /// <summary>
    /// Stops leading all partitions without waiting for new metadata. Called when the broker has been fenced, which has
    /// raised the leader epochs of its partitions.
    /// </summary>
    void StopLeadingReplicatedPartitions();

    /// <summary>
    /// Refuses client requests for the given partitions, because this broker reaches no other node and they may have
    /// new leaders. Partitions that were suspended earlier and are not in the list are served again.
    /// </summary>
    void SuspendLeadership(IReadOnlyList<PartitionRecord> suspended);
}
