using System.Buffers.Binary;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Scrubbing;

/// <summary>Compares a segment's offset index and time index with its batches, which it is given in order.</summary>
/// <remarks>
/// Each check consumes the entries that belong to the batch, so `offsets` and `times` always begin with the next
/// unchecked entry.
/// </remarks>
internal sealed class IndexCheck(ReadOnlyMemory<byte> offsets, ReadOnlyMemory<byte> times, long baseOffset)
{
    private long _lastEntryOffset = -1;
    private long _lastEntryTimestamp = BatchHeader.NoTimestamp;
    private long _maxBatchTimestamp = BatchHeader.NoTimestamp;
    private bool _isWrong;

    private long NextEntryOffset => baseOffset + BinaryPrimitives.ReadInt32BigEndian(offsets.Span);

    private int NextEntryPosition => BinaryPrimitives.ReadInt32BigEndian(offsets.Span[sizeof(int)..]);

    private long NextTimeEntryOffset => baseOffset + BinaryPrimitives.ReadInt32BigEndian(times.Span[sizeof(long)..]);

    public void CheckBatch(in BatchHeader batch, int position)
    {
        CheckOffsetEntries(batch, position);
        CheckTimeEntries(batch);
    }

    /// <summary>
    /// Whether all entries were correct and none is left over. A closed segment's time index must also end with its
    /// largest timestamp. Call it after the last batch.
    /// </summary>
    public bool IsValid(long nextOffset, bool isClosed)
    {
        var lacksLargestTimestamp = isClosed && _maxBatchTimestamp > 0 && _lastEntryTimestamp != _maxBatchTimestamp;
        var hasEntriesBeyondEnd = !offsets.IsEmpty || !times.IsEmpty || _lastEntryOffset >= nextOffset;
        return !_isWrong && !lacksLargestTimestamp && !hasEntriesBeyondEnd;
    }

    /// <summary>Checks and consumes the offset index entries up to the batch's file position.</summary>
    private void CheckOffsetEntries(in BatchHeader batch, int position)
    {
        while (!offsets.IsEmpty && NextEntryPosition <= position)
        {
            var pointsAtBatchStart = NextEntryPosition == position;
            var isAscending = NextEntryOffset > _lastEntryOffset;

            // The entry's offset may be beyond this batch. Apache Kafka's followers have indexed several batches at
            // once, with the position of the first and the offset of the last.
            var coversBatch = NextEntryOffset >= batch.LastOffset.Value;
            if (!pointsAtBatchStart || !isAscending || !coversBatch)
                _isWrong = true;

            _lastEntryOffset = NextEntryOffset;
            offsets = offsets[OffsetIndex.EntryBytes..];
        }
    }

    /// <summary>
    /// Checks and consumes the time index entries up to the batch's last offset. Each must have the largest timestamp
    /// of all batches so far.
    /// </summary>
    private void CheckTimeEntries(in BatchHeader batch)
    {
        _maxBatchTimestamp = Math.Max(_maxBatchTimestamp, batch.MaxTimestamp);
        while (!times.IsEmpty && NextTimeEntryOffset <= batch.LastOffset.Value)
        {
            _lastEntryTimestamp = BinaryPrimitives.ReadInt64BigEndian(times.Span);
            if (_lastEntryTimestamp != _maxBatchTimestamp)
                _isWrong = true;

            times = times[TimeIndex.EntryBytes..];
        }
    }
}
