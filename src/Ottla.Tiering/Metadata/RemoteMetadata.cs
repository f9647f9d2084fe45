using Ottla.Metadata.Image;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Metadata;

/// <summary>This broker's copy of `__remote_log_metadata`. Any thread.</summary>
/// <remarks>
/// The copy holds only committed records, and can be behind. That is safe for deleting local segments. Whoever concludes something from a
/// segment's absence calls <see cref="Sync(PartitionKey, CancellationToken)"/> first. Writes reach the copy only by being read back.
/// </remarks>
internal sealed class RemoteMetadata(TieringHost host, BlockingWork disk)
{
    private const long Latest = -1;
    private const long Earliest = -2;

    /// <summary>Replaying this many records takes a few milliseconds, which is not worth a snapshot.</summary>
    private const int SnapshotRecordsMin = 1_000;

    private readonly MetadataTopic _topic = new(host);
    private readonly Lock _gate = new();
    private readonly string _snapshotPath = Path.Combine(host.Directory, CatalogSnapshot.FileName);
    private volatile CatalogSnapshot _state = CatalogSnapshot.Empty(Uuid.Zero);
    private Task? _loading;
    private int _unsaved;

    public SegmentCatalog Catalog => _state.Catalog;

    public TopicImage? Topic => _topic.Image;

    /// <summary>Reads everything that was committed for a partition before this call.</summary>
    public async Task<SegmentList> Sync(PartitionKey key, CancellationToken cancellation)
    {
        var topic = Topic ?? throw Missing();
        var partition = SegmentRecords.MetadataPartition(key, topic.PartitionCount);
        var (error, end) = (await _topic.Offsets(topic, [partition], Latest, cancellation).ConfigureAwait(false))[partition];
        MetadataTopic.Check(partition, error);
        var state = await CatchUp(topic, partition, end, cancellation).ConfigureAwait(false);
        return state.Catalog.Of(key);
    }

