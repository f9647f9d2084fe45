namespace Ottla.Runtime.Platform;

/// <summary>
/// Triggers a garbage collection after a large load. The garbage from loading 100,000 groups exceeds the size of their
/// state.
/// </summary>
/// <remarks>
/// It is thread-safe. The collection takes CPU time that grows with the live objects
/// (<see cref="ProcessMemory.GiveBack"/>), so it runs once, after loading has ended, and not for small loads.
/// </remarks>
public sealed class LoadingGarbage
{
    private readonly long _threshold;
    private readonly TimeSpan _delay;
    private readonly ITimer _timer;
    private long _loadedCount;

    /// <param name="time">The clock for the delay.</param>
    /// <param name="giveBack">Runs the collection.</param>
    /// <param name="most">
    /// The number of loaded items, such as records or partitions, that triggers a collection.
    /// </param>
    /// <param name="pause">The delay after the last load.</param>
    public LoadingGarbage(TimeProvider time, Action giveBack, long most, TimeSpan pause)
    {
        (_threshold, _delay) = (most, pause);
        _timer = time.CreateTimer(
            _ =>
            {
                Interlocked.Exchange(ref _loadedCount, 0);
                giveBack();
            },
            null,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>Counts loaded items.</summary>
    public void Add(long count)
    {
        if (Interlocked.Add(ref _loadedCount, count) >= _threshold)
            _timer.Change(_delay, Timeout.InfiniteTimeSpan);
    }
}
