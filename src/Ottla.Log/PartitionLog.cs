using Ottla.Log.Appending;
using Ottla.Log.Handles;
using Ottla.Log.Reading;
using Ottla.Log.Recovery;
using Ottla.Log.Retention;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Log.Truncation;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log;

/// <summary>
/// One partition's log on the disk: segments with their indexes, producers, leader epochs, in Apache Kafka's files.
/// </summary>
/// <remarks>
/// <para>This is the entry point to <see cref="LogState"/> and the classes that operate on it. The owning partition
/// serializes all changes with the writer lock. Reads (<see cref="Read(Offset, int, HighWatermark, bool)"/>, the
/// offsets, lookups by time and epoch) and <see cref="Flush()"/> may run on any thread, concurrently with the writer.
/// </para>
/// <para>
/// An unused log costs a few hundred bytes and no file handle: files are opened through <see cref="FileCache"/>, epochs
/// and indexes are loaded on first use, and an empty log that starts at 0 needs only `partition.metadata`. Indexes are
/// not memory-mapped as in Kafka, where 10 MiB of address space and two mappings per partition make 10,000 partitions
/// expensive.
/// </para>
/// <para>Every <see cref="IOException"/> propagates to the caller, which decides whether the directory has failed
/// (<see cref="Ottla.Runtime.Files.DiskFault"/>). The log's state stays consistent, and a failed append leaves
/// nothing behind.</para>
/// </remarks>
public sealed class PartitionLog
{
    /// <summary>
    /// Tracks the flushes that callers wait for. Null until <see cref="Directories.LogFlushes"/> first needs it.
    /// </summary>
    internal FlushSequence? Flushes;

    private readonly LogState _state;

    private PartitionLog(LogContext context, string directory, TopicPartition partition, LogSettings settings)
    {
        _state = new LogState(context, directory, partition, settings) { Owner = this };
        NoteTimedFlushes();
    }

    public LogState State => _state;

    /// <summary>Tracks whether the log is damaged, and whether gaps between its offsets are legitimate.</summary>
    public LogIntegrity Integrity => _state.Integrity;

    public TopicPartition Partition => _state.Partition;

    /// <summary>From `partition.metadata`; zero where there is none.</summary>
    public Uuid TopicId => _state.TopicId;

    public string Directory => _state.Folder.Path;

    public LogSettings Settings => _state.Settings;

    /// <summary>Waits for the memory to decompress one batch, which counts until the result is disposed.</summary>
    /// <remarks>The buffer doubles, and the previous one exists until it is copied.</remarks>
    public ValueTask<IDisposable> BorrowForDecompression(int bytesMax, MemoryUse use, CancellationToken cancellation) =>
        _state.Context.Memory.Borrow(bytesMax * 3L / 2, use, cancellation);

    /// <summary>The recovery work that <see cref="Open"/> did.</summary>
    internal LogRecovery Recovery { get; private set; }

    /// <summary>
    /// The first offset that is served. Retention and DeleteRecords advance it, and it can be inside a segment or
    /// batch.
    /// </summary>
    public Offset LogStartOffset => new(_state.LogStartOffset);

    /// <summary>
    /// First offset that can be read from this log. Offsets from <see cref="LogStartOffset"/> up to here are in remote
    /// storage.
    /// </summary>
    public Offset LocalLogStartOffset => new(_state.LocalLogStartOffset);

    /// <summary>Offset that the next record gets.</summary>
    public Offset LogEndOffset => new(_state.LogEndOffset);

    /// <summary>All offsets below this one are durable in their segments.</summary>
    public Offset RecoveryPoint => new(_state.Durability.RecoveryPoint);

    /// <summary>All offsets below this one survive a power loss, in their segments or in the journal.</summary>
    internal Offset DurableEnd => new(_state.Durability.DurableEnd);

    /// <summary>The highest offset that this replica may count toward a high watermark. Any thread.</summary>
    public Offset CommittableEnd
    {
        get
        {
            var end = LogEndOffset;
            return Settings.FlushesBeforeCommit ? Offset.Min(end, DurableEnd) : end;
        }
    }

