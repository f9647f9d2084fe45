using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;

namespace Ottla.Network.Links;

/// <summary>Bounds the responses of all replica fetchers of a node, or of all its mirrors. Thread-safe.</summary>
/// <remarks>
/// Each fetcher has an equal part of its own, and requests no more than fits into it. Fetchers therefore do not depend
/// on each other, and never on clients. A leader sends a batch that is larger all the same. Such responses wait in
/// order for a shared pool, and one that exceeds the pool gets all of it. They are also loans of the
/// <see cref="MemoryLedger"/>, for which they wait a few seconds at most.
/// </remarks>
public sealed class FetcherMemory : IResponseMemory
{
    /// <summary>Enough for a few batches of 16 KiB, however many fetchers there are.</summary>
    private const int OwnBytesMin = 64 << 10;

    private readonly MemoryLedger _memory;
    private readonly MemoryUse _use;
    private readonly TimeProvider _time;
    private readonly ByteSemaphore _pool;
    private int _fetcherCount;

    public FetcherMemory(MemoryLedger memory, MemoryUse use, TimeProvider time)
    {
        (_memory, _use, _time) = (memory, use, time);
        _pool = new ByteSemaphore(memory.Budget.LargeFetchBytes);

        // The fetchers' own parts count wholly while there is a fetcher.
        memory.Count(() => Volatile.Read(ref _fetcherCount) > 0 ? memory.Budget.FetcherBytes : 0);
    }

    /// <summary>The size of a response that needs no part of the pool.</summary>
    public int OwnBytes =>
        (int)Math.Clamp(_memory.Budget.FetcherBytes / Math.Max(1, _fetcherCount), OwnBytesMin, int.MaxValue);

    /// <summary>The records to request. The rest of a fetcher's part is for the headers of the partitions.</summary>
    public int RecordBytes => OwnBytes / 8 * 7;

    public void AddFetcher() => Interlocked.Increment(ref _fetcherCount);

    public void RemoveFetcher() => Interlocked.Decrement(ref _fetcherCount);

    public ValueTask<IDisposable?> Reserve(int bytes, CancellationToken cancellation)
    {
        if (bytes <= OwnBytes)
            return default;
        if (bytes <= _memory.Budget.ReplicatedBatchBytes)
            return ReserveLarge(bytes, cancellation);
        throw new IOException(
            $"a response of {bytes:N0} bytes exceeds half of this node's heap. Give the node as much memory as the leader"
        );
    }

    private async ValueTask<IDisposable?> ReserveLarge(int bytes, CancellationToken cancellation)
    {
        var part = await TakeFromPool(bytes, cancellation).ConfigureAwait(false);
        try
        {
            var loan = await _memory.Borrow(bytes, _use, cancellation).ConfigureAwait(false);
            return new Reservation(part, loan);
        }
        catch (OperationCanceledException)
        {
            part.Release();
            throw;
        }
    }

    private async ValueTask<ByteSemaphore.Lease> TakeFromPool(int bytes, CancellationToken cancellation)
    {
        var startedAt = _time.GetTimestamp();
        try
        {
            return await _pool.Take(bytes, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _memory.Shortages.RecordWait(_use, startedAt);
        }
    }

    private sealed class Reservation(ByteSemaphore.Lease part, IDisposable loan) : IDisposable
    {
        public void Dispose()
        {
            loan.Dispose();
            part.Release();
        }
    }
}
