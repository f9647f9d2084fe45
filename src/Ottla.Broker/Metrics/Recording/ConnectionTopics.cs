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
    public const int UsesMax = 1_000;

    /// <summary>
    /// How long an entry must be idle before it can be evicted, and also the shortest interval between evictions.
    /// </summary>
    private const int EvictionMs = 5 * 60_000;

    private readonly Dictionary<(string Topic, bool Writes), TopicUse> _uses = [];

    /// <summary>The most recently used entry, which saves a lookup. Null if the last topic did not fit.</summary>
    private TopicUse? _lastUse;
    private long _lastEvictionMs;

    /// <summary>Whether a topic was left out for lack of room.</summary>
    public bool IsIncomplete { get; private set; }

    public void Record(string topic, bool writes, long bytes)
    {
        var isSameAsLast = _lastUse is { } last && last.Writes == writes && last.Topic == topic;
        if (!isSameAsLast)
            _lastUse = _uses.TryGetValue((topic, writes), out var existing) ? existing : TryAdd(topic, writes);
        _lastUse?.Add(bytes, nowMs());
    }

    /// <summary>Any thread.</summary>
    public TopicUse[] Snapshot()
    {
        lock (_uses)
            return [.. _uses.Values];
    }

    /// <summary>
    /// Adds a topic, or returns null if this connection or the node is at its limit. In that case idle topics are
    /// evicted periodically, so that a later call can succeed.
    /// </summary>
    private TopicUse? TryAdd(string topic, bool writes)
    {
        if (_uses.Count < UsesMax && budget.TryTake())
        {
            lock (_uses)
                return _uses[(topic, writes)] = new(topic, writes, nowMs());
        }

        IsIncomplete = true;
        if (nowMs() - _lastEvictionMs >= EvictionMs)
            EvictIdle();
        return null;
    }

    private void EvictIdle()
    {
        _lastEvictionMs = nowMs();
        lock (_uses)
        {
            var idle = _uses.Values.Where(use => _lastEvictionMs - use.LastMs >= EvictionMs).ToList();
            foreach (var use in idle)
                _uses.Remove((use.Topic, use.Writes));
            _uses.TrimExcess();
            budget.Return(idle.Count);
        }
    }

    /// <summary>Bounds the entries of all connections together. Any thread.</summary>
    internal sealed class Budget(int uses)
    {
        private int _free = uses;

        public bool TryTake()
        {
            if (Volatile.Read(ref _free) <= 0)
                return false;
            if (Interlocked.Decrement(ref _free) >= 0)
                return true;
            Return(1);
            return false;
        }

        public void Return(int count) => Interlocked.Add(ref _free, count);
    }
}
