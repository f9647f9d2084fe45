namespace Ottla.Simulator.Nodes;

/// <summary>
/// A deliberate bug that the invariant checkers must find. Each models a missing or inverted line of production code.
/// </summary>
internal enum Plant
{
    None,

    /// <summary>The metadata log is never flushed.</summary>
    MetadataFlush,

    /// <summary>`quorum-state`, with epoch and vote, is written and not flushed.</summary>
    VoteFlush,

    /// <summary>No directory is flushed: what was renamed may have its old name.</summary>
    DirectoryFlush,

    /// <summary>A leader takes its own log's end for the high watermark.</summary>
    HighWatermarkAhead,

    /// <summary>A follower joins the ISR before it has reached the high watermark.</summary>
    IsrExpandsEarly,

    /// <summary>A follower that lags stays in the ISR.</summary>
    IsrNeverShrinks,

    /// <summary>The high watermark rises although fewer than `min.insync.replicas` are in sync.</summary>
    MinIsrIgnored,

    /// <summary>A follower reports one more record than it has.</summary>
    FollowerOverstatesOffset,

    /// <summary>A follower whose log diverges cuts it to its high watermark instead of by epoch (KIP-101).</summary>
    TruncationToHighWatermark,

    /// <summary>A follower whose log diverges keeps it.</summary>
    NoTruncation,

    /// <summary>A replica joins the ISR although its broker is fenced or has restarted (KIP-841, KIP-903).</summary>
    StaleMemberAccepted,

    /// <summary>The controller elects the first live replica, even from outside the ISR.</summary>
    UncleanLeader,

    /// <summary>A fenced broker stays in the ISR and keeps leading.</summary>
    FencedStaysInIsr,

    /// <summary>A candidate wins with its own vote.</summary>
    ElectionWithoutMajority,

    /// <summary>A voter gives its vote to a candidate whose log is shorter than its own.</summary>
    VoteForShorterLog,

    /// <summary>The quorum's leader takes its own log's end for committed.</summary>
    QuorumCommitsAlone,

    /// <summary>The last partition of a cluster is missing in snapshots of the metadata.</summary>
    SnapshotMissesPartition,

    /// <summary>Coordinators respond before their records are committed.</summary>
    CoordinatorRespondsEarly,

    /// <summary>A coordinator that takes over loads every other batch.</summary>
    CoordinatorLoadsHalf,

    /// <summary>The retries of an idempotent producer are appended again.</summary>
    DuplicatesWritten,

    /// <summary>A leader does not recognize the retry of a batch that five newer ones have followed.</summary>
    OvertakenRetriesRefused,

    /// <summary>Readers of committed records are given those of open transactions.</summary>
    OpenTransactionsVisible,

    /// <summary>Fetch responses for `read_committed` consumers list no aborted transactions.</summary>
    AbortsForgotten,

    /// <summary>An `acks=all` request is acknowledged once the leader alone has written it.</summary>
    AcknowledgedByLeaderAlone,

    /// <summary>A vote is given, and not written to `quorum-state`.</summary>
    VoteNotWritten,

    /// <summary>A voter grants every vote, even a second one in an epoch.</summary>
    VotesTwice,

    /// <summary>A leader's high watermark follows its followers back.</summary>
    HighWatermarkGoesBack,

    /// <summary>A broker forgets over a restart which batches producers had written.</summary>
    SequencesForgotten,

    /// <summary>A fetch session leaves out the last of several partitions.</summary>
    FetchSessionSkips,

    /// <summary>
    /// A read takes a position hint at the end of a compacted segment for a batch, and returns nothing.
    /// </summary>
    HintAtSegmentEnd,

    /// <summary>A broker whose connection to the controller ended is taken for dead.</summary>
    FalseFencing,

    /// <summary>One node's report is enough to demote a broker as unreachable.</summary>
    OneWitnessDemotes,

    /// <summary>A demoted broker is trusted again as soon as its fault is gone.</summary>
    NoRecoveryHoldDown,

    /// <summary>A slow or silent broker leaves an ISR early although only one member remains.</summary>
    EarlyShrinkToOne,

