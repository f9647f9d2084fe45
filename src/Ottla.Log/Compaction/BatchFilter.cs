using System.Buffers;
using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Log.Compaction;

/// <summary>The result of compacting one batch.</summary>
/// <param name="IsKept">Whether a batch was appended to the target buffer.</param>
/// <param name="MaxTimestamp">The largest timestamp of the retained batch.</param>
/// <param name="Aborted">The transaction index entry to retain with an abort marker.</param>
internal readonly record struct BatchFilterResult(bool IsKept, long MaxTimestamp, AbortedTransaction? Aborted)
{
    public static BatchFilterResult Removed => default;
}

/// <summary>Decides which records and markers compaction retains. Batches must be passed in log order.</summary>
/// <remarks>
/// Owned by one compaction; does no I/O. A record is removed if its key has a later record, it has no key, its
/// transaction was aborted, or it is a tombstone past its delete horizon. A marker is removed once its transaction has
/// no records left and its delete horizon has passed. The delete horizon (KIP-534) is a time that compaction stores in
/// the batch header; <see cref="TombstoneRemovalRules"/> sets and checks it.
/// </remarks>
/// <param name="mapLatestOffset">The last offset that the offset map covers. Later records are always retained.</param>
/// <param name="transactions">Tracks which transactions were aborted, and which still have records.</param>
/// <param name="lastRecords">Identifies each producer's last batch, whose header must survive.</param>
internal sealed class BatchFilter(
    OffsetMap map,
    long mapLatestOffset,
    CleanedTransactions transactions,
    LastRecords lastRecords,
    TombstoneRemovalRules removals,
    DecompressionLimits limits
) : IDisposable
{
    /// <summary>A reused buffer for the retained records of the current batch.</summary>
    private readonly PooledBytes _retainedRecords = new(64 << 10);
    private LeaderEpoch _lastLeaderEpoch = LeaderEpoch.None;

    /// <summary>Whether the current batch is the first of its leader epoch.</summary>
    private bool _isFirstBatchOfEpoch;

    /// <summary>Appends what is left of the batch to <paramref name="target"/>.</summary>
    /// <exception cref="MalformedMessageException">The batch can't be opened.</exception>
    public BatchFilterResult Filter(in BatchHeader header, ReadOnlySpan<byte> batch, PooledBytes target)
    {
        _isFirstBatchOfEpoch = header.PartitionLeaderEpoch != _lastLeaderEpoch;
        _lastLeaderEpoch = header.PartitionLeaderEpoch;
        if (header.IsControl)
            return FilterMarker(header, batch, target);
        var isAborted = transactions.OnBatchRead(header);
        if (isAborted)
            return DropBatchOrKeepHeader(header, target);
        using var records = BatchRecords.Open(batch, limits);
        // A message of magic 0 or 1 is rewritten with magic 2 if it changes, so this uses its converted header.
        return FilterRecords(records.Header, batch, records, target);
    }

    public void Dispose() => _retainedRecords.Dispose();

    private BatchFilterResult FilterMarker(in BatchHeader header, ReadOnlySpan<byte> batch, PooledBytes target)
    {
        TransactionMarker? marker = TransactionMarker.TryRead(batch, out var parsedMarker) ? parsedMarker : null;
        // The marker must stay for as long as any record of its transaction is left.
        var isTransactionEmpty = transactions.OnControlBatchRead(header, marker, out var aborted);
        if (!isTransactionEmpty)
            return RetainUnchanged(header, batch, target) with { Aborted = aborted };
        // An earlier compaction has already removed the marker's record and left only the header.
        if (header.RecordCount == 0)
            return DropBatchOrKeepHeader(header, target);
        // TryRemove refuses while a replica is out of sync, and otherwise records the removal.
        if (removals.IsPastDeleteHorizon(header) && removals.TryRemove(header.LastOffset.Value))
            return DropBatchOrKeepHeader(header, target);
        // The marker stays for now. The batch is rewritten only if it gets a new delete horizon.
        if (removals.RetainAndGetNewHorizon(header) is not { } newDeleteHorizon)
            return RetainUnchanged(header, batch, target);
        using var records = BatchRecords.Open(batch, limits);
        return Rewrite(header, records.Encoded, header.RecordCount, header.MaxTimestamp, newDeleteHorizon, target);
    }

    private BatchFilterResult FilterRecords(
        in BatchHeader header,
        ReadOnlySpan<byte> batch,
        in BatchRecords records,
        PooledBytes target
    )
    {
        _retainedRecords.Clear();
        var encoded = records.Encoded;
        // Nothing is copied until a record is removed. The retained records since the last removal (a run) are then
        // copied to _retainedRecords at once.
        var retainedCount = 0;
        var position = 0;
        var retainedRunStart = 0;
        var maxTimestamp = BatchHeader.NoTimestamp;
        var hasTombstones = false;
        var isPastDeleteHorizon = removals.IsPastDeleteHorizon(header);
        foreach (var record in records)
        {
            if (ShouldRetain(record.Offset.Value, record.Key, record.Value.IsNull, isPastDeleteHorizon))
            {
                retainedCount++;
                maxTimestamp = Math.Max(maxTimestamp, record.Timestamp);
                hasTombstones |= record.Value.IsNull;
            }
            else
            {
                _retainedRecords.Write(encoded[retainedRunStart..position]);
                retainedRunStart = position + record.SizeInBytes;
            }

            position += record.SizeInBytes;
        }

        if (retainedCount == 0)
            return DropBatchOrKeepHeader(header, target);
        // Null means that the batch needs no new delete horizon.
        var newDeleteHorizon = hasTombstones ? removals.RetainAndGetNewHorizon(header) : null;
        if (retainedCount == header.RecordCount && newDeleteHorizon is null)
            return RetainUnchanged(header, batch, target);
        var hasRemovedRecords = retainedRunStart > 0;
        if (hasRemovedRecords)
            _retainedRecords.Write(encoded[retainedRunStart..]);
        return Rewrite(
            header,
            hasRemovedRecords ? _retainedRecords.Written : encoded,
            retainedCount,
            maxTimestamp,
            newDeleteHorizon,
            target
        );
    }

    private bool ShouldRetain(long offset, NullableBytes key, bool isTombstone, bool isPastDeleteHorizon)
    {
        if (offset > mapLatestOffset)
            return true;
        if (key.IsNull)
            return false;
        var hasLaterRecord = offset < map.GetLatestOffset(key.Span);
        if (hasLaterRecord)
            return false;

        // As with a marker, TryRemove refuses while a replica is out of sync, because that replica could miss the
        // deletion.
        var removesTombstone = isTombstone && isPastDeleteHorizon && removals.TryRemove(offset);
        return !removesTombstone;
    }

    /// <summary>
    /// Handles a batch with no retained records. Its header is kept if it carries a producer's last sequence or epoch,
    /// or lets readers advance to the end of the compacted range.
    /// </summary>
    private BatchFilterResult DropBatchOrKeepHeader(in BatchHeader header, PooledBytes target)
    {
        // The first batch of each leader epoch keeps its header while some replica is out of sync. That way, a new
        // replica that fetches this log learns where each epoch begins. If it becomes leader, the out-of-sync replica
        // needs those offsets to truncate correctly.
        var preservesEpochStart = _isFirstBatchOfEpoch && !removals.AreAllReplicasInSync;
        var keepsHeader =
            preservesEpochStart || lastRecords.IsLastOfProducer(header) || header.LastOffset.Value == mapLatestOffset;
        if (!keepsHeader)
            return BatchFilterResult.Removed;
        target.Write(BatchBuilder.EmptyBatch(header));
        return new BatchFilterResult(IsKept: true, header.MaxTimestamp, Aborted: null);
    }

    private static BatchFilterResult RetainUnchanged(
        in BatchHeader header,
        ReadOnlySpan<byte> batch,
        PooledBytes target
    )
    {
        target.Write(batch);
        return new BatchFilterResult(IsKept: true, header.MaxTimestamp, Aborted: null);
    }

    private static BatchFilterResult Rewrite(
        in BatchHeader header,
        ReadOnlySpan<byte> records,
        int count,
        long maxTimestamp,
        long? newDeleteHorizon,
        PooledBytes target
    )
    {
        if (FilteredBatch.Write(header, records, count, maxTimestamp, newDeleteHorizon, target) == CodecOutcome.Done)
            return new BatchFilterResult(IsKept: true, maxTimestamp, Aborted: null);
        throw new MalformedMessageException(
            $"Cannot recompress the batch at offset {header.BaseOffset}: {Codec.For(header.Compression)?.UnavailableBecause}"
        );
    }
}
