using System.Numerics;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Loops;
using Ottla.Tiering.Objects;

namespace Ottla.Tiering.Reading;

/// <summary>
/// Caches blocks of remote segments within a fixed amount of memory. A block is a run of whole batches, normally up to
/// 4 MiB. Thread-safe. No call waits: a miss schedules a load, and the reader fetches again later.
/// </summary>
/// <remarks>
/// <para>
/// A plain LRU cache would fail when more partitions are read than fit: their blocks would evict each other before they
/// are used. So a block that a reader has requested stays until that reader is done with it, and the other readers wait
/// in the order of their requests.
/// </para>
/// <para>
/// A block is first waiting (it has no buffer), then loading (it has no contents yet), and then loaded. It is
/// "requested" once a reader has tried to fetch it. Until then it is read-ahead, which gets at most half of the memory.
/// A block is "needed" until it is one of these:
/// </para>
/// <list type="bullet">
/// <item>Consumed: its reader has read it to the end.</item>
/// <item>Abandoned: its reader seems to have left. The block has been unused for its grace time
/// (<see cref="EvictionGraceMs"/>). Time alone cannot distinguish that from a slow reader, so the block must also have
/// stayed unused while another reader, which waits for memory, has fetched three times.</item>
/// </list>
/// <para>
/// To make room, a load evicts the blocks that are not needed. A requested block may also evict read-ahead. Apart from
/// that, <see cref="Trim"/> frees the blocks that have been idle for a long time. A pinned block is never evicted.
/// </para>
/// <para>
/// Each topic gets only a share of the memory and of the concurrent loads, so that its slow readers do not block other
/// topics.
/// </para>
/// </remarks>
/// <param name="capacity">The memory limit in bytes. A larger block is loaded only when the cache is empty.</param>
/// <param name="loadsMax">How many blocks are loaded at once.</param>
/// <param name="time">The clock for eviction.</param>
/// <param name="fault">Receives unexpected exceptions.</param>
internal sealed class BlockCache(long capacity, Func<int> loadsMax, TimeProvider time, Action<Exception> fault)
{
    /// <summary>
    /// The most blocks in the cache, which bounds the search for one to evict. To enforce it, every block counts as at
    /// least `capacity / BlocksMax` bytes.
    /// </summary>
    private const int BlocksMax = 512;

    // The bounds of a block's grace time.
    private const int EvictionGraceMsMin = 2_000;
    private const int EvictionGraceMsMax = 20_000;

    /// <summary>
    /// A waiting consumer fetches again within 500 ms. One that has not fetched for this long is busy, and gets no
    /// memory until its next fetch.
    /// </summary>
    private const int ActiveReaderWindowMs = 1_000;

    /// <summary>How long an unused block is kept if it is not needed, or is still waiting for memory.</summary>
    private const int IdleTimeoutMs = 30_000;

    /// <summary>
    /// How long an unused block is kept while it is still needed. A slow consumer can need minutes for one response.
    /// </summary>
    private const int NeededIdleTimeoutMs = 10 * 60_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(Uuid, BlockRange), CachedBlock> _blocks = [];
    private readonly List<CachedBlock> _blocksAwaitingBuffer = [];

    /// <summary>The blocks that have a buffer, whether they are loading or loaded.</summary>
    private readonly List<CachedBlock> _blocksWithBuffer = [];
    private int _runningLoads;

    /// <summary>The memory that counts against the capacity, for all loading and loaded blocks.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of blocks that wait for memory or for a load slot.</summary>
    public int WaitingCount => _blocksAwaitingBuffer.Count;

    /// <summary>
    /// Returns the pinned block, which the caller must pass to <see cref="Unpin"/>. If it is not loaded yet, returns
    /// null and schedules its load.
    /// </summary>
    public CachedBlock? Pin(IBlockSource source, BlockRange range)
    {
        lock (_gate)
        {
            if (!_blocks.TryGetValue((source.SegmentId, range), out var block))
            {
                block = new CachedBlock(source, range);
                _blocks.Add((source.SegmentId, range), block);
                _blocksAwaitingBuffer.Add(block);
            }

            block.IsRequested = true;
            block.IsAbandoned = false;
            block.LastUsedMs = time.MonotonicMs();
            if (block.Buffer is null)
                StartLoadOrAbandonIdleBlocks(block);
            if (block.Contents is null)
                return null;
            block.PinCount++;
            return block;
        }
    }

    /// <summary>
    /// Releases a pinned block. A consumed block can be evicted, so waiting blocks may start to load.
    /// </summary>
    /// <param name="block">From <see cref="Pin"/>.</param>
    /// <param name="isConsumed">
    /// Whether the reader has read to the block's end. Null if it read nothing, which leaves the state unchanged.
    /// </param>
    public void Unpin(CachedBlock block, bool? isConsumed)
    {
        lock (_gate)
        {
            Invariant.That(block.PinCount > 0);
            block.PinCount--;
            block.IsConsumed = isConsumed ?? block.IsConsumed;
            if (block.IsConsumed)
                StartPendingLoads();
        }
    }

