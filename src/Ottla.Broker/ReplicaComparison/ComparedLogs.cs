using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.ReplicaComparison;

/// <summary>The log of another replica that has responded to a comparison.</summary>
/// <param name="CommonEnd">
/// The offset from which it differs from the local log, or at which the shorter one ends.
/// </param>
internal sealed record PeerLog(int Broker, LogSummary Summary, Offset CommonEnd)
{
    /// <summary>Whether it knows of committed records that the local log does not have.</summary>
    public bool HasOtherCommittedRecords => Summary.HighWatermark > CommonEnd;
}

/// <summary>
/// The logs of a partition as its elected replica sees them, and the rules that say which one should lead. It does no
/// I/O.
/// </summary>
/// <remarks>
/// <para>
/// Replicas that see the same logs rank them in the same order (<see cref="RankOf"/>), and a hand-over always goes to a
/// higher rank. No log changes while nobody leads, so hand-overs end. A replica that misses a log can rank the others
/// differently, and accepts the partition if it comes back (<see cref="IsOverruled"/>).
/// </para>
/// <para>
/// A higher rank is not always enough, because a saved high watermark lags. A replica that should be complete needs
/// more evidence before it yields (<see cref="MayDisplaceLocalLog"/>).
/// </para>
/// </remarks>
/// <param name="Peers">The replicas that have responded. Among equal logs, the earlier one is preferred.</param>
/// <param name="Unavailable">The replicas that are offline or have not responded.</param>
internal sealed record ComparedLogs(
    PartitionRegistration Registration,
    LogSummary Local,
    IReadOnlyList<PeerLog> Peers,
    IReadOnlyList<int> Unavailable
)
{
    /// <summary>
    /// Whether an unclean election or the topic's config allows leading without unavailable replicas.
    /// </summary>
    public bool IsLossAccepted { get; init; }

    /// <inheritdoc cref="LogStanding.IsUnverifiedAfterCrash"/>
    public bool IsUnverifiedAfterCrash { get; init; }

    /// <summary>A better log that an earlier comparison has found. Its broker may have stopped since.</summary>
    public PeerLog? EarlierSuccessor { get; init; }

    /// <summary>The replicas to which the local one has handed over before the partition came back to it.</summary>
    public IReadOnlyList<int> TriedSuccessors { get; init; } = [];

    /// <summary>False for an intact member of the ISR or ELR that has not crashed.</summary>
    public bool IsLocalLogInDoubt => Local.HasLostEnd || Registration.IsRecovering || IsUnverifiedAfterCrash;

    /// <summary>The replicas that should lead instead of the local one, the best first.</summary>
    public IReadOnlyList<PeerLog> Successors =>
        [
            .. Peers
                .Where(peer => Outranks(peer.Summary, Local) && MayDisplaceLocalLog(peer) && !IsOverruled(peer))
                .OrderByDescending(peer => RankOf(peer.Summary))
                .ThenBy(peer => peer.Summary.HasLostEnd)
                .ThenBy(HasExpiredLocalRecords),
        ];

    /// <summary>
    /// The unavailable replicas that may have committed records which no running one has. While there are any, no
    /// replica may lead.
    /// </summary>
    public IReadOnlyList<int> Awaited => IsLossAccepted || HasCompleteMember ? [] : [.. Unavailable.Where(IsAwaited)];

    /// <summary>
    /// The highest offset below which a leader has deleted the local log's records. The local replica deletes them
    /// too before it leads.
    /// </summary>
    public Offset DeletedBelow => Peers.Select(DeletedBelowAccordingTo).DefaultIfEmpty(Offset.Zero).Max();

    /// <summary>What is lost if the local replica leads, in words for the operator. Null if no loss is known.</summary>
    public string? Loss
    {
        get
        {
            if (HasCompleteMember)
                return null;
            if (Local.End < KnownFormerEnd)
                return $"no available replica has offsets {Local.End} to {KnownFormerEnd - 1}, which will be reused";

            var hasOlderCopy = Witnesses.Any(log => log.FormerEnd == LostEnd.Unknown);
            return hasOlderCopy && IsLossAccepted && Unavailable.Count > 0
                ? $"the offsets from {Local.End} on will be reused, although an unavailable replica may have them"
                : null;
        }
    }

    /// <summary>Whether a member of the ISR or ELR has responded, and has found nothing missing in its log.</summary>
    public bool HasCompleteMember => Peers.Any(peer => IsMember(peer.Broker) && !peer.Summary.HasLostEnd);

    private LogSummary BestLog => Successors is [var best, ..] ? best.Summary : Local;

    /// <summary>
    /// The logs whose lost ends count as evidence. The notes of other replicas cannot keep a complete one from leading.
    /// </summary>
    private IEnumerable<LogSummary> Witnesses => IsLocalLogInDoubt ? AllLogs : [];

    private IEnumerable<LogSummary> AllLogs => Peers.Select(peer => peer.Summary).Append(Local);

    /// <summary>The highest offset that a log is known to have reached before it lost its end, or zero.</summary>
    private Offset KnownFormerEnd =>
        Witnesses.Select(log => log.FormerEnd).Where(end => end != LostEnd.Unknown).DefaultIfEmpty(Offset.Zero).Max();

    /// <summary>Whether the broker is in the ISR or the ELR.</summary>
    public bool IsMember(int broker) =>
        Registration.Isr.Contains(broker) || Registration.EligibleLeaderReplicas.Contains(broker);

    /// <summary>Whether the local replica must leave the ISR and the ELR when it hands over to this one.</summary>
    public bool MayLackCommittedRecordsOf(PeerLog successor) => IsLocalLogInDoubt || successor.HasOtherCommittedRecords;

    /// <summary>
    /// Whether the local replica may lead although it cannot copy this better log. That is so if nothing shows that the
    /// further records were committed.
    /// </summary>
    public bool MayLeadWithout(PeerLog successor) =>
        !successor.HasOtherCommittedRecords && (IsLossAccepted || !Local.HasLostEnd);

    /// <summary>
    /// Whether a log lacks records that another one knows to be committed. They do not count if the log has committed
    /// records of a later epoch in their place, because an unclean election has then given them up.
    /// </summary>
    private static bool LacksCommittedRecords(LogSummary log, LogSummary other)
    {
        var commonEnd = log.CommonEndWith(other);
        var hasReplacedThem = log.KnownEpoch > other.KnownEpoch && log.CommittedEnd > commonEnd;
        return other.CommittedEnd > commonEnd && !hasReplacedThem;
    }

    /// <summary>
    /// The committed records count first, because Kafka commits those of an earlier epoch without writing a new one.
    /// The later epoch counts next, and then the higher end.
    /// </summary>
    private (bool HasAllCommittedRecords, int Epoch, long End) RankOf(LogSummary log) =>
        (!AllLogs.Any(other => LacksCommittedRecords(log, other)), log.KnownEpoch.Value, log.End.Value);

    private bool Outranks(LogSummary log, LogSummary other) => RankOf(log).CompareTo(RankOf(other)) > 0;

    /// <summary>
    /// Whether a log has passed the partition on, although it seems better from here. Its broker may know more, because
    /// it may reach a replica that is unavailable here.
    /// </summary>
    private bool IsOverruled(PeerLog peer) => Unavailable.Count > 0 && TriedSuccessors.Contains(peer.Broker);

    private bool MayDisplaceLocalLog(PeerLog peer)
    {
        // A member of the ISR or ELR had all committed records when it was elected, and so had the last leader.
        var isUncleanChoice = Registration.IsRecovering && IsLossAccepted;
        var shouldBeComplete = !isUncleanChoice && !Local.HasLostEnd;
        if (!shouldBeComplete)
        {
            var hasOwnCommittedRecords = Local.HighWatermark > peer.CommonEnd;
            return peer.HasOtherCommittedRecords || !hasOwnCommittedRecords;
        }

        // An empty log without an epoch does not show to which history its start belongs.
        if (peer.Summary.KnownEpoch == LeaderEpoch.None && !Local.IsEmpty)
            return IsLocalLogInDoubt;
        if (Local.KnownEpoch == LeaderEpoch.None && Local.WasEmptiedOnPurpose)
            return peer.HasOtherCommittedRecords;

        // The records of an earlier epoch were given up when the later one began, however many were committed.
        if (peer.Summary.KnownEpoch < Local.KnownEpoch)
            return false;

        // As the leader, that replica would delete committed records everywhere, to save at most the latest writes
        // with acks=1.
        var isBarelyAhead = Registration.Isr.Contains(peer.Broker) || peer.Summary.End == Local.End;
        if (!IsLocalLogInDoubt && isBarelyAhead && HasExpiredLocalRecords(peer))
            return peer.HasOtherCommittedRecords;

        var extendsLocalLog = peer.CommonEnd == Local.End;
        return extendsLocalLog || peer.HasOtherCommittedRecords;
    }

    /// <summary>Whether the peer's own retention has deleted records that the local replica would keep.</summary>
    private bool HasExpiredLocalRecords(PeerLog peer) =>
        peer.Summary.ConfirmedStart > Offset.Max(Local.ConfirmedStart, peer.Summary.PublishedStart);

    private bool IsAwaited(int broker)
    {
        var isBestLogIncomplete = Local.FormerEnd == LostEnd.Unknown || BestLog.End < KnownFormerEnd;
        var hadBetterLog = EarlierSuccessor?.Broker == broker && Outranks(EarlierSuccessor.Summary, BestLog);

        // If the local replica has turned out to lack committed records, an outsider may lack some too.
        var isLastCompleteMember = IsMember(broker) && Successors.Any(peer => peer.HasOtherCommittedRecords);
        return isBestLogIncomplete || hadBetterLog || isLastCompleteMember;
    }

    private Offset DeletedBelowAccordingTo(PeerLog peer)
    {
        // Unless an empty log ends where the local one does, it may have had other records there.
        if (peer.Summary.IsEmpty && peer.Summary.End != Local.End)
            return Offset.Zero;
        return Offset.Min(peer.Summary.PublishedStart, peer.CommonEnd);
    }
}
