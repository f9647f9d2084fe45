using Ottla.Log;
using Ottla.Log.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Replication;

/// <summary>What a follower does with records from a log that may lack tombstones or markers.</summary>
internal enum FollowerAppendDecision
{
    Append,

    /// <summary>Discard the log and copy it from its start.</summary>
    Restart,

    /// <summary>
    /// Do nothing yet. Appending could leave a record without its tombstone, and a member of the ISR must not discard
    /// its log.
    /// </summary>
    Wait,
}

/// <summary>
/// Keeps a partition's replicas from missing a tombstone or a transaction marker that compaction removes.
/// </summary>
/// <remarks>
/// <para>
/// A follower that gets a key's value but not its later tombstone would bring the deleted key back. Two rules prevent
/// that. Here, a removal means that compaction drops tombstones or markers.
/// </para>
/// <para>
/// Rule 1: No replica makes a removal while another replica is out of sync, so a returning replica still finds every
/// tombstone. Each replica judges that from its own metadata, but the leader learns of a smaller ISR before its
/// followers do. So if the ISR is incomplete at partition epoch 7, the leader tells its followers to trust a full ISR
/// only in metadata with partition epoch 8 or later.
/// </para>
/// <para>
/// Rule 2: A new replica copies offsets in which removals happened earlier. It could copy a value, and then miss the
/// tombstone because the leader has compacted both away meanwhile. So it must copy all those offsets within one leader
/// epoch and without a further removal at the leader, or else start over. Such a copy is called a refetch. To detect a
/// further removal, each log has a removal history: the offset up to which it has made removals, and a version that
/// changes with each removal.
/// </para>
/// <para>
/// The leader sends the partition epoch for rule 1 and its removal history for rule 2 in a notice, which is a tagged
/// field of its fetch responses (<see cref="TombstoneRemovalNotice"/>). Any thread.
/// </para>
/// </remarks>
internal sealed class TombstoneRemovalGuard(Partition partition, BrokerId self)
{
    /// <summary>The highest partition epoch that a leader's notice has required (rule 1).</summary>
    private volatile int _partitionEpochMin;

    /// <summary>
    /// Whether every replica is in the ISR, which rule 1 requires for a removal. It is false if this broker knows that
    /// its metadata is outdated. If it is true, every replica has the records that were below the local high watermark
    /// before the call.
    /// </summary>
    public bool AreAllReplicasInSync
    {
        get
        {
            if (partition.Leadership is not { Registration: { } registration } leadership)
                return false;
            if (registration.Isr.Length != registration.Replicas.Length)
                return false;

            // A follower has the required epoch from its leader's notices. A leader applies its own notice to itself.
            var requiredEpoch = Math.Max(_partitionEpochMin, NoticeForHighWatermark().PartitionEpochMin);
            var isMetadataOutdated = registration.PartitionEpoch < requiredEpoch || leadership.HasStaleEpoch;
            return !isMetadataOutdated;
        }
    }

    /// <summary>
    /// The version of the log's removal history. A leader reads it before the records that it sends, to detect a
    /// concurrent removal.
    /// </summary>
    public static int RemovalVersionOf(PartitionLog log) => log.State.TombstoneRemovalsOrNull?.Version ?? 0;

    /// <summary>
    /// Returns the notice for rule 1, to send with a high watermark that was read before this call. The default notice
    /// requires nothing of the followers.
    /// </summary>
    public TombstoneRemovalNotice NoticeForHighWatermark()
    {
        if (!partition.Topic.Policy.Log.Compact || partition.Leader.IsrState is not { } isrState)
            return default;
        lock (isrState)
        {
            var isIsrComplete = isrState.Isr.Length >= isrState.ReplicaCount;
            if (isIsrComplete)
                return default;
            return new(RemovedBelowOffset: Offset.Zero, Version: 0, PartitionEpochMin: isrState.PartitionEpoch + 1);
        }
    }

