using Ottla.Protocol.Primitives;

namespace Ottla.Runtime.Capacity;

/// <summary>Divides a budget among holders, such as users, so that none of them can use it up. Any thread.</summary>
/// <remarks>
/// A holder gets more only if it would then hold at most three times what remains free. For example, with a limit of
/// 64, the first holder can take 48, and a second holder then 12 of the remaining 16. A holder that holds nothing yet
/// may take whatever is free.
/// </remarks>
public sealed class FairShare<THolder>(long limit)
    where THolder : class
{
    private const int HeldPerFreeMax = 3;

    private readonly Lock _gate = new();
    private readonly Dictionary<THolder, long> _held = [];
    private long _used;

    /// <summary>What all holders have taken. It takes no lock.</summary>
    public long Used => Volatile.Read(ref _used);

    /// <summary>Returns a lease, or null if the holder has reached its share.</summary>
    /// <param name="holder">Null if users cannot be told apart. Then only the limit applies.</param>
    /// <param name="amount">In the unit of the limit.</param>
    public IDisposable? TryTake(THolder? holder, long amount = 1)
    {
        Invariant.That(amount > 0);
        lock (_gate)
        {
            var freeAfter = limit - _used - amount;
            var held = holder is null ? 0 : _held.GetValueOrDefault(holder);
            var exceedsShare = held > 0 && held + amount > HeldPerFreeMax * freeAfter;
            if (freeAfter < 0 || exceedsShare)
                return null;
            _used += amount;
            if (holder is not null)
                _held[holder] = held + amount;
            return new Lease(this, holder, amount);
        }
    }

    private void Release(THolder? holder, long amount)
    {
        lock (_gate)
        {
            _used -= amount;
            Invariant.That(_used >= 0);
            if (holder is null)
                return;
            _held[holder] -= amount;
            if (_held[holder] == 0)
                _held.Remove(holder);
        }
    }

    private sealed class Lease(FairShare<THolder> budget, THolder? holder, long amount) : IDisposable
    {
        private bool _isReleased;

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isReleased, true))
                budget.Release(holder, amount);
        }
    }
}
