using Microsoft.AspNetCore.Http;

namespace Ottla.Console.Http;

/// <summary>Bounds requests that last, and what they hold in memory. Who comes when all places are taken is told so.</summary>
/// <remarks>Any thread.</remarks>
internal sealed class Places(int countMax, string full)
{
    private int _taken;

    /// <summary>A place, until it is disposed.</summary>
    /// <exception cref="RefusedException">All are taken.</exception>
    public Place Take() => TryTake() ?? throw new RefusedException(full, StatusCodes.Status503ServiceUnavailable);

    /// <summary>Null where all are taken.</summary>
    public Place? TryTake()
    {
        if (Interlocked.Increment(ref _taken) <= countMax) return new Place(this);
        Interlocked.Decrement(ref _taken);
        return null;
    }

    public readonly struct Place(Places of) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref of._taken);
    }
}
