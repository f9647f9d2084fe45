using Ottla.Log.Reading;
using Ottla.Log.Segments;
using Ottla.Log.State;

namespace Ottla.Log.Compaction;

/// <summary>Builds the offset map from the dirty part of a log. This is the first phase of a compaction.</summary>
/// <remarks>
/// The map holds the latest offset of each key. A log cleaner calls <see cref="Step"/> repeatedly from its event loop,
/// so that no single call reads much. Nothing is written to disk.
/// </remarks>
internal sealed class OffsetMapBuilder : IDisposable
{
    private readonly LogState _log;
    private readonly Segment[] _segments;
    private readonly CleanableRange _range;
    private readonly KeyScan _keyScan;
    private readonly CleanedTransactions _transactions = new();
    private readonly int _bufferBytes;
    private SegmentBatchReader? _reader;
    private int _segmentIndex;

    /// <param name="log">The log.</param>
    /// <param name="segments">Its segments when the compaction began.</param>
    /// <param name="range">Its dirty range.</param>
    /// <param name="map">The map to fill.</param>
    /// <param name="bufferBytes">The size of the read buffer.</param>
    public OffsetMapBuilder(LogState log, Segment[] segments, in CleanableRange range, OffsetMap map, int bufferBytes)
    {
        (_log, _segments, _range, _bufferBytes) = (log, segments, range, bufferBytes);
        _keyScan = new KeyScan(map, _transactions, range.FirstDirty, log.Settings.DecompressionLimits);
        _segmentIndex = LogState.FloorSegmentIndex(segments, range.FirstDirty);
    }

    /// <summary>The last offset that the map covers.</summary>
    public long LastMappedOffset => _keyScan.LastMappedOffset;

    /// <summary>
    /// Reads about <paramref name="bytes"/> bytes, and adds the actual number to <paramref name="read"/>. Returns false
    /// once the dirty range is read or the map is full.
    /// </summary>
    public bool Step(int bytes, ref long read)
    {
        for (var remaining = (long)bytes; remaining > 0; )
        {
            if (_segments[_segmentIndex].BaseOffset >= _range.FirstUncleanable)
                return false;
            if (_reader is null)
                OpenSegment(_segments[_segmentIndex]);
            if (!_reader!.Next())
            {
                CloseSegment();
                _segmentIndex++;
                // The map now covers the whole segment, including any offset gap at its end. A next segment always
                // exists, because the active segment is never cleanable.
                _keyScan.AdvanceTo(_segments[_segmentIndex].BaseOffset - 1);
                continue;
            }

            var size = _reader.Header.SizeInBytes;
            remaining -= size;
            read += size;
            if (!_keyScan.TryAddBatch(_reader.Header, _reader.Bytes))
                return false;
        }

        return true;
    }

    public void Dispose() => CloseSegment();

    private void OpenSegment(Segment segment)
    {
        // An aborted record must not replace its key's committed value, so the scan needs this segment's aborted
        // transactions.
        _transactions.AddAborted(
            AbortedLookup.Find(
                _log,
                Math.Max(segment.BaseOffset, _range.FirstDirty),
                _segments[_segmentIndex + 1].BaseOffset
            )
        );
        var position = _range.FirstDirty > segment.BaseOffset ? segment.PositionBefore(_range.FirstDirty) : 0;
        _reader = new SegmentBatchReader(segment, position, _bufferBytes);
    }

    private void CloseSegment()
    {
        _reader?.Dispose();
        _reader = null;
    }
}
