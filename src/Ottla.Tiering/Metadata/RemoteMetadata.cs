using Ottla.Metadata.Image;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Metadata;

/// <summary>
/// Reads and writes `__remote_log_metadata`, and replays it into the catalog, this broker's in-memory list of remote
/// segments. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// A "tiered partition" (<see cref="PartitionKey"/>) belongs to a user's topic. All metadata records about its segments
/// are in one partition of `__remote_log_metadata`, its "metadata partition".
/// </para>
/// <para>
/// The catalog reflects only committed records, and can lag. Even this broker's own writes reach it only by being read
/// back. A caller that relies on a segment's absence must call <see cref="Sync(PartitionKey, CancellationToken)"/>
/// first. Several calls may replay the same metadata partition at once. They share its replay position.
/// </para>
/// <para>
/// The topic can lose records that were already replayed, for example in an unclean election or by being recreated.
/// The replay then restarts from the log's start. The catalog keeps its segments, because it may be the only remaining
/// record of them. Each such loss increments <see cref="_lossCount"/>, which works like an epoch: fetched batches and
/// "synced" results carry the count under which they began, and are ignored once it has changed.
/// </para>
/// </remarks>
internal sealed class RemoteMetadata(TieringHost host, BlockingWork disk)
{
    // The special ListOffsets timestamps for the end and the start of a log.
    private const long LatestTimestamp = -1;
    private const long EarliestTimestamp = -2;

    /// <summary>Replaying this many records takes a few milliseconds, which is not worth a snapshot.</summary>
    private const int SnapshotRecordsMin = 1_000;

    private readonly RemoteMetadataTopicClient _topicClient = new(host);
    private readonly Lock _gate = new();
    private readonly string _snapshotPath = Path.Combine(host.Directory, CatalogSnapshot.FileName);

    /// <summary>
    /// The catalog, the replay positions, and the ID of the topic that they belong to (zero before the first read).
    /// </summary>
    private volatile CatalogSnapshot _state = CatalogSnapshot.Empty(Uuid.Zero);
    private Task? _snapshotLoad;
    private int _recordsSinceLastSnapshot;
    private int _lossCountAtLastSnapshot;

    /// <summary>How many times data loss in the topic has restarted the replay.</summary>
    private volatile int _lossCount;

    public SegmentCatalog Catalog => _state.Catalog;

    public TopicImage? Topic => _topicClient.Image;

    /// <summary>
    /// Replays everything that was committed for a tiered partition before this call, and returns its segments.
    /// </summary>
    public async Task<RemoteSegmentList> Sync(PartitionKey key, CancellationToken cancellation)
    {
        var topic = Topic ?? throw TopicMissingError();
        var metadataPartition = SegmentRecords.MetadataPartition(key, topic.PartitionCount);
        var ends = await _topicClient
            .ListOffsets(topic, [metadataPartition], LatestTimestamp, cancellation)
            .ConfigureAwait(false);
        var (error, end) = ends[metadataPartition];
        RemoteMetadataTopicClient.ThrowIfError(metadataPartition, error);
        await CatchUp(topic, metadataPartition, end, cancellation).ConfigureAwait(false);
        return Catalog.Of(key);
    }

