using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Log.Directories;
using Ottla.Metadata.Control;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Repairing;

/// <summary>
/// Copies missing records from the other replicas (the donors) to a newly elected leader, before it starts to lead. For
/// example, a power failure leaves the elected replica with log end offset 90, while a follower has 100. Without this
/// repair, the follower would truncate offsets 90 to 99.
/// </summary>
/// <remarks>
/// <para>
/// A replica has a lost end if the broker knows that its log once reached further, for example because the log's files
/// were replaced by an older copy. The former end offset (<c>LostEnd.To</c>) is not always known.
/// </para>
/// <para>
/// The replica first copies what the reachable donors have. If a donor may still have more, one of two rules applies:
/// </para>
/// <list type="bullet">
/// <item>
/// The replica may lead without that donor if it has no lost end, has regained its former end offset, or an unclean
/// election has accepted the loss. It only retries online donors for <see cref="RetryTimeoutMs"/>.
/// </item>
/// <item>
/// Any other replica waits without a time limit. If all the awaited donors are offline, it withdraws: it requests the
/// controller to take its leadership away, so that the partition has no leader until a broker comes back.
/// </item>
/// </list>
/// <para>
/// The <see cref="RepairScheduler"/> calls <see cref="Run"/> for each attempt, which has these steps:
/// </para>
/// <list type="number">
/// <item>Compare the local log with each donor's log.</item>
/// <item>Truncate or extend the local log, and compare again, until no donor supplies more.</item>
/// <item>
/// If a donor must be waited for, end the attempt with an obstacle, which is the reason to show to the operator. The
/// scheduler retries later.
/// </item>
/// <item>Otherwise let the replica lead.</item>
/// </list>
/// </remarks>
internal sealed class LogEndRepair(
    DonorClient donors,
    LeadershipWithdrawals withdrawals,
    PublishedMetadata cluster,
    TimeProvider time
) : IRepair
{
    /// <summary>
    /// How long a replica that could already lead keeps retrying an online donor that fails to supply its longer log.
    /// It then leads without those records.
    /// </summary>
    private const int RetryTimeoutMs = 15_000;

    private readonly Dictionary<Partition, (LeaderEpoch Epoch, long UntilMs)> _retryDeadlines = [];

    /// <summary>
    /// How many partitions are repaired concurrently. The number is high, because after a crash of the whole cluster,
    /// every partition is unavailable until its logs are compared.
    /// </summary>
    public int Parallelism => 32;

    public bool IsNeeded(Partition partition) =>
        partition.Log is not null && (partition.AwaitsLogEndRepair || HasWithdrawn(partition));

    public IEnumerable<string> Describe(Partition partition, string? obstacle)
    {
        if (partition.Hosted?.LostEnd is not { } lostEnd)
            return [];

        var state = $"{partition.Name} is unavailable: {lostEnd.Description}.";
        if (obstacle is null)
            return [$"{state} It is being compared with the other replicas."];

        var (topic, number) = partition.Name;
        var remedy =
            partition.Registration?.HasLeader == true
                ? "set unclean.leader.election.enable=true on the topic"
                : $"run ottla leader-election --bootstrap-server HOST:PORT --election-type unclean "
                    + $"--topic {topic} --partition {number}";
        return
        [
            $"{state} It waits for replicas that may have more, but {obstacle}. To lead without them and accept the loss, {remedy}.",
        ];
    }

    /// <summary>
    /// Compares the logs and copies records until no donor supplies more. It then either lets the replica lead, or
    /// returns the donors that it still waits for as the obstacle.
    /// </summary>
    public async Task<RepairResult> Run(Partition partition, HostedLog hosted, EventLoop disk)
    {
        var replica = new LocalReplica(partition, partition.LeaderEpoch, disk);
        while (await replica.GetPosition().ConfigureAwait(false) is { } position)
        {
            var lostEnd = hosted.LostEnd;
            var comparisons = donors
                .DonorIdsFor(partition)
                .Select(broker => CompareWithDonor(partition, broker, position, lostEnd));
            var donorLogs = await Task.WhenAll(comparisons).ConfigureAwait(false);

            // An unknown former end offset is long.MaxValue, so no log reaches it.
            var hasAllFormerRecords = lostEnd is null || position.LogEnd >= lostEnd.To;
            var mayLeadWithoutDonors = hasAllFormerRecords || IsLossAccepted(partition);
            var hasLogChanged = await TryCatchUp(replica, position, donorLogs, mayLeadWithoutDonors)
                .ConfigureAwait(false);
            if (hasLogChanged)
                continue;

            // Nothing more can be copied now.
            var awaitedReplies = RepliesOfDonorsThatMayHaveMore(donorLogs);
            if (awaitedReplies.Count > 0 && !mayLeadWithoutDonors)
                return ReportAwaitedDonorsAndMaybeWithdraw(replica, awaitedReplies);

            // The replica could lead now, but online donors get a limited time to supply their records.
            var retriedReplies = RepliesOfDonorsWorthRetrying(partition, donorLogs, position);
            if (retriedReplies.Count > 0 && HasRetryTimeLeft(replica))
                return new RepairResult(Obstacle: DonorReply.JoinUnusableReasons(retriedReplies));

            // `flush.messages` applies to the copied records too.
            if (partition.Follower.FlushIfDue() is { } flushed)
                await flushed.ConfigureAwait(false);
            // If a hung write holds the lock, the partition still needs this repair, and the caller attempts it again.
            await disk.Run(() => hosted.TryRunUnderWriterLock(() => CompleteRepair(replica, hosted, donorLogs)))
                .ConfigureAwait(false);
            return RepairResult.AttemptFinished;
        }

        // This replica is not the elected leader now, possibly because it has withdrawn.
        return ReportOfflineDonorsIfWithdrawn(partition);
    }

    private static List<DonorReply> RepliesOfDonorsThatMayHaveMore(DonorLog[] donorLogs) =>
        [.. donorLogs.Where(donorLog => donorLog.MayHaveMore).Select(donorLog => donorLog.Reply)];

    private List<DonorReply> RepliesOfDonorsWorthRetrying(
        Partition partition,
        DonorLog[] donorLogs,
        FollowerPosition localPosition
    ) =>
        [
            .. donorLogs
                .Where(donorLog => donorLog.MayHaveMore && IsWorthRetrying(partition, donorLog, localPosition))
                .Select(donorLog => donorLog.Reply),
        ];

    private RepairResult ReportOfflineDonorsIfWithdrawn(Partition partition)
    {
        var offline = donors.DonorIdsFor(partition).Where(broker => donors.IsOffline(partition, broker)).ToList();
        if (!HasWithdrawn(partition) || offline.Count == 0)
            return RepairResult.AttemptFinished;
        var offlineReplies = offline.Select(broker => new DonorReply(broker, ErrorCode.BrokerNotAvailable));
        return new(Obstacle: DonorReply.JoinUnusableReasons(offlineReplies));
    }

    public Task Release(Partition partition)
    {
        lock (_retryDeadlines)
            _retryDeadlines.Remove(partition);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Allows the replica to lead, and clears its lost end, with a report of any offsets that were not recovered.
    /// </summary>
    private static void CompleteRepair(LocalReplica replica, HostedLog hosted, DonorLog[] donorLogs)
    {
        if (replica.Partition.LeaderEpoch != replica.Epoch)
            return;

        replica.Partition.MarkLogEndRepaired(replica.Epoch);
        if (hosted.LostEnd is not { } lostEnd)
            return;

        var end = hosted.Log.LogEndOffset;
        string? loss = null;
        if (lostEnd.IsKnown && end < lostEnd.To)
            loss = $"no available replica has offsets {end} to {lostEnd.To - 1}, which will be reused";
        else if (!lostEnd.IsKnown && donorLogs.Any(donorLog => donorLog.MayHaveMore))
            loss = $"the offsets from {end} on will be reused, although an unavailable replica may have them";
        hosted.ResolveLostEnd(loss);
    }

    /// <summary>
    /// Whether to retry an online donor. A donor with a longer log is retried. A donor that has not responded is
    /// retried only if the local log is empty, because a leader with an empty log would make that donor discard all its
    /// records.
    /// </summary>
    private bool IsWorthRetrying(Partition partition, DonorLog donorLog, FollowerPosition localPosition)
    {
        var isOffline = donors.IsOffline(partition, donorLog.Reply.Broker);
        if (isOffline || donorLog.Reply.Error == ErrorCode.TopicAuthorizationFailed)
            return false;

        var isDonorLogLonger = donorLog.Bounds.End > localPosition.LogEnd;
        var isLocalLogEmpty = localPosition.LogEnd == Offset.Zero;
        return isDonorLogLonger || isLocalLogEmpty;
    }

    /// <summary>
    /// Whether the time for retries has not run out. The first call in a leader epoch starts that time.
    /// </summary>
    private bool HasRetryTimeLeft(LocalReplica replica)
    {
        lock (_retryDeadlines)
        {
            var hasDeadline = _retryDeadlines.TryGetValue(replica.Partition, out var deadline);
            if (!hasDeadline || deadline.Epoch != replica.Epoch)
            {
                deadline = (replica.Epoch, UntilMs: time.MonotonicMs() + RetryTimeoutMs);
                _retryDeadlines[replica.Partition] = deadline;
            }

            return time.MonotonicMs() < deadline.UntilMs;
        }
    }

    /// <summary>
    /// Infers a withdrawal from the state that it leaves: the replica has a lost end, the partition has no leader, and
    /// the replica is still in the ISR, the ELR or the last known ELR.
    /// </summary>
    private bool HasWithdrawn(Partition partition) =>
        partition is { Hosted.LostEnd: not null, Registration: { HasLeader: false } registration }
        && registration.ReliesOn(donors.Self);

    private bool IsLossAccepted(Partition partition)
    {
        if (partition.Topic.Policy.AllowsUncleanElections)
            return true;

        // With eligible leader replicas (KIP-966), the registration records whether the loss was accepted. Without
        // them, an election is unclean only on request, and leaves the leader in the RECOVERING state, which is above 0
        // (KIP-704).
        return cluster.Image.Features.IsElrEnabled
            ? partition.Registration?.IsLossAccepted == true
            : partition.Registration?.LeaderRecoveryState > 0;
    }

    /// <summary>
    /// Reports the awaited donors, and withdraws if they are all offline. After a withdrawal, the controller elects
    /// this replica again only when a broker comes back online. So this replica must not withdraw while it waits for a
    /// donor that is already online.
    /// </summary>
    private RepairResult ReportAwaitedDonorsAndMaybeWithdraw(LocalReplica replica, List<DonorReply> awaitedDonors)
    {
        int[] brokers = [.. awaitedDonors.Select(reply => reply.Broker)];
        if (brokers.All(broker => donors.IsOffline(replica.Partition, broker)))
            withdrawals.Request(replica.Partition, replica.Epoch, WithdrawalReason.AwaitsReplicas, brokers);
        return new RepairResult(Obstacle: DonorReply.JoinUnusableReasons(awaitedDonors));
    }

    /// <summary>
    /// Compares one donor's log with the local log: first by its start and end offsets, and if needed by a fetch that
    /// checks for divergence.
    /// </summary>
    private async Task<DonorLog> CompareWithDonor(
        Partition partition,
        int broker,
        FollowerPosition localPosition,
        LostEnd? lostEnd
    )
    {
        var bounds = await donors.GetLogBounds(partition, broker).ConfigureAwait(false);
        if (bounds.Error != ErrorCode.None)
            return new DonorLog(new DonorReply(broker, bounds.Error), bounds, MayHaveMore: true);

        var isLonger = bounds.End > localPosition.LogEnd;

        // A donor that is not ahead normally has nothing to add. But a lost end of unknown extent means that the local
        // log may be an older copy, and then even a shorter log can be newer.
        var isLocalLogOutdated = lostEnd is { IsKnown: false };
        var needsFetch = isLonger || isLocalLogOutdated;

        // A fetch at the local log end would be out of range if the donor's log starts after it.
        var canFetch = bounds.Start <= localPosition.LogEnd;
        if (!needsFetch || !canFetch)
            return new DonorLog(new DonorReply(broker, ErrorCode.None), bounds, MayHaveMore: isLonger);

        var reply = await donors
            .Fetch(partition, broker, localPosition.LogEnd, RepairFetchMode.BelowHighWatermark, localPosition.LastEpoch)
            .ConfigureAwait(false);
        return InterpretFetch(reply, bounds, localPosition, isLocalLogOutdated);
    }

    /// <summary>Derives the comparison from the donor's reply to a fetch at the local log end.</summary>
    private static DonorLog InterpretFetch(
        DonorReply reply,
        DonorBounds bounds,
        FollowerPosition localPosition,
        bool isLocalLogOutdated
    )
    {
        var isLonger = bounds.End > localPosition.LogEnd;
        var diverges = reply.Divergence is not null;
        var continuesLocalLog = !diverges && reply.Error != ErrorCode.OffsetOutOfRange;

        // An Apache Kafka donor does not report its last epoch, so the longer log counts as the newer one.
        var isNewer = reply.LogStatus is { } status ? status.LastEpoch > localPosition.LastEpoch : isLonger;
        return new DonorLog(reply, bounds, MayHaveMore: isLonger && continuesLocalLog)
        {
            IsNewerAndDivergent = isLocalLogOutdated && isNewer && diverges,
        };
    }

    /// <summary>
    /// Truncates or extends the local log by one step. Committed records can come from any donor. Records above the
    /// high watermarks must come from the donor with the most recent log.
    /// </summary>
    /// <returns>True if the log has changed.</returns>
    private async Task<bool> TryCatchUp(
        LocalReplica replica,
        FollowerPosition localPosition,
        DonorLog[] donorLogs,
        bool mayLeadWithoutDonors
    )
    {
        if (await TryTruncateDivergentTail(replica, localPosition, donorLogs).ConfigureAwait(false))
            return true;

        var longerLogs = donorLogs
            .Where(donorLog => donorLog.MayHaveMore && donorLog.Bounds.End > localPosition.LogEnd)
            .ToList();
        if (longerLogs.Count == 0)
            return false;

        // If all longer logs start after the local log's end, restart the local log at the earliest of their starts.
        var earliestStart = longerLogs.Min(donorLog => donorLog.Bounds.Start);
        if (earliestStart > localPosition.LogEnd)
        {
            var restart = replica.RestartCommand(earliestStart);
            return await replica.Apply(restart, localPosition).ConfigureAwait(false) is not null;
        }

        // Copy committed records from any donor that has some.
        foreach (var donorLog in longerLogs.Where(donorLog => !donorLog.Reply.Records.IsEmpty))
        {
            var donor = donorLog.Reply.Broker;
            var hasGrown = await CopyFromDonor(replica, localPosition, donor, RepairFetchMode.BelowHighWatermark)
                .ConfigureAwait(false);
            if (hasGrown)
                return true;
        }

        // Only uncommitted records remain. Copy them from the most recent log. Finding that log requires each donor's
        // last epoch, which only an Ottla donor that has responded reports in its reply. If an epoch is unknown, a
        // replica that could lead anyway copies from the best known log, and any other replica keeps waiting.
        var isAnyLastEpochUnknown = donorLogs.Any(donorLog => donorLog.MayHaveMore && donorLog.Reply.LogStatus is null);
        if (isAnyLastEpochUnknown && !mayLeadWithoutDonors)
            return false;

        var mostRecentDonor = MostRecentOf(longerLogs).Reply.Broker;
        return await CopyFromDonor(replica, localPosition, mostRecentDonor, RepairFetchMode.ToLogEnd)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the log with the highest last epoch, and among those the one with the highest end offset. An unknown
    /// epoch ranks lowest.
    /// </summary>
    private static DonorLog MostRecentOf(List<DonorLog> donorLogs)
    {
        const int unknownEpoch = -1;
        return donorLogs.MaxBy(donorLog =>
            (donorLog.Reply.LogStatus?.LastEpoch.Value ?? unknownEpoch, donorLog.Bounds.End.Value)
        )!;
    }

    /// <summary>
    /// If a donor's newer log diverges from the local log, truncates the local log to where they diverge.
    /// </summary>
    private static async Task<bool> TryTruncateDivergentTail(
        LocalReplica replica,
        FollowerPosition localPosition,
        DonorLog[] donorLogs
    )
    {
        var newerLog = Array.Find(donorLogs, donorLog => donorLog.IsNewerAndDivergent);
        if (newerLog?.Reply.Divergence is not { } divergence)
            return false;

        var command = replica.TruncateCommand(divergence);
        return await replica.Apply(command, localPosition).ConfigureAwait(false) is not null;
    }

    /// <summary>
    /// Fetches from the donor and appends, until it supplies nothing more. Returns true if the log has grown.
    /// </summary>
    private async Task<bool> CopyFromDonor(
        LocalReplica replica,
        FollowerPosition localPosition,
        int broker,
        RepairFetchMode mode
    )
    {
        var hasGrown = false;
        while (true)
        {
            var reply = await donors
                .Fetch(replica.Partition, broker, localPosition.LogEnd, mode, localPosition.LastEpoch)
                .ConfigureAwait(false);
            if (reply.Records.IsEmpty)
                return hasGrown;

            var command = replica.AppendCommand(reply);
            var newPosition = await replica.Apply(command, localPosition).ConfigureAwait(false);
            if (newPosition is not { } advanced || advanced.LogEnd < localPosition.LogEnd)
                return hasGrown;
            localPosition = advanced;
            hasGrown = true;
        }
    }

    /// <summary>How a donor's log compares with the local one.</summary>
    /// <param name="MayHaveMore">
    /// Whether the donor's log is longer and is not known to diverge from the local log, or its bounds could not be
    /// read.
    /// </param>
    private sealed record DonorLog(DonorReply Reply, DonorBounds Bounds, bool MayHaveMore)
    {
        /// <summary>
        /// Whether the donor's log is newer and diverges from the local one, which is an older copy and must be
        /// truncated.
        /// </summary>
        public bool IsNewerAndDivergent { get; init; }
    }

    /// <summary>
    /// The local replica, which acts as a follower in the epoch for which it was elected. Its commands need no key,
    /// because they go directly to the partition.
    /// </summary>
    private sealed record LocalReplica(Partition Partition, LeaderEpoch Epoch, EventLoop Disk)
    {
        /// <summary>Null if the replica is not waiting to lead in this epoch, or its position is unavailable.</summary>
        public Task<FollowerPosition?> GetPosition() =>
            Disk.Run(() =>
                Partition.AwaitsLogEndRepair && Partition.Follower.TryGetPosition(Epoch, out var position)
                    ? position
                    : null
            );

        /// <summary>The command that empties the log and restarts it at the offset.</summary>
        public FollowerCommand RestartCommand(Offset start) =>
            new(Key: default, Epoch, FollowerAction.TruncateFullyAndStartAt, start);

        /// <summary>The command that truncates the log to where a donor's log diverges from it.</summary>
        public FollowerCommand TruncateCommand(FetchResponse.EpochEndOffset divergence) =>
            new(
                Key: default,
                Epoch,
                FollowerAction.TruncateToEpoch,
                TargetOffset: new Offset(Math.Max(0, divergence.EndOffset)),
                DivergingEpoch: new LeaderEpoch(divergence.Epoch)
            );

        /// <summary>The command that appends a donor's records.</summary>
        public FollowerCommand AppendCommand(DonorReply reply)
        {
            // A reply reports where compaction has removed tombstones and transaction markers from the donor's log,
            // with a version that changes at each removal. Two donors can have the same version by chance, so the
            // broker ID is mixed in.
            var versionOfThisDonor = unchecked((reply.RemovalNotice.Version << 16) + reply.Broker);
            var removals = reply.RemovalNotice with { Version = versionOfThisDonor };
            return new FollowerCommand(
                Key: default,
                Epoch,
                FollowerAction.Append,
                Records: reply.Records,
                HighWatermark: reply.HighWatermark,
                RemovalNotice: removals
            );
        }

        /// <summary>
        /// Appends or truncates on the disk thread. Returns the new position, or null if the command failed or changed
        /// neither the log end nor the last epoch.
        /// </summary>
        public Task<FollowerPosition?> Apply(FollowerCommand command, FollowerPosition before) =>
            Disk.Run<FollowerPosition?>(() =>
            {
                var outcome = Partition.Follower.Apply(command, new PendingBatch[FetchLoopRun.BatchesPerAppendMax]);
                var isApplied = outcome.Error is not (ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError);
                var hasChanged =
                    outcome.Position.LogEnd != before.LogEnd || outcome.Position.LastEpoch != before.LastEpoch;
                return isApplied && hasChanged ? outcome.Position : null;
            });
    }
}
