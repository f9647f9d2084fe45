using Ottla.Protocol.Primitives;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>Tracks the threads of a poller, and which of them have a slot, which is the right to poll.</summary>
/// <remarks>
/// Thread-safe. The watchdog sets the number of slots, and frees the slot of a blocked thread. Each thread checks its
/// own slot between two turns, which takes no lock while the number of slots stays the same. If no slot is taken, some
/// thread is starting or blocked, and will take one. So the sockets are served even if no further thread can start.
/// </remarks>
internal sealed class PollingSlots(int initialCount)
{
    private readonly Lock _gate = new();

    /// <summary>The array is copied on write, so that the watchdog's checks need no lock.</summary>
    private volatile PollingThread[] _threads = [];
    private volatile int _count = initialCount;
    private volatile int _takenCount;

    /// <summary>All threads, including those that have lost their slot and are still in a turn.</summary>
    public PollingThread[] Threads => _threads;

    public int Count
    {
        get => _count;
        set => _count = value;
    }

    public int TakenCount => _takenCount;

    /// <summary>The thread with the most events and deferred items.</summary>
    public PollingThread? Busiest => _threads.MaxBy(static thread => thread.WorkCount);

    public void Add(PollingThread thread)
    {
        lock (_gate)
            _threads = [.. _threads, thread];
    }

    public void Remove(PollingThread thread)
    {
        lock (_gate)
        {
            Free(thread);
            _threads = Array.FindAll(_threads, other => other != thread);
        }
    }

    /// <summary>
    /// Returns whether the thread may poll. It takes a free slot, or gives up its own if too many are taken.
    /// </summary>
    public bool TryKeepOrTake(PollingThread thread)
    {
        if (thread.HasSlot && _takenCount <= _count)
            return true;

        lock (_gate)
        {
            var takenByOthers = thread.HasSlot ? _takenCount - 1 : _takenCount;
            var mayPoll = takenByOthers < _count;
            thread.HasSlot = mayPoll;
            _takenCount = mayPoll ? takenByOthers + 1 : takenByOthers;
            Invariant.That(_takenCount >= 1);
            return mayPoll;
        }
    }

    public void Free(PollingThread thread)
    {
        lock (_gate)
        {
            if (!thread.HasSlot)
                return;

            thread.HasSlot = false;
            _takenCount--;
            Invariant.That(_takenCount >= 0);
        }
    }
}
