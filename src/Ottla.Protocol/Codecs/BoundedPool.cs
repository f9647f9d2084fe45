namespace Ottla.Protocol.Codecs;

/// <summary>A pool for objects that are expensive to create, with a few slots for each processor.</summary>
/// <remarks>
/// Thread-safe and lock-free. A thread looks at its own processor's slots first, so busy threads share no cache line.
/// It creates an object only if all slots are empty, so the pool holds no more than were in use at the same time.
/// Returning to a full pool disposes the object.
/// </remarks>
internal sealed class BoundedPool<T>(int slotsPerProcessor, Func<T> factory)
    where T : class
{
    /// <summary>The distance between the slots of two processors, which is two cache lines.</summary>
    private const int SlotStride = 16;

    private static readonly int s_processorCount = Environment.ProcessorCount;

    private readonly T?[] _slots = new T?[s_processorCount * SlotStride];

    public T Rent()
    {
        var processor = Thread.GetCurrentProcessorId();
        for (var distance = 0; distance < s_processorCount; distance++)
        {
            foreach (ref var slot in SlotsOf(processor + distance))
            {
                if (slot is not null && Interlocked.Exchange(ref slot, null) is { } found)
                    return found;
            }
        }

        return factory();
    }

    public void Return(T item)
    {
        var processor = Thread.GetCurrentProcessorId();
        for (var distance = 0; distance < s_processorCount; distance++)
        {
            foreach (ref var slot in SlotsOf(processor + distance))
            {
                if (slot is null && Interlocked.CompareExchange(ref slot, item, null) is null)
                    return;
            }
        }

        (item as IDisposable)?.Dispose();
    }

    private Span<T?> SlotsOf(int processor) =>
        _slots.AsSpan(processor % s_processorCount * SlotStride, slotsPerProcessor);
}

/// <summary>Pools scratch buffers of two sizes for decompressing batches during validation.</summary>
internal static class DecompressionBuffers
{
    /// <summary>Large enough for most batches. This is also the window size for streaming decompression.</summary>
    public const int SmallBytes = 128 << 10;

    /// <summary>
    /// The maximum size that is decompressed in one call; larger batches are streamed. By default, Kafka producers
    /// limit a batch to 1 MiB.
    /// </summary>
    public const int LargeBytes = 2 << 20;

    private static readonly BoundedPool<byte[]> s_small = new(slotsPerProcessor: 2, () =>
        GC.AllocateUninitializedArray<byte>(SmallBytes)
    );
    private static readonly BoundedPool<byte[]> s_large = new(slotsPerProcessor: 1, () =>
        GC.AllocateUninitializedArray<byte>(LargeBytes)
    );

    /// <summary>A buffer of at least <paramref name="bytes"/>, at most <see cref="LargeBytes"/>.</summary>
    public static byte[] Rent(int bytes) => bytes <= SmallBytes ? s_small.Rent() : s_large.Rent();

    public static void Return(byte[] buffer) => (buffer.Length == SmallBytes ? s_small : s_large).Return(buffer);
}
