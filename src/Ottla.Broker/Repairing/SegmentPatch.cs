using System.Diagnostics.CodeAnalysis;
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
/// <para>
/// The fetched batches are called a patch. This class decides what to fetch, and <see cref="SegmentRepair"/> writes
/// the files. <see cref="Run"/> is called repeatedly. Each call is one attempt, which continues the previous one:
/// </para>
/// <list type="number">
/// <item>Fetch each piece of a damaged range from the first donor that has it.</item>
/// <item>
/// If no donor has a piece, take it from remote storage, or give its records up if that is allowed. Otherwise end the
/// attempt with an obstacle, which is the reason to show to the operator.
/// </item>
/// <item>Install the patch if it is proven. Otherwise discard it, and start over with another donor.</item>
/// </list>
/// <para>
/// A patch is proven if it is known to equal the lost batches. That is not certain in a compacted log, whose replicas
/// can differ, so there the patch must match the surviving batch headers or the segment's stored digest.
/// </para>
/// </remarks>
internal sealed class SegmentPatch(RepairContext context, Segment segment)
{
    /// <summary>
    /// The wait for remote storage is short, because it holds up other repairs. The next attempt finds what has been
    /// loaded since.
    /// </summary>
    private const int StoreWaitMs = 2_000;

    /// <summary>Once the loss is accepted, there is no next attempt.</summary>
    private const int LastStoreWaitMs = 10_000;

    /// <summary>Decides whether records that no donor has supplied may be given up.</summary>
    private readonly RecordLossVerifier _lossVerifier = new(context);

