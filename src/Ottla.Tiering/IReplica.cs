using Ottla.Log;
using Ottla.Protocol.Primitives;

namespace Ottla.Tiering;

/// <summary>A partition that the broker hosts, as tiered storage sees it. Thread-safe.</summary>
public interface IReplica
{
    /// <summary>Null while its directory is offline, and after it has left the broker.</summary>
    PartitionLog? Log { get; }

    /// <summary>The leader epoch if this broker is the leader; otherwise null.</summary>
    LeaderEpoch? LeadingEpoch { get; }

    Offset LastStableOffset { get; }

    /// <summary>
    /// Whether the broker has seen the topic's `remote.storage.enable` change to false, and not back. That requests the
    /// deletion of the remote segments, even if `remote.log.delete.on.disable` is reset afterwards.
    /// </summary>
    bool WasTieringTurnedOff => false;

    /// <summary>
    /// Raises the log start offset, as DeleteRecords does. Ignored on a follower, and above the high watermark.
    /// </summary>
    void AdvanceLogStart(Offset offset);

    /// <summary>Remote data has arrived: waiting fetches must read again.</summary>
    void WakeFetches();

    /// <summary>Reports a failed flush, which takes the log's directory offline.</summary>
    void FlushFailed(PartitionLog log, IOException fault);
}
