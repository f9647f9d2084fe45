using Ottla.Broker.Cluster.Clocks;
using Ottla.Broker.Cluster.Health;
using Ottla.Broker.CoordinatorHosting;
using Ottla.Broker.Fetching;
using Ottla.Broker.Net;
using Ottla.Broker.Repairing;
using Ottla.Broker.ReplicaComparison;
using Ottla.Broker.Replication;
using Ottla.Broker.SchemaRegistry;
using Ottla.Broker.Shares.DeadLettering;
using Ottla.Broker.Shares.InFlight;
using Ottla.Broker.Transactions;
using Ottla.Broker.Wiring;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Producing;
using Ottla.Client.Producing.Transactions;
using Ottla.ClusterCopy.Mirroring.Copying;
using Ottla.ClusterCopy.Mirroring.Model;
using Ottla.ClusterCopy.Mirroring.Syncing;
using Ottla.Configuration.Changes;
using Ottla.Coordination.Offsets;
using Ottla.Coordination.Shards;
using Ottla.Coordination.Transactions;
using Ottla.Extensions.Hosting;
using Ottla.Log;
using Ottla.Log.Appending;
using Ottla.Log.Compaction;
using Ottla.Log.Directories;
using Ottla.Log.Importing;
using Ottla.Log.Journaling;
using Ottla.Log.Producers;
using Ottla.Log.Reading;
using Ottla.Log.Recovery;
using Ottla.Log.Retention;
using Ottla.Log.State;
using Ottla.Metadata.Control;
using Ottla.Metadata.Raft.Elections;
using Ottla.Metadata.Raft.Quorum.RoleStates;
using Ottla.Metadata.Snapshots;
using Ottla.Tiering.Leading;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Reading;

namespace Ottla.Simulator.Nodes.Planting;

