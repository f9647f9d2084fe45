using Ottla.Broker.Replication.Waiting;

namespace Ottla.Broker.Shares.Leading;

/// <summary>The fetches that wait at one share partition. Guarded by that partition's lock.</summary>
/// <remarks>
/// A record goes to one member, so only the fetch that has waited longest is woken. It wakes the next when it leaves, if records remain.
/// A fetch that might not take what it finds (it has a MinBytes) cannot pass the turn on that way without spinning, so those fetches are
/// all woken by every change.
/// </remarks>
internal sealed class ShareWaiters
{
    private readonly LinkedList<FetchWaiter> _inTurn = [];
    private readonly LinkedList<FetchWaiter> _selective = [];
    private int _count;

    /// <summary>Can be read without the lock. A waiter is added before it looks for records, so none misses a change.</summary>
    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    public void Add(LinkedListNode<FetchWaiter> place, bool isSelective)
    {
        if (place.List is not null) return;
        (isSelective ? _selective : _inTurn).AddLast(place);
        Interlocked.Increment(ref _count);
    }

    public void Remove(LinkedListNode<FetchWaiter> place)
    {
        if (place.List is not { } list) return;
        list.Remove(place);
        Interlocked.Decrement(ref _count);
    }

    public void WakeNext()
    {
        if (_inTurn.First is { } first) Wake(first);
    }

    public void WakeSelective()
    {
        while (_selective.First is { } first) Wake(first);
    }

    public void WakeAll()
    {
        WakeSelective();
        while (_inTurn.First is { } first) Wake(first);
    }

    private void Wake(LinkedListNode<FetchWaiter> place)
    {
        Remove(place);
        place.Value.Signal();
    }
}
