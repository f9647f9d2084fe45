using Ottla.Protocol.Primitives;
using Ottla.Runtime.Metering;

namespace Ottla.Runtime.Capacity;

/// <summary>Lends a limited number of bytes, and serves waiters in the order of their arrival. Thread-safe.</summary>
/// <remarks>
/// Released bytes stay with the processor that has taken them, as its credit. Under a steady load, a processor
/// therefore takes no lock and writes only its own credit. A shortage collects all credits, so the limit is exact.
/// </remarks>
public sealed class ByteSemaphore(long capacity)
{
    private readonly Striped<CounterCell> _credits = new(static () => new CounterCell());
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiters = [];

    /// <summary>The bytes that are neither lent nor a processor's credit.</summary>
    private long _freeBytes = capacity;
    private volatile bool _hasWaiters;

    public bool HasWaiters => _hasWaiters;

    /// <summary>It takes no lock, so it can miss bytes that are just being lent or released.</summary>
    public long LentBytes
    {
        get
        {
            var lent = Capacity - Volatile.Read(ref _freeBytes);
            foreach (var credit in _credits.Stripes)
                lent -= credit?.Value ?? 0;
            return Math.Max(0, lent);
        }
    }

    private long Capacity { get; } = capacity;

    /// <summary>Returns null if too few bytes are free, or if others wait.</summary>
    public Lease? TryTake(long bytes)
    {
        if (_hasWaiters)
            return null;

        var credit = _credits.Mine;
        if (credit.TryTake(bytes))
            return new Lease(this, credit, bytes);

        lock (_gate)
            return !_hasWaiters && TryTakeFreeBytes(bytes) ? new Lease(this, credit, bytes) : null;
    }

    /// <summary>Waits for the bytes. A request for more than the capacity gets all of it, and so runs alone.</summary>
    public ValueTask<Lease> Take(long bytes, CancellationToken cancellation = default)
    {
        bytes = Math.Min(bytes, Capacity);
        return TryTake(bytes) is { } lease ? new(lease) : new(WaitFor(Enqueue(bytes), cancellation));
    }

    /// <summary>The caller must release the waiter's lease, or cancel the waiter.</summary>
    public Waiter Enqueue(long bytes)
    {
        Invariant.That(bytes <= Capacity);
        var waiter = new Waiter(bytes);
        lock (_gate)
        {
            _waiters.AddLast(waiter.Node);
            _hasWaiters = true;

            // A release adds its credit and then reads the flag. With a fence on both sides, one sees the other's
            // write.
            Interlocked.MemoryBarrier();
            ServeWaiters();
        }

        return waiter;
    }

    /// <summary>Ends a wait, and takes the bytes back if the waiter has got them meanwhile.</summary>
    public void Cancel(Waiter waiter)
    {
        lock (_gate)
        {
            if (waiter.Task.IsCompleted)
                _freeBytes += waiter.Bytes;
            else
                _waiters.Remove(waiter.Node);
            ServeWaiters();
        }
    }

    private async Task<Lease> WaitFor(Waiter waiter, CancellationToken cancellation)
    {
        try
        {
            return await waiter.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            Cancel(waiter);
            throw;
        }
    }

    private void Release(CounterCell credit, long bytes)
    {
        credit.Add(bytes);
        if (!_hasWaiters)
            return;

        lock (_gate)
            ServeWaiters();
    }

    /// <summary>The caller must hold the lock.</summary>
    private void ServeWaiters()
    {
        while (_waiters.First?.Value is { } first && TryTakeFreeBytes(first.Bytes))
        {
            _waiters.RemoveFirst();
            first.SetResult(new Lease(this, _credits.Mine, first.Bytes));
        }

        _hasWaiters = _waiters.Count > 0;
    }

    /// <summary>The caller must hold the lock.</summary>
    private bool TryTakeFreeBytes(long bytes)
    {
        if (_freeBytes < bytes)
        {
            foreach (var credit in _credits.Stripes)
                _freeBytes += credit?.TakeAll() ?? 0;
        }

        Invariant.That(_freeBytes >= 0 && _freeBytes <= Capacity);
        if (_freeBytes < bytes)
            return false;
        _freeBytes -= bytes;
        return true;
    }

    /// <summary>Lent bytes, which the holder must release once.</summary>
    public readonly struct Lease(ByteSemaphore owner, CounterCell credit, long bytes)
    {
        public void Release() => owner.Release(credit, bytes);

        /// <summary>Releases all but the given bytes, and returns the lease that replaces this one.</summary>
        public Lease ShrinkTo(long keptBytes)
        {
            keptBytes = Math.Min(keptBytes, bytes);
            owner.Release(credit, bytes - keptBytes);
            return new Lease(owner, credit, keptBytes);
        }
    }

    /// <summary>A place in the queue.</summary>
    public sealed class Waiter(long bytes)
        : TaskCompletionSource<Lease>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;

        internal LinkedListNode<Waiter> Node => field ??= new(this);
    }
}