    /// <summary>
    /// Replays all partitions of the metadata topic, and saves a snapshot if one is due. If nothing is new, this takes
    /// one request to each leader.
    /// </summary>
    /// <returns>
    /// A predicate that returns whether the catalog has all records for a tiered partition that were committed before
    /// this call.
    /// </returns>
    public async Task<Func<PartitionKey, bool>> SyncAll(
        TopicImage topic,
        Action<RemoteStorageException> onFailure,
        CancellationToken cancellation
    )
    {
        // For each metadata partition, the loss count when it was caught up, or null if it could not be read.
        var lossCountAtSync = new int?[topic.PartitionCount];
        var partitionsByLeader = Enumerable
            .Range(0, topic.PartitionCount)
            .GroupBy(partition => topic.Partition(partition)!.Leader);
        await Task.WhenAll(partitionsByLeader.Select(led => RunAndReportFailure(() => SyncFromLeader(led))))
            .ConfigureAwait(false);

        if (IsSnapshotDue())
            await SaveSnapshot().ConfigureAwait(false);
        return IsSynced;

        bool IsSynced(PartitionKey key)
        {
            var metadataPartition = SegmentRecords.MetadataPartition(key, lossCountAtSync.Length);
            return lossCountAtSync[metadataPartition] == _lossCount;
        }

        // A failure is reported, and leaves only the partitions of that leader, or that one partition, unsynced.
        async Task SyncFromLeader(IEnumerable<int> partitions)
        {
            var ends = await _topicClient
                .ListOffsets(topic, [.. partitions], LatestTimestamp, cancellation)
                .ConfigureAwait(false);
            foreach (var partition in partitions)
            {
                await RunAndReportFailure(() => SyncPartition(partition, ends[partition].Error, ends[partition].Offset))
                    .ConfigureAwait(false);
            }
        }

        async Task SyncPartition(int partition, ErrorCode listOffsetsError, long endOffset)
        {
            RemoteMetadataTopicClient.ThrowIfError(partition, listOffsetsError);
            lossCountAtSync[partition] = await CatchUp(topic, partition, endOffset, cancellation).ConfigureAwait(false);
        }

        async Task RunAndReportFailure(Func<Task> step)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (RemoteStorageException failure)
            {
                onFailure(failure);
            }
        }
    }

    private bool IsSnapshotDue()
    {
        var hasLostRecordsSinceSnapshot = _lossCount != _lossCountAtLastSnapshot;
        if (hasLostRecordsSinceSnapshot)
            return true;

        // A snapshot's cost grows with the catalog, so a larger catalog needs more new records to justify one.
        return _recordsSinceLastSnapshot >= Math.Max(SnapshotRecordsMin, Catalog.SegmentCount / 4);
    }

    /// <summary>
    /// Commits metadata records for one tiered partition, reads them back, and returns its updated segments.
    /// </summary>
    public async Task<RemoteSegmentList> Write(PartitionKey key, byte[][] records, CancellationToken cancellation)
    {
        var topic = Topic ?? throw TopicMissingError();
        await _topicClient
            .Append(topic, SegmentRecords.MetadataPartition(key, topic.PartitionCount), records, cancellation)
            .ConfigureAwait(false);
        return await Sync(key, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Saves the catalog to the local disk if it has changed, so that a restart need not replay the whole topic. A
    /// failure is only logged.
    /// </summary>
    public Task SaveSnapshot() => disk.Run(WriteSnapshotIfChanged, CancellationToken.None);

    /// <summary>Returns false if the catalog has not changed since the last snapshot.</summary>
    private bool WriteSnapshotIfChanged()
    {
        byte[] bytes;
        lock (_gate)
        {
            if (_recordsSinceLastSnapshot == 0 && _lossCount == _lossCountAtLastSnapshot)
                return false;
            bytes = _state.Format();
            _recordsSinceLastSnapshot = 0;
            _lossCountAtLastSnapshot = _lossCount;
        }

        try
        {
            host.Files.Replace(_snapshotPath, bytes, flush: false);
        }
        catch (IOException fault)
        {
            TieringMessages.SnapshotNotSaved(host.Log, _snapshotPath, fault.Message);
        }

        return true;
    }

    private static RemoteStorageException TopicMissingError() =>
        new($"the topic {TieringHost.MetadataTopicName} does not exist yet");

    /// <summary>
    /// Replays a metadata partition up to the end offset. The first call loads the snapshot from disk.
    /// </summary>
    /// <returns>The value of <see cref="_lossCount"/> when the partition was caught up.</returns>
    private async Task<int> CatchUp(TopicImage topic, int partition, long end, CancellationToken cancellation)
    {
        await LoadSnapshotOnce().ConfigureAwait(false);
        var (position, lossCount) = ResetIfRecreatedAndGetPosition(topic, partition);

        // Normally the loop fetches until the position reaches the end. A position past the end needs one fetch too:
        // either a concurrent call has read further, or the topic has lost records, and only the leader can tell.
        var mustVerifyPosition = position.Offset > end;
        while (position.Offset < end || mustVerifyPosition)
        {
            var batches = await _topicClient.Fetch(topic, partition, position, cancellation).ConfigureAwait(false);

            // No result means that the position is out of the log's range, or that the log has diverged before it.
            if (batches is not null)
                Replay(partition, batches, lossCount);
            else
                await RestartReplay(topic, partition, position, cancellation).ConfigureAwait(false);

            var before = (position, lossCount);
            (position, lossCount) = ResetIfRecreatedAndGetPosition(topic, partition);

            // A fetch below the end offset must move the position or restart the replay, or this loop would not end.
            // The one fetch that verifies a position may find nothing new.
            var hasProgressed = (position, lossCount) != before;
            if (!hasProgressed && !mustVerifyPosition)
                throw RemoteMetadataTopicClient.PartitionError(
                    partition,
                    $"returned no records at offset {position.Offset}"
                );
            mustVerifyPosition = false;
        }

        return lossCount;
    }

    /// <summary>Starts loading the snapshot at the first call. All calls return the same task.</summary>
    private Task LoadSnapshotOnce()
    {
        lock (_gate)
        {
            _snapshotLoad ??= disk.Run(LoadSnapshot, CancellationToken.None);
            return _snapshotLoad;
        }
    }

    /// <summary>
    /// Returns a partition's replay position and the loss count. If the topic was recreated, it first resets all
    /// positions.
    /// </summary>
    private (ReplayPosition Position, int LossCount) ResetIfRecreatedAndGetPosition(TopicImage topic, int partition)
    {
        lock (_gate)
        {
            if (Topic?.Id != topic.Id)
                throw RemoteMetadataTopicClient.PartitionError(partition, "was deleted");
            if (_state.TopicId != topic.Id)
            {
                if (!_state.TopicId.IsZero)
                    RecordLoss(static _ => true, $"{TieringHost.MetadataTopicName} was deleted and created again");
                _state = new CatalogSnapshot(topic.Id, [], Catalog);
            }

            return (PositionOf(partition), _lossCount);
        }
    }

    private ReplayPosition PositionOf(int partition) =>
        _state.Positions.GetValueOrDefault(partition, ReplayPosition.At(0));

    /// <summary>
    /// Restarts a partition's replay at its log start offset, because the log no longer has the replay position. Either
    /// old records were deleted, or an unclean election or a replaced disk has lost records.
    /// </summary>
    private async Task RestartReplay(
        TopicImage topic,
        int partition,
        ReplayPosition position,
        CancellationToken cancellation
    )
    {
        var starts = await _topicClient
            .ListOffsets(topic, [partition], EarliestTimestamp, cancellation)
            .ConfigureAwait(false);
        var (error, start) = starts[partition];
        RemoteMetadataTopicClient.ThrowIfError(partition, error);
        lock (_gate)
        {
            var wasChangedConcurrently = _state.TopicId != topic.Id || PositionOf(partition) != position;
            var isAlreadyAtStart = position == ReplayPosition.At(start);
            if (wasChangedConcurrently || isAlreadyAtStart)
                return;
            _state.Positions[partition] = ReplayPosition.At(start);
            // Nothing had been replayed yet, so a log that starts later is not a loss.
            if (position.Offset == 0)
                return;
            RecordLoss(
                key => SegmentRecords.MetadataPartition(key, topic.PartitionCount) == partition,
                $"{TieringHost.MetadataTopicName}-{partition} has lost records before offset {position.Offset}"
            );
        }
    }

    private void RecordLoss(Func<PartitionKey, bool> isAffected, string what)
    {
        Invariant.That(_gate.IsHeldByCurrentThread);
        _lossCount++;
        Catalog.MarkMetadataRecordsLost(isAffected);
        TieringMessages.MetadataLost(host.Log, what);
    }

    /// <summary>Applies fetched batches to the catalog, and advances the partition's replay position.</summary>
    private void Replay(int partition, byte[] batches, int lossCountAtFetch)
    {
        lock (_gate)
        {
            if (lossCountAtFetch != _lossCount)
                return;
            var nextOffset = PositionOf(partition).Offset;
            var reader = new BatchReader(batches, checkCrc: true);
            try
            {
                while (reader.Next())
                {
                    // A concurrent call may already have replayed this batch.
                    if (reader.Header.NextOffset.Value <= nextOffset)
                        continue;
                    if (!reader.Header.IsControl)
                        ReplayBatch(Catalog, partition, reader.Current, nextOffset);
                    nextOffset = reader.Header.NextOffset.Value;
                    _state.Positions[partition] = new ReplayPosition(nextOffset, reader.Header.PartitionLeaderEpoch);
                }
            }
            catch (Exception unreadable) when (unreadable is MalformedMessageException or UnsupportedVersionException)
            {
                // Skipping a record that may describe a segment could cause other segments to be deleted.
                throw RemoteMetadataTopicClient.PartitionError(
                    partition,
                    $"has an unreadable batch at offset {nextOffset}: {unreadable.Message.TrimEnd('.')}"
                );
            }
        }
    }

    private void ReplayBatch(SegmentCatalog catalog, int partition, ReadOnlySpan<byte> batch, long from)
    {
        using var records = BatchRecords.Open(batch);
        foreach (var record in records)
        {
            if (record.Offset.Value < from || record.Value.IsNull)
                continue;
            _recordsSinceLastSnapshot++;
            try
            {
                catalog.Replay(record.Value.Span.ToArray());
            }
            catch (MalformedMessageException malformed)
            {
                // Unlike an unreadable batch, this is safe to skip: the checksum is valid, so the record is not damaged
                // metadata, but something that a client produced by mistake.
                TieringMessages.MetadataRecordIgnored(host.Log, partition, record.Offset.Value, malformed.Message);
            }
        }
    }

    /// <summary>
    /// Loads the saved catalog. Returns false if there is no usable snapshot, so that the topic is read from its start.
    /// </summary>
    private bool LoadSnapshot()
    {
        try
        {
            if (!host.Files.FileExists(_snapshotPath))
                return false;
            var bytes = host.Files.ReadAll(_snapshotPath, Array.MaxLength);
            if (CatalogSnapshot.Parse(bytes) is not { } snapshot)
                return false;
            lock (_gate)
                _state = snapshot;
            return true;
        }
        catch (IOException)
        {
            // The topic is read from its start instead.
            return false;
        }
    }
}
