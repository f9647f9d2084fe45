namespace Ottla.Broker.Metrics.Recording;

/// <summary>
/// Tracks which topics one connection produces to and fetches from, so that tools can show which clients use a topic.
/// </summary>
/// <remarks>
/// Only the connection's request handlers change it, one at a time. They take the lock and allocate only on the first
/// use of a topic. An idle topic is evicted only when a size limit is reached: its consumer may still be waiting for
/// records, and incremental fetches do not mention such a topic.
/// </remarks>
internal sealed class ConnectionTopics(ConnectionTopics.Budget budget, Func<long> nowMs)
{
    /// <summary>
    /// The most entries of one connection. Producing to a topic and fetching from it are separate entries.
    /// </summary>
    public const int EntriesMax = 1_000;

    /// <summary>
    /// How long an entry must be idle before it can be evicted, and also the shortest interval between evictions.
    /// </summary>
    private const int EvictionMs = 5 * 60_000;

    private readonly Dictionary<(string Topic, bool Writes), TopicUse> _entries = [];

    /// <summary>The most recently used entry, which saves a lookup. Null if the last topic did not fit.</summary>
    private TopicUse? _lastEntry;
    private long _lastEvictionMs;

    /// <summary>Whether a topic was left out for lack of room.</summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>Adds bytes that the connection produced (if <paramref name="writes"/> is true) or fetched.</summary>
    public void Record(string topic, bool writes, long bytes)
    {
        var isSameAsLast = _lastEntry is { } last && last.Writes == writes && last.Topic == topic;
        if (!isSameAsLast)
            _lastEntry = _entries.TryGetValue((topic, writes), out var existing) ? existing : TryAdd(topic, writes);
        _lastEntry?.Add(bytes, nowMs());
    }

    /// <summary>
    /// Returns the current entries. Any thread may call it, which is why adding and evicting entries take the lock.
    /// </summary>
    public TopicUse[] Snapshot()
    {
        lock (_entries)
            return [.. _entries.Values];
    }

    /// <summary>
    /// Adds a topic, or returns null if this connection or the node is at its limit. In that case idle topics are
    /// evicted periodically, so that a later call can succeed.
    /// </summary>
    private TopicUse? TryAdd(string topic, bool writes)
    {
        if (_entries.Count < EntriesMax && budget.TryTake())
        {
            lock (_entries)
                return _entries[(topic, writes)] = new(topic, writes, nowMs());
        }

        IsIncomplete = true;
        if (nowMs() - _lastEvictionMs >= EvictionMs)
            EvictIdle();
        return null;
    }

    private void EvictIdle()
    {
        _lastEvictionMs = nowMs();
        lock (_entries)
        {
            var idle = _entries.Values.Where(use => _lastEvictionMs - use.LastMs >= EvictionMs).ToList();
            foreach (var use in idle)
                _entries.Remove((use.Topic, use.Writes));
            _entries.TrimExcess();
            budget.Return(idle.Count);
        }
    }

    /// <summary>Bounds the entries of all connections together. Any thread.</summary>
    internal sealed class Budget(int uses)
    {
        private int _freeEntries = uses;

        public bool TryTake()
        {
            if (Volatile.Read(ref _freeEntries) <= 0)
                return false;
            if (Interlocked.Decrement(ref _freeEntries) >= 0)
                return true;
            // Another thread took the last free entry, so undo the decrement.
            Return(1);
            return false;
        }

        public void Return(int count) => Interlocked.Add(ref _freeEntries, count);
    }
}
