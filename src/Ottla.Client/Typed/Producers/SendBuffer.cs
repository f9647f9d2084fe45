using Ottla.Client.Producing;

namespace Ottla.Client;

/// <summary>Holds the serialized keys and values of a producer until they are delivered. Thread-safe.</summary>
/// <remarks>
/// Records share reusable chunks: an array per record would live long enough for the garbage collector to copy it.
/// A slow partition can keep many chunks alive with one record each, so their number is limited, and records beyond the
/// limit get own arrays.
/// </remarks>
internal sealed class SendBuffer(int bufferBytes, DeliveryFailures failures)
{
    /// <summary>Large enough for the large object heap, where the garbage collector does not move it.</summary>
    private const int ChunkBytes = 128 << 10;

    /// <summary>A larger record gets an array of its own.</summary>
    private const int SharedBytesMax = ChunkBytes / 4;

    private readonly Lock _lock = new();
    private readonly Stack<Chunk> _free = new();
    private readonly DeliveryFailures _failures = failures;

    /// <summary>
    /// How many more shared chunks may be allocated: enough for <c>buffer.memory</c>, plus two that are only partly
    /// used.
    /// </summary>
    private int _chunksLeft = (bufferBytes / ChunkBytes) + 2;
    private Chunk? _current;

    /// <summary>
    /// Copies a record's bytes from two spans. Exactly one of Release, Delivered and Failed must be called once on the
    /// returned chunk.
    /// </summary>
    public Chunk Add(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail, out ReadOnlyMemory<byte> copy)
    {
        var length = checked(head.Length + tail.Length);
        Chunk chunk;
        Memory<byte> target;
        lock (_lock)
        {
            var shared = length <= SharedBytesMax ? GetSharedChunk(length) : null;
            chunk = shared ?? new Chunk(this, length);
            target = chunk.Take(length);
        }

        head.CopyTo(target.Span);
        tail.CopyTo(target.Span[head.Length..]);
        copy = target;
        return chunk;
    }

    /// <summary>
    /// Returns a shared chunk with enough free space, or null if all chunks are in use. The caller must hold the lock.
    /// </summary>
    private Chunk? GetSharedChunk(int length)
    {
        if (_current is { } current && current.Remaining >= length)
            return current;
        // The current chunk is full, so drop the buffer's own reference. It is reused once its records are released
        // too.
        _current?.Release();
        _current = ReuseOrAllocateChunk();

        // The buffer's own reference keeps the chunk from being reused while it is being filled.
        _current?.AddReference();
        return _current;
    }

    private Chunk? ReuseOrAllocateChunk()
    {
        if (_free.TryPop(out var reused))
            return reused;
        if (_chunksLeft <= 0)
            return null;

        _chunksLeft--;
        return new Chunk(this, ChunkBytes) { IsShared = true };
    }

    private void Reuse(Chunk chunk)
    {
        lock (_lock)
            _free.Push(chunk);
    }

    /// <summary>
    /// A reference-counted array with one reference per record. It is also the delivery observer of enqueued records,
    /// which saves an allocation for each.
    /// </summary>
    internal sealed class Chunk(SendBuffer owner, int length) : IDeliveryObserver
    {
        private readonly byte[] _bytes = GC.AllocateUninitializedArray<byte>(length);
        private int _used;
        private int _references;

        public bool IsShared { get; init; }

        public int Remaining => _bytes.Length - _used;

        /// <summary>Reserves the next bytes and adds a reference.</summary>
        public Memory<byte> Take(int count)
        {
            AddReference();
            _used += count;
            return _bytes.AsMemory(_used - count, count);
        }

        public void AddReference() => Interlocked.Increment(ref _references);

        public void Release()
        {
            var remainingReferences = Interlocked.Decrement(ref _references);
            if (remainingReferences > 0 || !IsShared)
                return;
            _used = 0;
            owner.Reuse(this);
        }

        public void Delivered(ProducerRecord record, in Delivery delivery) => Release();

        public void Failed(ProducerRecord record, BrokerException why)
        {
            Release();
            owner._failures.Add(record, why);
        }
    }
}
