using Ottla.Broker.Fetching;
using Ottla.Log.Recovery;
using Ottla.Log.Scrubbing;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Repairing;

/// <summary>
/// Repairs the corrupt or missing records of one local log by fetching them from the other replicas, which are called
/// donors. It keeps its progress between attempts, and one attempt runs at a time.
/// </summary>
/// <remarks>
/// <para>For each damaged segment, it tries three methods in this order:</para>
/// <list type="number">
/// <item>
/// A proven patch (<see cref="SegmentPatch"/>) fetches only the damaged ranges. Replicas of a compacted log can differ,
/// so the fetched batches must provably equal the lost batches. Surviving batch headers or the segment's stored digest
/// give that proof.
/// </item>
/// <item>
/// A refetch (<see cref="DonorSegmentFetcher"/>) replaces whole closed segments with those of one healthy donor. A donor
/// whose copy lacks intact local records no longer counts as healthy.
/// </item>
/// <item>
/// If no donor is healthy or may become healthy, a patch without proof takes whatever has survived. An offline donor is
/// waited for until the operator accepts the loss of its records.
/// </item>
/// </list>
/// <para>An attempt that must wait returns an obstacle, which is the reason to show to the operator.</para>
/// </remarks>
internal sealed class LogRepair(RepairContext context)
{
    private readonly Dictionary<Segment, SegmentPatch> _patches = [];

    /// <summary>
    /// The refetch in progress, or null. It fetches the records, and a <see cref="SegmentRefetch"/> writes them.
    /// </summary>
    private DonorSegmentFetcher? _refetch;
    private int _refetchCount;

    /// <summary>The donors that lack records which are intact here, although they know of no damage.</summary>
    private readonly HashSet<int> _incompleteDonors = [];

    public RepairContext Context => context;

    private IEnumerable<Segment> DamagedSegments =>
        context.Log.State.Segments.Where(segment => segment.DamagedRanges.Length > 0);

    /// <summary>
    /// Runs one attempt: continues the refetch if one is in progress, and otherwise works on the damaged segments.
    /// </summary>
    public async Task<RepairResult> Run()
    {
        // An attempt has a time limit, after which it pauses so that other partitions get their turn.
        context.BeginTimeSlice();
        // Damage below the log start offset needs no repair.
        var logStartRepair = new LogStartOffsetRepair(context.Hosted, context.Log.State);
        await context.DiskLoop.Call(logStartRepair.DropBelowStart).ConfigureAwait(false);

        var result = _refetch is null
            ? await RepairSegments().ConfigureAwait(false)
            : await ContinueRefetch().ConfigureAwait(false);
        // Rebuild the indexes of aborted transactions if they are incomplete.
        await context
            .DiskLoop.Call(() => TransactionIndexRebuilder.TryRun(context.Log.State, context.Hosted.Writer))
            .ConfigureAwait(false);
        return result;
    }

    /// <summary>The in-sync replicas that could lead instead of this one without hiding or skipping records.</summary>
    public async Task<int[]> FindSuccessors()
    {
        // Test the other replicas with a fetch at this log's first damaged offset.
        if (DamagedSegments.SelectMany(segment => segment.DamagedRanges).FirstOrDefault() is not { } range)
            return [];

        var offset = new Offset(Math.Max(range.From, context.Log.LocalLogStartOffset.Value));
        var replies = await FetchFromAllDonors(offset).ConfigureAwait(false);
        var mayHaveGaps = context.Log.Integrity.MayHaveOffsetGaps;
        var successors = new List<int>();
        foreach (var reply in replies)
        {
            if (!IsHealthy(reply) || !context.IsInSync(reply.Broker))
                continue;

            // Compaction can leave gaps in the offsets. In a log without such gaps, a replica that skips the offset has
            // lost the records too.
            var skipsOffset = reply.FirstOffset > offset;
            if (mayHaveGaps || !skipsOffset)
                successors.Add(reply.Broker);
        }
        return [.. successors];
    }

    /// <summary>Deletes the temporary files of unfinished patches and refetches.</summary>
    public async Task Release()
    {
        await ReleasePatches(_ => true).ConfigureAwait(false);
        await ReleaseRefetch().ConfigureAwait(false);
    }

    private bool IsHealthy(DonorReply reply) => reply.Error == ErrorCode.None && !IsKnownToLackRecords(reply);

    private bool IsKnownToLackRecords(DonorReply reply) =>
        reply.LogStatus?.HasDamagedSegments == true || _incompleteDonors.Contains(reply.Broker);

    /// <summary>
    /// Works on each damaged segment in turn. Returns at once if a repair pauses, and otherwise returns the first
    /// obstacle, if any.
    /// </summary>
    private async Task<RepairResult> RepairSegments()
    {
        await ReleasePatches(segment => segment.IsDeleted || segment.DamagedRanges.Length == 0).ConfigureAwait(false);
        var firstBlockedResult = RepairResult.AttemptFinished;
        foreach (var segment in DamagedSegments.Where(segment => !segment.IsDeleted))
        {
            if (!_patches.TryGetValue(segment, out var patch))
                _patches[segment] = patch = new SegmentPatch(context, segment);

            // A patch can give up records that no replica has, which leaves a gap in the log. That requires knowing
            // which transactions are open at the gap. They are unknown after a damaged segment, so only the first
            // damaged segment may give up records.
            var result = patch.HasFailed
                ? await HandleFailedPatch(segment, patch).ConfigureAwait(false)
                : await patch.Run(mayGiveUpRecords: DamagedSegments.FirstOrDefault() == segment).ConfigureAwait(false);
            if (result.CanContinueAtOnce)
                return result;
            firstBlockedResult = firstBlockedResult.FollowedBy(result);
        }

        return firstBlockedResult;
    }

