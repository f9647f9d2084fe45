using Ottla.Log.Handles;
using Ottla.Log.Reading;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Wire;

namespace Ottla.Log.Compaction;

/// <summary>
/// Writes the retained records of a group of adjacent segments into one segment, whose files end in `.cleaned`.
/// </summary>
/// <remarks>
/// Runs in steps on one cleaner's loop. The new segment is private until it is swapped in. Unwritten output takes about
/// one buffer plus one batch of memory.
/// </remarks>
internal sealed class SegmentGroupCleaner : IDisposable
{
    private readonly LogState _log;
    private readonly ReadOnlyMemory<Segment> _originals;
    private readonly long _nextSegmentBaseOffset;
    private readonly CleanedTransactions _transactions;
    private readonly BatchFilter _filter;
    private readonly int _bufferBytes;
    private readonly PooledBytes _output;
    private SegmentBatchReader? _reader;

    /// <summary>The offset after the last retained batch.</summary>
    private long _nextOffset;
    private int _segmentIndex;

    /// <param name="log">The log.</param>
    /// <param name="originals">The segments of the group.</param>
    /// <param name="nextSegmentBaseOffset">The base offset of the segment after the group.</param>
    /// <param name="transactions">The transaction state, shared by all groups of the pass.</param>
    /// <param name="filter">The filter, shared by all groups of the pass.</param>
    /// <param name="bufferBytes">The size of the read buffer, and also of the write buffer.</param>
    public SegmentGroupCleaner(
        LogState log,
        ReadOnlyMemory<Segment> originals,
        long nextSegmentBaseOffset,
        CleanedTransactions transactions,
        BatchFilter filter,
        int bufferBytes
    )
    {
        _log = log;
        _originals = originals;
        _nextSegmentBaseOffset = nextSegmentBaseOffset;
        _transactions = transactions;
        _filter = filter;
        _bufferBytes = bufferBytes;
        _nextOffset = originals.Span[0].BaseOffset;
        Cleaned = new Segment(
            log.Context,
            log.Folder,
            _nextOffset,
            new SegmentEnd(_nextOffset, Bytes: 0),
            SegmentParts.None,
            SegmentFiles.Cleaned
        );
        _output = new PooledBytes(bufferBytes);
        // Delete any files that an earlier attempt left under the same name.
        Cleaned.Discard();
        log.Durability.MarkDirectoryDirty();
        Cleaned.CreateFiles();
    }

    public Segment Cleaned { get; }

    public ReadOnlySpan<Segment> Originals => _originals.Span;

    /// <summary>
    /// Reads about <paramref name="bytes"/> bytes. Returns false once the whole group is written and flushed.
    /// </summary>
    public bool Step(int bytes, ref long bytesRead, ref long bytesWritten)
    {
        for (var remaining = (long)bytes; remaining > 0; )
        {
            if (_segmentIndex == _originals.Length)
            {
                bytesWritten += WriteOutput();
                Finish();
                return false;
            }

            if (_reader is null)
                OpenSegment();
            if (!_reader!.Next())
            {
                CloseSegment();
                _segmentIndex++;
                continue;
            }

            var size = _reader.Header.SizeInBytes;
            remaining -= size;
            bytesRead += size;
            FilterBatch(_reader);
            if (_output.Length >= _bufferBytes)
                bytesWritten += WriteOutput();
        }

        return true;
    }

    public void Dispose()
    {
        CloseSegment();
        _output.Dispose();
    }

    private void OpenSegment()
    {
        var segment = _originals.Span[_segmentIndex];
        var end =
            _segmentIndex + 1 < _originals.Length
                ? _originals.Span[_segmentIndex + 1].BaseOffset
                : _nextSegmentBaseOffset;

        // The filter must know that a transaction was aborted before it reaches the transaction's first batch.
        _transactions.AddAborted(AbortedLookup.Find(_log, segment.BaseOffset, end));
        _reader = new SegmentBatchReader(segment, position: 0, _bufferBytes);
    }

    private void FilterBatch(SegmentBatchReader batches)
    {
        ref readonly var header = ref batches.Header;
        var positionInOutput = _output.Length;
        var outcome = _filter.Filter(header, batches.Bytes, _output);
        if (!outcome.IsKept)
            return;
        var lastOffset = header.LastOffset.Value;
        if (Cleaned.Bytes + (long)_output.Length > int.MaxValue)
            throw new MalformedMessageException(
                $"After compaction, the segment at offset {Cleaned.BaseOffset} exceeds the maximum segment size."
            );
        Cleaned.IndexBatch(
            lastOffset,
            outcome.MaxTimestamp,
            Cleaned.Bytes + positionInOutput,
            _output.Length - positionInOutput,
            _log.Settings.IndexIntervalBytes
        );
        // A retained abort marker needs its entry in the new segment's transaction index.
        if (outcome.Aborted is { } aborted)
            Cleaned.AppendAborted(
                new CompletedTransaction(
                    aborted.ProducerId.Value,
                    aborted.FirstOffset.Value,
                    aborted.LastOffset.Value,
                    aborted.LastStableOffset.Value,
                    IsAborted: true
                )
            );
        _nextOffset = lastOffset + 1;
    }

    /// <summary>
    /// Appends the buffered output to the cleaned segment and adds its batch headers to the segment's digest. Returns
    /// the number of bytes written.
    /// </summary>
    private int WriteOutput()
    {
        var bytes = _output.Length;
        if (bytes == 0)
            return 0;
        Cleaned.Write([_output.WrittenMemory], bytes);
        // The digest is a checksum of the batch headers, against which the segment is verified later.
        var batches = new BatchReader(_output.WrittenMemory.Span);
        while (batches.Next())
            Cleaned.Digest = Cleaned.Digest.With(batches.Header);
        Cleaned.PublishEnd(new SegmentEnd(_nextOffset, Cleaned.Bytes + bytes));
        _output.Clear();
        return bytes;
    }

    /// <summary>Seals and flushes the cleaned segment, which must happen before the originals are deleted.</summary>
    private void Finish()
    {
        Cleaned.Seal();
        // Keep the originals' last write time, so that compaction does not make the segment look new.
        Cleaned.InheritLastWrite(Originals[^1]);
        Cleaned.Flush(isSealed: true);
        // The segment covers the group's whole offset range, even if its last records were removed.
        Cleaned.PublishEnd(Cleaned.End with { NextOffset = _nextSegmentBaseOffset });
    }

    private void CloseSegment()
    {
        _reader?.Dispose();
        _reader = null;
    }
}