/// <summary>
/// Plants bugs by patching production methods at run time, so that they get other arguments or return another result.
/// </summary>
/// <remarks>
/// Production code therefore needs no switches for them.
/// </remarks>
internal static class CodeFaults
{
    /// <summary>
    /// The patch of each bug.
    /// </summary>
    private static readonly Dictionary<Plant, Patch> _patches = new()
    {
        [Plant.HighWatermarkAhead] = Patch.After<InSyncReplicas>(
            "ComputeHighWatermark",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.ToLeaderEnd)
        ),
        [Plant.IsrExpandsEarly] = Patch.Before<InSyncReplicas>(
            "MaybeExpandIsr",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.FromAnywhere)
        ),
        [Plant.IsrNeverShrinks] = Patch.Before<InSyncReplicas>(
            "MaybeShrinkIsr",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.MinIsrIgnored] = Patch.After<InSyncReplicas>(
            "IsUnderMinIsr",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.No)
        ),
        [Plant.FollowerOverstatesOffset] = Patch.After<PartitionFollower>(
            "CapHighWatermarkAndGetPosition",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.OneMore)
        ),
        [Plant.TruncationToHighWatermark] = Patch.Before<PartitionFollower>(
            "Truncate",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.ToHighWatermark)
        ),
        [Plant.NoTruncation] = Patch.Before<PartitionFollower>(
            "Truncate",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.AcknowledgedByLeaderAlone] = Patch.Before<OffsetWaits>(
            "WaitUntil",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.AtOnce)
        ),
        [Plant.StaleMemberAccepted] = Patch.After<InSyncControl>(
            "IsEligible",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ) with
        {
            And = Patch.After<InSyncReplicas>("IsIsrEligible", typeof(QuorumFaults), nameof(QuorumFaults.Yes)),
        },
        [Plant.LogSchedulesOnWallClock] = Patch.After<LogContext>(
            $"get_{nameof(LogContext.ElapsedMs)}",
            typeof(LogFaults),
            nameof(LogFaults.WallClock)
        ),
        [Plant.UncleanLeader] = Patch.After<PartitionChangeBuilder>(
            "ChooseLeader",
            typeof(QuorumFaults),
            nameof(QuorumFaults.FirstThatLives)
        ),
        [Plant.FencedStaysInIsr] = Patch.Before<ElectionControl>(
            "AddChangesForLeavingBroker",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.ElectionWithoutMajority] = Patch.After<VoteTally>(
            "get_IsWon",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.VoteForShorterLog] = Patch.Before<ElectionManager>(
            "HandleVoteRequest",
            typeof(QuorumFaults),
            nameof(QuorumFaults.LongestLog)
        ),
        [Plant.QuorumCommitsAlone] = Patch.Before<LeaderState>(
            "TryAdvanceHighWatermark",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Alone)
        ),
        [Plant.SnapshotMissesPartition] = Patch.After(
            typeof(ImageRecords),
            "Of",
            typeof(QuorumFaults),
            nameof(QuorumFaults.WithoutLastPartition)
        ),
        [Plant.CoordinatorRespondsEarly] = Patch.Before<CoordinatorLog>(
            "ToCommitResult",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.AtOnce)
        ),
        [Plant.CoordinatorLoadsHalf] = Patch.After<CoordinatorLog>(
            "ParseBatches",
            typeof(LogFaults),
            nameof(LogFaults.EveryOther)
        ),
        [Plant.DuplicatesWritten] = Patch.After(
            typeof(LogAppender),
            "FindDuplicate",
            typeof(LogFaults),
            nameof(LogFaults.NoDuplicate)
        ) with
        {
            And = Patch.After<ProducerState>(
                "CheckEpochAndSequence",
                typeof(ReplicationFaults),
                nameof(ReplicationFaults.Accept)
            ),
        },
        [Plant.OvertakenRetriesRefused] = Patch.After<DuplicateBatchSearch>(
            "Find",
            typeof(LogFaults),
            nameof(LogFaults.OnlyLastFive)
        ),
        [Plant.OpenTransactionsVisible] = Patch.After<ProducerState>(
            "LastStableOffset",
            typeof(LogFaults),
            nameof(LogFaults.ToHighWatermark)
        ),
        [Plant.VotesTwice] = Patch.After<ElectionManager>(
            "CanGrantVote",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.HighWatermarkGoesBack] = Patch.After<InSyncReplicas>(
            "ComputeHighWatermark",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.ToSlowestMember)
        ),
        [Plant.SequencesForgotten] = Patch.Before<ProducerState>(
            "Load",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.FetchSessionSkips] = Patch.After<FetchSession>(
            "GetActiveEntries",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.WithoutSecondPartitions)
        ),
        [Plant.HintAtSegmentEnd] = Patch.Before(
            typeof(LogReader),
            "ReadSegment",
            typeof(LogFaults),
            nameof(LogFaults.TrustHintAtEnd)
        ),
        [Plant.FalseFencing] = Patch.Before<HealthMonitor>(
            "HeartbeatConnectionClosed",
            typeof(MemberFaults),
            nameof(MemberFaults.AssumeDead)
        ),
        [Plant.OneWitnessDemotes] = Patch.After<ClusterHealthReports>(
            "IsMajority",
            typeof(MemberFaults),
            nameof(MemberFaults.AnyWitness)
        ),
        [Plant.NoRecoveryHoldDown] = Patch.After(
            typeof(HealthTiming),
            "HoldDownMs",
            typeof(MemberFaults),
            nameof(MemberFaults.NoTime)
        ),
        [Plant.EarlyShrinkToOne] = Patch.After<Metadata.Image.Demotions>(
            "IsrFloor",
            typeof(MemberFaults),
            nameof(MemberFaults.OneMember)
        ),
        [Plant.ResignedLeaderCommits] = Patch.Before<Partition>(
            "EndLeadershipBefore",
            typeof(MemberFaults),
            nameof(MemberFaults.BecomeSoleReplica)
        ),
        [Plant.ImagesOutOfOrder] = Patch.Before<MetadataApplier>(
            "Publish",
            typeof(MemberFaults),
            nameof(MemberFaults.DelayImage)
        ),
        [Plant.AbortsForgotten] = Patch.After(
            typeof(LogReader),
            "ReadCommitted",
            typeof(LogFaults),
            nameof(LogFaults.NoneAborted)
        ),
        [Plant.MarkerLost] = Patch.Before<MarkerWriter>(
            "Append",
            typeof(TransactionFaults),
            nameof(TransactionFaults.LoseSome)
        ),
        [Plant.CoordinatorEpochUnchecked] = Patch.After<ProducerState>(
            "ApplyMarker",
            typeof(TransactionFaults),
            nameof(TransactionFaults.ForgetCoordinator)
        ),
        [Plant.MarkersBeforeCommit] = Patch.Before<Decision>(
            "WhenCommitted",
            typeof(TransactionFaults),
            nameof(TransactionFaults.Now)
        ),
        [Plant.EndsNotResumed] = Patch.Before<EndTransactionOperations>(
            "ResendMarkersIfPrepared",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.TransactionsNeverTimeOut] = Patch.Before<EndTransactionOperations>(
            "AbortIfTimedOut",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.SuccessorInheritsTransaction] = Patch.After(
            typeof(TransactionStatuses),
            "IsIdle",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.AbortedOffsetsCount] = Patch.Before<OffsetStore>(
            "EndTransaction",
            typeof(TransactionFaults),
            nameof(TransactionFaults.Commit)
        ),
        [Plant.UnstableOffsetsReturned] = Patch.Before<OffsetStore>(
            "TrackPending",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ) with
        {
            And = Patch.Before<OffsetStore>(
                "UntrackPending",
                typeof(ReplicationFaults),
                nameof(ReplicationFaults.Skip)
            ),
        },
        [Plant.OpenTransactionsForgotten] = Patch.Before<ProducerState>(
            "Load",
            typeof(TransactionFaults),
            nameof(TransactionFaults.NoneOpen)
        ),
        [Plant.CleanerPassesOpenTransaction] = Patch.Before(
            typeof(CompactionRules),
            "FindCleanableRange",
            typeof(TransactionFaults),
            nameof(TransactionFaults.AllStable)
        ),
        [Plant.CleanerKeepsAborted] = Patch.After<CleanedTransactions>(
            "OnBatchRead",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.No)
        ),
        [Plant.RemovalIgnoresReplicas] = Patch.Before<TombstoneRemovalRules>(
            "TryRemove",
            typeof(CompactionFaults),
            nameof(CompactionFaults.Remove)
        ),
        [Plant.CopyContinuesPastRemovals] = Patch.After<TombstoneRemovalGuard>(
            "DecideAsFollower",
            typeof(CompactionFaults),
            nameof(CompactionFaults.Append)
        ),
        [Plant.LostEndIgnored] = Patch.Before<HostedLog>(
            "DetectLostEnd",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ) with
        {
            And = Patch.After(
                typeof(MissingLogDetector),
                "HasLostEnds",
                typeof(ReplicationFaults),
                nameof(ReplicationFaults.No)
            ),
        },
        [Plant.PipelineReorders] = Patch.Before<ResponseSender>(
            "AddPending",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.SwapResults)
        ),
        [Plant.LogStartInferred] = Patch.After<SegmentInventory>(
            "ExpectedClosedSegments",
            typeof(LogFaults),
            nameof(LogFaults.FromFirstFound)
        ) with
        {
            And = RestoreNoPrefix,
        },
        [Plant.WaitingLeaderStays] = Patch.Before<LeadershipWithdrawals>(
            "Withdraw",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.LossNeverSettled] = Patch.Before<RecordLossVerifier>(
            "Decide",
            typeof(LogFaults),
            nameof(LogFaults.KeepWaiting)
        ),
        [Plant.StaleTailLeads] = Patch.After<ComparedLogs>(
            "MayDisplaceLocalLog",
            typeof(ElectionFaults),
            nameof(ElectionFaults.OnlyIfExtended)
        ),
        [Plant.NoHandovers] = IgnoreHandovers,
        [Plant.CopyStopsAtRemoval] = Patch.After<TombstoneRemovalGuard>(
            "DecideAfterInterruptedCopy",
            typeof(ElectionFaults),
            nameof(ElectionFaults.WaitInstead)
        ) with
        {
            And = IgnoreHandovers,
        },
        [Plant.IdleLostEndStays] = Patch.Before<LogStanding>(
            "ClearLostEnd",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.AddedReplicaRaisesMinimum] = Patch.Before<MinIsrCap>(
            "Of",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.NoneAdding)
        ),
        [Plant.JoinsAtHeldHighWatermark] = Patch.After<FollowerState>(
            "KeepsPace",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.FollowerStartAdopted] = Patch.Before<ComparedLogs>(
            "DeletedBelowAccordingTo",
            typeof(ElectionFaults),
            nameof(ElectionFaults.PublishOwnStart)
        ),
        [Plant.TailNotCopied] = Patch.Before<LeadershipTransitions>(
            "UpdateTailWait",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.PrefixNotRestored] = RestoreNoPrefix,
        [Plant.WrongClockTrusted] = Patch.Before<ClockCheck>(
            "FindLead",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.ShareLockEndsEarly] = Patch.Before<InFlightRecords>(
            "LockRange",
            typeof(ShareFaults),
            nameof(ShareFaults.HalfLock)
        ),
        [Plant.ShareRangesNotStored] = Patch.After<InFlightRecords>(
            "TakeChanges",
            typeof(ShareFaults),
            nameof(ShareFaults.WithoutRanges)
        ),
        [Plant.DeadLettersNotWritten] = Patch.Before<DeadLetterWriter>(
            "Produce",
            typeof(ShareFaults),
            nameof(ShareFaults.SkipWrite)
        ),
        [Plant.LocalDeletedBeforeCopy] = Patch.After(
            typeof(LogRetention),
            "CountCopiedSegments",
            typeof(TieringFaults),
            nameof(TieringFaults.AllClosed)
        ),
        [Plant.RemoteBytesTrusted] = Patch.Before(
            typeof(SegmentBlocks),
            "Validate",
            typeof(TieringFaults),
            nameof(TieringFaults.MatchingChecksum)
        ),
        [Plant.RemoteAbortsForgotten] = Patch.After<OpenSegment>(
            "Aborted",
            typeof(TieringFaults),
            nameof(TieringFaults.NoneAborted)
        ),
        [Plant.OrphansKept] = Patch.After(
            typeof(RemoteRetention),
            "FindObsoleteSegments",
            typeof(TieringFaults),
            nameof(TieringFaults.WithoutOrphans)
        ),
        [Plant.StaleRemoteDeletion] = Patch.Before(
            typeof(DisabledTier),
            "Delete",
            typeof(TieringFaults),
            nameof(TieringFaults.DeleteUnfenced)
        ),
        [Plant.LostMetadataMovesStart] = Patch.After(
            typeof(RemoteRetention),
            "FirstAvailableOffset",
            typeof(TieringFaults),
            nameof(TieringFaults.SkipUnlisted)
        ),
        [Plant.MirrorForgetsSourceEpoch] = Patch.After(
            typeof(ImportBatches),
            "SourceEpochOf",
            typeof(MirrorFaults),
            nameof(MirrorFaults.NoEpoch)
        ),
        [Plant.MirrorIgnoresTopicId] = Patch.After<MirroredTopic>(
            "IsCopyOf",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.MirrorSkipsGaps] = Patch.After<PartitionCopy>(
            "IsGapAccepted",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.MirrorKeepsProducerIds] = Patch.After(
            typeof(ImportBatches),
            "MapProducerId",
            typeof(MirrorFaults),
            nameof(MirrorFaults.SameId)
        ),
        [Plant.MirrorPublishesOffsetsEarly] = Patch.After<Checkpoint>(
            "HasPassed",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.RegistryLeaderUnconfirmed] = Patch.Before<SchemaTopic>(
            "ConfirmLeadership",
            typeof(RegistryFaults),
            nameof(RegistryFaults.Skip)
        ),
        [Plant.RegistryTopicUnconfirmed] = Patch.Before<SchemaTopic>(
            "ConfirmMissing",
            typeof(RegistryFaults),
            nameof(RegistryFaults.Skip)
        ),
        [Plant.ReplayNotFlushed] = Patch.Before(
            typeof(LogGroupFlush),
            "TryFlushAll",
            typeof(JournalFaults),
            nameof(JournalFaults.OnlyInBackground)
        ),
        [Plant.FreedWithoutFlush] = Patch.After<Journal>(
            "FindUpkeep",
            typeof(JournalFaults),
            nameof(JournalFaults.NoLogs)
        ),
        [Plant.PartialEntrySkipped] = Patch.Before(
            typeof(EntryReplay),
            "Apply",
            typeof(JournalFaults),
            nameof(JournalFaults.OnlyWhole)
        ),
        [Plant.EntriesNotVoided] = Patch.Before<Journal>(
            "VoidEntriesOf",
            typeof(ReplicationFaults),
            nameof(ReplicationFaults.Skip)
        ),
        [Plant.FolderNotDurable] = Patch.After<LogDurability>(
            "get_IsFolderDurable",
            typeof(QuorumFaults),
            nameof(QuorumFaults.Yes)
        ),
        [Plant.FollowerReportsUnflushed] = Patch.After<PartitionFollower>(
            "FlushAfter",
            typeof(JournalFaults),
            nameof(JournalFaults.NoWait)
        ),
        [Plant.RefusedSendIgnored] = Patch.Before<ProducerTransactions>(
            "MarkIncomplete",
            typeof(ClientFaults),
            nameof(ClientFaults.Skip)
        ),
        [Plant.FlushWaitsForIdle] = Patch.After<RecordAccumulator>(
            "Flush",
            typeof(ClientFaults),
            nameof(ClientFaults.WhenEmpty)
        ),
        [Plant.FailureReportedOnce] = Patch.Before<DeliveryFailures>(
            "TakeFailuresOf",
            typeof(ClientFaults),
            nameof(ClientFaults.TakeAll)
        ),
        [Plant.LastDeliveryReleased] = Patch.After(
            typeof(FailedJobRules),
            "IsLastDelivery",
            typeof(ClientFaults),
            nameof(ClientFaults.No)
        ),
        [Plant.OutageFailsRecords] = Patch.After<DependencyUnavailableException>(
            "IsCauseOf",
            typeof(ClientFaults),
            nameof(ClientFaults.No)
        ),
        [Plant.FixedProduceOrder] = Patch.Before<RecordAccumulator>(
            "Drain",
            typeof(ClientFaults),
            nameof(ClientFaults.BulkFirst)
        ),
        [Plant.FixedFetchOrder] = Patch.After<FetchBuffer>(
            "Add",
            typeof(ClientFaults),
            nameof(ClientFaults.NeverServed)
        ),
        [Plant.IdleFetchWaits] = Patch.After<Fetcher>("MaxWaitMs", typeof(ClientFaults), nameof(ClientFaults.LongWait)),
        [Plant.MissingPositionPausesPoll] = Patch.After<Consumer>(
            "PrepareToFetch",
            typeof(ClientFaults),
            nameof(ClientFaults.PauseWithoutPosition)
        ),
        [Plant.CommitStopsLoop] = Patch.After<Consumer>(
            "PrepareToFetch",
            typeof(ClientFaults),
            nameof(ClientFaults.AwaitCommits)
        ),
        [Plant.CommitBehindJoin] = Patch.After<GroupOffsets>(
            "get_Purpose",
            typeof(ClientFaults),
            nameof(ClientFaults.Coordination)
        ),
    };

    private static Patch RestoreNoPrefix =>
        Patch.After<PrefixRestoration>("IsNeeded", typeof(ReplicationFaults), nameof(ReplicationFaults.No));

    private static Patch IgnoreHandovers =>
        Patch.Before<LeaderHandover>("Read", typeof(ReplicationFaults), nameof(ReplicationFaults.Skip));

    public static IEnumerable<Patch> PatchesOf(Plant plant) =>
        _patches.GetValueOrDefault(plant)?.WithFurtherPatches ?? [];
}
