using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication.Waiting;

/// <summary>Hears what happens at the partitions that somebody fetches: for one request, or for all requests of a session.</summary>
/// <remarks>
/// Thread-safe. A session's watch stays at its partitions from one request to the next, so that the next one looks at those alone where something happened
/// meanwhile: a follower of 10,000 partitions of which one is written to costs what that one costs. What is remembered is each partition once.
/// Two locks: places at partitions are taken and left under the first; the second guards what was heard, and is taken inside of a partition's own.
/// </remarks>
internal sealed class FetchWatch
{
    private readonly Lock _places = new();
    private readonly Lock _gate = new();
    private readonly List<FetchEntry> _woken = [];
    private FetchWaiter? _waiter;
    private bool _isOver;

    /// <summary>Hears of the entry's partition from now on. What happened before is for the caller to look at, after this.</summary>
    public void Add(FetchEntry entry, Partition partition, FetchSignal signals)
    {
        lock (_places)
        {
            if (_isOver || entry.IsForgotten || entry.Watched == partition) return;
            entry.Watched?.Forget(entry);
            entry.Watched = partition;
            partition.Await(this, entry, signals);
        }
    }

    /// <summary>The session has it no more; a request that is still at work may not bring it back.</summary>
    public void Remove(FetchEntry entry)
    {
        lock (_places)
        {
            entry.IsForgotten = true;
            Leave(entry);
        }
    }

    /// <summary>Nobody asks any more: nothing is left at any partition.</summary>
    public void End(IEnumerable<FetchEntry> entries)
    {
        lock (_places)
        {
            _isOver = true;
            foreach (var entry in entries) Leave(entry);
        }
    }

    /// <summary>Something happened at one of the partitions.</summary>
    public void Wake(FetchEntry entry, Turn? turn = null)
    {
        FetchWaiter? waiter;
        lock (_gate)
        {
            if (!entry.IsWoken) _woken.Add(entry);
            entry.IsWoken = true;
            waiter = _waiter;
        }

        waiter?.Signal(turn);
    }

    /// <summary>The waiter is signalled with each wake, at once where there was one already.</summary>
    public void Attach(FetchWaiter waiter)
    {
        bool isLate;
        lock (_gate)
        {
            _waiter = waiter;
            isLate = _woken.Count > 0;
        }

        if (isLate) waiter.Signal();
    }

    public void Detach(FetchWaiter waiter)
    {
        lock (_gate)
        {
            if (_waiter == waiter) _waiter = null;
        }
    }

    /// <summary>Where something happened since the last call. Look at these partitions after the call.</summary>
    public FetchEntry[] TakeWoken()
    {
        FetchEntry[] taken;
        lock (_gate)
        {
            taken = [.. _woken];
            _woken.Clear();
            foreach (var entry in taken) entry.IsWoken = false;
        }

        // who wakes looks whether it is needed after the change; who was woken looks at the change after this
        Interlocked.MemoryBarrier();
        return taken;
    }

    private static void Leave(FetchEntry entry)
    {
        entry.Watched?.Forget(entry);
        entry.Watched = null;
    }
}
