using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Net;

/// <summary>The arenas for the requests of one API. Thread-safe.</summary>
/// <remarks>
/// Connections share them, so an idle connection holds none. The limit includes the rented arenas. Otherwise a burst
/// would create arenas only to drop them, which costs more than a request without one.
/// </remarks>
internal sealed class ArenaPool(int arenasMax)
{
    /// <summary>An arena usually has a few KiB and at most 200, so a pool takes 5 % of the heap at worst.</summary>
    public static readonly int DefaultArenasMax = (int)Math.Clamp(ProcessMemory.HeapBytesMax / (4 << 20), 8, 2_048);

    private readonly Lock _lock = new();
    private readonly Stack<RequestArena> _free = [];
    private int _rentedCount;

    /// <summary>Returns null if all arenas are rented.</summary>
    public RequestArena? TryRent()
    {
        lock (_lock)
        {
            if (_rentedCount == arenasMax)
                return null;

            _rentedCount++;
            return _free.TryPop(out var arena) ? arena : new RequestArena();
        }
    }

    public void Return(RequestArena arena)
    {
        arena.Reset();
        lock (_lock)
        {
            EndRental();
            _free.Push(arena);
        }
    }

    /// <summary>Leaves a rented arena to the garbage collector, because its objects may still be in use.</summary>
    public void AbandonOne()
    {
        lock (_lock)
            EndRental();
    }

    private void EndRental()
    {
        Invariant.That(_rentedCount > 0);
        _rentedCount--;
    }
}