    /// <summary>Reads all partitions, with one request to each leader if nothing is new.</summary>
    /// <returns>Whether the metadata of a partition are now as complete as after <see cref="Sync(PartitionKey, CancellationToken)"/>.</returns>
    public async Task<Func<PartitionKey, bool>> SyncAll(TopicImage topic, Action<RemoteStorageException> failed, CancellationToken cancellation)
    {
        var synced = new CatalogSnapshot?[topic.PartitionCount];
        await Task.WhenAll(Enumerable.Range(0, topic.PartitionCount).GroupBy(partition => topic.Partition(partition)!.Leader).Select(led => Try(async () =>
        {
            var ends = await _topic.Offsets(topic, [.. led], Latest, cancellation).ConfigureAwait(false);
            foreach (var partition in led)
            {
                await Try(async () =>
                {
                    MetadataTopic.Check(partition, ends[partition].Error);
                    synced[partition] = await CatchUp(topic, partition, ends[partition].Offset, cancellation).ConfigureAwait(false);
                }).ConfigureAwait(false);
            }
        }))).ConfigureAwait(false);
        if (_unsaved >= Math.Max(SnapshotRecordsMin, Catalog.Count / 4)) await SaveSnapshot().ConfigureAwait(false);
        return key => ReferenceEquals(synced[SegmentRecords.MetadataPartition(key, synced.Length)], _state);

        async Task Try(Func<Task> step)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (RemoteStorageException failure)
            {
                failed(failure);
            }
        }
    }

    /// <summary>Commits records of one partition, and returns its segments after them.</summary>
    public async Task<SegmentList> Write(PartitionKey key, IEnumerable<byte[]> records, CancellationToken cancellation)
    {
        var topic = Topic ?? throw Missing();
        await _topic.Append(topic, SegmentRecords.MetadataPartition(key, topic.PartitionCount), records, cancellation).ConfigureAwait(false);
        return await Sync(key, cancellation).ConfigureAwait(false);
    }

    public Task SaveSnapshot() => disk.Run(() =>
    {
        byte[] bytes;
        lock (_gate)
        {
            if (_unsaved == 0) return false;
            (bytes, _unsaved) = (_state.Format(), 0);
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
    }, CancellationToken.None);

    private static RemoteStorageException Missing() => new($"the topic {TieringHost.MetadataTopicName} does not exist yet");

    private async Task<CatalogSnapshot> CatchUp(TopicImage topic, int partition, long end, CancellationToken cancellation)
    {
        Task loading;
        lock (_gate) loading = _loading ??= disk.Run(LoadSnapshot, CancellationToken.None);
        await loading.ConfigureAwait(false);
        var (state, position) = PositionIn(topic, partition);

        // Another call can have read further than this one's end. Only a fetch tells that from a topic that has lost records.
        for (var isAhead = position > end; position < end || isAhead; isAhead = false)
        {
            var batches = await _topic.Fetch(topic, partition, position, cancellation).ConfigureAwait(false);
            if (batches is null) await Reposition(topic, state, partition, position, cancellation).ConfigureAwait(false);
            else Replay(state, partition, batches);
            var before = position;
            lock (_gate) position = state.Positions.GetValueOrDefault(partition);
            if (position == before && !isAhead) throw MetadataTopic.Failed(partition, $"returned no records at offset {position}");
        }

        return state;
    }

    private (CatalogSnapshot State, long Position) PositionIn(TopicImage topic, int partition)
    {
        lock (_gate)
        {
            if (_state.TopicId != topic.Id) _state = CatalogSnapshot.Empty(topic.Id);
            return (_state, _state.Positions.GetValueOrDefault(partition));
        }
    }

    /// <summary>The position is out of range: retention has deleted old records, or an unclean election has lost new ones.</summary>
    private async Task Reposition(TopicImage topic, CatalogSnapshot state, int partition, long position, CancellationToken cancellation)
    {
        var (error, start) = (await _topic.Offsets(topic, [partition], Earliest, cancellation).ConfigureAwait(false))[partition];
        MetadataTopic.Check(partition, error);
        lock (_gate)
        {
            if (start > position)
            {
                state.Positions[partition] = Math.Max(start, state.Positions.GetValueOrDefault(partition));
                return;
            }

            if (ReferenceEquals(_state, state)) _state = CatalogSnapshot.Empty(topic.Id);
        }

        throw MetadataTopic.Failed(partition, $"no longer has offset {position}, so the topic is read again from its start");
    }

    private void Replay(CatalogSnapshot state, int partition, byte[] batches)
    {
        lock (_gate)
        {
            var position = state.Positions.GetValueOrDefault(partition);
            var reader = new BatchReader(batches, checkCrc: true);
            try
            {
                while (reader.Next())
                {
                    if (reader.Header.NextOffset.Value <= position) continue;
                    if (!reader.Header.IsControl) ReplayBatch(state.Catalog, partition, reader.Current, position);
                    state.Positions[partition] = position = reader.Header.NextOffset.Value;
                }
            }
            catch (Exception unreadable) when (unreadable is MalformedMessageException or UnsupportedVersionException)
            {
                // Going on without a record that may describe a segment could get other segments deleted.
                throw MetadataTopic.Failed(partition, $"has an unreadable batch at offset {position}: {unreadable.Message.TrimEnd('.')}");
            }
        }
    }

    private void ReplayBatch(SegmentCatalog catalog, int partition, ReadOnlySpan<byte> batch, long from)
    {
        using var records = BatchRecords.Open(batch);
        foreach (var record in records)
        {
            if (record.Offset.Value < from || record.Value.IsNull) continue;
            _unsaved++;
            try
            {
                catalog.Replay(record.Value.Span.ToArray());
            }
            catch (MalformedMessageException malformed)
            {
                // The batch's checksum is valid, so a client produced this by mistake.
                TieringMessages.MetadataRecordIgnored(host.Log, partition, record.Offset.Value, malformed.Message);
            }
        }
    }

    private bool LoadSnapshot()
    {
        try
        {
            if (!host.Files.FileExists(_snapshotPath) || CatalogSnapshot.Parse(host.Files.ReadAll(_snapshotPath, Array.MaxLength)) is not { } snapshot) return false;
            if (snapshot.TopicId != Topic?.Id) return false;
            lock (_gate) _state = snapshot;
            return true;
        }
        catch (IOException)
        {
            // The topic has everything that the snapshot had.
            return false;
        }
    }
}