    /// <summary>Loads a block that a reader will probably want. Returns false if there is no room for it.</summary>
    public bool TryReadAhead(IBlockSource source, BlockRange range)
    {
        lock (_gate)
        {
            if (_blocks.TryGetValue((source.SegmentId, range), out var known))
            {
                if (known.Buffer is not null)
                    known.LastUsedMs = time.MonotonicMs();
                return true;
            }

            var block = new CachedBlock(source, range);
            if (ExceedsReadAheadLimit(block))
                return false;

            // Read-ahead must not take memory from a reader that is waiting for it.
            if (_blocksAwaitingBuffer.Exists(HasActiveReader))
                return false;
            if (!IsWithinTopicShare(block) || !TryStartLoad(block))
                return false;

            _blocks.Add((source.SegmentId, range), block);
            return true;
        }
    }

    /// <summary>Whether the needed blocks, together with this one, would take more than half of the memory.</summary>
    private bool ExceedsReadAheadLimit(CachedBlock block)
    {
        var now = time.MonotonicMs();
        var bytesInUse = 0L;
        foreach (var other in _blocksWithBuffer)
        {
            // Blocks that were not used lately do not count, so that readers that have left do not disable read-ahead
            // for minutes.
            if (other.IsNeeded && now - other.LastUsedMs < EvictionGraceMs(other))
                bytesInUse += ChargedBytes(other);
        }

        return bytesInUse + ChargedBytes(block) > capacity / 2;
    }

    /// <summary>Frees blocks that have not been used for a while.</summary>
    public void Trim()
    {
        lock (_gate)
        {
            var now = time.MonotonicMs();
            EvictIdleBlocks(now);
            DropIdleWaitingBlocks(now);
            StartPendingLoads();
        }
    }

    private void EvictIdleBlocks(long now)
    {
        var loadedAndUnpinned = _blocksWithBuffer.FindAll(static block => block is { Contents: not null, PinCount: 0 });
        foreach (var block in loadedAndUnpinned)
        {
            var timeoutMs = block.IsNeeded ? NeededIdleTimeoutMs : IdleTimeoutMs;
            if (now - block.LastUsedMs >= timeoutMs)
                Remove(block);
        }
    }

    /// <summary>Drops the blocks that still wait for memory, but whose reader has stopped fetching.</summary>
    private void DropIdleWaitingBlocks(long now)
    {
        foreach (var block in _blocksAwaitingBuffer.FindAll(IsUnused))
            _blocks.Remove((block.Source.SegmentId, block.Range));
        _blocksAwaitingBuffer.RemoveAll(IsUnused);

        bool IsUnused(CachedBlock block) => now - block.LastUsedMs >= IdleTimeoutMs;
    }

    /// <summary>
    /// How long a needed block must be unused before it can count as abandoned: twice the longest pause between fetches
    /// of its segment, within the bounds.
    /// </summary>
    private static long EvictionGraceMs(CachedBlock block) =>
        Math.Clamp(2 * block.Source.LongestPauseMs, EvictionGraceMsMin, EvictionGraceMsMax);

    /// <summary>
    /// A block's buffer size, rounded up to a power of two so that an evicted buffer usually fits the next block. An
    /// oversized block gets its exact size.
    /// </summary>
    private static int BufferBytes(CachedBlock block) =>
        block.Range.Length > BlockRange.TargetBytes
            ? block.Range.Length
            : (int)BitOperations.RoundUpToPowerOf2((uint)block.Range.Length);

    private long ChargedBytes(CachedBlock block) => Math.Max(BufferBytes(block), capacity / BlocksMax);

    private bool HasActiveReader(CachedBlock waiting) => time.MonotonicMs() - waiting.LastUsedMs < ActiveReaderWindowMs;

    /// <summary>
    /// Starts loading a waiting block. If that is not possible, it marks idle blocks as abandoned, so that they can be
    /// evicted.
    /// </summary>
    /// <remarks>
    /// This does not overtake readers that have waited longer: memory is offered to them as soon as it becomes free.
    /// </remarks>
    private void StartLoadOrAbandonIdleBlocks(CachedBlock waiting)
    {
        if (IsWithinTopicShare(waiting) && TryStartLoad(waiting))
        {
            _blocksAwaitingBuffer.Remove(waiting);
            return;
        }

        AbandonIdleBlocksFor(waiting);
    }

    /// <summary>
    /// Counts a fetch of a reader that waits for memory. From its third fetch on, the loaded blocks that nobody has
    /// used during its last three fetches are marked as abandoned, once their grace time has passed too.
    /// </summary>
    private void AbandonIdleBlocksFor(CachedBlock waiting)
    {
        var now = time.MonotonicMs();
        if (waiting.RecordFetch(now) is not { } thirdLastFetchMs)
            return;

        var idle = _blocksWithBuffer.FindAll(block =>
            block is { Contents: not null, IsNeeded: true }
            && block.LastUsedMs < thirdLastFetchMs
            && now - block.LastUsedMs >= EvictionGraceMs(block)
        );
        foreach (var block in idle)
            block.IsAbandoned = true;
        if (idle.Count > 0)
            StartPendingLoads();
    }

