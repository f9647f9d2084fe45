using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Tiering;

namespace Ottla.Broker.Replication;

/// <summary>
/// Gives tiered storage access to a local partition: its log, its leadership and its waiting fetches. Any thread.
/// </summary>
internal sealed class RemoteReplica : IReplica
{
    private readonly Partition _partition;
    private long _arrivals;

    public RemoteReplica(Partition partition, RemoteLogManager manager)
    {
        _partition = partition;
        Tier = manager.Attach(partition.Topic.Id, partition.Name, this);
    }

    public TieredPartition Tier { get; }

    /// <summary>
    /// Counts the completed reads from remote storage. A fetch compares the count from before its read with the count
    /// when it begins to wait, so that it does not miss data that arrived in between.
    /// </summary>
    public long Arrivals => Volatile.Read(ref _arrivals);

    public PartitionLog? Log => _partition.Log;

    public LeaderEpoch? LeadingEpoch
    {
        get
        {
            var epoch = _partition.LeaderEpoch;
            return _partition.CheckLeader(epoch) == ErrorCode.None ? epoch : null;
        }
    }

    public Offset LastStableOffset => Log is { } log ? _partition.LastStableOffset(log).Value : Offset.Zero;

    public bool WasTieringTurnedOff => _partition.Topic.WasTieringTurnedOff;

    public void AdvanceLogStart(Offset offset) => _partition.Leader.DeleteRecords(offset.Value, out _, out _);

    public void WakeFetches()
    {
        Interlocked.Increment(ref _arrivals);
        _partition.WakeConsumerFetches();
    }

    public void FlushFailed(PartitionLog log, IOException fault) =>
        _partition.ReportStorageFailure(log, fault, "flushing");
}
