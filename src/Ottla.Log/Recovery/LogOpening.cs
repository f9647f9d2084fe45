using Ottla.Log.Checkpoints;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Log.Truncation;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Recovery;

/// <summary>A log's state according to the checkpoints of its log directory.</summary>
/// <param name="CleanedUpTo">The cleaner checkpoint. Offset gaps below it come from compaction.</param>
/// <param name="ShutdownRecord">The directory contents recorded at the clean shutdown; null if there are none.</param>
internal readonly record struct LogCheckpointState(
    long LogStart,
    long RecoveryPoint,
    bool WasCleanShutdown,
    long CleanedUpTo,
    FolderAtShutdown? ShutdownRecord
)
{
    public long HighWatermark { get; init; }

    /// <summary>
    /// Whether the log's stored segment list can be trusted, because no other broker software has used the directory
    /// since it was written.
    /// </summary>
    public bool IsSegmentListCurrent { get; init; }

    /// <summary>
    /// The offset up to which the log must exist on disk. After a crash, the recovery point may predate a truncation,
    /// so it is capped at the high watermark, below which only an unclean election truncates.
    /// </summary>
    public long FlushedEnd => WasCleanShutdown ? RecoveryPoint : Math.Min(RecoveryPoint, HighWatermark);
}

/// <summary>Creates a log, or loads one from its directory. The log is not shared yet.</summary>
/// <remarks>
/// <para>Loading has three steps:</para>
/// <list type="number">
/// <item>
/// <see cref="SegmentInventory"/> compares the segments on disk with the log's segment list, a file that names its
/// closed and flushed segments, and marks missing ones for repair.
/// </item>
/// <item>
/// The log start offset is set. Its checkpoint is not trusted blindly, because a wrong one would delete records. For
/// example, the checkpoint says 500, but the leader epoch checkpoint still begins at 200. The start is then
/// "unconfirmed", and 200 is the "earlier start". The records from 200 on are kept until the start has been compared
/// with the other replicas.
/// </item>
/// <item>The log end offset and the producer state are restored, after a crash by scanning the last segments.</item>
/// </list>
/// </remarks>
internal static class LogOpening
{
    public static void Create(LogState log, Uuid topicId)
    {
        log.EnsureDirectory();
        if (!topicId.IsZero)
            WriteNewTopicId(log, topicId);
        log.StartEmptyAt(offset: 0, start: 0);
    }

    /// <summary>
    /// Loads the log, or creates it if its directory is missing. Returns how much was recovered, which is the default
    /// value if nothing was.
    /// </summary>
    /// <param name="topicId">Stored if the directory has no topic id.</param>
    public static LogRecovery Open(LogState log, Uuid? topicId, in LogCheckpointState checkpointed)
    {
        // A folder that is unchanged since the clean shutdown need not be listed.
        var unchangedFolder = GetShutdownRecordIfUnchanged(log, checkpointed);
        if (unchangedFolder is null && !log.Context.Files.DirectoryExists(log.Folder.Path))
        {
            Create(log, topicId ?? Uuid.Zero);
            if (checkpointed.LogStart > 0)
                LogTruncation.TruncateFully(log, checkpointed.LogStart, checkpointed.LogStart);
            return default;
        }

        var contents = unchangedFolder?.Contents ?? DirectoryContents.ListAndCleanUp(log.Context, log.Folder.Path);
        log.HasDirectory = true;
        log.HasEpochFile = contents.HasEpochFile;
        log.Durability.RecordCheckpointed(checkpointed.RecoveryPoint);
        if (unchangedFolder is not null)
            log.TopicId = unchangedFolder.TopicId;
        else
            LoadTopicId(log, contents, topicId);
        if (!checkpointed.WasCleanShutdown)
            MarkFolderUnflushed(log, contents);
        LoadProducerAndCompactionFiles(log, contents);

        var inventory = new SegmentInventory(log, contents, checkpointed);
        if (contents.Segments.Count > 0)
            return LoadSegments(log, contents, checkpointed, inventory);

        StartEmptyAt(log, checkpointed.LogStart);
        return new() { WasRestartInterrupted = contents.HadDeletedSegment && !checkpointed.WasCleanShutdown };
    }

    /// <summary>A killed process may have left the topic id and the directory entries unflushed.</summary>
    private static void MarkFolderUnflushed(LogState log, DirectoryContents contents)
    {
        if (contents.HasPartitionMetadata)
            log.Durability.MarkTopicIdDirty();
        log.Durability.MarkDirectoryDirty();
        log.Durability.MarkParentDirectoryDirty();
    }

