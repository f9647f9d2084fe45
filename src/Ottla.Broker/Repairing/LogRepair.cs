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
/// For each damaged segment, it tries in this order:
/// (1) A patch: only the damaged ranges are fetched. There must be proof that they equal the lost batches, because
/// replicas of a compacted log can differ. Surviving batch headers or the segment's stored digest give that proof.
/// (2) A recopy: whole closed segments are copied again from one healthy donor.
/// (3) A patch without proof, from whatever has survived. It is used only if no donor is healthy or may become healthy.
/// </remarks>
internal sealed class LogRepair(RepairContext context)
{
    private readonly Dictionary<Segment, SegmentPatch> _patches = [];
    private ReplicaRecopy? _recopy;
    private int _recopyCount;

    public RepairContext Context => context;

    private IEnumerable<Segment> DamagedSegments =>
        context.Log.State.Segments.Where(segment => segment.DamagedRanges.Length > 0);

    /// <summary>
    /// Runs one attempt: continues the recopy if one is in progress, and otherwise works on the damaged segments.
    /// </summary>
    /// <returns>
    /// Ended if this attempt has nothing more to do, Paused if the next attempt can follow at once, or an obstacle: the
    /// reason, for the operator, why the repair must wait.
    /// </returns>
    public async Task<RepairResult> Run()
    {
        // An attempt has a time limit, after which it pauses so that other partitions get their turn.
        context.BeginTurn();
        // Damage below the log start offset needs no repair.
        await context
            .Disk.Call(new StartRepair(context.Hosted, context.Log.State).DropBelowStart)
            .ConfigureAwait(false);
        var result = _recopy is null
            ? await RepairSegments().ConfigureAwait(false)
            : await ContinueRecopy().ConfigureAwait(false);
        // Rebuild the indexes of aborted transactions if they are incomplete.
        await context
            .Disk.Call(() => AbortIndexRebuild.TryRun(context.Log.State, context.Hosted.Writer))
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

    /// <summary>Deletes the temporary files of unfinished patches and recopies.</summary>
    public async Task Release()
    {
        await ReleasePatches(_ => true).ConfigureAwait(false);
        await ReleaseRecopy().ConfigureAwait(false);
    }

    private static bool IsHealthy(DonorReply reply) =>
        reply.Error == ErrorCode.None && reply.Notice?.HasDamagedSegments != true;

    /// <summary>
    /// Works on each damaged segment in turn. Returns at once if a repair pauses, and otherwise returns the first
    /// obstacle, if any.
    /// </summary>
    private async Task<RepairResult> RepairSegments()
    {
        await ReleasePatches(segment => segment.IsDeleted || segment.DamagedRanges.Length == 0).ConfigureAwait(false);
        var firstResult = RepairResult.Ended;
        foreach (var segment in DamagedSegments.Where(segment => !segment.IsDeleted))
        {
            if (!_patches.TryGetValue(segment, out var patch))
                _patches[segment] = patch = new(context, segment);

            // A patch can give up records that no replica has, which leaves a gap in the log. That requires knowing
            // which transactions are open at the gap. They are unknown after a damaged segment, so only the first
            // damaged segment may give up records.
            var result = patch.HasFailed
                ? await HandleFailedPatch(segment, patch).ConfigureAwait(false)
                : await patch.Run(mayGiveUpRecords: DamagedSegments.FirstOrDefault() == segment).ConfigureAwait(false);
            if (result.HasMore)
                return result;
            if (firstResult.Obstacle is null)
                firstResult = result;
        }

        return firstResult;
    }

    /// <summary>
    /// After a failed patch, starts a recopy, waits for a replica that may serve one, or falls back to a patch without
    /// proof.
    /// </summary>
    private async Task<RepairResult> HandleFailedPatch(Segment segment, SegmentPatch patch)
    {
        var log = context.Log.State;
        var copy = await context.Disk.Call(() => new LogRecopy(context.Hosted, log, segment)).ConfigureAwait(false);
        var replies = await FetchFromAllDonors(new(copy.NextOffset)).ConfigureAwait(false);
        var completeReplicas = Array.FindAll(replies, reply =>
            IsHealthy(reply) && reply.HighWatermark.Value >= copy.End
        );
        if (completeReplicas.Length > 0)
        {
            // Rotate through the donors, so that a failed copy is followed by one from the next replica.
            var donor = completeReplicas[_recopyCount % completeReplicas.Length].Broker;
            _recopyCount++;
            _recopy = new(context, copy, donor);
            // Paused means that the next attempt follows at once, without a backoff.
            return RepairResult.Paused;
        }

        if (Array.Find(replies, MayServeRecopyLater) is { } awaited)
        {
            var remedy = context.Donors.IsOffline(context.Partition, awaited.Broker)
                ? $". To patch it from the others, which can bring deleted keys back, run {context.AcceptLossCommand}"
                : "";
            return new RepairResult(
                Obstacle: $"it must be copied again from a healthy replica, but {awaited.Problem}{remedy}"
            );
        }

        // No donor can serve a recopy, so patch again without proof. If that has failed already, nothing is left to
        // try.
        var wasProofRequired = patch.NeedsProof;
        patch.WaiveProof();
        return wasProofRequired
            ? RepairResult.Paused
            : new RepairResult(Obstacle: "the surviving batches do not form a valid segment");
    }

    /// <summary>Whether a replica that cannot serve a recopy now is worth waiting for.</summary>
    private bool MayServeRecopyLater(DonorReply reply)
    {
        if (context.Donors.IsOffline(context.Partition, reply.Broker))
            return !context.IsLossAccepted;
        if (reply.Notice?.HasDamagedSegments == true || reply.Error == ErrorCode.OffsetOutOfRange)
            return false;
        // Any other error may be temporary. Without an error, only the donor's high watermark is too low, and in the
        // ISR it will catch up.
        return reply.Error != ErrorCode.None || context.IsInSync(reply.Broker);
    }

    private Task<DonorReply[]> FetchFromAllDonors(Offset offset) =>
        Task.WhenAll(
            from broker in context.Donors.BrokersFor(context.Partition)
            select context.Donors.Fetch(context.Partition, broker, offset, RepairRead.BelowHighWatermark)
        );

    private async Task<RepairResult> ContinueRecopy()
    {
        var result = await _recopy!.Run().ConfigureAwait(false);
        if (_recopy.IsFinished)
            await ReleaseRecopy().ConfigureAwait(false);
        return result;
    }

    private async Task ReleaseRecopy()
    {
        var recopy = _recopy;
        _recopy = null;
        if (recopy is not null)
            await recopy.Release().ConfigureAwait(false);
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
