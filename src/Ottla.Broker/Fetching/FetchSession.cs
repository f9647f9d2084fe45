using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Fetching;

/// <summary>The partitions that one consumer or follower fetches again and again, so that it need not name them each time
/// (KIP-227).</summary>
/// <remarks>
/// Used by one request at a time: a client sends the next only after the answer, and the epoch refuses whoever doesn't. The lock guards
/// against a client that uses one session from two connections.
/// A partition of which all is told rests until something happens there (<see cref="FetchWatch"/>) or its client asks for something else; the next request
/// looks at the others. Partitions with data move to the end of their order, so that with a small `max.bytes` none starves.
/// </remarks>
internal sealed class FetchSession(int id, bool usesTopicIds, long created, bool isFollower = false)
{
    private readonly Dictionary<FetchKey, FetchEntry> _byKey = [];
    private readonly LinkedList<FetchEntry> _active = new();
    private long _lookedAtAll = created;

    public int Id => id;

    public bool UsesTopicIds => usesTopicIds;

    public bool IsFollower => isFollower;

    /// <summary>The epoch that the next request must carry.</summary>
    public int NextEpoch { get; private set; } = 1;

    public int Count => _byKey.Count;

    /// <summary>Timestamp of the clock at the last use; what eviction goes by.</summary>
    public long LastUsed { get; private set; } = created;

    public long Created { get; } = created;

    /// <summary>Stays at the partitions from one request to the next.</summary>
    public FetchWatch Watch { get; } = new();

    /// <summary>When its client asked last.</summary>
    public FetchClock Clock { get; } = new();

    public void Use(long timestamp)
    {
        LastUsed = timestamp;
        NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;
    }

    /// <summary>Takes new and changed partitions over, and forgets those that the client gave up.</summary>
    public void Update(FetchRequest request)
    {
        foreach (var topic in request.ForgottenTopicsData)
        {
            foreach (var partition in topic.Partitions)
            {
                if (!_byKey.Remove(new(topic.TopicId, topic.Topic, partition), out var entry)) continue;
                Rest(entry);
                Watch.Remove(entry);
            }
        }

        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var key = new FetchKey(topic.TopicId, topic.Topic, partition.Partition);
                if (!_byKey.TryGetValue(key, out var entry)) _byKey.Add(key, entry = new FetchEntry(key));
                entry.Update(partition);
                Activate(entry);
            }
        }
    }

    /// <summary>The partitions that the next answer may speak of, in the order in which they get their share.</summary>
    /// <param name="now">Timestamp of the clock.</param>
    /// <param name="lookAtAllAfter">In its units: then it is all of them.</param>
    public List<FetchEntry> Next(long now, long lookAtAllAfter)
    {
        foreach (var entry in Watch.TakeWoken()) Keep(entry);

        if (now - _lookedAtAll >= lookAtAllAfter)
        {
            _lookedAtAll = now;
            foreach (var entry in _byKey.Values) Activate(entry);
        }

        return [.. _active];
    }

    /// <summary>All is told of the partition: it is left out until something happens.</summary>
    public void Rest(FetchEntry entry)
    {
        if (entry.Active.List == _active) _active.Remove(entry.Active);
    }

    /// <summary>The next request looks at the partition, unless its client has given it up.</summary>
    public void Keep(FetchEntry entry)
    {
        if (entry.Active.List is null && _byKey.GetValueOrDefault(entry.Key) == entry) Activate(entry);
    }

    /// <summary>Puts partitions that just gave data behind the others.</summary>
    public void MoveToEnd(FetchEntry entry)
    {
        if (_byKey.GetValueOrDefault(entry.Key) != entry) return;
        Rest(entry);
        Activate(entry);
    }

    /// <summary>Nothing of it is left at any partition.</summary>
    public void End() => Watch.End(_byKey.Values);

    private void Activate(FetchEntry entry)
    {
        if (entry.Active.List is null) _active.AddLast(entry.Active);
    }
}
