namespace Ottla.Simulator.Tests;

/// <summary>
/// Verifies the invariant checkers: the simulator must detect each deliberate bug (plant) in production code or in the
/// layers below it.
/// </summary>
/// <remarks>
/// Every plant is covered. Some need a dozen seeds or more, so they start at a seed that currently detects them. Each
/// test still tries up to 200 seeds, in case the simulator or the product has changed.
/// </remarks>
[Trait("Category", "Plants")]
public sealed class PlantTests
{
    private const int SeedsMax = 200;

    [Theory]
    [InlineData("MetadataFlush", 9)]
    [InlineData("VoteFlush")]
    [InlineData("DirectoryFlush", 5)]
    [InlineData("VoteNotWritten")]
    [InlineData("VotesTwice", 2)]
    [InlineData("ElectionWithoutMajority")]
    [InlineData("VoteForShorterLog", 7)]
    [InlineData("QuorumCommitsAlone")]
    [InlineData("SnapshotMissesPartition")]
    [InlineData("HighWatermarkAhead")]
    [InlineData("HighWatermarkGoesBack")]
    [InlineData("IsrExpandsEarly", 21)]
    [InlineData("IsrNeverShrinks", 17)]
    [InlineData("MinIsrIgnored", 3)]
    [InlineData("FollowerOverstatesOffset")]
    [InlineData("TruncationToHighWatermark", 72)]
    [InlineData("NoTruncation", 6)]
    [InlineData("StaleMemberAccepted")]
    [InlineData("UncleanLeader", 20)]
    [InlineData("FencedStaysInIsr")]
    [InlineData("FalseFencing", 91)]
    [InlineData("ImagesOutOfOrder")]
    [InlineData("FetchSessionSkips")]
    [InlineData("HintAtSegmentEnd")]
    [InlineData("CoordinatorRespondsEarly")]
    [InlineData("CoordinatorLoadsHalf", 3)]
    [InlineData("DuplicatesWritten")]
    [InlineData("OvertakenRetriesRefused", 1, "Silence")]
    [InlineData("PipelineReorders")]
    [InlineData("LogSchedulesOnWallClock", 2, "Clock")]
    [InlineData("WrongClockTrusted", 1, "Clock")]
    [InlineData("SequencesForgotten", 2)]
    [InlineData("OpenTransactionsVisible")]
    [InlineData("AbortsForgotten")]
    [InlineData("AcknowledgedByLeaderAlone")]
    [InlineData("MarkerLost", 23)]
    [InlineData("CoordinatorEpochUnchecked", 293, "Deposition")]
    [InlineData("MarkersBeforeCommit")]
    [InlineData("EndsNotResumed", 25)]
    [InlineData("TransactionsNeverTimeOut")]
    [InlineData("SuccessorInheritsTransaction")]
    [InlineData("AbortedOffsetsCount")]
    [InlineData("UnstableOffsetsReturned", 20)]
    [InlineData("OpenTransactionsForgotten", 2)]
    [InlineData("CleanerKeepsAborted", 25)]
    public Task A_planted_fault_is_found(string plant, int first = 1, string? faults = null) =>
        AssertFound(plant, first, faults is null ? [] : ["--faults", faults]);

    [Theory]
    [InlineData("ReplayNotFlushed")]
    [InlineData("PartialEntrySkipped", 5)]
    [InlineData("EntriesNotVoided", 1, "Truncation")]
    [InlineData("FreedWithoutFlush", 3)]
    [InlineData("FolderNotDurable", 35)]
    [InlineData("FollowerReportsUnflushed")]
    public Task A_planted_fault_of_the_journal_is_found(
        string plant,
        int first = 1,
        string faults = "Kill,Power,Blackout,Isolation"
    ) => AssertFound(plant, first, ["--faults", faults]);

    [Theory]
    [InlineData("ShareLockEndsEarly")]
    [InlineData("ShareRangesNotStored")]
    [InlineData("DeadLettersNotWritten")]
    public Task A_planted_fault_of_share_groups_is_found(string plant) =>
        AssertFound(plant, first: 1, ["--share-group"]);