    /// <summary>Whether records cannot be committed before they are flushed.</summary>
    public bool AwaitsCommitFlush => Settings.FlushesBeforeCommit && DurableEnd < LogEndOffset;

    /// <summary>The records that are not flushed in their segments.</summary>
    public long UnflushedMessages => LogEndOffset - RecoveryPoint;

    /// <summary>
    /// The recovery point to write to the checkpoint. Reading it has a side effect: the log records the value as
    /// checkpointed.
    /// </summary>
    internal Offset RecoveryPointForCheckpoint
    {
        get
        {
            var recoveryPoint = _state.Durability.RecoveryPointForCheckpoint(_state);
            return new Offset(_state.Durability.RecordCheckpointed(recoveryPoint));
        }
    }

    /// <summary>Bytes of all segments' batches.</summary>
    public long SizeInBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var segment in _state.Segments)
                bytes += segment.Bytes;
            return bytes;
        }
    }

    public int SegmentCount => _state.Segments.Length;

    /// <summary>Its segments, the oldest first. Reads the last entry of each index that is not open.</summary>
    public IReadOnlyList<SegmentFacts> DescribeSegments()
    {
        var (segments, end) = (_state.Segments, LogEndOffset);
        return [.. segments.Select(Describe)];

        SegmentFacts Describe(Segment segment, int index)
        {
            var segmentEnd = index + 1 < segments.Length ? new Offset(segments[index + 1].BaseOffset) : end;
            return new SegmentFacts(
                new Offset(segment.BaseOffset),
                segmentEnd,
                segment.Bytes,
                RetentionRules.LargestTimestampMs(segment),
                RetentionRules.ExpiryTimeMs(segment, Settings)
            );
        }
    }

    /// <summary>First offset of the oldest segment.</summary>
    public Offset FirstSegmentBaseOffset => new(_state.Segments[0].BaseOffset);

    /// <summary>First offset of the segment that is being written.</summary>
    public Offset ActiveSegmentBaseOffset => new(_state.ActiveSegment.BaseOffset);

    /// <summary>The latest leader epoch, which may have no record yet. None if the log has never had one.</summary>
    public LeaderEpoch LatestEpoch => _state.Epochs.Latest;

    /// <summary>
    /// First offset of the earliest transaction that is open or whose marker is not replicated yet; null where there is
    /// none. Any thread.
    /// </summary>
    public Offset? FirstUnstableOffset => _state.Producers.StateOrNull?.FirstUnstableOffset;

    /// <summary>How many producers the partition knows. Any thread.</summary>
    public int ProducerCount => _state.Producers.StateOrNull?.Count ?? 0;

    /// <summary>The producers that the partition has state for. The caller must hold the writer lock.</summary>
    public IReadOnlyList<ActiveProducer> ActiveProducers
    {
        get
        {
            if (_state.Producers.StateOrNull is not { } producers)
                return [];

            return
            [
                .. producers.Entries.Select(entry => new ActiveProducer(
                    new ProducerId(entry.ProducerId),
                    entry.Epoch,
                    entry.LastSequence,
                    entry.LastTimestamp,
                    entry.CoordinatorEpoch,
                    new Offset(entry.TransactionFirstOffset)
                )),
            ];
        }
    }

    /// <summary>Creates the log of a new partition: its directory and `partition.metadata`.</summary>
    /// <remarks>
    /// The segment files are created with the first record, or at once if <paramref name="withSegment"/> is set.
    /// </remarks>
    public static PartitionLog Create(
        LogContext context,
        string directory,
        TopicPartition partition,
        Uuid topicId,
        LogSettings settings,
        bool withSegment = false
    )
    {
        var created = new PartitionLog(context, directory, partition, settings);
        LogOpening.Create(created._state, topicId);
        try
        {
            if (withSegment)
                created._state.ActiveSegment.CreateFiles();
        }
        catch (IOException)
        {
            created.Close(clean: false);
            throw;
        }

        return created;
    }

    /// <summary>
    /// Opens the log in <paramref name="directory"/>, or starts an empty one. Without <paramref name="cleanShutdown"/>,
    /// it scans all segments from <paramref name="recoveryPoint"/> on, truncates at the first invalid batch, and
    /// rebuilds their indexes.
    /// </summary>
    /// <param name="context">The services that all logs share.</param>
    /// <param name="directory">The partition's own directory.</param>
    /// <param name="partition">Its name, for messages.</param>
    /// <param name="topicId">Stored if the directory has no topic id yet; null uses the stored one.</param>
    /// <param name="settings">The topic's configs.</param>
    /// <param name="logStartOffset">The checkpointed log start offset, or 0.</param>
    /// <param name="recoveryPoint">The checkpointed recovery point, or 0.</param>
    /// <param name="cleanShutdown">Whether the log directory has a clean shutdown marker.</param>
    /// <param name="cleanedUpTo">
    /// The offset in the cleaner checkpoint. Gaps below it are attributed to compaction, whatever the topic's policy is
    /// now.
    /// </param>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    public static PartitionLog Open(
        LogContext context,
        string directory,
        TopicPartition partition,
        Uuid? topicId,
        LogSettings settings,
        Offset logStartOffset,
        Offset recoveryPoint,
        bool cleanShutdown,
        Offset cleanedUpTo = default
    ) =>
        Open(
            context,
            directory,
            partition,
            topicId,
            settings,
            new LogCheckpointState(
                logStartOffset.Value,
                recoveryPoint.Value,
                cleanShutdown,
                cleanedUpTo.Value,
                ShutdownRecord: null
            )
        );

    internal static PartitionLog Open(
        LogContext context,
        string directory,
        TopicPartition partition,
        Uuid? topicId,
        LogSettings settings,
        LogCheckpointState checkpointed
    )
    {
        PartitionLog? opened = null;
        // The disk reserve is a file that sets space aside. If the disk is full, this shrinks that file and runs the
        // action again.
        DiskReserve.RunBorrowingIfDiskFull(context.Reserve, settings.UsesReserve, () =>
        {
            // Close the log of a failed earlier attempt. Its open files would keep their space even after they are
            // deleted.
            opened?.Close(clean: false);
            opened = new PartitionLog(context, directory, partition, settings);
            opened.Recovery = LogOpening.Open(opened._state, topicId, checkpointed);
        });
        return opened!;
    }

    /// <summary>The settings change from the next append or retention on.</summary>
    public void Configure(LogSettings settings)
    {
        _state.Settings = settings;
        NoteTimedFlushes();
    }

    /// <summary>
    /// Trims the leader epochs to the log start offset, which moves to the local one when tiering is disabled. The
    /// caller holds the writer lock, which <see cref="Configure"/> does not require.
    /// </summary>
    public void TrimLeaderEpochs() => LogRetention.TrimEpochsAfterTiering(_state);

    /// <summary>
    /// Stores the topic id in `partition.metadata`, for a log that was created without one or has lost the file.
    /// </summary>
    public void AssignTopicId(Uuid topicId)
    {
        Invariant.That(!topicId.IsZero && (TopicId.IsZero || TopicId == topicId));
        if (TopicId != topicId)
            LogOpening.AssignTopicId(_state, topicId);
    }

    /// <summary>
    /// Appends batches as the leader: each gets its offsets and <paramref name="epoch"/>, or an error. They are written
    /// with one system call per segment.
    /// </summary>
    /// <exception cref="IOException">
    /// A write failed. Its batches have KAFKA_STORAGE_ERROR, are not in the log, and can be retried. Batches that were
    /// written before it have no error.
    /// </exception>
    public void Append(Span<PendingBatch> batches, LeaderEpoch epoch, AppendOrigin origin = AppendOrigin.Client)
    {
        Invariant.That(origin != AppendOrigin.Replication);
        LogAppender.Append(_state, batches, epoch, origin);
    }

    /// <summary>
    /// Appends fetched batches with their offsets and epochs unchanged. The first invalid batch
    /// (<see cref="FollowerRules"/>) and all later ones get its error, so that the log has no gaps that the leader's
    /// lacks.
    /// </summary>
    /// <param name="batches">The batches as they were fetched.</param>
    /// <param name="leaderEpoch">The epoch of the leader that sent them.</param>
    /// <exception cref="IOException">As with <see cref="Append"/>.</exception>
    public void AppendAsFollower(Span<PendingBatch> batches, LeaderEpoch leaderEpoch) =>
        LogAppender.Append(_state, batches, leaderEpoch, AppendOrigin.Replication);

    /// <summary>Begins a new segment at the log's end, unless the last one is still empty.</summary>
    public void Roll() => SegmentRolling.Roll(_state, _state.LogEndOffset);

    /// <summary>
    /// Reads for consumers: complete batches of one segment, from the batch that contains <paramref name="from"/> up to
    /// the high watermark.
    /// </summary>
    /// <param name="from">The fetch offset. Outside the log, the result is OFFSET_OUT_OF_RANGE.</param>
    /// <param name="maxBytes">The size limit for the records.</param>
    /// <param name="upTo">The exclusive upper bound.</param>
    /// <param name="atLeastOneBatch">
    /// Returns the first batch even if it is larger than <paramref name="maxBytes"/>.
    /// </param>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    public LogSlice Read(Offset from, int maxBytes, HighWatermark upTo, bool atLeastOneBatch) =>
        LogReader.Read(_state, from, maxBytes, upTo.Value, atLeastOneBatch);

    /// <summary>
    /// Like <see cref="Read(Offset, int, HighWatermark, bool)"/>, for read_committed. It also returns the aborted
    /// transactions that overlap the result.
    /// </summary>
    public LogSlice Read(
        Offset from,
        int maxBytes,
        LastStableOffset upTo,
        bool atLeastOneBatch,
        out IReadOnlyList<AbortedTransaction> aborted
    ) => LogReader.ReadCommitted(_state, from, maxBytes, upTo.Value, atLeastOneBatch, out aborted);

    /// <summary>
    /// Like <see cref="Read(Offset, int, HighWatermark, bool)"/>, but it also adds each returned batch's header to
    /// <paramref name="listing"/>, and stops at that listing's last offset or header limit.
    /// </summary>
    public LogSlice ReadBatches(
        Offset from,
        int maxBytes,
        Offset upTo,
        bool atLeastOneBatch,
        BatchListing listing,
        bool withAborted,
        out IReadOnlyList<AbortedTransaction> aborted
    )
    {
        if (withAborted)
            return LogReader.ReadCommitted(_state, from, maxBytes, upTo, atLeastOneBatch, out aborted, listing);
        aborted = [];
        return LogReader.Read(_state, from, maxBytes, upTo, atLeastOneBatch, listing);
    }

    /// <summary>
    /// Like <see cref="Read(Offset, int, HighWatermark, bool)"/>, but up to the log end offset, for followers and
    /// loading coordinators.
    /// </summary>
    public LogSlice ReadToEnd(Offset from, int maxBytes, bool atLeastOneBatch) =>
        LogReader.ReadUnverified(_state, from, maxBytes, atLeastOneBatch);

    /// <summary>The last stable offset for the given high watermark. Any thread.</summary>
    /// <remarks>
    /// It is raised to the log start offset, so that it stays readable if the first records of an open transaction were
    /// deleted.
    /// </remarks>
    public LastStableOffset LastStableOffset(HighWatermark highWatermark)
    {
        var stable = _state.Producers.StateOrNull?.LastStableOffset(highWatermark.Value) ?? highWatermark.Value;
        var readable = Offset.Max(stable, LogStartOffset);
        return new(Offset.Min(readable, highWatermark.Value));
    }

    /// <summary>
    /// Drops the completed transactions below the high watermark. A follower never computes its last stable offset, so
    /// it would otherwise keep them forever. Any thread.
    /// </summary>
    internal void OnHighWatermarkChanged(Offset highWatermark) =>
        _state.Producers.StateOrNull?.RemoveReplicatedTransactions(highWatermark);

    /// <summary>
    /// The aborted transactions that overlap the offsets from <paramref name="from"/> up to <paramref name="upTo"/>, in
    /// the order of their markers. Any thread.
    /// </summary>
    public IReadOnlyList<AbortedTransaction> AbortedTransactions(Offset from, Offset upTo) =>
        AbortedLookup.Find(_state, from.Value, upTo.Value);

    /// <summary>Whether the producer has an open transaction here. The caller must hold the writer lock.</summary>
    public bool HasOpenTransaction(ProducerId producer) =>
        _state.Producers.StateOrNull?.Find(producer.Value) is { HasOpenTransaction: true };

    /// <summary>
    /// Begins verifying that this partition is in the producer's transaction (KIP-890). Returns null if the transaction
    /// is already open here. Otherwise the result must be passed to <see cref="EndVerification"/>, whatever the
    /// outcome. The caller must hold the writer lock.
    /// </summary>
    /// <param name="producer">The producer id.</param>
    /// <param name="epoch">The producer epoch.</param>
    /// <param name="sequence">The sequence of the first waiting record; -1 if the records have none.</param>
    /// <param name="raisesEpochs">Whether the producer's epoch is bumped with each transaction.</param>
    public TransactionVerification? BeginVerification(
        ProducerId producer,
        short epoch,
        int sequence,
        bool raisesEpochs
    ) => _state.Producers.State.BeginVerification(producer, epoch, sequence, raisesEpochs);

    /// <summary>
    /// Ends a verification after its batch was appended or rejected. The caller must hold the writer lock.
    /// </summary>
    public void EndVerification(TransactionVerification verification) =>
        _state.Producers.StateOrNull?.EndVerification(verification);

    /// <summary>
    /// Removes the producers that have been idle for producer.id.expiration.ms, and returns their number. Called
    /// periodically under the writer lock.
    /// </summary>
    public int ExpireProducers()
    {
        var expired = _state.Producers.StateOrNull?.RemoveWhere(new ProducerExpiry(_state).IsExpired) ?? 0;
        _state.Producers.UpdateNodeProducerCount(_state);
        return expired;
    }

    /// <summary>
    /// Finds the first record whose timestamp is at least <paramref name="timestampMs"/>; null if there is none. It may
    /// block on the disk.
    /// </summary>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    /// <exception cref="CorruptBatchException">The search hit corrupt data.</exception>
    public TimestampedOffset? OffsetForTimestamp(long timestampMs) => TimeLookup.FirstAtOrAfter(_state, timestampMs);

    /// <summary>
    /// Finds the first record with the log's largest timestamp, or the first record if none has a timestamp. Returns
    /// null if the log is empty.
    /// </summary>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    /// <exception cref="CorruptBatchException">The search hit corrupt data.</exception>
    public TimestampedOffset? MaxTimestampOffset() => TimeLookup.FindMaxTimestamp(_state);

    /// <summary>The OffsetForLeaderEpoch result (KIP-320). Both values are none if the epoch is unknown.</summary>
    public (LeaderEpoch Epoch, Offset EndOffset) EndOffsetFor(LeaderEpoch epoch)
    {
        var end = _state.Epochs.EndOffsetFor(epoch, LogEndOffset);
        // An epoch ends at the start offset of the next one.
        return (end.Epoch, end.StartOffset);
    }

    /// <summary>The start offset of each known leader epoch, in ascending order.</summary>
    public IReadOnlyList<Checkpoints.EpochStart> EpochStarts => _state.Epochs.Entries;

    /// <summary>Epoch of the leader that wrote the offset; none where it is not known.</summary>
    public LeaderEpoch EpochAt(Offset offset) => _state.Epochs.EpochAt(offset);

    /// <summary>Writes `leader-epoch-checkpoint` if it is out of date, without a flush. Any thread.</summary>
    public void WriteEpochs()
    {
        if (!_state.Folder.IsClosed)
            _state.Epochs.Save(_state.Context, _state.Folder, durable: false);
    }

    /// <summary>
    /// Starts a leader epoch at the log end offset, when this node becomes the leader. The caller must hold the writer
    /// lock.
    /// </summary>
    public void AssignEpoch(LeaderEpoch epoch) => _state.Epochs.Assign(epoch, LogEndOffset);

    /// <summary>
    /// Removes every batch that contains <paramref name="offset"/> or a later one, and returns true if the log was
    /// truncated. The caller must hold the writer lock.
    /// </summary>
    /// <remarks>
    /// If the log is corrupt before that offset, it ends earlier. For an offset at or beyond the log end offset, only a
    /// leader epoch without records is removed.
    /// </remarks>
    public bool TruncateTo(Offset offset) => LogTruncation.TruncateTo(_state, offset.Value);

    /// <summary>
    /// Verifies the leader epoch checkpoint against the batches. If they differ, it rebuilds the checkpoint and returns
    /// true. The caller must hold the writer lock.
    /// </summary>
    public bool RepairEpochs() => EpochRepair.VerifyAllEpochs(_state);

    /// <summary>
    /// Like <see cref="RepairEpochs"/>, but checks only the two batches that determine <see cref="EndOffsetFor"/>.
    /// </summary>
    public bool RepairEndOf(LeaderEpoch epoch) => EpochRepair.VerifyEpochEnd(_state, epoch);

    /// <summary>The last epoch whose end offset <see cref="RepairEndOf"/> has verified; initially none.</summary>
    public LeaderEpoch WitnessedEpoch => _state.Epochs.LastVerifiedEpoch;

    /// <summary>
    /// Deletes all records and restarts the log at <paramref name="offset"/>. The caller must hold the writer lock.
    /// </summary>
    public void TruncateFullyAndStartAt(Offset offset) =>
        LogTruncation.TruncateFully(_state, offset.Value, offset.Value);

    /// <summary>
    /// Deletes all local records, and continues after those in remote storage. The caller must hold the writer lock.
    /// </summary>
    public void RestartAfter(Tiering.RemotePrefix prefix) => LogRestart.After(_state, prefix);

    /// <summary>
    /// Advances the log start offset to <paramref name="upTo"/>, unless it is already higher. The next retention run
    /// deletes the segments below it. The caller must hold the writer lock.
    /// </summary>
    /// <param name="upTo">At most the high watermark.</param>
    /// <returns>OFFSET_OUT_OF_RANGE if the offset is beyond the log end offset.</returns>
    public ErrorCode DeleteRecords(Offset upTo)
    {
        if (upTo > LogEndOffset)
            return ErrorCode.OffsetOutOfRange;
        // If startup suspected that the checkpointed log start offset is too high, it has kept the records below that
        // offset. This request confirms that those below upTo may be deleted, so it counts even if it does not advance
        // the log start offset.
        LogRetention.ConfirmDeletedBelow(_state, upTo.Value);
        if (upTo <= LogStartOffset)
            return ErrorCode.None;
        LogRetention.AdvanceLogStartOffset(_state, upTo.Value);
        try
        {
            _state.Epochs.Save(_state.Context, _state.Folder, durable: false);
        }
        catch (IOException full) when (DiskFault.IsFull(full))
        {
            // Deleting records must work on a full disk, because it frees space. The file's stale entries are dropped
            // by the next save or startup.
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// Counts the oldest segments that exceed the retention time or size, or are below the log start offset. Only
    /// segments below the high watermark qualify.
    /// </summary>
    public int DeletableSegments(Offset highWatermark) =>
        LogRetention.CountExpired(_state, _state.Segments, highWatermark.Value);

    /// <summary>The offset after the segments that <see cref="DeletableSegments"/> counts, or null for none.</summary>
    internal Offset? DeletableEnd(Offset highWatermark)
    {
        var segments = _state.Segments;
        var count = LogRetention.CountExpired(_state, segments, highWatermark.Value);
        if (count == 0)
            return null;
        return count < segments.Length ? new Offset(segments[count].BaseOffset) : highWatermark;
    }

    /// <summary>
    /// Deletes the segments that <see cref="DeletableSegments"/> counts. Their files are removed after
    /// file.delete.delay.ms. The caller must hold the writer lock.
    /// </summary>
    /// <param name="highWatermark">Records at or above it are kept.</param>
    public RetentionOutcome ApplyRetention(Offset highWatermark) => LogRetention.Apply(_state, highWatermark.Value);

    /// <summary>
    /// Flushes everything appended so far and advances the recovery point. It may run on any thread, concurrently with
    /// the writer.
    /// </summary>
    public void Flush() => Flush(LogEndOffset);

    /// <summary>
    /// Flushes at least the records below <paramref name="upTo"/>, and advances the recovery point to it.
    /// </summary>
    public void Flush(Offset upTo) =>
        DiskReserve.RunBorrowingIfDiskFull(_state.Context.Reserve, Settings.UsesReserve, () =>
            _state.Durability.Flush(_state, upTo.Value)
        );

    /// <summary>
    /// Whether flush.messages records are unflushed. The appender must then flush, outside the writer lock, before it
    /// acknowledges them (<see cref="Directories.LogFlushes"/>).
    /// </summary>
    public bool IsFlushDue => UnflushedMessages >= Settings.FlushMessages;

    /// <summary>Whether the log is closed. Its files may have been moved or deleted.</summary>
    public bool IsClosed => _state.Folder.IsClosed;

    /// <summary>
    /// Flushes if there are unflushed records and flush.ms has passed since the last flush. Returns whether it flushed.
    /// </summary>
    public bool FlushIfDue()
    {
        // As in Kafka, a flush.ms of long.MaxValue disables time-based flushes.
        if (UnflushedMessages <= 0 || Settings.FlushMs == long.MaxValue)
            return false;
        if (_state.Context.ElapsedMs - _state.Durability.LastFlushMs < Settings.FlushMs)
            return false;
        Flush();
        return true;
    }

    /// <summary>
    /// Closes the log. A clean close seals the indexes, snapshots the producers and flushes, so that the next startup
    /// needs no recovery.
    /// </summary>
    /// <param name="clean">
    /// False to only close the file handles and write nothing, as for a log that is being deleted.
    /// </param>
    /// <param name="flush">
    /// False if the caller flushes the whole volume afterwards, and does not use the recovery point before that.
    /// </param>
    public void Close(bool clean = true, bool flush = true)
    {
        try
        {
            if (clean && _state.NeedsSealOnClose)
                SealAndFlush(flush);
        }
        finally
        {
            // Close the handles even if the flush has failed.
            _state.Folder.IsClosed = true;

            // The producers of a closed log no longer count against the node's limit.
            _state.Producers.UpdateNodeProducerCount(_state);
            foreach (var segment in _state.Segments)
                segment.CloseHandles();
        }
    }

    /// <summary>
    /// Renames the directory, before a deletion or when a future replica has caught up. Open handles of readers stay
    /// valid.
    /// </summary>
    public void RenameTo(string directory) => MoveDirectory(directory, _state.Context.Files.Rename);

    /// <summary>
    /// As <see cref="RenameTo"/> for a log that is no longer needed: also works on Windows while readers have files
    /// open.
    /// </summary>
    internal void RenameForRemoval(string directory) =>
        MoveDirectory(directory, (from, to) => RetiredDirectory.Move(_state.Context.Files, from, to));

    private void NoteTimedFlushes()
    {
        if (Settings.FlushMs != long.MaxValue)
            _state.Context.FlushMsWasSet?.Invoke();
    }

    private void MoveDirectory(string directory, Action<string, string> move)
    {
        foreach (var segment in _state.Segments)
            segment.CloseHandles();
        lock (_state.Folder)
        {
            if (_state.HasDirectory)
                move(_state.Folder.Path, directory);
            _state.Folder.Path = directory;
        }

        _state.Durability.MarkParentDirectoryDirty();
    }

    private void SealAndFlush(bool flush)
    {
        _state.ActiveSegment.TrimFileToEnd();
        _state.ActiveSegment.Seal();
        _state.Producers.TakeSnapshotIfNewer(_state, _state.LogEndOffset);
        // A length marker is a file that records the size of a rolled segment until that segment is flushed.
        foreach (var segment in _state.Segments)
            segment.FlushIfHasLengthMarker();
        // Without a flush here, the caller flushes the whole volume, so only the recovery point advances.
        if (flush)
            _state.Durability.Flush(_state, _state.LogEndOffset, @sealed: true);
        else
            _state.Durability.RaiseRecoveryPoint(_state, _state.LogEndOffset);
        _state.Epochs.Save(_state.Context, _state.Folder, durable: flush);
        // A segment that was rolled just now is not listed yet, and its indexes would have no checksums.
        if (_state.Segments.Length > 1)
            Integrity.SegmentListStore?.SaveIfThereIsSpace();
    }
}
