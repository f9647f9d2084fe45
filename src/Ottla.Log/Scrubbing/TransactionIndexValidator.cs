using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Scrubbing;

/// <summary>
/// Validates a segment's transaction index against its batches, which must be passed in log order. The index entries
/// must cover all records that the segment's markers abort, and no committed ones.
/// </summary>
/// <remarks>
/// Rebuilding the index and comparing the two would not work. When compaction removes a transaction's first records,
/// its index entry keeps the original first offset, whereas a rebuilt entry would start at the first surviving record.
/// </remarks>
/// <param name="indexFile">The contents of the segment's `.txnindex` file.</param>
/// <param name="logStartOffset">Batches below this offset are deleted, so no entry has to cover them.</param>
internal sealed class TransactionIndexValidator(ReadOnlyMemory<byte> indexFile, long logStartOffset)
{
    private readonly Dictionary<long, long> _openTransactionStartByProducer = [];
    private readonly Dictionary<long, long> _lastCommitMarkerByProducer = [];
    private readonly SortedSet<long> _openTransactionStarts = [];

    /// <summary>The index entries that no marker has matched yet. Each match removes the first one.</summary>
    private ReadOnlyMemory<byte> _remainingEntries = indexFile;
    private bool _hasFoundMismatch;

    /// <summary>
    /// Corrected versions of the entries whose last stable offset is too high. Apache Kafka's followers write such
    /// entries.
    /// </summary>
    /// <remarks>
    /// A last stable offset that is too high can end the search for aborted transactions too early, but it is no sign
    /// of disk damage.
    /// </remarks>
    public List<AbortedTransaction> Corrections { get; } = [];

    /// <summary>Whether every entry was correct and matched a marker. Read it after the last batch.</summary>
    public bool IsValid => !_hasFoundMismatch && !HasRemainingEntry;

    private bool HasRemainingEntry => _remainingEntries.Length >= TransactionIndex.EntryBytes;

    /// <summary>Records a transaction's first offset, unless the producer already has an open transaction.</summary>
    public void BeginTransaction(long producer, long firstOffset)
    {
        if (firstOffset >= logStartOffset && _openTransactionStartByProducer.TryAdd(producer, firstOffset))
            _openTransactionStarts.Add(firstOffset);
    }

    public void CheckBatch(BatchScanner batch)
    {
        ref readonly var header = ref batch.Header;
        if (!header.IsTransactional)
            return;
        if (header.IsControl)
            EndTransaction(header, TransactionMarker.TryRead(batch.Bytes, out var marker) ? marker : null);
        else if (header.RecordCount > 0)
            BeginTransaction(header.ProducerId.Value, header.BaseOffset.Value);
    }

    /// <param name="marker">Null if compaction has left only its header.</param>
    private void EndTransaction(in BatchHeader header, TransactionMarker? marker)
    {
        var producer = header.ProducerId.Value;
        var hasRecords = _openTransactionStartByProducer.Remove(producer, out var firstOffset);
        if (hasRecords)
            _openTransactionStarts.Remove(firstOffset);
        if (marker is { Commits: true })
            _lastCommitMarkerByProducer[producer] = header.BaseOffset.Value;
        if (TakeEntry(header) is not { } entry)
        {
            // An aborted transaction that still has records must have an entry.
            _hasFoundMismatch |= hasRecords && marker is { Commits: false };
            return;
        }

        // An entry that starts too late lets consumers see aborted records. One that starts at or before the producer's
        // last commit marker hides committed records.
        var exposesAborted = hasRecords && entry.FirstOffset.Value > firstOffset;
        var hidesCommitted = entry.FirstOffset.Value <= _lastCommitMarkerByProducer.GetValueOrDefault(producer, -1);
        _hasFoundMismatch |= exposesAborted || hidesCommitted || entry.FirstOffset > entry.LastOffset;
        CorrectLastStableOffset(entry, header);
    }

    /// <summary>
    /// After a marker, the last stable offset is the start of the earliest open transaction, or else the next offset.
    /// </summary>
    private void CorrectLastStableOffset(AbortedTransaction entry, in BatchHeader header)
    {
        var expectedLastStableOffset =
            _openTransactionStarts.Count > 0 ? _openTransactionStarts.Min : header.NextOffset.Value;
        if (entry.LastStableOffset.Value > expectedLastStableOffset)
            Corrections.Add(entry with { LastStableOffset = new(expectedLastStableOffset) });
    }

    /// <summary>
    /// Consumes the next index entry if it belongs to this marker. Entries are in the order of their markers.
    /// </summary>
    private AbortedTransaction? TakeEntry(in BatchHeader marker)
    {
        if (!HasRemainingEntry)
            return null;
        var entry = TransactionIndex.Read(_remainingEntries.Span);
        if (entry.LastOffset != marker.LastOffset || entry.ProducerId != marker.ProducerId)
            return null;
        _remainingEntries = _remainingEntries[TransactionIndex.EntryBytes..];
        return entry;
    }
}
