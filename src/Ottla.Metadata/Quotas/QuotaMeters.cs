namespace Ottla.Metadata.Quotas;

/// <summary>
/// The usage meters of the clients that have a quota. A meter is created on first use and removed after it expires.
/// </summary>
/// <remarks>
/// A client could use a new client ID for each request. Each meter has a weight, which estimates its memory. Once the
/// total weight reaches <see cref="CountMax"/>, new clients share one meter and are throttled together. Not
/// thread-safe.
/// </remarks>
/// <param name="lastsMs">The idle time after which a meter is equivalent to a new one and expires.</param>
/// <param name="make">Creates a meter.</param>
public sealed class QuotaMeters<TKey, TMeter>(long lastsMs, Func<TMeter> make)
    where TKey : notnull
    where TMeter : class
{
    /// <summary>The limit on the total weight of the meters, which keeps their memory at about 20 MB.</summary>
    public const int CountMax = 50_000;

    /// <summary>
    /// A meter has a weight of 1, plus 1 for every 64 characters of its client ID, because long IDs take more memory.
    /// </summary>
    private const int ClientIdCharsPerWeightUnit = 64;

    /// <summary>Below this total weight, expired meters are not worth removing.</summary>
    private const int SweepWeightMin = 64;

    private readonly Dictionary<TKey, (TMeter Meter, long UsedMs)> _meters = [];

    /// <summary>The total weight of all meters.</summary>
    private int _totalWeight;

    /// <summary>The total weight that triggers the next sweep, which removes the expired meters.</summary>
    private int _sweepAtWeight = SweepWeightMin;
    private long _lastSweepMs;
    private TMeter? _overflowMeter;

    /// <summary>
    /// Returns the length of a key's client ID, which adds to its meter's weight. Without it, every meter weighs 1.
    /// </summary>
    public Func<TKey, int>? ClientIdLength { get; init; }

    public int Count => _meters.Count;

    /// <summary>Returns the meters that have not expired.</summary>
    public List<(TKey Key, TMeter Meter)> InUse(long nowMs) =>
        [
            .. _meters
                .Where(entry => nowMs - entry.Value.UsedMs < lastsMs)
                .Select(static entry => (entry.Key, entry.Value.Meter)),
        ];

    /// <summary>
    /// Returns the key's meter and marks it as used. An unknown key gets a new meter, or the shared one if the limit is
    /// reached.
    /// </summary>
    public TMeter Of(TKey key, long nowMs)
    {
        if (_meters.TryGetValue(key, out var known))
        {
            _meters[key] = (known.Meter, nowMs);
            return known.Meter;
        }

        // At the limit, every unknown key would trigger a sweep, so sweep only once per expiry period.
        var isFullAndRecentlySwept = _totalWeight >= CountMax && nowMs - _lastSweepMs < lastsMs;
        if (_totalWeight >= _sweepAtWeight && !isFullAndRecentlySwept)
            RemoveExpiredMeters(nowMs);
        if (_totalWeight >= CountMax)
            return _overflowMeter ??= make();
        var meter = make();
        _meters.Add(key, (meter, nowMs));
        _totalWeight += WeightOf(key);
        return meter;
    }

    private int WeightOf(TKey key) => 1 + (ClientIdLength?.Invoke(key) ?? 0) / ClientIdCharsPerWeightUnit;

    /// <summary>
    /// Removes expired meters. To amortize the cost, it runs when the total weight has doubled or, at the limit, once
    /// per expiry period.
    /// </summary>
    private void RemoveExpiredMeters(long nowMs)
    {
        foreach (var (key, (_, usedMs)) in _meters)
        {
            if (nowMs - usedMs < lastsMs)
                continue;
            _meters.Remove(key);
            _totalWeight -= WeightOf(key);
        }

        _lastSweepMs = nowMs;
        _sweepAtWeight = Math.Min(CountMax, Math.Max(SweepWeightMin, _totalWeight * 2));
    }
}