    /// <summary>
    /// Returns the notice for both rules, to send with records that were just read. Returns null if a removal
    /// overlapped the read, so that the records must not be sent.
    /// </summary>
    /// <param name="versionBefore">The result of <see cref="RemovalVersionOf"/> before the read.</param>
    public TombstoneRemovalNotice? NoticeForRecords(PartitionLog log, Offset from, int versionBefore)
    {
        // A topic that is no longer compacted may still have offset gaps, which the follower must not take for lost
        // records.
        var notice = NoticeForHighWatermark() with { HasGaps = log.Integrity.HasOffsetGaps && !log.Settings.Compact };

        // A tiered topic is no longer compacted, and its new replicas do not copy from the start.
        if (log.State.TombstoneRemovalsOrNull is not { } history || log.Settings.IsTiered)
            return notice;
        if (!history.MayLackTombstonesFrom(from.Value))
            return notice;

        // The version is odd while a removal is in progress.
        var overlappedRemoval = history.Version != versionBefore || int.IsOddInteger(versionBefore);
        if (overlappedRemoval)
            return null;
        return notice with { RemovedBelowOffset = new(history.RemovedBelowOffset), Version = versionBefore };
    }

    /// <summary>Returns the notice for a follower that must truncate (<see cref="CompactedCopyGuard"/>).</summary>
    public static TombstoneRemovalNotice NoticeForDivergence(PartitionLog log)
    {
        var removedBelow = log.State.TombstoneRemovalsOrNull?.RemovedBelowOffset ?? 0;
        return new(new Offset(removedBelow), Version: 0, PartitionEpochMin: 0);
    }

    /// <summary>
    /// Decides whether a follower may append the records of a fetch response (rule 2), and records what the leader's
    /// notice requires. Call it under the writer lock, before applying the response's records and high watermark.
    /// </summary>
    public FollowerAppendDecision DecideAsFollower(
        PartitionLog log,
        LeaderEpoch epoch,
        in TombstoneRemovalNotice notice,
        bool hasRecords
    )
    {
        if (notice.PartitionEpochMin > _partitionEpochMin)
            _partitionEpochMin = notice.PartitionEpochMin;
        if (!hasRecords)
            return FollowerAppendDecision.Append;
        var isPastAllRemovals = notice.RemovedBelowOffset <= log.LogEndOffset;
        if (isPastAllRemovals)
        {
            // The refetch, if there was one, is complete.
            log.State.TombstoneRemovalsOrNull?.RefetchedFrom = null;
            return FollowerAppendDecision.Append;
        }

        var history = log.State.TombstoneRemovals;
        // RefetchedFrom is the leader epoch and removal version of the refetch in progress. Only an empty log can begin
        // a refetch from another version.
        var leaderLogVersion = new LeaderLogVersion(epoch, notice.Version);
        var isLogEmpty = log.LogEndOffset <= log.LogStartOffset;
        if (history.RefetchedFrom != leaderLogVersion && isLogEmpty)
            history.BeginRefetch(leaderLogVersion, notice.RemovedBelowOffset.Value);
        if (history.RefetchedFrom == leaderLogVersion)
            return FollowerAppendDecision.Append;

        return DecideAfterInterruptedCopy();
    }

    /// <summary>
    /// Handles a refetch whose records so far came from another leader epoch or removal version. Normally the replica
    /// discards its log and starts over. That loses nothing, because the leader has flushed more committed records
    /// than this log holds. But a replica that could be elected never discards its log: an ISR member waits, and an
    /// eligible leader replica (ELR) continues to append.
    /// </summary>
    private FollowerAppendDecision DecideAfterInterruptedCopy()
    {
        // An elected replica that copies a better log is in the ISR, but it does not lead before its copy is complete.
        if (partition.AwaitsLogComparison)
            return FollowerAppendDecision.Restart;

        var registration = partition.Registration!;
        if (registration.Isr.Contains(self.Value))
            return FollowerAppendDecision.Wait;
        return registration.EligibleLeaderReplicas.Contains(self.Value)
            ? FollowerAppendDecision.Append
            : FollowerAppendDecision.Restart;
    }
}
