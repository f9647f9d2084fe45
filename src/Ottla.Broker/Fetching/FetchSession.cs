using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Fetching;

/// <summary>
/// An incremental fetch session (KIP-227): the partitions of one consumer or follower, so that its requests need not
/// list them all.
/// </summary>
/// <remarks>
/// Used by one request at a time: a client waits for each response, and the session epoch rejects one that does not.
/// Callers lock the session in case a client uses it from two connections.
/// A partition with nothing left to send is idle until it changes (<see cref="FetchWatch"/>) or the client updates it.
/// A request reads only the active partitions. Partitions that returned data move to the end, so that none starves with
/// a small `max.bytes`.
/// </remarks>
/// <param name="replicaId">The follower's broker ID, or a negative number for a consumer.</param>
internal sealed class FetchSession(int id, bool usesTopicIds, long created, int replicaId)
{
    private readonly Dictionary<FetchKey, FetchEntry> _entriesByKey = [];

    /// <summary>The partitions that the next fetch reads. An idle entry's <c>ActiveNode</c> is in no list.</summary>
    private readonly LinkedList<FetchEntry> _active = new();
    private long _lastFullScan = created;

    public int Id => id;

    public bool UsesTopicIds => usesTopicIds;

    public int ReplicaId => replicaId;

    public bool IsFollower => replicaId >= 0;

    /// <summary>Whether the client has sent an incremental fetch, and so has received the session's ID.</summary>
    public bool WasContinued { get; private set; }

    /// <summary>The epoch that the next request must carry.</summary>
    public int NextEpoch { get; private set; } = 1;

    public int PartitionCount => _entriesByKey.Count;

    /// <summary>The timestamp of the last use, for eviction.</summary>
    public long LastUsedTimestamp { get; private set; } = created;

    public long CreatedTimestamp { get; } = created;

    /// <summary>Watches the session's partitions across requests.</summary>
    public FetchWatch Watch { get; } = new();

    /// <summary>The time of the client's last fetch.</summary>
    public SessionFetchTime FetchTime { get; } = new();

    /// <summary>Whether a partition has become idle since the last full scan, although its follower is not in sync.</summary>
    public bool NeedsEarlyScan { get; set; }

    public void AdvanceEpoch(long timestamp)
    {
        LastUsedTimestamp = timestamp;
        WasContinued = true;

        // The epoch wraps to 1, because 0 requests a new session and -1 closes one.
        NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;
    }

    public bool SharesPartitionWith(FetchRequest request) =>
        request.Topics.Exists(topic =>
            topic.Partitions.Exists(partition =>
                _entriesByKey.ContainsKey(new FetchKey(topic.TopicId, topic.Topic, partition.Partition))
            )
        );

    /// <summary>Adds and updates the request's partitions, and removes its forgotten ones.</summary>
    public void Update(FetchRequest request)
    {
        foreach (var topic in request.ForgottenTopicsData)
        {
            foreach (var partition in topic.Partitions)
            {
                if (!_entriesByKey.Remove(new FetchKey(topic.TopicId, topic.Topic, partition), out var entry))
                    continue;
                MarkIdle(entry);
                Watch.Remove(entry);
            }
        }

        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var key = new FetchKey(topic.TopicId, topic.Topic, partition.Partition);
                if (!_entriesByKey.TryGetValue(key, out var entry))
                    _entriesByKey.Add(key, entry = new FetchEntry { Key = key });
                entry.Update(partition);
                Activate(entry);
            }
        }
    }

    /// <summary>Returns the partitions that the next fetch must read, in order.</summary>
    /// <param name="now">The current timestamp.</param>
    /// <param name="fullScanInterval">
    /// The interval, in timestamp units, after which all partitions are activated.
    /// </param>
    /// <param name="arena">Supplies the list.</param>
    public List<FetchEntry> GetActiveEntries(long now, long fullScanInterval, RequestArena arena)
    {
        // Activate the partitions that have reported a change to the watch since the last fetch.
        foreach (var entry in Watch.TakeChangedPartitions())
            ActivateUnlessRemoved(entry);

        // The periodic full scan finds the changes that wake no fetch, such as retention moving the log start offset.
        if (now - _lastFullScan >= fullScanInterval)
        {
            _lastFullScan = now;
            NeedsEarlyScan = false;
            foreach (var entry in _entriesByKey.Values)
                Activate(entry);
        }

        var entries = arena.TakeList<FetchEntry>(_active.Count);
        entries.AddRange(_active);
        return entries;
    }

    /// <summary>Returns the partitions that fetches skip.</summary>
    public List<FetchEntry> ListIdleEntries() =>
        [.. _entriesByKey.Values.Where(static entry => entry.ActiveNode.List is null)];

    /// <summary>Marks the partition as idle, so that fetches skip it until it changes.</summary>
    public void MarkIdle(FetchEntry entry)
    {
        if (entry.ActiveNode.List == _active)
            _active.Remove(entry.ActiveNode);
    }

    /// <summary>Makes the next fetch read the partition, unless it has been removed from the session.</summary>
    public void ActivateUnlessRemoved(FetchEntry entry)
    {
        if (entry.ActiveNode.List is null && _entriesByKey.GetValueOrDefault(entry.Key) == entry)
            Activate(entry);
    }

    /// <summary>Moves a partition that just returned data behind the others.</summary>
    public void MoveToEnd(FetchEntry entry)
    {
        if (_entriesByKey.GetValueOrDefault(entry.Key) != entry)
            return;
        // Removing the entry from the active list and adding it again puts it last.
        MarkIdle(entry);
        Activate(entry);
    }

    /// <summary>Removes the session's watch from all partitions.</summary>
    public void Close() => Watch.Close(_entriesByKey.Values);

    private void Activate(FetchEntry entry)
    {
        if (entry.ActiveNode.List is null)
            _active.AddLast(entry.ActiveNode);
    }
}
