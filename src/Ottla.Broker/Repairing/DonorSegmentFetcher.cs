using Ottla.Broker.Fetching;
using Ottla.Broker.Replication;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Repairing;

/// <summary>
/// Repairs a damaged log by copying whole closed segments again from one other replica, the donor. This class fetches
/// the records, and <see cref="SegmentRefetch"/> writes the new segments.
/// </summary>
/// <remarks>
/// The copy must begin again if the donor's compaction removes a tombstone or transaction marker meanwhile. Otherwise
/// the copy could hold a key's old value without its tombstone, which would bring the deleted key back. To detect that,
/// each reply has a removal notice: the offset up to which the donor has removed such records, and a version that
/// changes with each removal.
/// </remarks>
internal sealed class DonorSegmentFetcher(RepairContext context, SegmentRefetch copy, int donor)
{
    /// <summary>
    /// What the donor reported about its compaction with the first records. Later replies are compared with it.
    /// </summary>
    private TombstoneRemovalNotice? _firstRemovalNotice;

    /// <summary>The copy is complete or must begin again. The caller must then call <see cref="Release"/>.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>
    /// Continues the copy until it is complete, blocked or out of time for this attempt. A complete copy replaces the
    /// damaged segments.
    /// </summary>
    public async Task<RepairResult> Run()
    {
        while (!copy.IsComplete)
        {
            if (await FetchNext().ConfigureAwait(false) is { } result)
                return result;
            if (context.IsTimeSliceOver && !copy.IsComplete)
                return RepairResult.ContinueAtOnce;
        }

        IsFinished = true;
        var removedUpTo = _firstRemovalNotice?.RemovedBelowOffset.Value ?? 0;
        await context
            .DiskLoop.Call(() => copy.Finish($"broker {donor}", removedUpTo, context.Cleaner))
            .ConfigureAwait(false);
        return RepairResult.AttemptFinished;
    }

    public Task Release() => context.DiskLoop.Call(copy.Dispose);

    /// <summary>
    /// Fetches and appends the next records. Returns null if the copy has advanced, and otherwise the result with which
    /// this attempt ends.
    /// </summary>
    private async Task<RepairResult?> FetchNext()
    {
        var offset = copy.NextOffset;
        var reply = await context
            .Donors.Fetch(context.Partition, donor, new Offset(offset), RepairFetchMode.BelowHighWatermark)
            .ConfigureAwait(false);
        // A change of the local log invalidates the copy.
        if (copy.IsStale)
            return AbandonCopy(RepairResult.AttemptFinished);

        if (!reply.Records.IsEmpty)
        {
            _firstRemovalNotice ??= reply.RemovalNotice;
            if (HasDonorRemovedTombstonesSinceFirstFetch(reply.RemovalNotice, offset))
                return AbandonCopy(RepairResult.AttemptFinished);
            var hasSpace = await context.DiskLoop.Call(() => copy.HasSpace(reply.Records.Length)).ConfigureAwait(false);
            if (!hasSpace)
                return AbandonCopy(new RepairResult(Obstacle: RepairContext.NoSpaceMessage));

            // Two replicas share their history if both are in sync and the copied offsets are committed. Their records
            // are then known to match.
            var records = reply.AsRecords(context.SharesHistory(donor, copy.EndOffset));
            var hasAdvanced = await context.DiskLoop.Call(() => copy.AppendFromDonor(records)).ConfigureAwait(false);
            if (hasAdvanced)
                return null;
            // The records were invalid. This fetch asks the donor to check its segment.
            await context
                .Donors.Fetch(context.Partition, donor, new Offset(offset), RepairFetchMode.AfterInvalidRecords)
                .ConfigureAwait(false);
        }

        // The obstacle explains to the operator why the repair is blocked.
        var blocked = new RepairResult(
            Obstacle: $"it copies the log again, but at offset {offset}, {reply.UnusableReason}"
        );
        return CanResumeLater(reply) ? blocked : AbandonCopy(blocked);
    }

    /// <summary>
    /// Whether the partial copy can be kept after an unusable reply. It can only if the donor is in sync and has merely
    /// returned no records. After any other error, the donor may have restarted. A restart resets its removal version,
    /// so a removal could go unnoticed.
    /// </summary>
    private bool CanResumeLater(DonorReply reply)
    {
        var isSuccessOrThrottled = reply.Error is ErrorCode.None or ErrorCode.ThrottlingQuotaExceeded;
        return reply.Records.IsEmpty && isSuccessOrThrottled && context.IsInSync(donor);
    }

    /// <summary>
    /// Whether the donor has removed tombstones or markers that the copy may still need. Removals below the offset do
    /// not matter, because those records are already copied.
    /// </summary>
    private bool HasDonorRemovedTombstonesSinceFirstFetch(TombstoneRemovalNotice removals, long offset)
    {
        if (removals.RemovedBelowOffset.Value <= offset)
            return false;
        var first = _firstRemovalNotice!.Value;
        return removals.RemovedBelowOffset != first.RemovedBelowOffset || removals.Version != first.Version;
    }

    /// <summary>
    /// Gives up the partial copy, and ends this attempt with the given result. A later attempt starts a new copy if the
    /// log is still damaged.
    /// </summary>
    private RepairResult AbandonCopy(RepairResult result)
    {
        IsFinished = true;
        return result;
    }
}
