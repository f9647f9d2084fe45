using Ottla.Broker.Fetching;
using Ottla.Broker.Replication;
using Ottla.Log.Scrubbing;
using Ottla.Protocol.Extensions;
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
/// The copy must begin again if the donor's compaction removes a tombstone or transaction marker that is not fetched
/// yet. For example, the copy already holds a key's value at offset 10, and the donor removes the key's tombstone at
/// offset 90 while the copy is at 50. The finished copy would bring the deleted key back.
/// </para>
/// <para>
/// To detect that, each reply has a removal notice: the offset below which the donor has removed such records, and a
/// version that changes with each removal. The copy is outdated if a notice differs from the first one, and its offset
/// is beyond the fetch offset.
/// </para>
/// </remarks>
internal sealed class DonorSegmentFetcher(RepairContext context, SegmentRefetch copy, int donor)
{
    /// <summary>How many records are compared between two checks of the time slice.</summary>
    private const int ComparedRecordsPerStep = 10_000;

    /// <summary>The latest reply that was appended, without its records.</summary>
    private DonorReply? _lastReply;
    private CopyComparison? _comparison;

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

    public int Donor => donor;

    /// <summary>Whether the copy was discarded, because the donor lacks records that are intact here.</summary>
    public bool IsDonorIncomplete { get; private set; }

    /// <summary>The new segments lack the tombstones and markers that the donor had removed before the copy began.</summary>
    private long TombstonesRemovedUpTo => _firstRemovalNotice?.RemovedBelowOffset.Value ?? 0;

    /// <summary>
    /// Continues the copy until it is complete, blocked or out of time for this attempt. A complete copy replaces the
    /// local segments, unless it lacks some of their intact records.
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

        while (!copy.IsStale && _comparison is not { IsComplete: true })
        {
            await context.DiskLoop.Call(ContinueComparison).ConfigureAwait(false);
            if (context.IsTimeSliceOver && _comparison is { IsComplete: false })
                return RepairResult.ContinueAtOnce;
        }

        if (copy.IsStale)
            return AbandonCopy(RepairResult.AttemptFinished);
        if (_comparison!.MissingCount > 0)
            return AbandonCopy(RejectCopy(_comparison));

        IsFinished = true;
        await context
            .DiskLoop.Call(() => copy.Finish($"broker {donor}", TombstonesRemovedUpTo, context.Cleaner))
            .ConfigureAwait(false);
        return RepairResult.AttemptFinished;
    }

    public Task Release() => context.DiskLoop.Call(copy.Dispose);

    private void ContinueComparison()
    {
        // Apache Kafka does not report its removals, so it may have removed any tombstone.
        var reportsRemovals = _lastReply?.LogStatus is not null;
        _comparison ??= copy.BeginComparison(reportsRemovals ? TombstonesRemovedUpTo : long.MaxValue, context.Cleaner);
        _comparison.Step(ComparedRecordsPerStep);
    }

    /// <summary>Ends an attempt whose copy lacks records that are intact here.</summary>
    private RepairResult RejectCopy(CopyComparison comparison)
    {
        // The donor's compaction may have replaced those records with later ones that this follower has yet to fetch.
        var isBehindDonor = !context.Partition.IsLeader && comparison.ComparedUpTo < _lastReply?.HighWatermark.Value;
        if (isBehindDonor)
            return new RepairResult(
                Obstacle: $"it must catch up with its leader before it can copy the log of broker {donor}"
            );

        IsDonorIncomplete = true;
        context.Log.Integrity.Report(
            DamageEventKind.Found,
            $"broker {donor} lacks {comparison.MissingCount} record(s) that are intact here, so the local segments are kept. "
                + "Run ottla compare-replicas to find the replicas that differ"
        );
        return RepairResult.ContinueAtOnce;
    }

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
        if (MayHaveLostUnfetchedTombstones(reply.RemovalNotice, offset))
            return ReplyOutcome.CopyOutdated;

        var hasSpace = await context.DiskLoop.Call(() => copy.HasSpace(reply.Records.Length)).ConfigureAwait(false);
        if (!hasSpace)
            return ReplyOutcome.NoSpace;

        // If both replicas are in sync and the copied offsets are committed, the donor cannot have diverged. Its
        // batches are then accepted even if the local leader epoch cache, which may be damaged too, disagrees.
        var sharesHistory = context.SharesHistory(donor, copy.EndOffset);
        var records = reply.AsRecords(sharesHistory);
        var isAppended = await context.DiskLoop.Call(() => copy.AppendFromDonor(records)).ConfigureAwait(false);
        if (isAppended)
        {
            _lastReply = reply with { Records = default };
            return ReplyOutcome.Appended;
        }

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
            return AbandonCopy(RepairResult.NoSpace);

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
    /// Whether the donor may have removed tombstones or markers from the fetch offset on, since the copy began.
    /// </summary>
    private bool MayHaveLostUnfetchedTombstones(TombstoneRemovalNotice notice, long fetchOffset)
    {
        // The offsets below the fetch offset were copied together with their tombstones.
        if (notice.RemovedBelowOffset.Value <= fetchOffset)
            return false;
        var first = _firstRemovalNotice!.Value;
        return notice.RemovedBelowOffset != first.RemovedBelowOffset || notice.Version != first.Version;
    }

    /// <summary>
    /// Gives up the partial copy, and ends this attempt with the given result. A later attempt starts a new copy if the
    /// log is still damaged.
    /// </summary>
    private RepairResult AbandonCopy(RepairResult result)
    {
        IsFinished = true;
        return result with { StartsOver = true };
    }
}