    private static void LoadProducerAndCompactionFiles(LogState log, DirectoryContents contents)
    {
        log.Producers.SetExistingSnapshots(contents.ProducerSnapshotOffsets);

        // The fence rejects unknown producers for a while after some were evicted from memory.
        if (contents.HasProducerFenceFile)
            log.Producers.EvictionFence = ProducerFence.Load(log);

        // The removal file records up to which offset compaction has removed tombstones and markers.
        if (contents.HasRemovalFile)
            log.TombstoneRemovals.Load();
    }

    /// <summary>If the folder has no segment files, the log starts empty at its checkpointed start offset.</summary>
    private static void StartEmptyAt(LogState log, long logStartOffset)
    {
        log.Integrity.Clear();
        log.StartEmptyAt(logStartOffset, logStartOffset);

        // A follower that was resetting its log to continue after remote storage may have been interrupted. Remove what
        // it left.
        LogRestart.DiscardIncomplete(log);
        log.Durability.InitializeRecoveryPoint(logStartOffset);
    }

    private static FolderAtShutdown? GetShutdownRecordIfUnchanged(LogState log, in LogCheckpointState checkpointed)
    {
        if (checkpointed.ShutdownRecord is not { } shutdownRecord)
            return null;

        return shutdownRecord.IsUnchanged(log.Context.Files, log.Folder.Path) ? shutdownRecord : null;
    }

    private static void LoadTopicId(LogState log, DirectoryContents contents, Uuid? requested)
    {
        if (contents.HasPartitionMetadata)
        {
            var bytes = log.Context.Files.ReadAll(
                log.Folder.PathOf(PartitionMetadataFile.FileName),
                PartitionMetadataFile.FileBytesMax
            );
            if (PartitionMetadataFile.TryParse(bytes, out var id, out var problem))
                log.TopicId = id;
            else
                LogMessages.FileSetAside(log.Context.Logger, log.Folder.Path, PartitionMetadataFile.FileName, problem!);
        }

        if (log.TopicId.IsZero && requested is { IsZero: false } given)
            AssignTopicId(log, given);
    }

    /// <summary>Stores the topic id of a log that was created without one or has lost the file.</summary>
    public static void AssignTopicId(LogState log, Uuid topicId)
    {
        log.EnsureDirectory();
        log.Durability.MarkTopicIdDirty();
        log.Durability.MarkDirectoryDirty();
        log.Context.Files.Replace(
            log.Folder.PathOf(PartitionMetadataFile.FileName),
            PartitionMetadataFile.Format(topicId),
            flush: false
        );
        log.TopicId = topicId;
    }

    private static void WriteNewTopicId(LogState log, Uuid topicId)
    {
        log.TopicId = topicId;
        log.Durability.MarkTopicIdDirty();
        log.Durability.MarkDirectoryDirty();
        log.Context.Files.Overwrite(
            log.Folder.PathOf(PartitionMetadataFile.FileName),
            PartitionMetadataFile.Format(topicId)
        );
    }

    private static Segment[] CreateSegments(LogState log, DirectoryContents contents)
    {
        var segments = new Segment[contents.Segments.Count];
        for (var i = 0; i < segments.Length; i++)
        {
            var file = contents.Segments[i];
            // The last segment's end offset is not known yet, so its base offset is used until recovery sets it.
            var endOffset = i + 1 < segments.Length ? contents.Segments[i + 1].BaseOffset : file.BaseOffset;
            segments[i] = new Segment(
                log.Context,
                log.Folder,
                file.BaseOffset,
                new SegmentEnd(endOffset, (int)file.LogBytes),
                file.Parts
            )
            {
                HasDurableIndexes = true,
                LengthMarkerBytes = file.LengthMarkerBytes,
            };
        }

        return segments;
    }

    /// <summary>
    /// Keeps only the producer snapshots at segment boundaries and the latest one, unless they are beyond the log's
    /// end.
    /// </summary>
    private static void DeleteStraySnapshots(LogState log)
    {
        var baseOffsets = log.Segments.Select(segment => segment.BaseOffset).ToHashSet();
        var latest = log.Producers.LatestSnapshotOffset;
        log.Producers.DeleteSnapshots(log, offset =>
            offset > log.LogEndOffset || (offset != latest && !baseOffsets.Contains(offset))
        );
    }