    /// <summary>A leader that has resigned during a write takes itself for the only replica.</summary>
    ResignedLeaderCommits,

    /// <summary>A broker applies some metadata images out of order.</summary>
    ImagesOutOfOrder,

    /// <summary>Some transaction markers are acknowledged without being written.</summary>
    MarkerLost,

    /// <summary>A partition takes markers of a coordinator that was deposed.</summary>
    CoordinatorEpochUnchecked,

    /// <summary>Markers leave before the decision is on the replicas of `__transaction_state`.</summary>
    MarkersBeforeCommit,

    /// <summary>A coordinator that takes over sends no markers for what the last one had decided.</summary>
    EndsNotResumed,

    /// <summary>An abandoned transaction stays open.</summary>
    TransactionsNeverTimeOut,

    /// <summary>
    /// A producer that takes a transactional id over gets a new epoch, and what was open is not aborted.
    /// </summary>
    SuccessorInheritsTransaction,

    /// <summary>Offsets of a transaction that was aborted count as committed.</summary>
    AbortedOffsetsCount,

    /// <summary>
    /// An OffsetFetch that requires stable offsets gets the old ones while a marker is in flight (KIP-447).
    /// </summary>
    UnstableOffsetsReturned,

    /// <summary>
    /// A broker forgets over a restart which transactions are open, so its last stable offset passes them.
    /// </summary>
    OpenTransactionsForgotten,

    /// <summary>The cleaner compacts beyond the last stable offset.</summary>
    CleanerPassesOpenTransaction,

    /// <summary>The cleaner lets records that were aborted replace older ones.</summary>
    CleanerKeepsAborted,

    /// <summary>
    /// A record lock ends before the time that the member was promised. This and the following need `--share-group`.
    /// </summary>
    ShareLockEndsEarly,

    /// <summary>A share partition stores its start offset, but not the states of the records after it.</summary>
    ShareRangesNotStored,

    /// <summary>A record is archived although its dead letter was not written.</summary>
    DeadLettersNotWritten,

    /// <summary>Local retention does not wait for the copy. This and the following need `--tiered`.</summary>
    LocalDeletedBeforeCopy,

    /// <summary>Blocks from the object store are served without their checksum being checked.</summary>
    RemoteBytesTrusted,

    /// <summary>Remote reads report no aborted transactions.</summary>
    RemoteAbortsForgotten,

    /// <summary>Copies that were never finished stay in the object store.</summary>
    OrphansKept,

    /// <summary>
    /// After tiering is disabled, its segments are deleted without a fence and without a second look at the configs.
    /// </summary>
    StaleRemoteDeletion,

    /// <summary>The log start offset skips remote records whose metadata are lost.</summary>
    LostMetadataMovesStart,

    /// <summary>The schema registry responds without confirming its leadership. This needs `--registry`.</summary>
    RegistryLeaderUnconfirmed,

    /// <summary>
    /// The schema registry believes its own metadata that `_schemas` does not exist. This needs `--registry`.
    /// </summary>
    RegistryTopicUnconfirmed,

    /// <summary>
    /// A new leader does not know the source's epoch of its last batch. This and the next four need `--mirror`.
    /// </summary>
    MirrorForgetsSourceEpoch,

    /// <summary>A mirror continues from any topic of the same name.</summary>
    MirrorIgnoresTopicId,

    /// <summary>A mirror skips what the source has deleted, without being asked to.</summary>
    MirrorSkipsGaps,

    /// <summary>Imported batches keep the source's producer IDs.</summary>
    MirrorKeepsProducerIds,

    /// <summary>Group offsets do not wait for the output of their transactions.</summary>
    MirrorPublishesOffsetsEarly,

    /// <summary>
    /// Each replica removes tombstones and markers on its own, as in Apache Kafka. This needs `--compaction`.
    /// </summary>
    RemovalIgnoresReplicas,

    /// <summary>
    /// An incomplete replica continues from a log that lacks tombstones or markers. This needs `--compaction`.
    /// </summary>
    CopyContinuesPastRemovals,

