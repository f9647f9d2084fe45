using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Fetching;

/// <summary>
/// The partitions that one fetch reads, in the order in which they use up its byte limit, and the rule for which of
/// them the response includes.
/// </summary>
internal sealed class FetchPlan
{
    public static readonly FetchPlan None = new([], session: null, isIncremental: false);

    private readonly FetchSession? _session;
    private readonly bool _isIncremental;
    private FetchWatch? _sessionlessWatch;

    private FetchPlan(List<FetchEntry> entries, FetchSession? session, bool isIncremental)
    {
        (Entries, _session, _isIncremental) = (entries, session, isIncremental);
        for (var i = 0; i < entries.Count; i++)
            entries[i].IndexInPlan = i;
        HasIdlePartitions = session?.PartitionCount > entries.Count;
    }

    /// <summary>
    /// The partitions to read. With a session, only those that may have changed; others are added if they change while
    /// the fetch waits.
    /// </summary>
    public List<FetchEntry> Entries { get; }

    /// <summary>Whether unchanged partitions are omitted from the response.</summary>
    public bool IsIncremental => _isIncremental;

    /// <summary>The ID of the fetch session, or 0 for a sessionless fetch.</summary>
    public int SessionId => _session?.Id ?? 0;

    /// <summary>
    /// Whether the session has partitions that are left out of this plan because they have not changed. They can still
    /// wake the fetch, so even an empty plan may wait.
    /// </summary>
    public bool HasIdlePartitions { get; }

    /// <summary>
    /// Wakes the waiting fetch when a partition changes. It belongs to the session; a sessionless fetch creates its own
    /// when it first waits.
    /// </summary>
    public FetchWatch Watch => _session?.Watch ?? (_sessionlessWatch ??= new());

    /// <summary>Null for a sessionless fetch.</summary>
    public FetchSession? Session => _session;

    /// <summary>
    /// The time of the session's last fetch, which also counts for the partitions that it omitted. Null for a
    /// sessionless fetch.
    /// </summary>
    public SessionFetchTime? SessionFetchTime => _session?.FetchTime;

    /// <summary>Plans a sessionless fetch of all partitions in the request.</summary>
    public static FetchPlan Sessionless(FetchRequest request, RequestArena arena)
    {
        var entries = arena.TakeList<FetchEntry>();
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var entry = arena.Take<FetchEntry>();
                entry.Key = new FetchKey(topic.TopicId, topic.Topic, partition.Partition);
                entry.Update(partition);
                entries.Add(entry);
            }
        }

        if (entries.Count > 1)
            RepeatedPartitions.RemoveFrom(entries);
        return new(entries, session: null, isIncremental: false);
    }

    /// <summary>Plans the first fetch of a session, whose response includes every partition.</summary>
    public static FetchPlan Full(FetchSession session, List<FetchEntry> entries) =>
        new(entries, session, isIncremental: false);

    /// <summary>Plans an incremental fetch, whose response omits unchanged partitions.</summary>
    public static FetchPlan Incremental(FetchSession session, List<FetchEntry> entries) =>
        new(entries, session, isIncremental: true);

    /// <summary>Returns the entry's index in the plan, and appends the entry if it is missing.</summary>
    public int GetOrAddIndex(FetchEntry entry)
    {
        // The entry caches its index. It must be verified, because it can come from an earlier or concurrent plan of
        // the same session.
        var index = entry.IndexInPlan;
        if (index < Entries.Count && Entries[index] == entry)
            return index;
        entry.IndexInPlan = index = Entries.Count;
        Entries.Add(entry);
        return index;
    }

    /// <summary>
    /// Updates the session, and returns whether the partition belongs in the response. Call it once per partition of
    /// the final response.
    /// </summary>
    public bool RecordAndCheckIfIncluded(FetchEntry entry, FetchResponse.PartitionData response)
    {
        if (_session is null)
            return true;
        lock (_session)
        {
            // A partition that returned records goes last in the next fetch, so that the byte limit starves no other
            // partition.
            if (response.Records.Length > 0)
                _session.MoveToEnd(entry);
            var hasChanged = entry.RecordResponse(response);
            return hasChanged || !_isIncremental;
        }
    }

    /// <summary>
    /// Stops watching the partitions of a sessionless fetch, because no later request will use the watch.
    /// </summary>
    public void StopWatchingIfSessionless()
    {
        if (_session is null)
            Watch.Close(Entries);
    }
}
