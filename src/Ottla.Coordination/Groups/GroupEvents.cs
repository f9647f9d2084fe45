namespace Ottla.Coordination.Groups;

/// <summary>
/// The group coordinator's event counters since startup. Thread-safe, because each shard has its own loop.
/// </summary>
public sealed class GroupEvents
{
    private long _commits;
    private long _expirations;
    private long _deletions;
    private long _classicRebalances;
    private long _consumerRebalances;
    private long _shareRebalances;
    private long _streamsRebalances;

    /// <summary>Gets each jump once it is in the log. It runs on the loops of all shards, and must not block.</summary>
    public Action<OffsetJump>? OnJump { get; set; }

    public long Commits => Volatile.Read(ref _commits);

    public long Expirations => Volatile.Read(ref _expirations);

    public long Deletions => Volatile.Read(ref _deletions);

    public long ClassicRebalances => Volatile.Read(ref _classicRebalances);

    public long ConsumerRebalances => Volatile.Read(ref _consumerRebalances);

    public long ShareRebalances => Volatile.Read(ref _shareRebalances);

    public long StreamsRebalances => Volatile.Read(ref _streamsRebalances);

    /// <summary>Counts one committed offset.</summary>
    public void RecordCommit() => Interlocked.Increment(ref _commits);

    /// <summary>Counts one expired offset.</summary>
    public void RecordExpiration() => Interlocked.Increment(ref _expirations);

    /// <summary>Counts one offset that was deleted by request, directly or with its group.</summary>
    public void RecordDeletion() => Interlocked.Increment(ref _deletions);

    /// <summary>Counts a new generation of a classic group.</summary>
    public void RecordClassicRebalance() => Interlocked.Increment(ref _classicRebalances);

    /// <summary>Counts a new epoch of a consumer group.</summary>
    public void RecordConsumerRebalance() => Interlocked.Increment(ref _consumerRebalances);

    public void RecordShareRebalance() => Interlocked.Increment(ref _shareRebalances);

    public void RecordStreamsRebalance() => Interlocked.Increment(ref _streamsRebalances);
}