    private static LogRecovery LoadSegments(
        LogState log,
        DirectoryContents contents,
        in LogCheckpointState checkpointed,
        SegmentInventory inventory
    )
    {
        var segments = CreateSegments(log, contents);

        // After a crash, the inventory also verifies the batches of the flushed segments that end after the recovery
        // point. After a clean shutdown, it trusts every segment that has its expected size.
        var verifyFrom = checkpointed.WasCleanShutdown ? long.MaxValue : checkpointed.RecoveryPoint;
        segments = inventory.Reconcile(segments, verifyFrom);

        // The segments in the segment list were flushed, even if the checkpoint does not show that yet.
        var recoveryPoint = Math.Max(checkpointed.RecoveryPoint, inventory.FlushedSegmentsEnd);

        var earlierStart = StartEvidence.FindEarlierStart(log, segments, checkpointed) ?? LogState.NoEarlierStart;
        segments = InitializeLogStart(log, segments, checkpointed, earlierStart);

        var recovery = RecoverLogEnd(log, segments, checkpointed, recoveryPoint, inventory.FlushedSegmentsEnd);

        // A log start offset beyond the log's end would delete all records below. If it is unconfirmed, fall back to
        // the earlier start instead.
        if (log.LocalLogStartOffset > log.LogEndOffset && log.IsStartUnconfirmed)
            FallBackToEarlierStart(log, earlierStart, segments[0].BaseOffset);

        // If the start is still beyond the end, all records were deleted, and the log continues empty at its start.
        if (log.LocalLogStartOffset > log.LogEndOffset)
        {
            LogMessages.StartBehindEnd(log.Context.Logger, log.Folder.Path, log.LocalLogStartOffset, log.LogEndOffset);
            LogTruncation.TruncateFully(log, log.LocalLogStartOffset, log.LocalLogStartOffset);
            return recovery;
        }

        log.Durability.InitializeRecoveryPoint(
            checkpointed.WasCleanShutdown ? log.LogEndOffset : Math.Min(recoveryPoint, log.LogEndOffset)
        );
        log.Producers.ProducerCountAtStartup = log.Producers.StateOrNull?.Count ?? 0;
        DeleteStraySnapshots(log);
        inventory.FinishAfterRecovery();
        return recovery;
    }

    /// <summary>Gives the log its segments and its start offset. Returns the segments that it has kept.</summary>
    /// <param name="earlierStart">
    /// <see cref="LogState.NoEarlierStart"/>, which is above every offset, if the checkpointed start is confirmed.
    /// </param>
    private static Segment[] InitializeLogStart(
        LogState log,
        Segment[] segments,
        in LogCheckpointState checkpointed,
        long earlierStart
    )
    {
        log.SetSuspectedEarlierStart(earlierStart);
        var confirmedStart = Math.Min(checkpointed.LogStart, earlierStart);
        if (!checkpointed.WasCleanShutdown)
            segments = DeleteSegmentsBelowStart(log, segments, confirmedStart);

        // A tiered log may start in remote storage. Its local start is never below its first segment.
        if (log.Settings.IsTiered)
            log.SetRemoteLogStartOffset(checkpointed.LogStart);
        log.InitializeSegments(segments, Math.Max(checkpointed.LogStart, segments[0].BaseOffset));
        return segments;
    }

    private static void FallBackToEarlierStart(LogState log, long earlierStart, long firstBaseOffset)
    {
        log.LowerLocalLogStartOffset(Math.Max(earlierStart, firstBaseOffset));
        if (log.Settings.IsTiered)
            log.SetRemoteLogStartOffset(earlierStart);
    }

    /// <summary>Rebuilds deleted transaction indexes, and restores the log end offset and the producer state.</summary>
    /// <param name="recoveryPoint">The later of the checkpointed recovery point and the segment list's end.</param>
    /// <param name="flushedSegmentsEnd">The end offset of the last segment in the segment list.</param>
    private static LogRecovery RecoverLogEnd(
        LogState log,
        Segment[] segments,
        in LogCheckpointState checkpointed,
        long recoveryPoint,
        long flushedSegmentsEnd
    )
    {
        if (checkpointed.WasCleanShutdown)
        {
            TransactionIndexRepair.RebuildDeletedIndexes(log, segments, segments.Length);
            return CleanShutdownLoader.Load(log, checkpointed);
        }

        // From the recovery point on, crash recovery rebuilds all indexes anyway.
        var segmentsBeforeRecoveryPoint = LogState.FloorSegmentIndex(segments, recoveryPoint);
        TransactionIndexRepair.RebuildDeletedIndexes(log, segments, segmentsBeforeRecoveryPoint);
        return CrashRecovery.Run(
            log,
            checkpointed.RecoveryPoint,
            checkpointed.CleanedUpTo,
            flushedSegmentsEnd,
            checkpointed.FlushedEnd
        );
    }

    /// <summary>
    /// Deletes the segments that end at or below the log start offset, and returns the rest. Some of the segments that
    /// were deleted before a crash can reappear, which would mislead recovery.
    /// </summary>
    private static Segment[] DeleteSegmentsBelowStart(LogState log, Segment[] segments, long logStartOffset)
    {
        var deletedCount = 0;
        while (deletedCount + 1 < segments.Length && segments[deletedCount + 1].BaseOffset <= logStartOffset)
        {
            segments[deletedCount].Delete(log.Settings.FileDeleteDelayMs);
            deletedCount++;
        }
        return segments[deletedCount..];
    }
}
