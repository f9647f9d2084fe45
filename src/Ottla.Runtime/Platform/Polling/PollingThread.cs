using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Ottla.Runtime.Loops;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>
/// The state of one thread that polls sockets. The thread repeatedly waits for epoll events and then runs a
/// <see cref="Turn"/>: it delivers the events to their sockets, and runs the work that the handlers deferred.
/// </summary>
/// <remarks>
/// <see cref="PollerWatchdog"/> reads <see cref="TurnBoundaryCount"/> and <see cref="ProgressCount"/> to detect that a
/// handler has blocked the thread: a turn is running, but makes no progress. Another thread then takes over the rest of
/// the turn (<see cref="TakeOverFrom"/>). Each event and each deferred item is taken by exactly one of the two threads.
/// </remarks>
internal sealed class PollingThread
{
    /// <summary>
    /// The maximum number of events per turn. More would save nothing, and would delay the deferred work of the turn's
    /// first sockets.
    /// </summary>
    private const int EventsMax = 256;

    private readonly Descriptor _epoll;
    private readonly ConcurrentDictionary<long, PolledSocket> _sockets;
    private readonly byte[] _events = new byte[EventsMax * LinuxSocketCalls.EventBytes];
    private readonly Turn _turn = new();
    private readonly Lock _gate = new();
    private readonly Action _countProgress;
    private volatile int _eventCount;
    private volatile int _nextEvent;
    private volatile int _turnBoundaryCount;
    private volatile int _progressCount;

    /// <summary>Call it on the polling thread, because a turn belongs to the thread that creates it.</summary>
    public PollingThread(Descriptor epoll, ConcurrentDictionary<long, PolledSocket> sockets)
    {
        _epoll = epoll;
        _sockets = sockets;
        _countProgress = () => _progressCount++;
    }

    /// <summary>Incremented when a turn begins and when it ends, so it is odd while a turn is running.</summary>
    public int TurnBoundaryCount => _turnBoundaryCount;

    /// <summary>
    /// A progress counter for the watchdog. It grows with each turn, delivered event and deferred item.
    /// </summary>
    public int ProgressCount => _progressCount;

    /// <summary>Whether events or deferred items are waiting for the running handler to return.</summary>
    public bool HasWork => _nextEvent < _eventCount || _turn.HasDeferredWork;

    /// <summary>The counters at the last check of <see cref="PollerWatchdog"/>.</summary>
    public (int TurnBoundaries, int Progress) CountsAtLastCheck { get; set; }

    /// <summary>
    /// Calls epoll_wait, and returns the number of events. That is 0 after a timeout, a signal or the poller's
    /// disposal.
    /// </summary>
    public int WaitForEvents(int timeoutMs)
    {
        try
        {
            var count = LinuxSocketCalls.EpollWait(_epoll, _events, EventsMax, timeoutMs);
            if (count >= 0)
                return count;
            return Marshal.GetLastPInvokeError() == LinuxSocketCalls.Interrupted
                ? 0
                : throw LinuxSocketCalls.SyscallError("epoll_wait");
        }
        catch (ObjectDisposedException)
        {
            return 0;
        }
    }

    /// <summary>Runs a turn for the events of the last wait.</summary>
    public void DeliverEvents(int count, PollerWatchdog watchdog)
    {
        lock (_gate)
            (_nextEvent, _eventCount) = (0, count);
        RunTurn(this, allowsBatching: count > 1, watchdog);
    }

    /// <summary>Handles the remaining events and deferred work of a blocked thread.</summary>
    public void TakeOverFrom(PollingThread blocked, PollerWatchdog watchdog) =>
        RunTurn(blocked, allowsBatching: false, watchdog);

    /// <summary>Delivers events on this thread, and then runs the deferred work.</summary>
    /// <param name="source">The thread that has received the events: this one, or a blocked one.</param>
    /// <param name="allowsBatching">
    /// Whether several sockets are ready, so that their handlers may defer work to batch it.
    /// </param>
    private void RunTurn(PollingThread source, bool allowsBatching, PollerWatchdog watchdog)
    {
        _progressCount++;
        _turnBoundaryCount++;
        watchdog.OnTurnStarted();
        _turn.Begin(allowsBatching);
        while (source.TryTakeEvent(out var events, out var id))
        {
            _progressCount++;
            if (_sockets.TryGetValue(id, out var socket))
                socket.Deliver(events, _turn);
        }

        // When taking over from a blocked thread, also run the work that its turn has deferred.
        while (source != this && source._turn.HasDeferredWork)
        {
            _progressCount++;
            source._turn.RunNextDeferredItem();
        }

        _turn.RunDeferredWorkAndEnd(beforeEachItem: _countProgress);
        _turnBoundaryCount++;
    }

    private bool TryTakeEvent(out uint events, out long id)
    {
        (events, id) = (0, 0);
        if (_nextEvent >= _eventCount)
            return false;
        lock (_gate)
        {
            if (_nextEvent >= _eventCount)
                return false;
            (events, id) = LinuxSocketCalls.EventAt(_events, _nextEvent++);
            return true;
        }
    }
}