    /// <summary>
    /// After a failed patch, starts a refetch, waits for a replica that may serve one, or falls back to a patch without
    /// proof.
    /// </summary>
    private async Task<RepairResult> HandleFailedPatch(Segment segment, SegmentPatch patch)
    {
        var log = context.Log.State;
        var refetchWriter = await context
            .DiskLoop.Call(() => new SegmentRefetch(context.Hosted, log, segment))
            .ConfigureAwait(false);
        var replies = await FetchFromAllDonors(new Offset(refetchWriter.NextOffset)).ConfigureAwait(false);
        var eligibleDonors = Array.FindAll(replies, reply => CanServeRefetch(reply, refetchWriter));
        if (eligibleDonors.Length > 0)
            return BeginRefetch(refetchWriter, eligibleDonors);

        if (Array.Find(replies, MayServeRefetchLater) is { } awaitedDonor)
            return ReportAwaitedDonor(awaitedDonor);

        return FallBackToPatchWithoutProof(patch);
    }

    /// <summary>Whether the donor is healthy and has committed all offsets that the refetch must copy.</summary>
    private bool CanServeRefetch(DonorReply reply, SegmentRefetch refetchWriter) =>
        IsHealthy(reply) && reply.HighWatermark.Value >= refetchWriter.EndOffset;

    /// <summary>Sets up the refetch, which the next attempt runs.</summary>
    private RepairResult BeginRefetch(SegmentRefetch refetchWriter, DonorReply[] eligibleDonors)
    {
        // Rotate through the donors, so that a failed refetch is followed by one from the next replica.
        var donor = eligibleDonors[_refetchCount % eligibleDonors.Length].Broker;
        _refetchCount++;
        _refetch = new DonorSegmentFetcher(context, refetchWriter, donor);
        return RepairResult.ContinueAtOnce;
    }

    private RepairResult ReportAwaitedDonor(DonorReply awaited)
    {
        var remedy = context.Donors.IsOffline(context.Partition, awaited.Broker)
            ? $". To patch it from the others, which can bring deleted keys back, run {context.AcceptLossCommand}"
            : "";
        return new RepairResult(
            Obstacle: $"it must be copied again from a healthy replica, but {awaited.UnusableReason}{remedy}"
        );
    }

    /// <summary>
    /// Lets the next attempt patch the segment without proof. If the failed patch was already without proof, no other
    /// method is left, and the result is an obstacle.
    /// </summary>
    private static RepairResult FallBackToPatchWithoutProof(SegmentPatch patch)
    {
        var wasProofRequired = patch.NeedsProof;
        patch.WaiveProof();
        return wasProofRequired
            ? RepairResult.ContinueAtOnce
            : new RepairResult(Obstacle: "the surviving batches do not form a valid segment") { StartsOver = true };
    }

    /// <summary>Whether a replica that cannot serve a refetch now is worth waiting for.</summary>
    private bool MayServeRefetchLater(DonorReply reply)
    {
        if (IsKnownToLackRecords(reply) || reply.Error == ErrorCode.OffsetOutOfRange)
            return false;
        if (context.Donors.IsOffline(context.Partition, reply.Broker))
            return !context.IsLossAccepted;
        // Any other error may be temporary. Without an error, only the donor's high watermark is too low, and in the
        // ISR it will catch up.
        return reply.Error != ErrorCode.None || context.IsInSync(reply.Broker);
    }

    private Task<DonorReply[]> FetchFromAllDonors(Offset offset) =>
        Task.WhenAll(
            from broker in context.Donors.DonorIdsFor(context.Partition)
            select context.Donors.Fetch(context.Partition, broker, offset, RepairFetchMode.BelowHighWatermark)
        );

    private async Task<RepairResult> ContinueRefetch()
    {
        var result = await _refetch!.Run().ConfigureAwait(false);
        if (_refetch.IsDonorIncomplete)
            _incompleteDonors.Add(_refetch.Donor);
        if (_refetch.IsFinished)
            await ReleaseRefetch().ConfigureAwait(false);
        return result;
    }

    private async Task ReleaseRefetch()
    {
        var refetch = _refetch;
        _refetch = null;
        if (refetch is not null)
            await refetch.Release().ConfigureAwait(false);
    }

    private async Task ReleasePatches(Func<Segment, bool> isUnused)
    {
        foreach (var (segment, patch) in _patches.Where(entry => isUnused(entry.Key)).ToList())
        {
            _patches.Remove(segment);
            await patch.Release().ConfigureAwait(false);
        }
    }
}
