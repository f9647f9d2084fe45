namespace Ottla.Broker.Coordination.Groups;

/// <summary>What happened to the groups that this node coordinates, since its start. Any thread counts: each shard has a loop of its own.</summary>
internal sealed class GroupEvents
{
    private long _commits;
    private long _expirations;
    private long _deletions;
    private long _classicRebalances;
    private long _consumerRebalances;
    private long _shareRebalances;
    private long _streamsRebalances;

    public long Commits => Volatile.Read(ref _commits);

    public long Expirations => Volatile.Read(ref _expirations);

    public long Deletions => Volatile.Read(ref _deletions);

    public long ClassicRebalances => Volatile.Read(ref _classicRebalances);

    public long ConsumerRebalances => Volatile.Read(ref _consumerRebalances);

    public long ShareRebalances => Volatile.Read(ref _shareRebalances);

    public long StreamsRebalances => Volatile.Read(ref _streamsRebalances);

    /// <summary>A group commits an offset.</summary>
    public void Committed() => Interlocked.Increment(ref _commits);

    /// <summary>The retention of an offset is over.</summary>
    public void Expired() => Interlocked.Increment(ref _expirations);

    /// <summary>Somebody has an offset deleted, or its group.</summary>
    public void Deleted() => Interlocked.Increment(ref _deletions);

    /// <summary>A classic group has all members that it waited for: a new generation.</summary>
    public void ClassicRebalanced() => Interlocked.Increment(ref _classicRebalances);

    /// <summary>A consumer group has other members, topics or subscriptions: a new epoch.</summary>
    public void ConsumerRebalanced() => Interlocked.Increment(ref _consumerRebalances);

    public void ShareRebalanced() => Interlocked.Increment(ref _shareRebalances);

    public void StreamsRebalanced() => Interlocked.Increment(ref _streamsRebalances);
}
