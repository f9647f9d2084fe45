using Ottla.Broker.Replication;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.CoordinatorHosting;

/// <summary>
/// Notifies a group, transaction or share coordinator when this broker starts or stops leading a partition of the
/// coordinator's internal topic.
/// </summary>
/// <param name="loadPartition">
/// Makes the coordinator load a partition. The load is not awaited; an unexpected exception from it is passed to the
/// node's fault handler.
/// </param>
/// <param name="unloadPartition">Makes the coordinator unload a partition.</param>
internal sealed class CoordinatorLeadership(
    BrokerId self,
    Partitions partitions,
    string topic,
    Func<int, LeaderEpoch, Task> loadPartition,
    Action<int> unloadPartition,
    Action<Exception> onFault
)
{
    /// <summary>
    /// Makes the leadership check and the unload in <see cref="UnloadIfNotLeader"/> atomic. Otherwise that method could
    /// unload a partition that another thread has just loaded for a new leadership.
    /// </summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// Unloads a partition whose leadership this broker has lost while a disk write hangs. The hung write keeps the
    /// broker from applying the leader change in the usual way, so the coordinator would otherwise keep serving. Any
    /// thread.
    /// </summary>
    public void UnloadIfNotLeader(Partition partition)
    {
        lock (_gate)
        {
            if (partition.Name.Topic == topic && !partition.IsLeader)
                unloadPartition(partition.Name.Partition);
        }
    }

    /// <summary>
    /// Unloads the partition, and loads it again if this broker can serve it as the leader. Called when the broker
    /// starts or stops serving a partition without a new metadata image, for example when a hung disk write returns.
    /// Any thread.
    /// </summary>
    public void Reload(Partition partition)
    {
        if (partition.Name.Topic != topic)
            return;
        using var locked = _gate.EnterScope();
        unloadPartition(partition.Name.Partition);
        // A leader is cut off from new records while the broker is isolated from the cluster, or while its log is
        // being compared with the other replicas.
        if (partition is { IsLeader: true, IsCutOffFromNewRecords: false })
            Unawaited.Watch(loadPartition(partition.Name.Partition, partition.LeaderEpoch), onFault);
    }

    /// <summary>Applies the leader changes and the deletion of the coordinator's topic from a metadata delta.</summary>
    public void Apply(MetadataDelta delta)
    {
        using var locked = _gate.EnterScope();
        foreach (var deleted in delta.Topics.Deleted)
        {
            if (deleted.Name != topic)
                continue;
            for (var number = 0; number < deleted.PartitionCount; number++)
                unloadPartition(number);
        }

        foreach (var changed in delta.Topics.Changed)
        {
            if (changed.Name != topic)
                continue;
            foreach (var (number, registration) in changed.ChangedPartitions)
            {
                // A load during the comparison of the logs would fail, and would not be repeated in the same epoch.
                var isComparing = partitions.Find(new TopicPartition(topic, number))?.AwaitsLogComparison == true;
                if (registration.Leader == self.Value && !isComparing)
                    Unawaited.Watch(loadPartition(number, registration.LeaderEpoch), onFault);
                else
                    unloadPartition(number);
            }
        }
    }
}
