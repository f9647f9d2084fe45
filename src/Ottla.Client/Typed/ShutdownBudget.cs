namespace Ottla.Client;

/// <summary>
/// Lets all producers and consumers that close during one shutdown share one timeout, whether they close together or
/// one after another. For example, if the timeout is 20 s and a consumer waits 15 s for its broker, a producer that
/// closes next has 5 s left. Thread-safe.
/// </summary>
/// <remarks>
/// Only time spent waiting for brokers counts. With a fixed deadline, a slow handler would leave no time to flush.
/// </remarks>
internal sealed class ShutdownBudget(TimeProvider time)
{
    /// <summary>
    /// The time that a close still gets when the shared timeout is used up. It allows one round trip, because that
    /// client's broker may be healthy.
    /// </summary>
    private static readonly TimeSpan Minimum = TimeSpan.FromMilliseconds(500);

    /// <summary>Bounds the sum of those round trips, however many producers and consumers there are.</summary>
    private static readonly TimeSpan OverrunMax = TimeSpan.FromSeconds(4);

    private readonly Lock _lock = new();
    private volatile bool _hasBegun;
    private int _waitingClientCount;
    private long _spentUpdatedAt;
    private TimeSpan _spent;

    public void Begin() => _hasBegun = true;

    /// <summary>
    /// Returns what remains of a timeout, which before the shutdown is all of it. A timeout that is nearly used up
    /// still gets <see cref="Minimum"/>, until it is exceeded by <see cref="OverrunMax"/>.
    /// </summary>
    public TimeSpan RemainingOf(TimeSpan timeout)
    {
        var spent = UpdateSpentTime(addedWaiters: 0);
        var left = timeout - spent;
        if (left >= Minimum)
            return left;
        if (left < -OverrunMax)
            return TimeSpan.Zero;
        return timeout < Minimum ? timeout : Minimum;
    }

    /// <summary>During a shutdown, counts the time until the result is disposed.</summary>
    /// <param name="isShutdown">Whether to count the time even if <see cref="Begin"/> was not called.</param>
    public IDisposable? CountWaitTime(bool isShutdown = false)
    {
        if (!_hasBegun && !isShutdown)
            return null;
        UpdateSpentTime(addedWaiters: 1);
        return new Waiter(this);
    }

    /// <summary>
    /// Changes the number of waiters, and returns the total time during which there was at least one.
    /// </summary>
    private TimeSpan UpdateSpentTime(int addedWaiters)
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            if (_waitingClientCount > 0)
                _spent += time.GetElapsedTime(_spentUpdatedAt, now);
            _spentUpdatedAt = now;
            _waitingClientCount += addedWaiters;
            return _spent;
        }
    }

    private sealed class Waiter(ShutdownBudget budget) : IDisposable
    {
        public void Dispose() => budget.UpdateSpentTime(addedWaiters: -1);
    }
}
