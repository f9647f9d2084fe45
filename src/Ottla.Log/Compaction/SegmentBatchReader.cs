using Ottla.Log.Handles;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Compaction;

/// <summary>
/// Reads the batches of one segment for compaction. It verifies their checksums, because a rewritten batch gets a new
/// one that would hide corruption.
/// </summary>
/// <remarks>Not thread-safe. It keeps the file open until it is disposed, even if the segment is deleted.</remarks>
internal sealed class SegmentBatchReader : IDisposable
{
    private readonly Segment _segment;
    private readonly FileLease _lease;
    private readonly BatchScanner _scan;
    private readonly long _endOffset;
    private long _nextOffset;

    public SegmentBatchReader(Segment segment, int position, int bufferBytes)
    {
        _segment = segment;
        _nextOffset = segment.BaseOffset;
        _endOffset = segment.End.NextOffset;
        _lease = segment.LeaseLogFile();
        _scan = new BatchScanner(_lease.File, position, segment.Bytes, bufferBytes);
    }

    public ref readonly BatchHeader Header => ref _scan.Header;

    public ReadOnlySpan<byte> Bytes => _scan.Bytes;

    /// <exception cref="CorruptBatchException">The next bytes are not a valid batch.</exception>
    public bool Next()
    {
        if (!_scan.Next(checkCrc: true))
        {
            if (_scan.StopReason != BatchesEnd.Whole)
                throw Corrupt(_scan.NextPosition, _scan.StopReason);
            return false;
        }

        // The checksum does not cover the base offset, so the offsets are checked separately.
        var overlapsPrevious = Header.BaseOffset.Value < _nextOffset;
        // This means "last offset >= end offset", rearranged so that a corrupt base offset cannot overflow.
        var exceedsSegment = Header.BaseOffset.Value >= _endOffset - Header.LastOffsetDelta;
        if (overlapsPrevious || exceedsSegment)
            throw Corrupt(_scan.Position, BatchesEnd.Malformed);
        _nextOffset = Header.NextOffset.Value;
        return true;
    }

    public void Dispose()
    {
        _scan.Dispose();
        _lease.Dispose();
    }

    private CorruptBatchException Corrupt(int position, BatchesEnd reason)
    {
        _segment.RequestScrub();
        return new(_segment.Path, position, reason);
    }
}
