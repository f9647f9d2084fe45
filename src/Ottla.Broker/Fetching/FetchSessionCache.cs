using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime;

namespace Ottla.Broker.Fetching;

/// <summary>
/// The fetch session cache, with at most `max.incremental.fetch.session.cache.slots` sessions (KIP-227).
/// </summary>
/// <remarks>
/// When the cache is full, a new session evicts one that has been unused for <see cref="EvictAfter"/>, or a smaller one
/// of at least that age. A follower can also evict any consumer. Otherwise the client fetches without a session.
/// Thread-safe: one lock guards the creation and removal of sessions, and each session has its own lock.
/// </remarks>
internal sealed class FetchSessionCache(int slots, TimeProvider time, Random random)
{
    /// <summary>Kafka's `min.incremental.fetch.session.eviction.ms`.</summary>
    private static readonly TimeSpan EvictAfter = TimeSpan.FromMinutes(2);

    /// <summary>
    /// An incremental fetch reads only the session's active partitions: those that are known to have changed. At this
    /// interval it reads all, to find changes that wake no fetch, such as retention moving the log start offset.
    /// </summary>
    private static readonly TimeSpan FullScanInterval = TimeSpan.FromSeconds(5);

    /// <summary>The interval while idle partitions wait for their follower to join the ISR.</summary>
    private static readonly TimeSpan EarlyScanInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The session epoch with which a client fetches without a session, and closes its previous one.</summary>
    private const int FinalEpoch = -1;

    /// <summary>The session epoch with which a client requests a new session.</summary>
    private const int InitialEpoch = 0;

    /// <summary>The memory of one partition in a session, including its subscription.</summary>
    public const int BytesPerPartition = 400;

    private readonly Lock _gate = new();

    /// <summary>Changed under the gate. An incremental request takes only the lock of its own session.</summary>
    private readonly SharedTable<int, FetchSession> _sessions = new();
    private long _evictions;
    private int _partitionCount;

    /// <summary>The memory of all sessions beyond which a consumer's session is neither created nor enlarged.</summary>
    public long BytesMax { get; init; } = long.MaxValue;

    public int SessionCount
    {
        get
        {
            lock (_gate)
                return _sessions.Count;
        }
    }

    /// <summary>Partitions of all sessions.</summary>
    public int PartitionCount => Volatile.Read(ref _partitionCount);

    /// <summary>The number of sessions evicted since startup.</summary>
    public long Evictions => Volatile.Read(ref _evictions);

    /// <summary>
    /// Plans a sessionless, full or incremental fetch. Returns an error if the session is unknown or does not match the
    /// request.
    /// </summary>
    public ErrorCode PlanFetch(FetchRequest request, short version, RequestArena arena, out FetchPlan plan)
    {
        if (request is { SessionEpoch: FinalEpoch, SessionId: 0 })
        {
            plan = FetchPlan.Sessionless(request, arena);
            return ErrorCode.None;
        }

        // A full fetch closes the client's previous session (ID 0 means none), and with the initial epoch opens a new
        // one.
        if (request.SessionEpoch is FinalEpoch or InitialEpoch)
        {
            lock (_gate)
            {
                if (request.SessionId != 0)
                    Remove(request.SessionId);
                var session = request.SessionEpoch == FinalEpoch ? null : TryCreateSession(request, version);
                plan = session is null
                    ? FetchPlan.Sessionless(request, arena)
                    : FetchPlan.Full(session, RecordFetchAndGetActiveEntries(session, arena));
                return ErrorCode.None;
            }
        }

        return PlanIncrementalFetch(request, version, arena, out plan);
    }

    private ErrorCode PlanIncrementalFetch(FetchRequest request, short version, RequestArena arena, out FetchPlan plan)
    {
        plan = FetchPlan.None;
        if (!_sessions.TryGetValue(request.SessionId, out var session))
            return ErrorCode.FetchSessionIdNotFound;
        bool hasGrownTooLarge;
        lock (session)
        {
            // The session may have been removed before its lock was acquired.
            if (!_sessions.TryGetValue(request.SessionId, out var current) || current != session)
                return ErrorCode.FetchSessionIdNotFound;
            if (session.NextEpoch != request.SessionEpoch)
                return ErrorCode.InvalidFetchSessionEpoch;
            if (session.UsesTopicIds != UsesTopicIds(version))
                return ErrorCode.FetchSessionTopicIdError;
            session.AdvanceEpoch(time.GetTimestamp());
            var addedCount = Update(session, request);
            hasGrownTooLarge = addedCount > 0 && !session.IsFollower && !HasMemoryFor(partitions: 0);
            if (session.PartitionCount > 0 && !hasGrownTooLarge)
            {
                plan = FetchPlan.Incremental(session, RecordFetchAndGetActiveEntries(session, arena));
                return ErrorCode.None;
            }
        }

        // The session is too large, or the client has removed its last partition, which leaves the plan empty. The
        // session's lock is released first, because the gate must be taken before it.
        lock (_gate)
            Remove(session.Id);
        return hasGrownTooLarge ? ErrorCode.FetchSessionIdNotFound : ErrorCode.None;
    }