    /// <summary>
    /// Starts loading waiting blocks in request order, until memory or load slots run out. It skips blocks whose reader
    /// is not fetching, and topics that have used their share.
    /// </summary>
    private void StartPendingLoads()
    {
        HashSet<string>? topicsOverShare = null;
        foreach (var block in _blocksAwaitingBuffer)
        {
            if (!HasActiveReader(block) || topicsOverShare?.Contains(block.Source.Topic) == true)
                continue;
            if (!IsWithinTopicShare(block))
            {
                topicsOverShare ??= [];
                topicsOverShare.Add(block.Source.Topic);
                continue;
            }

            var hasStarted = TryStartLoad(block);
            if (!hasStarted)
                break;
        }

        _blocksAwaitingBuffer.RemoveAll(static block => block.Buffer is not null);
    }

    /// <summary>
    /// Whether loading the block keeps its topic within its share of both the load slots and the memory.
    /// </summary>
    private bool IsWithinTopicShare(CachedBlock block)
    {
        var bytes = 0L;
        var loads = 0;
        foreach (var other in _blocksWithBuffer)
        {
            if (other.Source.Topic != block.Source.Topic)
                continue;
            var isLoading = other.Contents is null;
            if (isLoading)
                loads++;

            // A requested block can evict read-ahead blocks, so those do not count against it.
            var isEvictableReadAhead = block.IsRequested && !other.IsRequested;
            if (other.IsNeeded && !isEvictableReadAhead)
                bytes += ChargedBytes(other);
        }

        if (loads >= TopicSlots.PerTopicLimitOf(loadsMax()))
            return false;

        // A topic may always have one block, even if that exceeds its share.
        return bytes == 0 || bytes + ChargedBytes(block) <= TopicSlots.PerTopicLimitOf(capacity);
    }

    /// <summary>
    /// Evicts blocks until this one fits, and starts its load. Returns false if there is no load slot or not enough to
    /// evict.
    /// </summary>
    private bool TryStartLoad(CachedBlock block)
    {
        if (_runningLoads >= loadsMax())
            return false;
        byte[]? reusableBuffer = null;
        while (Bytes > 0 && Bytes + ChargedBytes(block) > capacity)
        {
            if (FindVictim(mayEvictReadAhead: block.IsRequested) is not { } victim)
                return false;
            if (victim.Buffer!.Length == BufferBytes(block))
                reusableBuffer = victim.Buffer;
            Remove(victim);
        }

        block.Buffer = reusableBuffer ?? LargeArrays.Allocate(BufferBytes(block));
        block.LastUsedMs = time.MonotonicMs();
        _blocksWithBuffer.Add(block);
        Bytes += ChargedBytes(block);
        _runningLoads++;

        // The load runs in the background, and an unexpected exception goes to the fault handler.
        Unawaited.Watch(Load(block), fault);
        return true;
    }

    /// <summary>
    /// Chooses a block to evict: the least recently used one that no reader needs, or else a read-ahead block if that
    /// is allowed.
    /// </summary>
    private CachedBlock? FindVictim(bool mayEvictReadAhead)
    {
        CachedBlock? oldestUnneeded = null;
        CachedBlock? readAheadBlock = null;
        foreach (var block in _blocksWithBuffer)
        {
            if (block.Contents is null || block.PinCount > 0)
                continue;
            if (!block.IsNeeded)
            {
                if (oldestUnneeded is null || block.LastUsedMs < oldestUnneeded.LastUsedMs)
                    oldestUnneeded = block;
            }
            else if (!block.IsRequested)
            {
                readAheadBlock = block;
            }
        }

        return oldestUnneeded ?? (mayEvictReadAhead ? readAheadBlock : null);
    }

    private void Remove(CachedBlock block)
    {
        _blocks.Remove((block.Source.SegmentId, block.Range));
        _blocksWithBuffer.Remove(block);
        Bytes -= ChargedBytes(block);
    }

    private async Task Load(CachedBlock block)
    {
        // Yield, so that the load does not run under the caller's lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var contents = await block
            .Source.Load(block.Range, block.Buffer.AsMemory(0, block.Range.Length))
            .ConfigureAwait(false);
        bool isAwaited;
        lock (_gate)
        {
            _runningLoads--;
            block.Contents = contents;
            block.LastUsedMs = time.MonotonicMs();
            var hasFailed = contents is null;
            isAwaited = block.IsRequested && !hasFailed;
            if (hasFailed)
                Remove(block);
            StartPendingLoads();
        }

        // Wake the fetches that wait for this block.
        if (isAwaited)
            block.Source.OnBlockLoaded();
    }
}
