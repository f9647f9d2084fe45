using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Metering;
using Ottla.Runtime.Platform;

namespace Ottla.Broker.Net;

/// <summary>The arenas for the requests of one API. Thread-safe.</summary>
/// <remarks>
/// <para>
/// Connections share them, so an idle connection holds none. The limit includes the rented arenas. Otherwise a burst
/// would create arenas only to drop them, which costs more than a request without one.
/// </para>
/// <para>
/// Each processor has its own list of free arenas, and an arena returns to the list of the processor that has rented
/// it. A processor takes from the others only if its list is empty, so a steady load shares no lock.
/// </para>
/// </remarks>
internal sealed class ArenaPool(int arenasMax)
{
    /// <summary>An arena usually has a few KiB and at most 200, so a pool takes 5 % of the heap at worst.</summary>
    public static readonly int DefaultArenasMax = (int)Math.Clamp(ProcessMemory.HeapBytesMax / (4 << 20), 8, 2_048);

    private readonly Striped<FreeList> _freeLists = new(static () => new FreeList());

    /// <summary>The free and the rented arenas.</summary>
    private int _arenaCount;

    /// <summary>Returns null if all arenas are rented.</summary>
    public Lease? TryRent()
    {
        var home = _freeLists.Mine;
        var arena = home.TryTake() ?? TryTakeFromAnyProcessor() ?? TryCreate();
        return arena is null ? null : new Lease(this, home, arena);
    }

    private RequestArena? TryTakeFromAnyProcessor()
    {
        foreach (var list in _freeLists.Stripes)
        {
            if (list?.TryTake() is { } arena)
                return arena;
        }

        return null;
    }

    private RequestArena? TryCreate()
    {
        for (var count = Volatile.Read(ref _arenaCount); count < arenasMax; count = Volatile.Read(ref _arenaCount))
        {
            if (Interlocked.CompareExchange(ref _arenaCount, count + 1, count) == count)
                return new RequestArena();
        }

        return null;
    }

    /// <summary>A rented arena. Its holder must either return or abandon it, once.</summary>
    internal readonly struct Lease(ArenaPool pool, FreeList home, RequestArena arena)
    {
        public RequestArena Arena => arena;

        public void Return()
        {
            arena.Reset();
            home.Add(arena);
        }

        /// <summary>Leaves the arena to the garbage collector, because its objects may still be in use.</summary>
        public void Abandon()
        {
            var remainingCount = Interlocked.Decrement(ref pool._arenaCount);
            Invariant.That(remainingCount >= 0);
        }
    }

    internal sealed class FreeList
    {
        private readonly Lock _lock = new();
        private readonly Stack<RequestArena> _arenas = [];
        private volatile bool _isEmpty = true;

        public RequestArena? TryTake()
        {
            if (_isEmpty)
                return null;

            lock (_lock)
            {
                _arenas.TryPop(out var arena);
                _isEmpty = _arenas.Count == 0;
                return arena;
            }
        }

        public void Add(RequestArena arena)
        {
            lock (_lock)
            {
                _arenas.Push(arena);
                _isEmpty = false;
            }
        }
    }
}
