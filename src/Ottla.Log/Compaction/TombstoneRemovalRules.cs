using Ottla.Log.State;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Compaction;

/// <summary>
/// Decides when one compaction removes tombstones and markers, and remembers what it removed and what it deferred.
/// </summary>
/// <remarks>
/// The first compaction that reaches a tombstone, or a marker whose transaction has no records left, sets the batch's
/// delete horizon (KIP-534), which is stored as its base timestamp. A compaction after that time removes the tombstone
/// or marker.
/// Nothing is removed while a replica is out of sync, because that replica may not have the tombstone yet, and would
/// keep the deleted value forever. The removal is then "deferred": its horizon is remembered, so that the log is
/// compacted again later even without new records. No I/O.
/// </remarks>
/// <param name="areAllReplicasInSync">If false, all removals are deferred.</param>
/// <param name="firstDirtyOffset">The first offset that this replica has not compacted yet.</param>
internal sealed class TombstoneRemovalRules(
    bool areAllReplicasInSync,
    long firstDirtyOffset,
    long nowMs,
    long deleteRetentionMs
)
{
    /// <summary>
    /// The earliest and the latest delete horizon of the removals that this compaction has deferred; null if there are
    /// none.
    /// </summary>
    private DeferredRemoval? _deferred;

    public bool AreAllReplicasInSync => areAllReplicasInSync;

    /// <summary>
    /// The delete horizon that this compaction gives to batches that need one: now plus `delete.retention.ms`, capped
    /// to avoid an overflow.
    /// </summary>
    private long NewDeleteHorizonMs { get; } =
        deleteRetentionMs > long.MaxValue - nowMs ? long.MaxValue : nowMs + deleteRetentionMs;

    /// <summary>The offset after the last tombstone or marker that was removed; 0 if there is none.</summary>
    public long RemovedUpTo { get; private set; }

    /// <summary>The earliest delete horizon of the tombstones and markers that were kept.</summary>
    public long EarliestHorizonMs { get; private set; } = long.MaxValue;

    /// <summary>
    /// Whether the batch's delete horizon has passed. A horizon that another replica set does not count.
    /// </summary>
    public bool IsPastDeleteHorizon(in BatchHeader header) =>
        header.HasDeleteHorizon && header.BaseTimestamp <= nowMs && !HasHorizonFromOtherReplica(header);

    /// <summary>
    /// Records the removal of an expired tombstone or marker, which the caller then drops. Returns false, and records
    /// nothing, while removals are not allowed.
    /// </summary>
    public bool TryRemove(long offset)
    {
        if (!areAllReplicasInSync)
            return false;
        RemovedUpTo = Math.Max(RemovedUpTo, offset + 1);
        return true;
    }

    /// <summary>
    /// Records that the batch keeps a tombstone or the marker of an empty transaction. Returns its new delete horizon,
    /// or null if the old one stays.
    /// </summary>
    public long? RetainAndGetNewHorizon(in BatchHeader header)
    {
        var isHorizonFromOtherReplica = HasHorizonFromOtherReplica(header);
        var needsNewHorizon = !header.HasDeleteHorizon || isHorizonFromOtherReplica;
        long? newHorizonMs = needsNewHorizon ? NewDeleteHorizonMs : null;
        var horizonMs = newHorizonMs ?? header.BaseTimestamp;
        EarliestHorizonMs = Math.Min(EarliestHorizonMs, horizonMs);

        // Renewing another replica's horizon postpones the removal, so it counts as deferred too.
        var isRemovalDeferred = !areAllReplicasInSync || isHorizonFromOtherReplica;
        if (isRemovalDeferred)
            _deferred = DeferredRemoval.Including(_deferred, horizonMs);
        return newHorizonMs;
    }

    /// <summary>
    /// Returns the range of delete horizons for which the log must be compacted again, or null if there are none.
    /// </summary>
    /// <param name="before">
    /// The range that earlier compactions deferred. If its latest horizon has not passed yet, this compaction could not
    /// make that removal either, so the result includes that horizon. Otherwise the earlier range is dropped.
    /// </param>
    public DeferredRemoval? MergeDeferredRemovals(DeferredRemoval? before)
    {
        if (before is null || before.LastMs <= nowMs)
            return _deferred;
        return DeferredRemoval.Including(_deferred, before.LastMs);
    }

    /// <summary>
    /// Whether the batch arrived through replication with a delete horizon already set, which is the case if it has a
    /// horizon although this replica has not compacted it. Such a horizon is renewed: this replica still serves the
    /// key's older values, so its consumers need the full `delete.retention.ms` to reach the tombstone.
    /// </summary>
    private bool HasHorizonFromOtherReplica(in BatchHeader header) =>
        header.HasDeleteHorizon && header.LastOffset.Value >= firstDirtyOffset;
}
