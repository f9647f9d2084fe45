using System.Numerics;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Metering;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Net;

/// <summary>A rented buffer, with the pool to which it returns. A small buffer has none.</summary>
internal readonly record struct RequestBuffer(byte[] Bytes, LargeBufferPool? Home);

/// <summary>Provides the buffers of large requests. Thread-safe.</summary>
/// <remarks>
/// Each processor has its own pool, and looks into the others only before it would allocate. This class trims the
/// pools, and triggers a garbage collection after large buffers were dropped, because an idle node would otherwise
/// keep that memory.
/// </remarks>
internal sealed class RequestBuffers : IDisposable
{
    /// <summary>
    /// The buffer size that a producer's usual request needs: 1 MiB plus headers, rounded up to a power of two.
    /// </summary>
    public const int TypicalProduceBytes = 2 << 20;

    /// <summary>
    /// The size of a processor's pool: the largest pooled buffer, and the one that it has grown from.
    /// </summary>
    private const long PoolBytesMax = LargeBufferPool.KeptBufferBytesMax + TypicalProduceBytes;

    /// <summary>
    /// A garbage collection is triggered once this many bytes of buffers have been dropped. The real garbage can be
    /// larger: a Fetch request with a million partitions leaves ten times this much.
    /// </summary>
    private const long CollectAfterBytes = 16 << 20;

    /// <summary>Delays the garbage collection, so that one collection covers several large requests in a row.</summary>
    private static readonly TimeSpan _collectionDelay = TimeSpan.FromSeconds(10);

    private readonly Striped<LargeBufferPool> _pools;
    private readonly ITimer _timer;

    /// <summary>
    /// The size of the buffers that were left to the garbage collector since this class last triggered a collection.
    /// </summary>
    private long _droppedBytes;
    private bool _isTrimScheduled;

    /// <param name="pooledBytesMax">The limit for all pools. If it is small, processors share a pool.</param>
    public RequestBuffers(long pooledBytesMax, TimeProvider time)
    {
        var affordableCount = Math.Clamp(pooledBytesMax / PoolBytesMax, 1, int.MaxValue);
        var poolsMax = 1 << BitOperations.Log2((ulong)affordableCount);
        _pools = new(() => new LargeBufferPool(Math.Min(pooledBytesMax, PoolBytesMax)), poolsMax);
        _timer = time.CreateTimer(
            static buffers => ((RequestBuffers)buffers!).TrimAndCollectGarbage(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>The size of the buffer that <see cref="Rent"/> returns for this many bytes.</summary>
    public static int SizeFor(int bytes) =>
        bytes > LargeBufferPool.KeptBufferBytesMax ? bytes : (int)BitOperations.RoundUpToPowerOf2((uint)bytes);

    public RequestBuffer Rent(int bytes)
    {
        if (bytes <= FrameMemory.PooledBytesMax)
            return new RequestBuffer(FrameMemory.Rent(bytes), Home: null);

        var size = SizeFor(bytes);
        var home = _pools.Mine;
        var buffer = home.TryRent(size) ?? TryRentFromAnyPool(size) ?? LargeArrays.Allocate(size);
        return new RequestBuffer(buffer, home);
    }

    public void Return(RequestBuffer buffer)
    {
        if (buffer.Home is null)
        {
            FrameMemory.Return(buffer.Bytes);
            return;
        }

        // Checked builds overwrite the buffer, so that tests notice any use after its return.
        FrameMemory.Poison(buffer.Bytes);
        if (buffer.Home.TryKeep(buffer.Bytes))
            ScheduleTrimUnlessPending();
        else
            RecordDroppedBuffer(buffer.Bytes.Length);
    }

    /// <summary>
    /// Records a large buffer that was left to the GC, which would not run by itself while the node is idle.
    /// </summary>
    public void RecordDroppedBuffer(long bytes)
    {
        if (bytes <= TypicalProduceBytes)
            return;
        var dropped = Interlocked.Add(ref _droppedBytes, bytes);
        var hasCrossedThreshold = dropped >= CollectAfterBytes && dropped - bytes < CollectAfterBytes;
        if (hasCrossedThreshold)
            _timer.Change(_collectionDelay, Timeout.InfiniteTimeSpan);
    }

    public void Dispose() => _timer.Dispose();

    private byte[]? TryRentFromAnyPool(int size)
    {
        foreach (var pool in _pools.Stripes)
        {
            if (pool?.TryRent(size) is { } buffer)
                return buffer;
        }

        return null;
    }

    private void ScheduleTrimUnlessPending()
    {
        if (!Volatile.Read(ref _isTrimScheduled) && !Interlocked.Exchange(ref _isTrimScheduled, true))
            _timer.Change(_collectionDelay, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Trims the pools, and triggers a GC if enough bytes have been dropped.</summary>
    private void TrimAndCollectGarbage()
    {
        var dropped = Interlocked.Add(ref _droppedBytes, _pools.All.Sum(static pool => pool.DropUnused()));
        // Clear the flag before checking the pools, so that a buffer that is returned concurrently cannot be left
        // without a trim.
        Interlocked.Exchange(ref _isTrimScheduled, false);
        if (_pools.All.Any(static pool => !pool.IsEmpty))
            ScheduleTrimUnlessPending();
        if (dropped < CollectAfterBytes)
            return;
        Interlocked.Exchange(ref _droppedBytes, 0);
        // This runs the collection, unless it would pause an application that embeds the node.
        ProcessMemory.GiveBackIfOwnProcess();
    }
}
