using Ottla.Log;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Reading;

/// <summary>A read of offsets below the local log start.</summary>
/// <param name="From">The batch that contains this offset comes first.</param>
/// <param name="MaxBytes">The limit for the records.</param>
/// <param name="UpTo">The high watermark or the last stable offset.</param>
/// <param name="AtLeastOneBatch">The first batch is returned even if it is larger than the limit.</param>
/// <param name="IsCommitted">
/// Whether the isolation level is read_committed, which needs the aborted transactions.
/// </param>
public readonly record struct RemoteRequest(
    Offset From,
    int MaxBytes,
    Offset UpTo,
    bool AtLeastOneBatch,
    bool IsCommitted
)
{
    /// <summary>An offset lookup or a repair: no read-ahead and no quota.</summary>
    internal bool IsLookup { get; init; }

    /// <summary>A repair also reads the copies of offsets that are still in the local log.</summary>
    internal bool IncludesLocalOffsets { get; init; }
}

/// <summary>What a remote read found.</summary>
/// <param name="Records">To be disposed by the caller; null if there are none yet.</param>
/// <param name="NextOffset">
/// Where to continue. Without records it is above the requested offset if compaction left a gap there.
/// </param>
/// <param name="Aborted">The aborted transactions among the records.</param>
/// <param name="IsPending">
/// Records are being loaded, and the replica's fetches are woken when they have arrived.
/// </param>
public readonly record struct RemoteSlice(
    RemoteRecords? Records,
    Offset NextOffset,
    IReadOnlyList<AbortedTransaction> Aborted,
    bool IsPending = false
)
{
    /// <summary>What the read has found. After a gap, the records that follow it can still be pending.</summary>
    public ReadOutcome Outcome { get; init; }

    /// <summary>Whether there are no records only because the first batch exceeds the size limit.</summary>
    public bool IsNextBatchTooLarge { get; init; }
}

/// <summary>Reads one partition's remote segments. Thread-safe.</summary>
/// <remarks>
/// <para>
/// A read never waits and never fails: it returns what is cached, and starts to load what is not. While the store is
/// slow or broken, a consumer of old records gets empty responses, and no thread or other partition waits with it.
/// </para>
/// <para>
/// A segment is loaded and cached in "blocks", which are runs of whole batches of about 4 MiB. A read needs the
/// segment's metadata, the segment's table of blocks, and the block itself. If one of these is missing, the read starts
/// its load and returns a "pending" slice. The waiting fetch is woken after the load, and reads again. A block is
/// "pinned" while it is in use, so that the cache does not evict it.
/// </para>
/// <para>
/// A "part" is the range of a segment from the requested offset (<c>part.From</c>) to where the segment stops matching
/// this replica's leader epoch history (<c>part.End</c>). That is normally the segment's end. It is earlier if an
/// unclean election has discarded the segment's last records.
/// </para>
/// <para>
/// Compaction leaves gaps, and the table initially knows only where each block begins. For example, if blocks begin at
/// 100 and 200, a read of 190 loads the first one, which may turn out to end at 180. The read records that end in the
/// table and repeats the lookup, which now finds the second block. If a part has no more records, the read continues at
/// the part's end.
/// </para>
/// </remarks>
internal sealed class RemoteReader
{
    private const int BlocksAhead = 3;
    private const int IdleTimeoutMs = 30_000;

    /// <summary>
    /// The limit is above the number of segments that consumers read at once. It bounds the memory for block tables and
    /// aborted transactions of segments that a fast consumer has already passed.
    /// </summary>
    private const int OpenSegmentsMax = 64;

    /// <summary>A failed load does not wake the readers, so a read that waits is retried after this time.</summary>
    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(300);

    private readonly ReadContext _context;
    private readonly PartitionKey _key;
    private readonly TopicPartition _name;
    private readonly IReplica _replica;
    private readonly Action<int> _onServed;

    /// <summary>
    /// The segments that were read lately, each with its block table and aborted transactions. The dictionary is also
    /// the lock for itself and for <see cref="_nextLoad"/>.
    /// </summary>
    private readonly Dictionary<Uuid, OpenSegment> _openSegments = [];
    private readonly BackgroundValue<RemoteSegmentList> _metadataRefresh;
    private TaskCompletionSource? _nextLoad;

