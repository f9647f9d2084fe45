using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Fetching;

/// <summary>
/// The fetch session cache, with at most `max.incremental.fetch.session.cache.slots` sessions (KIP-227).
/// </summary>
/// <remarks>
/// When the cache is full, a new session evicts one that has been unused for two minutes, or a smaller one of at least
/// that age. A follower can also evict any consumer. Otherwise the client fetches without a session.
/// Thread-safe: one lock guards the creation and removal of sessions, and each session has its own lock.
/// </remarks>
internal sealed class FetchSessionCache(int slots, TimeProvider time, Random random)
{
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
    private readonly EvictionCandidates _consumers = new(time);
    private readonly EvictionCandidates _followers = new(time);
    private readonly Dictionary<int, FetchSession[]> _sessionsByReplica = [];
    private long _evictions;
    private int _partitionCount;

    /// <summary>Without memory, a consumer's session is neither created nor enlarged. Null sets no limit.</summary>
    public MemoryLedger? Memory
    {
        get;
        init
        {
            field = value;
            value?.Count(() => (long)PartitionCount * BytesPerPartition);
        }
    }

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
                if (request.SessionEpoch == InitialEpoch && TryCreateSession(request, version) is { } session)
                {
                    plan = FetchPlan.Full(session, RecordFetchAndGetActiveEntries(session, arena));
                    return ErrorCode.None;
                }
            }

            plan = FetchPlan.Sessionless(request, arena);
            return ErrorCode.None;
        }

        return PlanIncrementalFetch(request, version, arena, out plan);
    }

    private ErrorCode PlanIncrementalFetch(FetchRequest request, short version, RequestArena arena, out FetchPlan plan)
    {
        plan = FetchPlan.None;
        if (!_sessions.TryGetValue(request.SessionId, out var session))
            return ErrorCode.FetchSessionIdNotFound;
        bool hasGrownTooLarge,
            staysOpen;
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
            // A client that has removed its last partition gets an empty plan.
            staysOpen = session.PartitionCount > 0 && !hasGrownTooLarge;
            if (staysOpen)
                plan = FetchPlan.Incremental(session, RecordFetchAndGetActiveEntries(session, arena));
            if (staysOpen && addedCount >= 0)
                return ErrorCode.None;
        }

        // The session has shrunk or ends. Its lock is released first, because the gate must be taken before it.
        lock (_gate)
        {
            if (staysOpen)
                CandidatesLike(session).OnShrunk(session);
            else
                Remove(session.Id);
        }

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

    private bool HasMemoryFor(int partitions)
    {
        var totalBytes = ((long)PartitionCount + partitions) * BytesPerPartition;
        if (Memory is null || totalBytes <= Memory.Budget.GuaranteedBytes)
            return true;
        return totalBytes <= Memory.Budget.FetchSessionBytes && Memory.HasRoomFor((long)partitions * BytesPerPartition);
    }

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

    private EvictionCandidates CandidatesLike(FetchSession session) => session.IsFollower ? _followers : _consumers;

    private void Add(FetchSession session)
    {
        _sessions[session.Id] = session;
        CandidatesLike(session).Add(session);
        if (session.IsFollower)
            _sessionsByReplica[session.ReplicaId] = [.. SessionsOf(session.ReplicaId), session];
    }

    private void Remove(int id)
    {
        if (!_sessions.TryGetValue(id, out var session))
            return;
        lock (session)
        {
            _sessions.TryRemove(id, out _);
            session.Close();
            Interlocked.Add(ref _partitionCount, -session.PartitionCount);
        }

        CandidatesLike(session).Remove(session);
        if (_sessionsByReplica.Remove(session.ReplicaId, out var ofReplica) && ofReplica.Length > 1)
            _sessionsByReplica[session.ReplicaId] = Array.FindAll(ofReplica, other => other != session);
    }

    private FetchSession[] SessionsOf(int replicaId) => _sessionsByReplica.GetValueOrDefault(replicaId, []);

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
        var lacksMemory = !HasMemoryFor(size);
        if (isFollower || lacksMemory)
            RemoveUnusedSessions(_followers);
        if (lacksMemory)
            RemoveUnusedSessions(_consumers);
        if (!isFollower && !HasMemoryFor(size))
            return null;

        if (_sessions.Count >= slots)
        {
            if (FindSessionToEvict(size, isFollower) is not { } evicted)
                return null;
            Remove(evicted.Id);
            _evictions++;
        }

        int id;
        do id = random.Next(1, int.MaxValue);
        while (_sessions.ContainsKey(id));
        var session = new FetchSession(id, UsesTopicIds(version), now, replicaId);
        Update(session, request);
        Add(session);
        return session;
    }

    /// <summary>
    /// A follower that abandons a full fetch never learns the ID of its session, and so cannot close it. That can happen
    /// for each new topic. It fetches a partition in only one session, so its next full fetch identifies the old one.
    /// </summary>
    private void RemoveAbandonedSessions(int replicaId, FetchRequest fullFetch)
    {
        foreach (var session in SessionsOf(replicaId))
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
    private void RemoveUnusedSessions(EvictionCandidates candidates)
    {
        while (candidates.FindUnused() is { } unused)
            Remove(unused.Id);
    }

    /// <summary>
    /// The candidates are, in this order: a long unused session, a consumer's session if a follower needs the room, and
    /// a smaller session of the same kind that is old enough.
    /// </summary>
    private FetchSession? FindSessionToEvict(int newSessionSize, bool forFollower)
    {
        if ((_followers.FindUnused() ?? _consumers.FindUnused()) is { } unused)
            return unused;

        // A follower may evict a consumer, but not the reverse. A follower without a session would list thousands of
        // partitions in every request.
        return forFollower
            ? _consumers.FindLeastRecentlyUsed() ?? _followers.FindOldAndSmallerThan(newSessionSize)
            : _consumers.FindOldAndSmallerThan(newSessionSize);
    }
}
