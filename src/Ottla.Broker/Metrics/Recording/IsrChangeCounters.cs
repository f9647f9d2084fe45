using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Metrics.Recording;

/// <summary>
/// Counts the ISR shrinks and expansions of the partitions that this node leads, and the updates that the controller
/// rejected. Thread-safe.
/// </summary>
/// <remarks>
/// As in Kafka, a shrink is the removal of a running replica that does not keep up. The removal of a broker that stops
/// or is fenced does not count, and neither does the end of a reassignment.
/// </remarks>
internal sealed class IsrChangeCounters
{
    private long _shrinks;
    private long _expands;
    private long _failedUpdates;

    public long Shrinks => Volatile.Read(ref _shrinks);

    public long Expands => Volatile.Read(ref _expands);

    public long FailedUpdates => Volatile.Read(ref _failedUpdates);

    /// <summary>Records the committed ISR changes of a leader's partitions, whether or not it proposed them.</summary>
    public void RecordChanges(BrokerId leader, MetadataDelta delta, ClusterImage cluster)
    {
        foreach (var topic in delta.Topics.Changed)
        {
            foreach (var (number, after) in topic.ChangedPartitions)
            {
                if (after.Leader != leader.Value || topic.Old?.Partition(number) is not { } before)
                    continue;
                if (after.Isr.Length > before.Isr.Length)
                    Interlocked.Increment(ref _expands);
                else if (RemovesRunningReplica(before, after, cluster))
                    Interlocked.Increment(ref _shrinks);
            }
        }
    }

    public void RecordFailedUpdate() => Interlocked.Increment(ref _failedUpdates);

    private static bool RemovesRunningReplica(
        PartitionRegistration before,
        PartitionRegistration after,
        ClusterImage cluster
    ) =>
        before.Isr.Any(replica =>
            !after.Isr.Contains(replica)
            && after.Replicas.Contains(replica)
            && cluster.Broker(new BrokerId(replica)) is { IsActive: true }
        );
}
