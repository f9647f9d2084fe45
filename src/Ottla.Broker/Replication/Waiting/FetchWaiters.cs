using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication.Waiting;

/// <summary>What somebody who fetches wants to hear of.</summary>
[Flags]
internal enum FetchSignal
{
    /// <summary>Records came into the log: followers.</summary>
    LogEnd = 1,

    /// <summary>More records can be read: consumers, and followers that want to know (KIP-1166).</summary>
    HighWatermark = 2,

    Both = LogEnd | HighWatermark,
}

/// <summary>Who fetches one partition and hears what happens there. Bounded by the sessions, and by the connections: each has one request at work.</summary>
/// <remarks>Thread-safe. An append to a partition that nobody fetches looks at one number. Who has not yet looked at what he heard last is not told
/// again, so that sessions whose clients are gone cost next to nothing.</remarks>
internal sealed class FetchWaiters
{
    private readonly Lock _gate = new();
    private List<Place>? _places;
    private volatile int _count;

    /// <summary>For share partitions, which queue their fetches themselves.</summary>
    public event Action? HighWatermarkChanged;

    public void Add(FetchWatch watch, FetchEntry entry, FetchSignal signals)
    {
        lock (_gate)
        {
            var places = _places ??= [];
            places.Add(new(watch, entry, signals));
            _count = places.Count;
        }
    }

    public void Remove(FetchEntry entry)
    {
        lock (_gate)
        {
            var places = _places!;
            var at = places.FindIndex(place => place.Entry == entry);
            Invariant.That(at >= 0);
            places.RemoveAt(at);
            _count = places.Count;
        }
    }

    /// <param name="signal">What happened.</param>
    /// <param name="turn">See <see cref="FetchWaiter.Signal"/>.</param>
    public void Wake(FetchSignal signal, Turn? turn = null)
    {
        if ((signal & FetchSignal.HighWatermark) != 0) HighWatermarkChanged?.Invoke();
        if (_count == 0) return;
        lock (_gate)
        {
            foreach (var place in _places ?? [])
            {
                if ((place.Signals & signal) != 0 && !place.Entry.IsWoken) place.Watch.Wake(place.Entry, turn);
            }
        }
    }

    private readonly record struct Place(FetchWatch Watch, FetchEntry Entry, FetchSignal Signals);
}