    public RemoteReader(ReadContext context, PartitionKey key, TopicPartition name, IReplica replica)
    {
        _context = context;
        _key = key;
        _name = name;
        _replica = replica;
        _onServed = OnServed;
        _metadataRefresh = new BackgroundValue<RemoteSegmentList>(context.Host, WakeReaders, failure =>
            context.Activity.RecordFailure(name, RemoteOperation.Fetch, failure)
        );
    }

    /// <summary>
    /// Completes when the next load finishes. Get it before reading, so that a load that finishes in between is not
    /// missed.
    /// </summary>
    private Task NextLoadCompleted
    {
        get
        {
            lock (_openSegments)
            {
                _nextLoad ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                return _nextLoad.Task;
            }
        }
    }

    /// <summary>
    /// Returns the requested batches if their block is cached. Otherwise, it starts the load and returns a pending
    /// slice.
    /// </summary>
    public RemoteSlice Read(PartitionLog log, in RemoteRequest request)
    {
        var slice = ReadPastGaps(log, request);
        var hasPassedGap = slice.Records is null && slice.NextOffset > request.From;
        return hasPassedGap ? slice with { Outcome = ReadOutcome.Gap } : slice;
    }

    /// <summary>Like <see cref="Read"/>. If nothing is cached yet, it waits for the next load or retry.</summary>
    public async ValueTask<RemoteSlice> ReadOrAwaitLoad(
        PartitionLog log,
        RemoteRequest request,
        CancellationToken cancellation
    )
    {
        var nextLoad = NextLoadCompleted;
        var slice = Read(log, request);
        if (slice is { Records: null, Outcome: ReadOutcome.NothingYet })
        {
            var retry = Task.Delay(_retryPause, _context.Host.Time, cancellation);
            await Task.WhenAny(nextLoad, retry).ConfigureAwait(false);
        }

        return slice;
    }

    private RemoteSlice ReadPastGaps(PartitionLog log, in RemoteRequest request)
    {
        var from = request.From.Value;
        var epochHistory = EpochHistory.Of(log);
        var segments = _context.Metadata.Catalog.Of(_key);
        var isThrottled =
            !request.IsLookup && _context.Quota.HeldForMs(_context.Host.Settings().FetchBytesPerSecond) > 0;
        if (isThrottled)
            return NothingYet(from);

        // The loop repeats only to skip a gap.
        while ((request.IncludesLocalOffsets || from < log.LocalLogStartOffset.Value) && from < request.UpTo.Value)
        {
            if (segments.Find(from, epochHistory) is not { } part)
                return StartMetadataRefresh(log, from);
            var openSegment = GetOrOpenSegment(part.Segment);

            // The cache uses the pauses between requests to keep a slow consumer's blocks longer.
            openSegment.RecordFetchFrom(from);

            // The first access starts the table's download, and it is null until that completes.
            var blockTable = openSegment.Blocks;
            if (blockTable is null)
                return PendingSlice(from);

            var blockIndex = blockTable.Find(from);
            var isAfterLastBlock = blockIndex >= blockTable.Ranges.Length;
            if (isAfterLastBlock)
            {
                from = part.End;
                continue;
            }

            var block = _context.Cache.Pin(openSegment, blockTable.Ranges[blockIndex]);
            if (block is null)
                return PendingSlice(from);

            if (!request.IsLookup)
                ReadAhead(log, segments, epochHistory, part, nextBlockIndex: blockIndex + 1);

            blockTable.RecordEnd(blockIndex, nextOffset: block.Contents!.Batches[^1].NextOffset);
            if (ReadPinnedBlock(log, openSegment, part, block, request) is { } slice)
                return slice;

            // The offset is in a gap. If the table now points to a later block, the same offset is looked up again.
            var blockEndsBeforeOffset = blockTable.Find(from) > blockIndex;
            if (!blockEndsBeforeOffset)
                from = part.End;
        }

        return EndAt(from);
    }

