using Ottla.Broker.Fetching;
using Ottla.Broker.Replication.Waiting;
using Ottla.Log.Scrubbing;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Repairing;

/// <summary>
/// Fetches the damaged ranges of one segment from the other replicas (donors), and gives up the records that none of
/// them has.
/// </summary>
/// <remarks>
/// It keeps what it has fetched between attempts, and takes each piece from the first donor that has it. The result is
/// called a patch. A patch is proven if it is known to equal the lost batches. That is not certain in a compacted log,
/// whose replicas can differ, so there the patch must match the surviving batch headers or the segment's stored digest.
/// An attempt that must wait returns an obstacle, which is the reason to show to the operator.
/// </remarks>
internal sealed class SegmentPatch(RepairContext context, Segment segment)
{
    /// <summary>Decides whether records that no donor has supplied may be given up.</summary>
    private readonly RecordLossVerifier _lossVerifier = new(context);

    /// <summary>Moves the log start offset past damaged records.</summary>
    private readonly LogStartOffsetRepair _logStartRepair = new(context.Hosted, context.Log.State);
    private readonly SortedSet<int> _usedDonors = [];

    /// <summary>
    /// Writes the repaired copy of the segment. It holds the progress between attempts, and is null if there is none.
    /// </summary>
    private SegmentRepair? _repair;

    /// <summary>The result of reading the corrupt bytes a second time. Null before that read.</summary>
    private RecheckOutcome? _recheckOutcome;
    private int _unprovenPatchCount;

    /// <summary>
    /// Whether the fetched batches must provably equal the lost ones. False once no replica is healthy.
    /// </summary>
    public bool NeedsProof { get; private set; } = true;

    /// <summary>
    /// Whether every attempt at a proven patch has failed. The replicas of a compacted log differ, so there is one
    /// attempt per donor, each starting with a different donor.
    /// </summary>
    public bool HasFailed => _unprovenPatchCount >= Math.Max(1, context.Donors.DonorIdsFor(context.Partition).Length);

    /// <summary>
    /// Starts over and accepts a patch without proof. This is the last resort if no replica is healthy.
    /// </summary>
    public void WaiveProof()
    {
        NeedsProof = false;
        _unprovenPatchCount = 0;
    }

    /// <summary>
    /// Runs one attempt: fetches the remaining damaged ranges, and installs the patch once all are complete.
    /// </summary>
    /// <param name="mayGiveUpRecords">
    /// False while an earlier segment is damaged, because the open transactions are unknown then.
    /// </param>
    public async Task<RepairResult> Run(bool mayGiveUpRecords)
    {
        if (_repair?.IsStale == true)
            await Release().ConfigureAwait(false);
        _repair ??= await context.DiskLoop.Call(CreateRepair).ConfigureAwait(false);
        var result = await FetchRanges(_repair, mayGiveUpRecords).ConfigureAwait(false);
        result ??= await InstallPatch(_repair).ConfigureAwait(false);
        // A repair that has copied nothing has no progress to keep for the next attempt.
        if (_repair?.CopiedBytes == 0)
            await Release().ConfigureAwait(false);
        return result;
    }

    public async Task Release()
    {
        if (_repair is not { } repair)
            return;

        _repair = null;
        _usedDonors.Clear();
        await context.DiskLoop.Call(repair.Dispose).ConfigureAwait(false);
    }

    private SegmentRepair CreateRepair() => new(context.Hosted, context.Log.State, segment, NeedsProof);

    /// <summary>
    /// Rotates the donors by one for each patch that could not be proven, so that the next patch starts with a
    /// different replica.
    /// </summary>
    private int[] GetDonorsInFetchOrder()
    {
        var brokers = context.Donors.DonorIdsFor(context.Partition);
        var first = Math.Min(_unprovenPatchCount, brokers.Length);
        return [.. brokers[first..], .. brokers[..first]];
    }

    /// <summary>
    /// Fills the damaged ranges with the donors' records, or with a gap where records are given up. Returns null once
    /// all ranges are complete, and otherwise the result with which this attempt ends.
    /// </summary>
    private async Task<RepairResult?> FetchRanges(SegmentRepair repair, bool mayGiveUpRecords)
    {
        var brokers = GetDonorsInFetchOrder();
        List<DonorReply> unusableReplies = [];
        // PendingCopy is the damaged range that is being filled, with the next offset that it needs.
        while (repair.PendingCopy is { } copy)
        {
            var haveAllDonorsFailed = unusableReplies.Count == brokers.Length;
            if (haveAllDonorsFailed)
            {
                var attemptResult = await TryGiveUpRecords(repair, unusableReplies, mayGiveUpRecords)
                    .ConfigureAwait(false);
                if (attemptResult is not null)
                    return attemptResult;
                unusableReplies.Clear();
                continue;
            }

            // The donors are tried in order, so the number of unusable replies is the index of the next one.
            var broker = brokers[unusableReplies.Count];
            var offset = new Offset(copy.NextOffset);
            var reply = await context
                .Donors.Fetch(context.Partition, broker, offset, RepairFetchMode.ToLogEnd)
                .ConfigureAwait(false);
            if (
                !reply.Records.IsEmpty && !await CheckSpaceOrRelease(repair, reply.Records.Length).ConfigureAwait(false)
            )
                return new RepairResult(Obstacle: RepairContext.NoSpaceMessage);

            // Two replicas share their history if both are in sync, so that their committed records are known to match.
            var records = reply.AsRecords(context.SharesHistory(broker, copy.Range.To));
            var isAppended = await context.DiskLoop.Call(() => repair.AppendFromDonor(records)).ConfigureAwait(false);
            if (!isAppended)
            {
                unusableReplies.Add(reply);
                continue;
            }

            // Try this donor first for the next piece.
            brokers = [broker, .. brokers.Except([broker])];
            _usedDonors.Add(broker);
            unusableReplies.Clear();
            if (context.IsTimeSliceOver && repair.PendingCopy is not null)
                return RepairResult.ContinueAtOnce;
        }

        return null;
    }

