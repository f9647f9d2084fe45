using System.Numerics;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Loops;
using Ottla.Tiering.Objects;

namespace Ottla.Tiering.Reading;

/// <summary>Loads blocks of one segment.</summary>
internal interface IBlockSource
{
    Uuid SegmentId { get; }

    /// <summary>Null if the read failed; the source has reported that.</summary>
    Task<BlockContents?> Load(BlockRange range, Memory<byte> buffer);

    /// <summary>A block that a reader waits for can be pinned now.</summary>
    void Loaded();
}

/// <summary>A block in the cache. Its buffer is valid while it is pinned; all other members belong to the cache's lock.</summary>
internal sealed class CachedBlock(IBlockSource source, BlockRange range)
{
    public IBlockSource Source => source;

    public BlockRange Range => range;

    /// <summary>Null while it waits for room.</summary>
    public byte[]? Buffer { get; set; }

    /// <summary>Null until it is loaded.</summary>
    public BlockContents? Contents { get; set; }

    public int Pins { get; set; }

    /// <summary>False for read-ahead that no reader has reached yet.</summary>
    public bool IsWanted { get; set; }

    /// <summary>The last reader got its last batch.</summary>
    public bool IsConsumed { get; set; }

    public long UsedMs { get; set; }
}

/// <summary>Validated blocks of remote segments, within a fixed amount of memory. Thread-safe; no call waits.</summary>
/// <remarks>
/// A block that a reader is working through is not evicted for another one. When more partitions are read than fit, they take turns in the
/// order of their requests, instead of evicting each other's blocks before they are used. Read-ahead gets at most half of the memory.
/// </remarks>
/// <param name="capacity">In bytes. A larger block is loaded when the cache is empty.</param>
/// <param name="loadsMax">How many blocks are loaded at once.</param>
/// <param name="time">For eviction.</param>
/// <param name="fault">Hears of bugs.</param>
internal sealed class BlockCache(long capacity, Func<int> loadsMax, TimeProvider time, Action<Exception> fault)
{
    /// <summary>A block counts as at least this share of the capacity, which bounds the search for one to evict.</summary>
    private const int BlocksMax = 512;

    /// <summary>Consumers fetch again within 500 ms. After this time a block's reader has paused or gone.</summary>
    private const int AbandonedMs = 2_000;

    private const int UnusedMs = 30_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(Uuid, BlockRange), CachedBlock> _blocks = [];
    private readonly Queue<CachedBlock> _waiting = [];
    private readonly List<CachedBlock> _resident = [];
    private int _loads;

    public long Bytes { get; private set; }

    /// <summary>Blocks that wait for room or for their turn.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>Returns the block, to be passed to <see cref="Unpin"/>; or null, and then loads it.</summary>
    public CachedBlock? Pin(IBlockSource source, BlockRange range)
    {
        lock (_gate)
        {
            if (!_blocks.TryGetValue((source.SegmentId, range), out var block))
            {
                _blocks.Add((source.SegmentId, range), block = new(source, range));
                _waiting.Enqueue(block);
            }

            (block.IsWanted, block.UsedMs) = (true, time.MonotonicMs());
            if (block.Contents is null)
            {
                StartWaiting();
                return null;
            }

            block.Pins++;
            return block;
        }
    }

    /// <param name="block">From <see cref="Pin"/>.</param>
    /// <param name="isConsumed">Whether the reader is done with it; null if it took nothing.</param>
    public void Unpin(CachedBlock block, bool? isConsumed)
    {
        lock (_gate)
        {
            Invariant.That(block.Pins > 0);
            block.Pins--;
            block.IsConsumed = isConsumed ?? block.IsConsumed;
            StartWaiting();
        }
    }

    /// <summary>Loads a block that a reader will probably want. Returns false if there is no room for it.</summary>
    public bool ReadAhead(IBlockSource source, BlockRange range)
    {
        lock (_gate)
        {
            if (_blocks.ContainsKey((source.SegmentId, range))) return true;
            var (block, now) = (new CachedBlock(source, range), time.MonotonicMs());
            var inUse = _resident.Sum(other => other.IsConsumed || now - other.UsedMs >= AbandonedMs ? 0 : Charge(other));
            if (_waiting.Count > 0 || inUse + Charge(block) > capacity / 2 || !TryStart(block)) return false;
            _blocks.Add((source.SegmentId, range), block);
            return true;
        }
    }

    /// <summary>Frees blocks that have not been used for a while.</summary>
    public void Trim()
    {
        lock (_gate)
        {
            var now = time.MonotonicMs();
            foreach (var block in _resident.FindAll(block => block is { Contents: not null, Pins: 0 } && now - block.UsedMs >= UnusedMs)) Remove(block);
            StartWaiting();
        }
    }

    /// <summary>Powers of two, so that an evicted buffer usually fits the next block.</summary>
    private static int BufferBytes(CachedBlock block) =>
        block.Range.Length > BlockRange.TargetBytes ? block.Range.Length : (int)BitOperations.RoundUpToPowerOf2((uint)block.Range.Length);

    private long Charge(CachedBlock block) => Math.Max(BufferBytes(block), capacity / BlocksMax);

    private void StartWaiting()
    {
        while (_waiting.TryPeek(out var block))
        {
            if (time.MonotonicMs() - block.UsedMs >= UnusedMs) _blocks.Remove((block.Source.SegmentId, block.Range));
            else if (!TryStart(block)) return;
            _waiting.Dequeue();
        }
    }

    private bool TryStart(CachedBlock block)
    {
        if (_loads >= loadsMax()) return false;
        byte[]? buffer = null;
        while (Bytes > 0 && Bytes + Charge(block) > capacity)
        {
            if (Victim(block.IsWanted) is not { } victim) return false;
            if (victim.Buffer!.Length == BufferBytes(block)) buffer = victim.Buffer;
            Remove(victim);
        }

        (block.Buffer, block.UsedMs) = (buffer ?? GC.AllocateUninitializedArray<byte>(BufferBytes(block)), time.MonotonicMs());
        _resident.Add(block);
        Bytes += Charge(block);
        _loads++;
        Unawaited.Watch(Load(block), fault);
        return true;
    }

    /// <summary>The least recently used block that nobody needs; for a waiting reader, also read-ahead.</summary>
    private CachedBlock? Victim(bool isForReader)
    {
        var now = time.MonotonicMs();
        CachedBlock? unneeded = null, ahead = null;
        foreach (var block in _resident)
        {
            if (block.Contents is null || block.Pins > 0) continue;
            var isUnneeded = block.IsConsumed || now - block.UsedMs >= AbandonedMs;
            if (isUnneeded && !(unneeded?.UsedMs <= block.UsedMs)) unneeded = block;
            else if (!block.IsWanted) ahead = block;
        }

        return unneeded ?? (isForReader ? ahead : null);
    }

    private void Remove(CachedBlock block)
    {
        _blocks.Remove((block.Source.SegmentId, block.Range));
        _resident.Remove(block);
        Bytes -= Charge(block);
    }

    private async Task Load(CachedBlock block)
    {
        // Leaves the caller's lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var contents = await block.Source.Load(block.Range, block.Buffer.AsMemory(0, block.Range.Length)).ConfigureAwait(false);
        bool isAwaited;
        lock (_gate)
        {
            _loads--;
            (block.Contents, block.UsedMs, isAwaited) = (contents, time.MonotonicMs(), block.IsWanted && contents is not null);
            if (contents is null) Remove(block);
            StartWaiting();
        }

        if (isAwaited) block.Source.Loaded();
    }
}
