using Ottla.Protocol.Primitives;
using Ottla.Runtime.Metering;

namespace Ottla.Broker.Net;

/// <summary>Lends a limited number of bytes, and serves waiters in the order of their arrival. Thread-safe.</summary>
/// <remarks>
/// Released bytes stay with the processor that has taken them, as its credit. Under a steady load, a processor
/// therefore takes no lock and writes only its own credit. A shortage collects all credits, so the limit is exact.
/// </remarks>
internal sealed class ByteSemaphore(long capacity)
{
    private readonly Striped<CounterCell> _credits = new(static () => new CounterCell());
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiters = [];

    /// <summary>The bytes that are neither lent nor a processor's credit.</summary>
    private long _freeBytes = capacity;
    private volatile bool _hasWaiters;

    public bool HasWaiters => _hasWaiters;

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

    /// <summary>The caller must release the waiter's lease, or cancel the waiter.</summary>
    public Waiter Enqueue(long bytes)
    {
        Invariant.That(bytes <= Capacity);
        var waiter = new Waiter(bytes);
        lock (_gate)
        {
            _waiters.AddLast(waiter.Node);
            _hasWaiters = true;

            // A release adds its credit and then reads the flag. With a fence on both sides, one sees the other's write.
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
    internal readonly struct Lease(ByteSemaphore owner, CounterCell credit, long bytes)
    {
        public void Release() => owner.Release(credit, bytes);
    }

    /// <summary>A place in the queue.</summary>
    internal sealed class Waiter(long bytes)
        : TaskCompletionSource<Lease>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;

        public LinkedListNode<Waiter> Node => field ??= new(this);
    }
}