    /// <summary>Closes segments that have not been read for a while.</summary>
    public void Trim()
    {
        var now = _context.Host.Time.MonotonicMs();
        lock (_openSegments)
        {
            var idleSegments = _openSegments
                .Values.Where(segment => now - segment.LastUsedMs >= IdleTimeoutMs)
                .ToArray();
            foreach (var openSegment in idleSegments)
                _openSegments.Remove(openSegment.SegmentId);
        }
    }

    /// <summary>No records can be returned now, and no load is awaited.</summary>
    private static RemoteSlice NothingYet(long from) =>
        new(Records: null, new Offset(from), Aborted: [], IsPending: false);

    /// <summary>Remote storage has no further batch that ends below the request's upper bound.</summary>
    private static RemoteSlice EndAt(long from) => NothingYet(from) with { Outcome = ReadOutcome.End };

    /// <summary>No records can be returned until a background load has completed.</summary>
    private static RemoteSlice PendingSlice(long from) =>
        new(Records: null, new Offset(from), Aborted: [], IsPending: true);

    /// <summary>
    /// Returns the result of <see cref="SelectBatches"/>, and unpins the block unless records are returned. Returned
    /// records keep the block pinned until they are disposed.
    /// </summary>
    private RemoteSlice? ReadPinnedBlock(
        PartitionLog log,
        OpenSegment openSegment,
        SegmentPart part,
        CachedBlock block,
        in RemoteRequest request
    )
    {
        var slice = SelectBatches(log, openSegment, part, block, request);
        if (slice is null)
        {
            // The reader is done with this block, so the cache may evict it.
            _context.Cache.Unpin(block, isConsumed: true);
        }
        else if (slice.Value.Records is null)
        {
            // The reader will come back for this block. Null leaves its state in the cache unchanged.
            _context.Cache.Unpin(block, isConsumed: null);
        }

        return slice;
    }

    /// <summary>Selects the batches to return from a block.</summary>
    /// <returns>
    /// Null if the block has no batch between the requested offset and the part's end, so the caller must look further.
    /// A slice without records if there are such batches, but the request's limits or a running load hold them back.
    /// </returns>
    private RemoteSlice? SelectBatches(
        PartitionLog log,
        OpenSegment openSegment,
        SegmentPart part,
        CachedBlock block,
        in RemoteRequest request
    )
    {
        // Find the first batch that ends after the requested offset.
        var batches = block.Contents!.Batches;
        var firstIndex = Search.FirstAbove(batches, part.From, static batch => batch.NextOffset);
        if (firstIndex == batches.Count || batches[firstIndex].NextOffset > part.End)
            return null;

        if (batches[firstIndex].NextOffset > request.UpTo.Value)
            return EndAt(part.From);

        var startPosition = firstIndex == 0 ? 0 : batches[firstIndex - 1].EndPosition;
        var endIndexExclusive = IndexAfterLastBatchToReturn(batches, firstIndex, startPosition, part, request);
        if (endIndexExclusive <= firstIndex)
            return NothingYet(part.From) with { IsNextBatchTooLarge = true };

        var last = batches[endIndexExclusive - 1];
        var length = last.EndPosition - startPosition;
        AbortedTransaction[] aborted = [];
        if (request.IsCommitted && block.Contents.HasTransactions)
        {
            // The aborted transactions are collected once for the whole segment, so the last stable offset must have
            // passed its end.
            if (request.UpTo.Value < part.End)
                return NothingYet(part.From);

            var abortedInSegment = openSegment.Aborted(log, part.End);
            if (abortedInSegment is null)
                return PendingSlice(part.From);

            aborted = AbortedAmong(block.Buffer.AsSpan(startPosition, length), last.NextOffset, abortedInSegment);
        }

        openSegment.RecordResponseEnd(last.NextOffset);
        var records = new RemoteRecords(_context.Cache, block, startPosition, length, _onServed);
        return new RemoteSlice(records, new Offset(last.NextOffset), aborted) { Outcome = ReadOutcome.Records };
    }

