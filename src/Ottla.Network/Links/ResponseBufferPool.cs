using System.Buffers;
using Ottla.Protocol.Primitives;

namespace Ottla.Network.Links;

/// <summary>Provides the response buffers of one connection, either pooled or allocated per response.</summary>
/// <remarks>
/// <para>
/// A buffer or response is small up to <see cref="InitialBytes"/>. Small buffers come from the shared ArrayPool. Large
/// buffers are kept here as spares instead, because ArrayPool caches per thread, and responses are rented on one thread
/// and returned on others.
/// </para>
/// <para>
/// The length that a peer announces is allocated at once only up to the size of the largest recent response. Beyond
/// that, the buffer grows as bytes arrive. If every buffer had to grow, a consumer with large responses would copy most
/// bytes twice.
/// </para>
/// <para>
/// A series of small responses releases the spares and resets that size, so that an idle fetcher does not hold the
/// memory.
/// </para>
/// <para>
/// Only the receive loop calls <see cref="Rent"/> and <see cref="Grow"/>. Any thread may call <see cref="Return"/>.
/// </para>
/// </remarks>
internal sealed class ResponseBufferPool(bool isPooled)
{
    /// <summary>The initial buffer size for a large response. A smaller response gets the size that it needs.</summary>
    public const int InitialBytes = 32 << 10;

    /// <summary>
    /// The maximum number of spare buffers. A consumer releases a response only after reading its last partition, so it
    /// uses several buffers while the next response is being received.
    /// </summary>
    private const int SparesMax = 4;

    /// <summary>
    /// The total size up to which more than one spare is kept. A consumer with 50 MiB responses keeps one such buffer,
    /// not four.
    /// </summary>
    public const int SpareBytesMax = 16 << 20;

    /// <summary>
    /// The number of consecutive small responses that releases the spares. One is not enough, because a busy follower
    /// gets a small response with the high watermark after most large ones. An idle follower reaches it in 8 s.
    /// </summary>
    public const int SmallResponsesBeforeRelease = 16;

    /// <summary>Sizes are rounded up to this, so that a buffer fits the next response of about the same size.</summary>
    private const int SizeStep = 256 << 10;

    private readonly List<byte[]> _spares = [];
    private int _largestRecentResponseBytes = InitialBytes;
    private int _consecutiveSmallResponses;

    /// <summary>
    /// Returns the first buffer for a response of the announced length. It can be smaller than that, so that a false
    /// length cannot force a large allocation; the caller then grows it as bytes arrive.
    /// </summary>
    public byte[] Rent(int length)
    {
        var initialSize = Math.Min(length, _largestRecentResponseBytes);
        if (!isPooled)
            return LargeArrays.Allocate(initialSize);
        if (length <= InitialBytes)
            return ArrayPool<byte>.Shared.Rent(length);
        lock (_spares)
        {
            if (TakeSmallestSpare(initialSize) is { } spare)
                return spare;
            // All spares are too small for the current responses.
            _spares.Clear();
        }

        return Allocate(initialSize);
    }

    /// <summary>Called by the receive loop when a response has fully arrived.</summary>
    public void OnResponseComplete(int length)
    {
        _largestRecentResponseBytes = Math.Max(length, _largestRecentResponseBytes);
        _consecutiveSmallResponses = length > InitialBytes ? 0 : _consecutiveSmallResponses + 1;
        if (_consecutiveSmallResponses < SmallResponsesBeforeRelease)
            return;
        (_largestRecentResponseBytes, _consecutiveSmallResponses) = (InitialBytes, 0);
        lock (_spares)
            _spares.Clear();
    }

    /// <summary>Returns a buffer of at least the given size that starts with the contents of the full one.</summary>
    public byte[] Grow(byte[] full, int bytes)
    {
        var grown = Allocate(bytes);
        Buffer.BlockCopy(full, 0, grown, 0, full.Length);
        return grown;
    }

    public void Return(byte[] buffer)
    {
        if (!isPooled)
            return;
        if (buffer.Length <= InitialBytes)
        {
            ArrayPool<byte>.Shared.Return(buffer);
            return;
        }

        lock (_spares)
        {
            if (_spares.Count == 0 || FitsSpareLimits(buffer))
                _spares.Add(buffer);
        }
    }

    /// <summary>The caller must hold the lock on the spares.</summary>
    private bool FitsSpareLimits(byte[] buffer) =>
        _spares.Count < SparesMax && buffer.Length + _spares.Sum(static spare => (long)spare.Length) <= SpareBytesMax;

    private byte[] Allocate(int bytes)
    {
        var isRounded = isPooled && bytes > InitialBytes && bytes < SpareBytesMax;
        var size = isRounded ? (bytes + SizeStep - 1) / SizeStep * SizeStep : bytes;
        return LargeArrays.Allocate(size);
    }

    /// <summary>
    /// Removes and returns the smallest spare that is large enough, which leaves the large ones for large responses.
    /// </summary>
    private byte[]? TakeSmallestSpare(int bytes)
    {
        var best = -1;
        for (var i = 0; i < _spares.Count; i++)
        {
            if (_spares[i].Length >= bytes && (best < 0 || _spares[i].Length < _spares[best].Length))
                best = i;
        }

        if (best < 0)
            return null;
        var spare = _spares[best];
        _spares.RemoveAt(best);
        return spare;
    }
}