    /// <summary>
    /// A replica that has lost the end of its log stays eligible, and leads. This and the next need `--damage`.
    /// </summary>
    LostEndIgnored,

    /// <summary>
    /// The log start offset is inferred from the segments that are left, and no earlier records are copied back.
    /// </summary>
    LogStartInferred,

    /// <summary>
    /// A replica that waits for the end of its log stays the leader. This and the next five need `--recovery`.
    /// </summary>
    WaitingLeaderStays,

    /// <summary>Offsets that no replica has remain damage for good.</summary>
    LossNeverSettled,

    /// <summary>
    /// An elected replica with a stale tail leads, because it yields only to a log that extends its own.
    /// </summary>
    StaleTailLeads,

    /// <summary>
    /// The controller ignores hand-overs, as Apache Kafka's does. That is no fault, and nothing may be found.
    /// </summary>
    NoHandovers,

    /// <summary>There are no hand-overs, and the elected replica cannot copy a log that lacks a tombstone.</summary>
    CopyStopsAtRemoval,

    /// <summary>A replica that has rejoined the ISR of an idle partition keeps its lost end.</summary>
    IdleLostEndStays,

    /// <summary>The schedules of the log directories follow the wall clock.</summary>
    LogSchedulesOnWallClock,

    /// <summary>Retention by time goes on while the broker's clock is far ahead.</summary>
    WrongClockTrusted,

    /// <summary>The responses of two pipelined Produce requests change places.</summary>
    PipelineReorders,

    /// <summary>
    /// A replica that is being added raises the minimum ISR. This and the next four need `--routine`.
    /// </summary>
    AddedReplicaRaisesMinimum,

    /// <summary>Below the minimum ISR, a follower joins as soon as it has reached the held high watermark.</summary>
    JoinsAtHeldHighWatermark,

    /// <summary>An elected replica adopts a start that only a follower's own retention has caused.</summary>
    FollowerStartAdopted,

    /// <summary>After a planned change, the new leader serves without its predecessor's last records.</summary>
    TailNotCopied,

    /// <summary>A replica does not copy back what its shorter retention has deleted.</summary>
    PrefixNotRestored,

    /// <summary>
    /// Startup deletes the journal without flushing the logs, whose records may be only in the page cache.
    /// </summary>
    ReplayNotFlushed,

    /// <summary>Replay skips an entry of which the log already has a part.</summary>
    PartialEntrySkipped,

    /// <summary>A truncation leaves the journal's entries of the log in force.</summary>
    EntriesNotVoided,

    /// <summary>The journal's files are freed without a flush of their logs.</summary>
    FreedWithoutFlush,

    /// <summary>The journal takes the appends of a log whose folder is not durable yet.</summary>
    FolderNotDurable,

    /// <summary>A follower's fetch reports records that are not durable yet.</summary>
    FollowerReportsUnflushed,

    /// <summary>A transaction commits without a refused record. This and the rest need `--client`.</summary>
    RefusedSendIgnored,

    /// <summary>A flush also waits for later records.</summary>
    FlushWaitsForIdle,

    /// <summary>Only one of several concurrent flushes reports a lost record.</summary>
    FailureReportedOnce,

    /// <summary>A queue worker releases a failed job also in its last delivery.</summary>
    LastDeliveryReleased,

    /// <summary>A hosted consumer counts the attempts in an outage.</summary>
    OutageFailsRecords,

    /// <summary>Produce requests are filled in a fixed order of partitions.</summary>
    FixedProduceOrder,

    /// <summary>Fetches list the partitions in a fixed order.</summary>
    FixedFetchOrder,

    /// <summary>A fetch that omits a backlog waits as long as any other.</summary>
    IdleFetchWaits,

    /// <summary>Each poll backs off while a partition has no position.</summary>
    MissingPositionPausesPoll,

    /// <summary>A poll waits for the commit in flight.</summary>
    CommitStopsLoop,

    /// <summary>Commits share a connection with JoinGroup.</summary>
    CommitBehindJoin,
}