    /// <summary>Moves the log start offset past damaged records.</summary>
    private readonly LogStartOffsetRepair _logStartRepair = new(context.Hosted, context.Log.State);
    private readonly SortedSet<string> _usedSources = new(StringComparer.Ordinal);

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
        var fetching = await FetchRanges(_repair, mayGiveUpRecords).ConfigureAwait(false);
        var result = fetching.EndsAttempt ? fetching.AttemptResult : await InstallPatch(_repair).ConfigureAwait(false);
        // The steps above may have released the repair. If not, keep it only if it has made progress.
        if (_repair?.CopiedBytes == 0)
            await Release().ConfigureAwait(false);
        return result;
    }

    public async Task Release()
    {
        if (_repair is not { } repair)
            return;

        _repair = null;
        _usedSources.Clear();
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
    /// Fills the damaged ranges with the donors' records, or with a gap where records are given up. The attempt
    /// proceeds once all ranges are complete.
    /// </summary>
    private async Task<StepResult> FetchRanges(SegmentRepair repair, bool mayGiveUpRecords)
    {
        var donors = new DonorRound(GetDonorsInFetchOrder());
        // PendingCopy is the damaged range that is being filled, with the next offset that it needs.
        while (repair.PendingCopy is { } copy)
        {
            if (donors.HaveAllFailed)
            {
                var step = await FillWithoutDonor(repair, donors.Failures, mayGiveUpRecords).ConfigureAwait(false);
                if (step.EndsAttempt)
                    return step;
                donors.StartOver();
                continue;
            }

            var broker = donors.Next;
            var reply = await FetchFromDonor(broker, copy.NextOffset).ConfigureAwait(false);
            if (!reply.Records.IsEmpty)
            {
                var hasSpace = await CheckSpaceOrRelease(repair, reply.Records.Length).ConfigureAwait(false);
                if (!hasSpace)
                    return new StepResult(RepairResult.NoSpace);
            }

            var isAppended = await AppendToPatch(repair, reply, rangeEnd: copy.Range.To).ConfigureAwait(false);
            if (!isAppended)
            {
                donors.Failures.Add(reply);
                continue;
            }

            _usedSources.Add($"broker {broker}");
            donors.StartOverWith(broker);
            if (context.IsTimeSliceOver && repair.PendingCopy is not null)
                return StepResult.NewAttemptAtOnce;
        }

        return StepResult.Proceed;
    }

    private Task<DonorReply> FetchFromDonor(int broker, long offset) =>
        context.Donors.Fetch(context.Partition, broker, new Offset(offset), RepairFetchMode.ToLogEnd);

    /// <summary>Returns whether the reply had records that the patch could use.</summary>
    private Task<bool> AppendToPatch(SegmentRepair repair, DonorReply reply, long rangeEnd)
    {
        // Two replicas share their history if both are in sync, so that their committed records are known to match.
        var records = reply.AsRecords(context.SharesHistory(reply.Broker, rangeEnd));
        return context.DiskLoop.Call(() => repair.AppendFromDonor(records));
    }

    /// <summary>
    /// Installs the completed patch. An unproven patch is discarded instead, and the next attempt follows at once.
    /// </summary>
    private async Task<RepairResult> InstallPatch(SegmentRepair repair)
    {
        if (!await CheckSpaceOrRelease(repair, additionalBytes: 0).ConfigureAwait(false))
            return RepairResult.NoSpace;

        var sources = string.Join(" and ", _usedSources);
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

    /// <summary>Handles an offset that no replica has supplied. Remote storage is tried before giving it up.</summary>
    private async Task<StepResult> FillWithoutDonor(
        SegmentRepair repair,
        List<DonorReply> replies,
        bool mayGiveUpRecords
    )
    {
        var log = context.Log;
        if (!log.Settings.IsTiered)
            return await TryGiveUpRecords(repair, replies, mayGiveUpRecords, new StoreVerdict()).ConfigureAwait(false);

        // This is read first, so that it also holds for the following steps.
        var areCopiesKnown = log.State.RemoteCopies?.AreKnown(log) == true;

        // If remote storage has the whole segment, only the local log start moves past it.
        var isInRemoteStorage = await context
            .DiskLoop.Call(() => _logStartRepair.TryLeaveToRemoteStorage(segment))
            .ConfigureAwait(false);
        if (isInRemoteStorage)
            return StepResult.NewAttemptAtOnce;

        var store = new StoreVerdict(
            "remote storage may have the records, but the store or its metadata is unavailable"
        );
        if (areCopiesKnown)
        {
            var offset = new Offset(repair.PendingCopy!.NextOffset);
            var waitMs = context.IsLossAccepted ? LastStoreWaitMs : StoreWaitMs;
            var reply = await context.Partition.Remote!.FetchForRepair(log, offset, waitMs).ConfigureAwait(false);
            var step = reply.Records is { } records
                ? await AppendRemoteCopy(repair, records).ConfigureAwait(false)
                : null;
            if (step is not null)
                return step.Value;

            store = reply.MissingUpTo is { } missingUpTo
                ? new StoreVerdict(MissingUpTo: missingUpTo)
                : new StoreVerdict($"remote storage has offset {offset}, but does not return it");
        }

        return await TryGiveUpRecords(repair, replies, mayGiveUpRecords, store).ConfigureAwait(false);
    }

    /// <summary>Returns null if the patch cannot use the records.</summary>
    private async Task<StepResult?> AppendRemoteCopy(SegmentRepair repair, DonorRecords records)
    {
        if (!await CheckSpaceOrRelease(repair, records.Bytes.Length).ConfigureAwait(false))
            return new StepResult(RepairResult.NoSpace);
        if (!await context.DiskLoop.Call(() => repair.AppendFromDonor(records)).ConfigureAwait(false))
            return null;

        _usedSources.Add("remote storage");
        var pauses = context.IsTimeSliceOver && repair.PendingCopy is not null;
        return pauses ? StepResult.NewAttemptAtOnce : StepResult.Proceed;
    }

    /// <summary>
    /// First makes sure that the records are lost: all donors confirm the loss, and a second read of corrupt bytes
    /// fails too. Then it moves the log start past them, or leaves a gap. The attempt proceeds only after a gap.
    /// </summary>
    private async Task<StepResult> TryGiveUpRecords(
        SegmentRepair repair,
        List<DonorReply> replies,
        bool mayGiveUpRecords,
        StoreVerdict store
    )
    {
        var log = context.Log;
        var copy = repair.PendingCopy!;
        var decision = await _lossVerifier.Decide(copy.Range, copy.NextOffset, replies).ConfigureAwait(false);
        decision = decision with { MissingUpTo = Math.Min(decision.MissingUpTo, store.MissingUpTo) };
        if (FindObstacleToGivingUp(decision, store.Doubt, mayGiveUpRecords) is { } obstacle)
            return StepResult.Blocked(obstacle);

        if (copy.Range.Kind == DamageKind.Corrupt)
        {
            var recheck = await RecheckCorruptBytes().ConfigureAwait(false);
            if (recheck.EndsAttempt)
                return recheck;
        }

        // Committed records that are missing at the start of the log need no gap: the log start offset moves past them.
        // That would also delete their remote copies, so the contents of remote storage must be known.
        var isCommittedPrefix =
            copy.NextOffset == log.LogStartOffset.Value && decision.MissingUpTo <= context.Hosted.HighWatermark.Value;
        if (isCommittedPrefix && store.Doubt is null)
        {
            await MoveLogStartPastLoss(copy.NextOffset, decision).ConfigureAwait(false);

            // Wake the waiting fetches of consumers and followers, because the log start offset has changed.
            context.Partition.WaitingFetches.Wake(FetchSignal.LogEndAndHighWatermark);
            return segment.IsDeleted ? StepResult.Finished : StepResult.NewAttemptAtOnce;
        }

        // The log start offset may have passed the records during this attempt. Then they were deleted, and not lost.
        if (repair.IsStale)
            return StepResult.NewAttemptAtOnce;

        await context
            .DiskLoop.Call(() => repair.FillLostOffsets(decision.MissingUpTo, decision.OfflineBrokers))
            .ConfigureAwait(false);
        return StepResult.Proceed;
    }

    /// <summary>Returns why the records may not be given up yet, or null if they may.</summary>
    private string? FindObstacleToGivingUp(LossDecision decision, string? remoteDoubt, bool mayGiveUpRecords)
    {
        var awaitsStore = remoteDoubt is not null && !context.IsLossAccepted;
        if (decision.Obstacle is not null)
            return awaitsStore ? $"{remoteDoubt}. Besides, {decision.Obstacle}" : decision.Obstacle;
        if (awaitsStore)
            return $"{remoteDoubt}. {context.HowToAcceptLoss}";
        if (!mayGiveUpRecords)
            return "an earlier segment must be repaired first";
        return null;
    }

    private Task MoveLogStartPastLoss(long lostFrom, LossDecision decision)
    {
        var loss = new LostOffsetRange(lostFrom, decision.MissingUpTo) { OfflineBrokers = decision.OfflineBrokers };
        return context.DiskLoop.Call(() => _logStartRepair.SkipMissingPrefix(loss, reportAsLoss: !decision.WasDeleted));
    }

    /// <summary>
    /// Reads the corrupt range once more before it is given up. The attempt proceeds only if it may still be given up.
    /// </summary>
    private async Task<StepResult> RecheckCorruptBytes()
    {
        if (_recheckOutcome != RecheckOutcome.Confirmed)
            _recheckOutcome = await context
                .DiskLoop.Call(() => DamageRecheck.Run(context.Hosted, context.Log.State, segment))
                .ConfigureAwait(false);

        // Less is damaged than was recorded, or the segment has changed, so its repair starts over.
        if (_recheckOutcome == RecheckOutcome.Narrowed)
            return StepResult.NewAttemptAtOnce;

        // An unreadable file may still be intact, so its records are given up only with the operator's consent.
        if (_recheckOutcome == RecheckOutcome.Unreadable && !context.IsLossAccepted)
            return StepResult.Blocked(
                $"no replica has the records, and reads of the file fail. Check its permissions and the disk. {context.HowToAcceptLoss}"
            );

        return StepResult.Proceed;
    }

    /// <summary>What is known about the remote copy of an offset that is about to be given up.</summary>
    /// <param name="Doubt">Why remote storage may still have the offset, or null if it lacks it.</param>
    /// <param name="MissingUpTo">The first later offset that it is known to have.</param>
    private sealed record StoreVerdict(string? Doubt = null, long MissingUpTo = long.MaxValue);

    /// <summary>Whether the attempt proceeds after one of its steps, or ends with a result.</summary>
    private readonly record struct StepResult(RepairResult? AttemptResult)
    {
        public static StepResult Proceed => new(AttemptResult: null);

        [MemberNotNullWhen(true, nameof(AttemptResult))]
        public bool EndsAttempt => AttemptResult is not null;

        /// <summary>Nothing is left to repair in this segment.</summary>
        public static StepResult Finished => new(RepairResult.AttemptFinished);

        /// <summary>The time slice is over, or the damage has changed and must be looked at again.</summary>
        public static StepResult NewAttemptAtOnce => new(RepairResult.ContinueAtOnce);

        public static StepResult Blocked(string obstacle) => new(new RepairResult(obstacle));
    }

    /// <summary>Tries the donors one after another for one piece of a damaged range.</summary>
    private sealed class DonorRound(int[] brokers)
    {
        /// <summary>The replies of the donors that could not supply the piece.</summary>
        public List<DonorReply> Failures { get; } = [];

        public bool HaveAllFailed => Failures.Count == brokers.Length;

        public int Next => brokers[Failures.Count];

        /// <summary>Begins the round for the next piece.</summary>
        public void StartOver() => Failures.Clear();

        /// <summary>Begins the round for the next piece with the donor that has supplied this one.</summary>
        public void StartOverWith(int broker)
        {
            brokers = [broker, .. brokers.Except([broker])];
            StartOver();
        }
    }
}
