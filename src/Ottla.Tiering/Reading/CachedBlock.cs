using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;

namespace Ottla.Tiering.Reading;

/// <summary>Loads blocks of one segment.</summary>
internal interface IBlockSource
{
    Uuid SegmentId { get; }

    string Topic { get; }

    /// <summary>The longest pause after which a reader of this segment has continued.</summary>
    long LongestPauseMs { get; }

    /// <summary>Null if the read failed; the source has reported that.</summary>
    Task<BlockContents?> Load(BlockRange range, Memory<byte> buffer);

    /// <summary>A block that a reader waits for can be pinned now.</summary>
    void OnBlockLoaded();
}

/// <summary>
/// An entry of the cache for remote reads. A block is a run of whole batches of a remote segment. A reader pins the
/// block to prevent its eviction, and may use the buffer only while it is pinned. All other members are guarded by the
/// cache's lock.
/// </summary>
internal sealed class CachedBlock(IBlockSource source, BlockRange range)
{
    /// <summary>
    /// Requests that are closer together than this count as one fetch, because a fetch requests a block several times
    /// in quick succession.
    /// </summary>
    private const int FetchGapMs = 200;

    private long? _lastFetchMs;
    private long? _previousFetchMs;

    public IBlockSource Source => source;

    public BlockRange Range => range;

    /// <summary>Null while it waits for room.</summary>
    public byte[]? Buffer { get; set; }

    /// <summary>Null until it is loaded.</summary>
    public BlockContents? Contents { get; set; }

    public int PinCount { get; set; }

    /// <summary>False for read-ahead that no reader has reached yet.</summary>
    public bool IsRequested { get; set; }

    /// <summary>Whether the most recent reader has read the block to its end, so that it may be evicted.</summary>
    public bool IsConsumed { get; set; }

    /// <summary>Its reader has paused or gone, as far as the cache can tell.</summary>
    public bool IsAbandoned { get; set; }

    public bool IsNeeded => !IsConsumed && !IsAbandoned;

    public long LastUsedMs { get; set; }

    /// <summary>
    /// Records that a reader has fetched while this block waits for memory. The cache treats other blocks as abandoned
    /// if they stayed unused during three such fetches.
    /// </summary>
    /// <returns>
    /// The time of the fetch two before this one; null if there is none, or if this is not a new fetch.
    /// </returns>
    public long? RecordFetch(long nowMs)
    {
        if (nowMs - _lastFetchMs < FetchGapMs)
            return null;
        var earlier = _previousFetchMs;
        _previousFetchMs = _lastFetchMs;
        _lastFetchMs = nowMs;
        return earlier;
    }
}