    [Theory]
    [InlineData("LocalDeletedBeforeCopy")]
    [InlineData("RemoteBytesTrusted", 66)]
    [InlineData("RemoteAbortsForgotten")]
    [InlineData("OrphansKept")]
    [InlineData("LostMetadataMovesStart", 15)]
    [InlineData("StaleRemoteDeletion", 29)]
    public Task A_planted_fault_of_tiered_storage_is_found(string plant, int first = 1) =>
        AssertFound(plant, first, ["--tiered"]);

    [Theory]
    [InlineData("MirrorForgetsSourceEpoch")]
    [InlineData("MirrorIgnoresTopicId")]
    [InlineData("MirrorSkipsGaps")]
    [InlineData("MirrorKeepsProducerIds")]
    [InlineData("MirrorPublishesOffsetsEarly")]
    public Task A_planted_fault_of_mirrors_is_found(string plant) => AssertFound(plant, first: 1, ["--mirror"]);

    [Theory]
    [InlineData("RegistryLeaderUnconfirmed")]
    [InlineData("RegistryTopicUnconfirmed")]
    public Task A_planted_fault_of_the_schema_registry_is_found(string plant) =>
        AssertFound(plant, first: 1, ["--registry"]);

    [Theory]
    [InlineData("RemovalIgnoresReplicas", 4)]
    [InlineData("CopyContinuesPastRemovals", 4)]
    [InlineData("CleanerPassesOpenTransaction", 6)]
    public Task A_planted_fault_of_compaction_is_found(string plant, int first) =>
        AssertFound(plant, first, ["--compaction"]);

    [Theory]
    [InlineData("OneWitnessDemotes", 2)]
    [InlineData("NoRecoveryHoldDown", 2)]
    [InlineData("ResignedLeaderCommits", 2)]
    public Task A_planted_fault_of_the_failure_detector_is_found(string plant, int first) =>
        AssertFound(plant, first, ["--health"]);

    [Theory]
    [InlineData("LostEndIgnored")]
    [InlineData("LogStartInferred")]
    public Task Damage_that_spreads_is_found(string plant) =>
        AssertFound(plant, first: 2, ["--damage", "--every", "2"]);

    [Theory]
    [InlineData("WaitingLeaderStays")]
    [InlineData("LossNeverSettled")]
    [InlineData("StaleTailLeads")]
    [InlineData("CopyStopsAtRemoval")]
    [InlineData("IdleLostEndStays")]
    public Task A_cluster_that_does_not_recover_is_found(string plant) => AssertFound(plant, first: 1, ["--recovery"]);

    [Theory]
    [InlineData("AddedReplicaRaisesMinimum")]
    [InlineData("JoinsAtHeldHighWatermark")]
    [InlineData("FollowerStartAdopted")]
    [InlineData("TailNotCopied")]
    [InlineData("PrefixNotRestored")]
    public Task Harm_from_an_operators_routine_is_found(string plant) => AssertFound(plant, first: 1, ["--routine"]);

    [Theory]
    [InlineData("RefusedSendIgnored")]
    [InlineData("FlushWaitsForIdle")]
    [InlineData("FailureReportedOnce")]
    [InlineData("LastDeliveryReleased")]
    [InlineData("OutageFailsRecords")]
    [InlineData("FixedProduceOrder")]
    [InlineData("FixedFetchOrder")]
    [InlineData("IdleFetchWaits")]
    [InlineData("MissingPositionPausesPoll")]
    [InlineData("CommitStopsLoop")]
    [InlineData("CommitBehindJoin")]
    public Task A_planted_fault_of_the_client_is_found(string plant) => AssertFound(plant, first: 1, ["--client"]);

    [Fact]
    public Task An_early_shrink_to_one_member_is_found() =>
        AssertFound("EarlyShrinkToOne", first: 1, ["--health", "--second-fault"]);

    private static async Task AssertFound(string plant, int first, string[] options)
    {
        var run = await SimulatorProgram.Run([
            "--seeds",
            $"{first}..{first + SeedsMax - 1}",
            "--seconds",
            "20",
            "--plant",
            plant,
            "--until-found",
            .. options,
        ]);
        Assert.True(run.ExitCode == 1, run.Output);
        Assert.Contains($"--plant {plant}", run.Output, StringComparison.Ordinal);
    }
}
