using Ottla.Log.Producers;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Compaction;

/// <summary>
/// Fills the log cleaner's offset map with the latest offset of each key, from the first dirty (not yet compacted)
/// offset on. Batches must be passed in log order.
/// </summary>
/// <remarks>Owned by one compaction; does no I/O. Records of aborted transactions are ignored.</remarks>
internal sealed class KeyScan(
    OffsetMap map,
    CleanedTransactions transactions,
    long firstDirty,
    DecompressionLimits limits
)
{
    /// <summary>The last offset that the map covers. Later records are not deduplicated.</summary>
    public long LastMappedOffset { get; private set; } = firstDirty - 1;

    /// <summary>Adds a batch's keys. Returns false if the map fills up before the end of the batch.</summary>
    /// <exception cref="Protocol.Wire.MalformedMessageException">The batch can't be opened.</exception>
    public bool TryAddBatch(in BatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (header.IsControl)
        {
            TrackMarker(header, batch);
        }
        else
        {
            var isAborted = transactions.OnBatchRead(header);
            if (!isAborted && !TryAddRecords(header, batch))
                return false;
        }

        AdvanceTo(header.LastOffset.Value);
        return true;
    }

    /// <summary>Marks all offsets up to and including this one as covered.</summary>
    public void AdvanceTo(long offset) => LastMappedOffset = Math.Max(LastMappedOffset, offset);

    /// <summary>Tells the transaction tracker that a transaction has ended. A marker adds no key.</summary>
    private void TrackMarker(in BatchHeader header, ReadOnlySpan<byte> batch) =>
        transactions.OnControlBatchRead(
            header,
            TransactionMarker.TryRead(batch, out var marker) ? marker : null,
            out _
        );

    private bool TryAddRecords(in BatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (header.LastOffset.Value < firstDirty)
            return true;
        using var records = BatchRecords.Open(batch, limits);
        foreach (var record in records)
        {
            if (!record.Key.IsNull && !TryAddKey(record.Key.Span, record.Offset.Value))
                return false;
        }

        return true;
    }

    /// <summary>Records a dirty record's offset for its key. Returns false only if the map is full.</summary>
    private bool TryAddKey(ReadOnlySpan<byte> key, long offset)
    {
        if (offset < firstDirty)
            return true;
        if (!map.TryPut(key, offset))
            return false;
        LastMappedOffset = offset;
        return true;
    }
}
