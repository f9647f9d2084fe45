using System.Runtime.InteropServices;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Net;

/// <summary>The arenas of one connection's requests that have no response yet. Thread-safe.</summary>
/// <remarks>
/// An arena is reused only if its request has ended normally. The read loop holds it until the handler has ended, and
/// the sender holds it until a pipelined response is encoded. If the connection fails, or another thread looks at its
/// requests, the arenas are abandoned instead, so that their objects stay valid.
/// </remarks>
internal sealed class ConnectionArenas
{
    private readonly Lock _lock = new();
    private readonly List<Rental> _rentals = [];

    /// <summary>Returns an arena that the caller holds, or <see cref="RequestArena.None"/>.</summary>
    public RequestArena Rent(ArenaPool? pool)
    {
        if (pool?.TryRent() is not { } lease)
            return RequestArena.None;

        lock (_lock)
            _rentals.Add(new Rental(lease, Holders: 1));
        return lease.Arena;
    }

    public void AddHolder(RequestArena arena)
    {
        lock (_lock)
        {
            if (IndexOf(arena) is { } index)
                CollectionsMarshal.AsSpan(_rentals)[index].Holders++;
        }
    }

    /// <summary>Ends a hold. The caller must first have removed the request from where other threads find it.</summary>
    public void Release(RequestArena arena)
    {
        lock (_lock)
        {
            if (IndexOf(arena) is not { } index)
                return;

            ref var rental = ref CollectionsMarshal.AsSpan(_rentals)[index];
            rental.Holders--;
            if (rental.Holders > 0)
                return;

            rental.Lease.Return();
            _rentals.RemoveAt(index);
        }
    }

    /// <summary>Lists requests in progress, and makes sure that their objects are never reused.</summary>
    public IMessage[] Retain(Func<IMessage[]> listRequests)
    {
        lock (_lock)
        {
            AbandonAll();
            return listRequests();
        }
    }

    public void AbandonAll()
    {
        lock (_lock)
        {
            foreach (var rental in _rentals)
                rental.Lease.Abandon();
            _rentals.Clear();
        }
    }

    /// <summary>Returns null for an arena that was abandoned or never rented.</summary>
    private int? IndexOf(RequestArena arena)
    {
        for (var index = 0; index < _rentals.Count; index++)
        {
            if (_rentals[index].Lease.Arena == arena)
                return index;
        }

        return null;
    }

    private record struct Rental(ArenaPool.Lease Lease, int Holders);
}
