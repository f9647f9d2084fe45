using System.Diagnostics;
using Ottla.Runtime.Loops;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>What a poller reports to: a connection or a listening socket.</summary>
internal interface IPolled : IDisposable
{
    /// <param name="turn">The turn in which the events were found.</param>
    void OnEvents(uint events, Turn turn);
}

/// <summary>Delivers the events of one socket: inline while they are handled quickly, and on a worker after one was slow.</summary>
/// <remarks>
/// The cause does not matter: a cold read, a large compressed batch and a huge response all show as time. A socket that was blamed because
/// its thread was preempted only pays for a few thread switches.
/// </remarks>
internal sealed class PolledSocket(IPolled target, WorkerThreads workers)
{
    /// <summary>This many fast events in a row bring the socket back to the polling thread.</summary>
    private const int EventsOnWorker = 16;

    private static readonly long _slowTicks = Stopwatch.Frequency / 1000;

    private Action? _deliverPending;
    private Turn? _turn;
    private uint _pending;
    private volatile int _eventsLeftOnWorker;

    public IPolled Target => target;

    public void Deliver(uint events, Turn turn)
    {
        if (_eventsLeftOnWorker <= 0)
        {
            DeliverNow(events, turn);
            return;
        }

        _turn = turn;
        if (Interlocked.Or(ref _pending, events) == 0 && !workers.TryPost(_deliverPending ??= DeliverPending)) DeliverPending();
    }

    private void DeliverPending()
    {
        _eventsLeftOnWorker--;
        DeliverNow(Interlocked.Exchange(ref _pending, 0), _turn!);
    }

    private void DeliverNow(uint events, Turn turn)
    {
        var begun = Stopwatch.GetTimestamp();
        target.OnEvents(events, turn);
        if (Stopwatch.GetTimestamp() - begun >= _slowTicks) _eventsLeftOnWorker = EventsOnWorker;
    }
}
