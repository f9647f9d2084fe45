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
/// <para>
/// <see cref="LogRepair"/> calls <see cref="Run"/> once per repair attempt. An attempt has a time limit, so a large
/// copy takes several attempts. A blocked attempt returns an obstacle, which is the reason to show to the operator.
/// </para>
/// <para>
/// The copy must begin again if the donor's compaction removes a tombstone or transaction marker meanwhile. For
/// example, the copy already holds a key's value at offset 10, and the donor removes the key's tombstone at offset 90
/// before it is fetched. The finished copy would bring the deleted key back. To detect that, each reply has a removal
/// notice: the offset up to which the donor has removed such records, and a version that changes with each removal.
/// </para>
/// </remarks>
internal sealed class DonorSegmentFetcher(RepairContext context, SegmentRefetch copy, int donor)
{
    /// <summary>
    /// What the donor reported about its compaction with the first records. Later replies are compared with it.
    /// </summary>
    private TombstoneRemovalNotice? _firstRemovalNotice;

    /// <summary>What became of one reply from the donor.</summary>
    private enum ReplyOutcome
    {
        /// <summary>Its records were appended to the copy.</summary>
        Appended,

        /// <summary>The local log has changed, or the donor has removed tombstones, since the copy began.</summary>
        CopyOutdated,

        /// <summary>The disk has no space for its records.</summary>
        NoSpace,

        /// <summary>It has no records, or invalid ones.</summary>
        Unusable,
    }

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
            var offset = copy.NextOffset;
            var reply = await FetchFromDonor(offset, RepairFetchMode.BelowHighWatermark).ConfigureAwait(false);
            var outcome = await AppendToCopy(reply, offset).ConfigureAwait(false);
            if (outcome != ReplyOutcome.Appended)
                return EndAttemptEarly(outcome, reply, offset);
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

    private Task<DonorReply> FetchFromDonor(long offset, RepairFetchMode mode) =>
        context.Donors.Fetch(context.Partition, donor, new Offset(offset), mode);

    /// <summary>Appends the records that the donor has returned for the offset, if the copy can take them.</summary>
    private async Task<ReplyOutcome> AppendToCopy(DonorReply reply, long offset)
    {
        if (copy.IsStale)
            return ReplyOutcome.CopyOutdated;
        if (reply.Records.IsEmpty)
            return ReplyOutcome.Unusable;

        _firstRemovalNotice ??= reply.RemovalNotice;
        if (HasDonorRemovedTombstonesSinceFirstFetch(reply.RemovalNotice, offset))
            return ReplyOutcome.CopyOutdated;

        var hasSpace = await context.DiskLoop.Call(() => copy.HasSpace(reply.Records.Length)).ConfigureAwait(false);
        if (!hasSpace)
            return ReplyOutcome.NoSpace;

        // Two replicas share their history if both are in sync and the copied offsets are committed. Their records are
        // then known to match.
        var records = reply.AsRecords(context.SharesHistory(donor, copy.EndOffset));
        var isAppended = await context.DiskLoop.Call(() => copy.AppendFromDonor(records)).ConfigureAwait(false);
        if (isAppended)
            return ReplyOutcome.Appended;

        // The records were invalid. This fetch only asks the donor to check its own segment, so its reply is ignored.
        await FetchFromDonor(offset, RepairFetchMode.AfterInvalidRecords).ConfigureAwait(false);
        return ReplyOutcome.Unusable;
    }

    /// <summary>
    /// Returns the attempt's result after a reply that was not appended. It abandons the partial copy, unless a later
    /// attempt can resume it.
    /// </summary>
    private RepairResult EndAttemptEarly(ReplyOutcome outcome, DonorReply reply, long offset)
    {
        if (outcome == ReplyOutcome.CopyOutdated)
            return AbandonCopy(RepairResult.AttemptFinished);
        if (outcome == ReplyOutcome.NoSpace)
            return AbandonCopy(new RepairResult(Obstacle: RepairContext.NoSpaceMessage));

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