    /// <summary>
    /// Installs the completed patch. An unproven patch is discarded instead, and the next attempt follows at once.
    /// </summary>
    private async Task<RepairResult> InstallPatch(SegmentRepair repair)
    {
        if (!await CheckSpaceOrRelease(repair, additionalBytes: 0).ConfigureAwait(false))
            return new RepairResult(Obstacle: RepairContext.NoSpaceMessage);

        var sources = string.Join(" and ", _usedDonors.Select(broker => $"broker {broker}"));
        var outcome = await context.DiskLoop.Call(() => repair.Finish(sources, context.Cleaner)).ConfigureAwait(false);
        await Release().ConfigureAwait(false);
        if (outcome != RepairOutcome.Unproven)
            return RepairResult.AttemptFinished;

        _unprovenPatchCount++;
        return RepairResult.ContinueAtOnce;
    }

    /// <summary>
    /// Returns whether the disk has space for the rest of the repair. If not, it deletes the partial copy to free that
    /// space.
    /// </summary>
    private async Task<bool> CheckSpaceOrRelease(SegmentRepair repair, int additionalBytes)
    {
        if (await context.DiskLoop.Call(() => repair.HasSpace(additionalBytes)).ConfigureAwait(false))
            return true;

        await Release().ConfigureAwait(false);
        return false;
    }

    /// <summary>
    /// Handles an offset that no replica has supplied. If the records may be given up, it moves the log start past them
    /// or leaves a gap. Returns null if the repair can continue after a gap, and otherwise the result with which this
    /// attempt ends.
    /// </summary>
    private async Task<RepairResult?> TryGiveUpRecords(
        SegmentRepair repair,
        List<DonorReply> replies,
        bool mayGiveUpRecords
    )
    {
        var log = context.Log;
        var copy = repair.PendingCopy!;
        var isRemoteContentKnown = !log.Settings.IsTiered || log.State.RemoteCopies?.IsLoaded(log) == true;
        // If remote storage has the damaged records, nothing is lost: only the local log start moves past them.
        if (await context.DiskLoop.Call(() => _logStartRepair.TryLeaveToRemoteStorage(segment)).ConfigureAwait(false))
            return RepairResult.ContinueAtOnce;

        var decision = await _lossVerifier.Decide(copy.Range, copy.NextOffset, replies).ConfigureAwait(false);
        if (decision.Obstacle is not null)
            return new RepairResult(Obstacle: decision.Obstacle);
        if (!isRemoteContentKnown && !context.IsLossAccepted)
            return new RepairResult(
                Obstacle: $"remote storage may have the records, but its metadata are not available. {context.HowToAcceptLoss}"
            );
        if (!mayGiveUpRecords)
            return new RepairResult(Obstacle: "an earlier segment must be repaired first");
        if (copy.Range.Kind == DamageKind.Corrupt && await RecheckCorruptBytes().ConfigureAwait(false) is { } result)
            return result;

        // Committed records that are missing at the start of the log need no gap: the log start offset moves past them.
        var isAtStart =
            copy.NextOffset == log.LogStartOffset.Value && decision.MissingUpTo <= context.Hosted.HighWatermark.Value;
        if (isAtStart && isRemoteContentKnown)
        {
            var loss = new LostOffsetRange(copy.NextOffset, decision.MissingUpTo)
            {
                OfflineBrokers = decision.OfflineBrokers,
            };
            await context
                .DiskLoop.Call(() => _logStartRepair.SkipMissingPrefix(loss, reportAsLoss: !decision.WasDeleted))
                .ConfigureAwait(false);

            // Wake the waiting fetches of consumers and followers, because the log start offset has changed.
            context.Partition.WaitingFetches.Wake(FetchSignal.LogEndAndHighWatermark);
            return segment.IsDeleted ? RepairResult.AttemptFinished : RepairResult.ContinueAtOnce;
        }

        await context
            .DiskLoop.Call(() => repair.FillLostOffsets(decision.MissingUpTo, decision.OfflineBrokers))
            .ConfigureAwait(false);
        return null;
    }

    /// <summary>
    /// Reads the corrupt range once more before it is given up. Returns null if it may be given up, and otherwise the
    /// result with which this attempt ends.
    /// </summary>
    private async Task<RepairResult?> RecheckCorruptBytes()
    {
        if (_recheckOutcome != RecheckOutcome.Confirmed)
            _recheckOutcome = await context
                .DiskLoop.Call(() => DamageRecheck.Run(context.Hosted, context.Log.State, segment))
                .ConfigureAwait(false);
        // Less is damaged than was recorded, or the segment has changed, so its repair starts over.
        if (_recheckOutcome == RecheckOutcome.Narrowed)
            return RepairResult.ContinueAtOnce;

        // An unreadable file may still be intact, so its records are given up only with the operator's consent.
        if (_recheckOutcome != RecheckOutcome.Unreadable || context.IsLossAccepted)
            return null;
        return new RepairResult(
            Obstacle: $"no replica has the records, and reads of the file fail. Check its permissions and the disk. {context.HowToAcceptLoss}"
        );
    }
}
