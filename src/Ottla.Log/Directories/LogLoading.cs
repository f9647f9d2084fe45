using Ottla.Log.Checkpoints;
using Ottla.Log.Recovery;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Directories;

/// <summary>Opens all partition logs in the log directories at startup, in parallel.</summary>
/// <remarks>
/// <para>
/// Startup also detects lost data. A log has lost its end if it ends below its checkpointed high watermark or flushed
/// offset. Missing segments are found with each log's segment list, a file that records which segments should exist.
/// </para>
/// <para>
/// Apache Kafka can run on the same data, but does not update the segment lists. So each log directory has an owner
/// marker, an empty file that Kafka deletes at startup. The lists are trusted only if that marker still exists.
/// </para>
/// </remarks>
internal sealed class LogLoading(
    HostedDirectories directories,
    DirectoryCheckpoints checkpoints,
    JournalReplays replays
)
{
    /// <summary>
    /// Logs with the same name as another but a different topic id. The metadata later decides which one is current.
    /// </summary>
    public List<LogPlace> ConflictingLogs { get; } = [];

    /// <summary>Logs whose move to another directory was in progress.</summary>
    public List<HostedLog> LogsBeingMoved { get; } = [];

    /// <summary>The high watermarks of the partitions that are in a checkpoint but have no log.</summary>
    public Dictionary<TopicPartition, Offset> MissingLogHighWatermarks { get; } = [];

    /// <summary>The directories whose owner marker exists, so that their segment lists can be trusted.</summary>
    private readonly HashSet<LogDirectory> _directoriesWithCurrentSegmentLists = [];

    private const string MetadataTopic = "__cluster_metadata";

    /// <summary>A partition directory and its checkpointed state.</summary>
    private sealed record LogToOpen(
        LogDirectory Directory,
        DirectoryName Name,
        string Path,
        Offset RecoveryPoint,
        Offset LogStart,
        Offset HighWatermark,
        Offset CleanedUpTo,
        FolderAtShutdown? StateAtShutdown
    )
    {
        public Offset PublishedStart { get; init; }
    }

    /// <summary>An opened log, with its checkpointed state.</summary>
    private sealed record OpenedLog(
        LogPlace Place,
        DirectoryName Name,
        Offset PublishedStart,
        LogCheckpointState Checkpointed
    );

    /// <summary>The offset checkpoints of one log directory.</summary>
    private sealed record StoredOffsets(
        Dictionary<TopicPartition, Offset> RecoveryPoints,
        Dictionary<TopicPartition, Offset> LogStarts,
        Dictionary<TopicPartition, Offset> HighWatermarks,
        Dictionary<TopicPartition, Offset> CleanerOffsets,
        Dictionary<TopicPartition, Offset> PublishedStarts
    );

    public void Load(Func<TopicPartition, LogSettings> settings)
    {
        var startTimestamp = directories.Context.Time.GetTimestamp();
        directories.StartReportingFailures();
        lock (directories.LogSetLock)
        {
            Invariant.That(!directories.IsServing);
            var logsToOpen = new List<LogToOpen>();
            foreach (var directory in directories.All)
                HostedDirectories.TryRun(directory, "listing it", d => logsToOpen.AddRange(Scan(d)));
            var opened = OpenAll(logsToOpen, settings);
            var current = opened.FindAll(o => o.Name.Kind == DirectoryKind.Current);
            replays.Replay(current.ConvertAll(o => o.Place));
            foreach (var log in current.Where(o => o.Place.Directory.IsOnline))
                RegisterOrResolveDuplicate(log);
            // Future replicas come second, because each is attached to its partition's current log.
            foreach (var log in opened.Where(o => o.Name.Kind == DirectoryKind.Future && o.Place.Directory.IsOnline))
                AttachFutureReplica(log);
            FlushAfterUncleanShutdown(opened);

            replays.Finish();
            PrepareDirectoriesForWrites();
            MissingLogHighWatermarks.TrimExcess();
            var recovered = opened.Count(o => !o.Place.Directory.WasClean);
            directories.IsServing = true;
            var elapsedMs = (long)directories.Context.Time.GetElapsedTime(startTimestamp).TotalMilliseconds;
            DirectoryMessages.Loaded(
                directories.Context.Logger,
                directories.Logs.Count,
                directories.All.Count(d => d.IsOnline),
                elapsedMs,
                recovered
            );
        }
    }

    private static void FlushAfterUncleanShutdown(List<OpenedLog> opened)
    {
        foreach (var (log, directory) in opened.Select(o => o.Place))
        {
            if (directory.WasClean)
                continue;

            // A killed process may have left data only in the page cache. Schedule a flush of the folder and its topic
            // id. Records that flush.messages requires on disk are flushed now.
            directory.LogsWithUnflushedFolders.Add(log);
            if (log.IsFlushDue)
                HostedDirectories.TryRun(directory, $"flushing {log.Partition}", _ => log.Flush());
        }
    }

    private void PrepareDirectoriesForWrites()
    {
        // A directory that was restored from an old copy may lack records. So far, the only evidence is the old epoch
        // in its clean shutdown marker, which is removed below. Its high watermark checkpoint must record that first.
        foreach (var directory in directories.All.Where(directory => directory.IsRestoredFromOldCopy))
            HostedDirectories.TryRun(directory, "writing its high watermarks", checkpoints.WriteHighWatermarks);
        foreach (var directory in directories.All)
            HostedDirectories.TryRun(directory, "removing the clean shutdown marker", d =>
                d.RemoveCleanShutdownMarker()
            );
        // The reserve is a file that sets aside space, so that internal logs stay writable on a full disk.
        foreach (var directory in directories.All)
            HostedDirectories.TryRun(directory, "reserving space", d => d.Context.Reserve?.Fill());
        // The owner marker declares a directory's segment lists as current for the next startup.
        foreach (var directory in directories.All.Except(_directoriesWithCurrentSegmentLists))
            HostedDirectories.TryRun(directory, "claiming it", CreateOwnerMarker);
    }

    /// <summary>
    /// Marks the directory's segment lists as trustworthy. Opening the logs has deleted the stale lists, so all lists
    /// that exist from now on are current.
    /// </summary>
    private void CreateOwnerMarker(LogDirectory directory)
    {
        var path = directories.OwnerMarkerPath(directory);
        var files = directories.Context.Files;
        if (files.DirectoryExists(Path.GetDirectoryName(path)!))
            files.Open(path, OpenFor.WritingOrCreating).Dispose();
    }

    /// <summary>
    /// Reads the directory's checkpoints and lists the logs to open. It also schedules the removal of `-delete`
    /// folders.
    /// </summary>
    private List<LogToOpen> Scan(LogDirectory directory)
    {
        var stored = ReadCheckpoints(directory);
        var foldersAtShutdown = TakeFoldersAtShutdown(directory);
        MarkCheckpointedLogsAsMissing(directory, stored);

        var entries = directories.Context.Files.List(directory.Path).ToList();
        directory.JournalRecovery = JournalRecovery.Begin(directory, entries);

        var logsToOpen = new List<LogToOpen>();
        foreach (var entry in entries)
        {
            // Apache Kafka's tiered storage keeps its index cache next to the partition folders.
            if (!entry.IsDirectory || entry.Name == "remote-log-index-cache")
                continue;
            var path = directory.PathOf(entry.Name);
            if (!DirectoryName.TryParse(entry.Name, out var parsed))
            {
                DirectoryMessages.UnknownDirectory(directories.Context.Logger, path);
                continue;
            }

            var name = parsed.Value;

            // The KRaft quorum opens the metadata log itself.
            if (name.Partition.Topic == MetadataTopic)
                continue;
            switch (name.Kind)
            {
                case DirectoryKind.Deleted:
                    directory.Deletions.Add(path, isDirectory: true, delayMs: 0);
                    break;

                case DirectoryKind.Stray:
                    DirectoryMessages.StrayFound(directories.Context.Logger, path);
                    break;

                case DirectoryKind.Current:
                    logsToOpen.Add(
                        new LogToOpen(
                            directory,
                            name,
                            path,
                            RecoveryPoint: stored.RecoveryPoints.GetValueOrDefault(name.Partition),
                            LogStart: stored.LogStarts.GetValueOrDefault(name.Partition),
                            HighWatermark: stored.HighWatermarks.GetValueOrDefault(name.Partition),
                            CleanedUpTo: stored.CleanerOffsets.GetValueOrDefault(name.Partition),
                            StateAtShutdown: foldersAtShutdown.GetValueOrDefault(entry.Name)
                        )
                        {
                            PublishedStart = stored.PublishedStarts.GetValueOrDefault(name.Partition),
                        }
                    );
                    break;

                default:
                    // The checkpoints describe the current log, so a future replica is recovered from its beginning.
                    logsToOpen.Add(
                        new LogToOpen(
                            directory,
                            name,
                            path,
                            RecoveryPoint: Offset.Zero,
                            LogStart: Offset.Zero,
                            HighWatermark: stored.HighWatermarks.GetValueOrDefault(name.Partition),
                            CleanedUpTo: Offset.Zero,
                            StateAtShutdown: null
                        )
                    );
                    break;
            }
        }

        return logsToOpen;
    }

    /// <summary>A corrupt checkpoint is ignored, with a warning that names the consequence.</summary>
    private static StoredOffsets ReadCheckpoints(LogDirectory directory)
    {
        var recoveryPoints = directory.ReadCheckpoint(OffsetCheckpoint.RecoveryPointFile, "a slower startup");
        var logStarts = directory.ReadCheckpoint(
            OffsetCheckpoint.LogStartFile,
            "records deleted by DeleteRecords may reappear"
        );
        var highWatermarks = directory.ReadCheckpoint(
            OffsetCheckpoint.HighWatermarkFile,
            "high watermarks restart at the log start offsets"
        );
        var cleanerOffsets = directory.ReadCheckpoint(
            OffsetCheckpoint.CleanerFile,
            "compaction starts over, and offset gaps may be mistaken for data loss"
        );
        var publishedStarts = directory.ReadCheckpoint(
            OffsetCheckpoint.PublishedStartFile,
            "a replica that has missed a deletion keeps those records if it is elected"
        );
        return new StoredOffsets(recoveryPoints, logStarts, highWatermarks, cleanerOffsets, publishedStarts);
    }

    /// <summary>
    /// Assumes that every log in the checkpoints is missing. <see cref="Register"/> undoes that for each log that is
    /// found.
    /// </summary>
    private void MarkCheckpointedLogsAsMissing(LogDirectory directory, StoredOffsets stored)
    {
        foreach (var (partition, offset) in stored.HighWatermarks.Where(entry => entry.Value > Offset.Zero))
            MissingLogHighWatermarks[partition] = offset;

        // The entries of a missing log are stale, and must never be applied to a later log of the same name.
        var checkpointedPartitions = stored
            .RecoveryPoints.Keys.Concat(stored.LogStarts.Keys)
            .Concat(stored.HighWatermarks.Keys)
            .Concat(stored.CleanerOffsets.Keys)
            .Concat(stored.PublishedStarts.Keys);
        foreach (var partition in checkpointedPartitions)
            directory.MarkLogRemoved(partition);
    }

    /// <summary>
    /// Takes the directory's recorded folder states, and notes whether its segment lists can be trusted.
    /// </summary>
    private Dictionary<string, FolderAtShutdown> TakeFoldersAtShutdown(LogDirectory directory)
    {
        // These record each folder's state at the last clean shutdown, so that an unchanged folder need not be read.
        var foldersAtShutdown = directory.FoldersAtShutdown;
        directory.FoldersAtShutdown = [];
        // Without the owner marker, the segment lists may be stale, so every partition's folder is listed again.
        if (directories.Context.Files.FileExists(directories.OwnerMarkerPath(directory)))
            _directoriesWithCurrentSegmentLists.Add(directory);
        else
            foldersAtShutdown = foldersAtShutdown.ToDictionary(
                entry => entry.Key,
                entry => entry.Value.WithListingRequired()
            );
        return foldersAtShutdown;
    }

    private List<OpenedLog> OpenAll(List<LogToOpen> logsToOpen, Func<TopicPartition, LogSettings> settings)
    {
        var opened = new OpenedLog?[logsToOpen.Count];
        var loaded = 0;
        var lastProgressTimestamp = directories.Context.Time.GetTimestamp();
        var progressLock = new Lock();

        // This is a parallel for loop: it returns when the workers have handled every index.
        directories.Options.Loops.Share(logsToOpen.Count, directories.Options.Workers, i =>
        {
            opened[i] = OpenOne(logsToOpen[i], settings);
            LogProgress(Interlocked.Increment(ref loaded));
        });
        return [.. opened.OfType<OpenedLog>().Where(o => o.Place.Directory.IsOnline)];

        // Logs at most once a second, and never makes a worker wait.
        void LogProgress(int loadedCount)
        {
            if (!progressLock.TryEnter())
                return;
            try
            {
                if (directories.Context.Time.GetElapsedTime(lastProgressTimestamp) < TimeSpan.FromSeconds(1))
                    return;
                lastProgressTimestamp = directories.Context.Time.GetTimestamp();
                DirectoryMessages.Loading(directories.Context.Logger, loadedCount, logsToOpen.Count);
            }
            finally
            {
                progressLock.Exit();
            }
        }
    }

    /// <summary>
    /// Returns null if the directory is offline, the log cannot be opened, or its folder was incomplete and has been
    /// deleted.
    /// </summary>
    private OpenedLog? OpenOne(LogToOpen logToOpen, Func<TopicPartition, LogSettings> settings)
    {
        var (directory, name, path, recoveryPoint, logStart, highWatermark, cleanedUpTo, folderAtShutdown) = logToOpen;
        if (!directory.IsOnline)
            return null;
        try
        {
            var isClean = directory.WasClean && name.Kind == DirectoryKind.Current;
            var checkpointed = new LogCheckpointState(
                logStart.Value,
                recoveryPoint.Value,
                isClean,
                cleanedUpTo.Value,
                folderAtShutdown
            )
            {
                HighWatermark = highWatermark.Value,
                IsSegmentListCurrent = _directoriesWithCurrentSegmentLists.Contains(directory),
            };
            var log = PartitionLog.Open(
                directory.Context,
                path,
                name.Partition,
                topicId: null,
                settings(name.Partition),
                checkpointed
            );
            var mayBeIncomplete = log.TopicId.IsZero && log.LogEndOffset == Offset.Zero;
            if (mayBeIncomplete && TryRemoveIncompleteDirectory(path))
                return null;
            // Have the checkpoint rewritten. Otherwise the old, higher recovery point would declare unflushed records
            // durable once the log has grown past it again.
            if (recoveryPoint > log.LogEndOffset)
                directory.HasLoweredRecoveryPoints = true;
            return new OpenedLog(
                new LogPlace(log, directory),
                name,
                Offset.Min(logToOpen.PublishedStart, log.LogStartOffset),
                checkpointed
            );
        }
        catch (IOException fault)
        {
            directory.Report(fault, $"opening {path}");

            // The logs are opened in parallel.
            lock (replays)
                JournalReplays.NoteUnopened(directory, name.Partition, path);
            return null;
        }
    }

    /// <summary>Limits a checkpointed high watermark to the offsets that the log has.</summary>
    private static Offset ClampHighWatermark(Offset checkpointed, PartitionLog log)
    {
        // LostEnd.Unknown is not an offset. It marks a log that may lack records up to an unknown offset.
        var highWatermark = checkpointed == LostEnd.Unknown ? Offset.Zero : checkpointed;
        return Offset.Max(log.LogStartOffset, Offset.Min(highWatermark, log.LogEndOffset));
    }

    /// <summary>
    /// Deletes a directory that holds no data, as left by a crash before its `partition.metadata` was written.
    /// </summary>
    private bool TryRemoveIncompleteDirectory(string path)
    {
        var entries = directories.Context.Files.List(path);
        var hasOtherEntries = entries.Any(e =>
            e.IsDirectory || !e.Name.StartsWith(PartitionMetadataFile.FileName, StringComparison.Ordinal)
        );
        if (hasOtherEntries)
            return false;
        directories.Context.Files.DeleteDirectory(path);
        return true;
    }

    private void RegisterOrResolveDuplicate(OpenedLog opened)
    {
        var partition = opened.Place.Log.Partition;
        if (directories.Logs.Find(partition) is not { } other)
        {
            Register(opened);
            return;
        }

        if (other.TopicId != opened.Place.Log.TopicId)
        {
            // The topic was recreated. The metadata will show which log is current.
            ConflictingLogs.Add(opened.Place);
            return;
        }

        // A crash during a move, or a manual copy, left two logs. Use the longer one, and keep the other for the
        // operator.
        var duplicate = opened.Place;
        if (opened.Place.Log.LogEndOffset > other.Log.LogEndOffset)
        {
            duplicate = other.Place;
            directories.Logs.Unregister(other);
            Register(opened);
        }

        var keptLog = directories.Logs.Find(partition)!.Log;
        var duplicateLog = duplicate.Log;
        var originalPath = duplicateLog.Directory;
        if (directories.CloseAndRename(duplicate, DirectoryKind.Stray) != ErrorCode.None)
            return;
        DirectoryMessages.Duplicate(
            directories.Context.Logger,
            partition.ToString(),
            keptLog.Directory,
            keptLog.LogEndOffset.Value,
            originalPath,
            duplicateLog.LogEndOffset.Value,
            duplicateLog.Directory
        );
    }

    private void Register(OpenedLog opened)
    {
        var (log, directory) = opened.Place;
        var checkpointedHighWatermark = new Offset(opened.Checkpointed.HighWatermark);

        // The checkpoint of a directory that was restored from an old copy does not show how far the log had got.
        var formerHighWatermark = directory.IsRestoredFromOldCopy ? LostEnd.Unknown : checkpointedHighWatermark;
        var flushedEnd = log.Recovery.WasRestartInterrupted ? Offset.Zero : new(opened.Checkpointed.FlushedEnd);
        var evidence = new EndEvidence(formerHighWatermark, flushedEnd);
        var hostedLog = replays.Host(opened.Place, ClampHighWatermark(checkpointedHighWatermark, log), evidence);
        hostedLog.PublishedStart = opened.PublishedStart;
        directories.Logs.Register(hostedLog);
        MissingLogHighWatermarks.Remove(log.Partition);
        directory.MarkLogPresent(log.Partition);
        var cleanedUpTo = Offset.Min(new Offset(opened.Checkpointed.CleanedUpTo), log.LogEndOffset);
        if (cleanedUpTo > Offset.Zero)
            directory.CleanerOffsets.Set(log.Partition, cleanedUpTo);
    }

    /// <summary>
    /// Resumes the move of a future replica whose current log exists. Otherwise deletes it, unless that log may be in
    /// an offline directory.
    /// </summary>
    private void AttachFutureReplica(OpenedLog opened)
    {
        var currentLog = FindCurrentLog(opened, out var hasMatchingName);
        if (currentLog is { Future: null } && hasMatchingName && currentLog.Directory != opened.Place.Directory)
        {
            ResumeMove(currentLog, opened.Place);
            return;
        }

        // The move cannot resume. Keep the copy only if its current log was not found and may be in an offline
        // directory.
        if (currentLog is not null || directories.All.TrueForAll(d => d.IsOnline))
            directories.CloseAndRename(opened.Place, DirectoryKind.Deleted);
    }

    private void ResumeMove(HostedLog currentLog, LogPlace future)
    {
        // The copy must not keep records that the log lost in a crash, because their offsets will be reused.
        var isTruncated = HostedDirectories.TryRun(future.Directory, $"cutting {future.Log.Directory}", _ =>
            future.Log.TruncateTo(currentLog.Log.LogEndOffset)
        );
        if (!isTruncated)
            return;

        currentLog.Future = future;
        LogsBeingMoved.Add(currentLog);
        future.Directory.AdjustPartitionCount(+1);
    }

    /// <summary>
    /// Finds a future replica's current log by topic id, because a long topic name is truncated in the folder's name.
    /// </summary>
    /// <param name="hasMatchingName">Whether that log's topic name begins with the one in the folder's name.</param>
    private HostedLog? FindCurrentLog(OpenedLog future, out bool hasMatchingName)
    {
        var (topic, partition) = future.Name.Partition;
        var currentLog = directories.Logs.Find(future.Place.Log.TopicId, partition);
        hasMatchingName =
            currentLog is not null && currentLog.Partition.Topic.StartsWith(topic, StringComparison.Ordinal);
        return currentLog;
    }
}