    /// <summary>Applies a request to its session, and returns by how many partitions the session has grown.</summary>
    private int Update(FetchSession session, FetchRequest request)
    {
        var countBefore = session.PartitionCount;
        session.Update(request);
        var addedCount = session.PartitionCount - countBefore;
        if (addedCount != 0)
            Interlocked.Add(ref _partitionCount, addedCount);
        return addedCount;
    }

    private bool HasMemoryFor(int partitions) => ((long)PartitionCount + partitions) * BytesPerPartition <= BytesMax;

    /// <summary>
    /// Records the time of this fetch, and returns the partitions to read: those that may have changed, or all of them
    /// if a full scan is due.
    /// </summary>
    private List<FetchEntry> RecordFetchAndGetActiveEntries(FetchSession session, RequestArena arena)
    {
        session.FetchTime.LastMs = time.MonotonicMs();
        var scanInterval = session.NeedsEarlyScan ? EarlyScanInterval : FullScanInterval;
        return session.GetActiveEntries(
            time.GetTimestamp(),
            (long)(scanInterval.TotalSeconds * time.TimestampFrequency),
            arena
        );
    }

    private bool Remove(int id)
    {
        if (!_sessions.TryGetValue(id, out var session))
            return false;
        lock (session)
        {
            _sessions.TryRemove(id, out _);
            session.Close();
            Interlocked.Add(ref _partitionCount, -session.PartitionCount);
        }

        return true;
    }

    private static bool UsesTopicIds(short version) => version >= 13;

    private FetchSession? TryCreateSession(FetchRequest request, short version)
    {
        if (request.Topics.Count == 0)
            return null;
        var now = time.GetTimestamp();
        // From version 15, the replica ID is in ReplicaState (KIP-903).
        var replicaId = Math.Max(request.ReplicaId, request.ReplicaState.ReplicaId);
        var isFollower = replicaId >= 0;
        if (isFollower)
            RemoveAbandonedSessions(replicaId, request);
        var size = request.Topics.Sum(topic => topic.Partitions.Count);
        if (isFollower || !HasMemoryFor(size))
            RemoveUnusedSessions(includesConsumers: !HasMemoryFor(size));
        if (!isFollower && !HasMemoryFor(size))
            return null;

        if (_sessions.Count >= slots)
        {
            if (!TryEvict(size, isFollower))
                return null;
            _evictions++;
        }

        int id;
        do id = random.Next(1, int.MaxValue);
        while (_sessions.ContainsKey(id));
        var session = new FetchSession(id, UsesTopicIds(version), now, replicaId);
        Update(session, request);
        _sessions[id] = session;
        return session;
    }

    /// <summary>
    /// A follower that abandons a full fetch never learns the ID of its session, and so cannot close it. That can happen
    /// for each new topic. It fetches a partition in only one session, so its next full fetch identifies the old one.
    /// </summary>
    private void RemoveAbandonedSessions(int replicaId, FetchRequest fullFetch)
    {
        foreach (var session in _sessions.Values.Where(session => session.ReplicaId == replicaId))
        {
            bool isAbandoned;
            lock (session)
                isAbandoned = !session.WasContinued && session.SharesPartitionWith(fullFetch);
            if (isAbandoned)
                Remove(session.Id);
        }
    }

    /// <summary>
    /// A client leaves its session behind if it is killed or abandons a full fetch. On a large broker each takes several
    /// MiB, so they must not stay until all slots are taken.
    /// </summary>
    private void RemoveUnusedSessions(bool includesConsumers)
    {
        foreach (var session in _sessions.Values)
        {
            var isUnused = time.GetElapsedTime(session.LastUsedTimestamp) > EvictAfter;
            if (isUnused && (session.IsFollower || includesConsumers))
                Remove(session.Id);
        }
    }

    /// <summary>
    /// Evicts one session to make room. The candidates are, in this order: a long unused session, a consumer's session
    /// if a follower needs the room, and a smaller session of the same kind that is old enough.
    /// </summary>
    private bool TryEvict(int newSessionSize, bool forFollower)
    {
        var leastRecentlyUsed = _sessions.Values.MinBy(s => s.LastUsedTimestamp);
        if (leastRecentlyUsed is not null && time.GetElapsedTime(leastRecentlyUsed.LastUsedTimestamp) > EvictAfter)
            return Remove(leastRecentlyUsed.Id);
        // A follower may evict a consumer, but not the reverse. A follower without a session would list thousands of
        // partitions in every request.
        if (forFollower)
        {
            var leastRecentlyUsedConsumer = _sessions.Values.Where(s => !s.IsFollower).MinBy(s => s.LastUsedTimestamp);
            if (leastRecentlyUsedConsumer is not null)
                return Remove(leastRecentlyUsedConsumer.Id);
        }

        var evictable = _sessions.Values.Where(s =>
            s.IsFollower == forFollower && time.GetElapsedTime(s.CreatedTimestamp) > EvictAfter
        );
        var smallest = evictable.MinBy(s => s.PartitionCount);
        return smallest is not null && smallest.PartitionCount < newSessionSize && Remove(smallest.Id);
    }
}
