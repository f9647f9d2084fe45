namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Caches the results of lookups. Concurrent callers share one lookup, and the next call retries a failed one.
/// Thread-safe.
/// </summary>
/// <param name="load">
/// Performs a lookup. It takes no cancellation token, because one caller must not cancel a lookup that others share.
/// </param>
/// <param name="lifetimeOf">How long a result is used before it is looked up again.</param>
internal sealed class LookupCache<TKey, TValue>(
    Func<TKey, Task<TValue>> load,
    Func<TValue, TimeSpan> lifetimeOf,
    TimeProvider time
)
    where TKey : notnull
    where TValue : class
{
    /// <summary>
    /// Bounds the cache. An application uses far fewer schemas, but records with arbitrary bytes can appear to have any
    /// number of schema IDs.
    /// </summary>
    private const int EntriesMax = 10_000;

    /// <summary>
    /// How long callers wait for a refresh before they use the expired result. It is long enough for a healthy
    /// registry, so that the first caller after a pause gets a current result.
    /// </summary>
    private static readonly TimeSpan RefreshWait = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<TKey, Entry> _entries = [];
    private readonly Queue<TKey> _oldestFirst = new();

    /// <summary>
    /// Returns true for the lookup failures that indicate an outage, after which an expired value stays in use. Setting
    /// this function also lets callers use the expired value if a lookup takes longer than <see cref="RefreshWait"/>.
    /// </summary>
    public Func<Exception, bool>? KeepsExpiredValueAfter { get; init; }

    public Task<TValue> Get(TKey key)
    {
        lock (_lock)
        {
            var entry = GetOrAddEntry(key);
            var isFresh = entry.Value is { } value && time.GetElapsedTime(entry.LoadedAt) < lifetimeOf(value);
            var lookup = entry.Lookup;
            if (lookup is null || (lookup.IsCompleted && !isFresh))
                lookup = StartLookup(key, entry);

            return lookup.IsCompleted ? lookup : entry.LookupOrExpired!;
        }
    }

    /// <summary>
    /// The last result, however old. It blocks for a lookup only if <see cref="Get"/> was not awaited before.
    /// </summary>
    public TValue GetLastOrBlock(TKey key)
    {
        TValue? loaded;
        lock (_lock)
            loaded = _entries.GetValueOrDefault(key)?.Value;
        return loaded ?? Get(key).GetAwaiter().GetResult();
    }

    /// <summary>Evicts the oldest entry if a new one does not fit. The caller must hold the lock.</summary>
    private Entry GetOrAddEntry(TKey key)
    {
        if (_entries.TryGetValue(key, out var entry))
            return entry;

        if (_entries.Count == EntriesMax)
            _entries.Remove(_oldestFirst.Dequeue());

        entry = new Entry();
        _entries.Add(key, entry);
        _oldestFirst.Enqueue(key);
        return entry;
    }

    /// <summary>The caller must hold the lock.</summary>
    private Task<TValue> StartLookup(TKey key, Entry entry)
    {
        var lookup = Load(key, entry);
        entry.Lookup = lookup;
        if (KeepsExpiredValueAfter is not null && entry.Value is { } expiredValue)
            entry.LookupOrExpired = WaitOrUseExpired(lookup, expiredValue);
        else
            entry.LookupOrExpired = lookup;

        return lookup;
    }

    private async Task<TValue> WaitOrUseExpired(Task<TValue> lookup, TValue expiredValue)
    {
        await ((Task)lookup).WaitAsync(RefreshWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return lookup.IsCompleted ? await lookup.ConfigureAwait(false) : expiredValue;
    }

    private async Task<TValue> Load(TKey key, Entry entry)
    {
        // Yield first, so that the lookup does not run under the lock that Get holds.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        TValue value;
        try
        {
            value = await load(key).ConfigureAwait(false);
        }
        catch (Exception failed)
            when (entry.Value is { } expiredValue && KeepsExpiredValueAfter?.Invoke(failed) == true)
        {
            // During an outage, the expired value gets another full lifetime.
            value = expiredValue;
        }

        lock (_lock)
            (entry.Value, entry.LoadedAt) = (value, time.GetTimestamp());
        return value;
    }

    private sealed class Entry
    {
        /// <summary>The latest lookup, running or completed.</summary>
        public Task<TValue>? Lookup { get; set; }

        /// <summary>What callers await while the lookup runs. It may complete early with the expired value.</summary>
        public Task<TValue>? LookupOrExpired { get; set; }

        /// <summary>The last result, or null if no lookup has succeeded yet.</summary>
        public TValue? Value { get; set; }

        public long LoadedAt { get; set; }
    }
}
