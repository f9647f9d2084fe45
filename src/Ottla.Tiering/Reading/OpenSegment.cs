using Ottla.Log;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Reading;

/// <summary>
/// The blocks of a remote segment. A block is a run of whole batches, and the unit of loading and caching. Its end
/// offset is 0 (unknown) until the block has been loaded.
/// </summary>
internal sealed class BlockTable(BlockRange[] ranges)
{
    private readonly long[] _endOffsets = new long[ranges.Length];

    public BlockRange[] Ranges => ranges;

    /// <summary>
    /// The first block that may have records at or after an offset; the number of blocks if there is none.
    /// </summary>
    public int Find(long offset)
    {
        // Start at the last block that begins at or before the offset. Compaction can leave a gap after a block's last
        // record, so the offset may be beyond that block's end.
        var index = Math.Max(0, Search.FirstAbove(ranges, offset, static range => range.Offset) - 1);
        for (; index < ranges.Length; index++)
        {
            var end = Volatile.Read(ref _endOffsets[index]);
            var isKnownToEndEarlier = end > 0 && end <= offset;
            if (!isKnownToEndEarlier)
                break;
        }

        return index;
    }

    public void RecordEnd(int index, long nextOffset) => Volatile.Write(ref _endOffsets[index], nextOffset);
}

/// <summary>
/// Holds the block table and the aborted transactions of a remote segment while consumers read it. Thread-safe. No
/// getter waits for the store: it returns null and starts a background load, which wakes the waiting fetches when it
/// completes.
/// </summary>
internal sealed class OpenSegment : IBlockSource
{
    private readonly ReadContext _context;
    private readonly RemoteSegment _segment;
    private readonly Action _wakeFetches;
    private readonly BackgroundValue<BlockTable> _blocks;
    private readonly BackgroundValue<Aborts> _aborts;

    /// <summary>
    /// Where and when the last response ended, to measure <see cref="LongestPauseMs"/>. The offset is -1 if there was
    /// no response, or a fetch has already continued from it.
    /// </summary>
    private long _lastResponseEndOffset = -1;
    private long _lastResponseMs;

    public OpenSegment(ReadContext context, RemoteSegment segment, Action wake)
    {
        (_context, _segment, _wakeFetches) = (context, segment, wake);
        _blocks = new BackgroundValue<BlockTable>(context.Host, wake, ReportFailure);
        _aborts = new BackgroundValue<Aborts>(context.Host, wake, ReportFailure);
    }

    public Uuid SegmentId => _segment.Id;

    public string Topic => _segment.Topic;

    /// <summary>
    /// The longest time between a response and the fetch that continued where it ended. The block cache uses it to keep
    /// a slow consumer's blocks longer.
    /// </summary>
    public long LongestPauseMs { get; private set; }

    /// <summary>
    /// The time of the latest use. The owner sets it, and closes segments that are no longer read. The pause
    /// measurement uses it as the current time.
    /// </summary>
    public long LastUsedMs { get; set; }

    /// <summary>The segment's blocks. If they are not loaded yet, it returns null and starts the load.</summary>
    public BlockTable? Blocks =>
        _blocks.GetOrStartLoad(() => _context.RunWithIndexReadSlot(Topic, ReadBlockTable, _context.Stopping));

    /// <summary>The aborted transactions with records in the segment; null if they are not loaded yet.</summary>
    /// <param name="log">The replica, whose last stable offset is at least <paramref name="end"/>.</param>
    /// <param name="end">The offset up to which the segment matches the replica's leader epoch history.</param>
    public AbortedTransaction[]? Aborted(PartitionLog log, long end)
    {
        // A loaded list is valid only for one leader epoch, because an unclean election can change how a transaction
        // ended.
        var epoch = log.LatestEpoch;
        async Task<Aborts> ReadAborts()
        {
            var transactions = await RemoteAborts.Collect(_context, log, _segment, end).ConfigureAwait(false);
            return new Aborts(epoch, end, transactions);
        }

        var aborts = _aborts.GetOrStartLoad(() => _context.RunWithIndexReadSlot(Topic, ReadAborts, _context.Stopping));
        if (aborts is null)
            return null;
        if (aborts.Epoch == epoch && aborts.End == end)
            return aborts.Transactions;
        _aborts.Invalidate();
        return null;
    }

    /// <summary>Reads a block from remote storage for the block cache. Returns null if the read fails.</summary>
    public async Task<BlockContents?> Load(BlockRange range, Memory<byte> buffer)
    {
        try
        {
            _context.Activity.RecordRequest(_segment.Topic, RemoteOperation.Fetch);
            return await _context.Objects.ReadBlock(_segment, range, buffer, _context.Stopping).ConfigureAwait(false);
        }
        catch (RemoteStorageException failure)
        {
            // The read may have failed because the block table was corrupt, so the table is loaded again. The backoff
            // before that load also delays the retry of this block.
            _blocks.Invalidate();
            ReportFailure(failure);
            return null;
        }
    }

    /// <summary>
    /// Called for a fetch. If it continues where the last response ended, the time in between updates
    /// <see cref="LongestPauseMs"/>. That value is only a hint, so concurrent readers need no lock.
    /// </summary>
    public void RecordFetchFrom(long from)
    {
        if (from != _lastResponseEndOffset)
            return;
        LongestPauseMs = Math.Max(LongestPauseMs, LastUsedMs - _lastResponseMs);
        _lastResponseEndOffset = -1;
    }

    public void RecordResponseEnd(long end) => (_lastResponseEndOffset, _lastResponseMs) = (end, LastUsedMs);

    public void OnBlockLoaded() => _wakeFetches();

    private async Task<BlockTable> ReadBlockTable()
    {
        var manifest = await _context.Objects.ReadManifest(_segment, _context.Stopping).ConfigureAwait(false);
        var ranges = await _context
            .Objects.ReadBlockRanges(_segment, manifest, _context.Stopping)
            .ConfigureAwait(false);
        return new BlockTable(ranges);
    }

    private void ReportFailure(Exception failure) =>
        _context.Activity.RecordFailure(_segment.Name, RemoteOperation.Fetch, failure);

    private sealed record Aborts(LeaderEpoch Epoch, long End, AbortedTransaction[] Transactions);
}
