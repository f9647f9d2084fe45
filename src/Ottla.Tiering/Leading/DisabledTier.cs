using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Leading;

/// <summary>
/// Deletes a partition's remote segments after `remote.log.delete.on.disable`. This is safe even if tiering is enabled
/// again concurrently.
/// </summary>
/// <remarks>
/// The leader commits a fence record, which marks all earlier copies as about to be deleted, and then confirms with the
/// controller that tiering is still disabled. A replica does the opposite: it applies the new configs, and then reads
/// the segment metadata before it relies on any copy. So either the leader sees that tiering is enabled and deletes
/// nothing, or the replica sees the fence and keeps its local segments.
/// </remarks>
internal static class DisabledTier
{
    /// <summary>
    /// A log that is merely not tiered proves nothing: its configs may be outdated, or may have been lost.
    /// </summary>
    public static bool IsDeletionRequested(IReplica replica) =>
        replica.Log?.Settings is { IsTiered: false } settings
        && (settings.DeletesRemoteOnDisable || replica.WasTieringTurnedOff);

    public static async Task Delete(LeaderContext context, IReplica replica, RemoteSegmentList segments)
    {
        if (segments.All.FirstOrDefault(static segment => segment.State != SegmentState.DeleteStarted) is not { } live)
        {
            // Only interrupted deletions are left, which need no fence.
            await SegmentDeleter.Delete(context, [.. segments.All]).ConfigureAwait(false);
            return;
        }

        try
        {
            // Without this first check, a broker with outdated metadata would keep fencing the current leader's copies.
            if (!await IsStillDisabled(context, replica).ConfigureAwait(false))
                return;
            segments = await Fence(context, live).ConfigureAwait(false);
            if (!await IsStillDisabled(context, replica).ConfigureAwait(false))
                return;
            await SegmentDeleter
                .Delete(context, [.. segments.All.Where(static segment => segment.IsFenced)])
                .ConfigureAwait(false);
        }
        catch (RemoteStorageException failure)
        {
            context.Activity.RecordFailure(live.Name, RemoteOperation.Delete, failure);
        }
    }

    /// <summary>
    /// Commits the fence record, and returns the partition's segments with the fence applied. The given segment only
    /// identifies the partition.
    /// </summary>
    private static async Task<RemoteSegmentList> Fence(LeaderContext context, RemoteSegment any)
    {
        using var slot = await context.DeletionSlots.Take(any.Topic, context.Stopping).ConfigureAwait(false);
        var record = SegmentRecords.EncodeFence(any, context.Host.Self, context.Host.NowMs);
        return await context.Metadata.Write(any.Partition, [record], context.Stopping).ConfigureAwait(false);
    }

    private static async Task<bool> IsStillDisabled(LeaderContext context, IReplica replica)
    {
        var isCaughtUp = await context.CatchUpWithController().ConfigureAwait(false);
        if (!isCaughtUp)
            throw new RemoteStorageException("the controller did not confirm that tiering is still disabled");
        return IsDeletionRequested(replica);
    }
}