    /// <summary>The returned batches end at the offset limit or at the size limit, whichever comes first.</summary>
    private static int IndexAfterLastBatchToReturn(
        List<BatchEnd> batches,
        int firstIndex,
        int startPosition,
        SegmentPart part,
        in RemoteRequest request
    )
    {
        var offsetLimit = Math.Min(part.End, request.UpTo.Value);
        var endIndexByOffset = Search.FirstAbove(batches, offsetLimit, static batch => batch.NextOffset);

        var positionLimit = (long)startPosition + request.MaxBytes;
        var endIndexBySize = Search.FirstAbove(batches, positionLimit, static batch => batch.EndPosition);
        if (request.AtLeastOneBatch)
            endIndexBySize = Math.Max(endIndexBySize, firstIndex + 1);

        return Math.Min(endIndexByOffset, endIndexBySize);
    }

    /// <summary>Returns the segment's aborted transactions that overlap the given batches.</summary>
    private static AbortedTransaction[] AbortedAmong(
        ReadOnlySpan<byte> batches,
        long endOffset,
        AbortedTransaction[] abortedInSegment
    )
    {
        var hasHeader = BatchHeader.TryRead(batches, out var header);
        Invariant.That(hasHeader);
        return Array.FindAll(abortedInSegment, transaction =>
            transaction.LastOffset >= header.BaseOffset && transaction.FirstOffset.Value < endOffset
        );
    }

    /// <summary>
    /// Starts loading up to <see cref="BlocksAhead"/> blocks from the given one on, and continues in the following
    /// remote segments if necessary.
    /// </summary>
    private void ReadAhead(
        PartitionLog log,
        RemoteSegmentList segments,
        in EpochHistory epochHistory,
        SegmentPart part,
        int nextBlockIndex
    )
    {
        var blocksLeft = BlocksAhead;
        while (blocksLeft > 0)
        {
            var openSegment = GetOrOpenSegment(part.Segment);
            if (openSegment.Blocks is not { } blockTable)
                return;

            for (var i = nextBlockIndex; i < blockTable.Ranges.Length && blocksLeft > 0; i++)
            {
                var hasRoom = _context.Cache.TryReadAhead(openSegment, blockTable.Ranges[i]);
                if (!hasRoom)
                    return;

                blocksLeft--;
            }

            if (part.End >= log.LocalLogStartOffset.Value)
                return;
            if (segments.Find(part.End, epochHistory) is not { } nextPart)
                return;

            part = nextPart;
            nextBlockIndex = 0;
        }
    }

    /// <summary>
    /// Starts a metadata refresh for an offset that no known segment has, usually because this broker has not read the
    /// latest metadata yet.
    /// </summary>
    private RemoteSlice StartMetadataRefresh(PartitionLog log, long offset)
    {
        // The load runs in the background, and the readers are woken when it completes.
        _metadataRefresh.Invalidate();
        _metadataRefresh.GetOrStartLoad(async () =>
        {
            var segments = await _context.Metadata.Sync(_key, _context.Stopping).ConfigureAwait(false);
            var isFoundOrDeleted =
                segments.Find(offset, EpochHistory.Of(log)) is not null || offset < log.LogStartOffset.Value;
            if (isFoundOrDeleted)
                return segments;
            throw new RemoteStorageException($"{TieringHost.MetadataTopicName} lists no segment with offset {offset}");
        });
        return PendingSlice(offset);
    }

    private OpenSegment GetOrOpenSegment(RemoteSegment segment)
    {
        lock (_openSegments)
        {
            if (!_openSegments.TryGetValue(segment.Id, out var openSegment))
            {
                if (_openSegments.Count == OpenSegmentsMax)
                    _openSegments.Remove(_openSegments.Values.MinBy(static other => other.LastUsedMs)!.SegmentId);
                openSegment = new OpenSegment(_context, segment, WakeReaders);
                _openSegments[segment.Id] = openSegment;
            }

            openSegment.LastUsedMs = _context.Host.Time.MonotonicMs();
            return openSegment;
        }
    }

    private void OnServed(int bytes)
    {
        _context.Quota.Spend(bytes, _context.Host.Settings().FetchBytesPerSecond);
        _context.Activity.RecordBytes(_name.Topic, RemoteOperation.Fetch, bytes);
    }

    private void WakeReaders()
    {
        TaskCompletionSource? completedLoad;
        lock (_openSegments)
            (completedLoad, _nextLoad) = (_nextLoad, null);
        completedLoad?.SetResult();
        _replica.WakeFetches();
    }
}
