using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Fetching;

/// <summary>The partitions that one fetch reads, in the order in which they get their share, and how its answer is cut.</summary>
internal sealed class FetchPlan
{
    public static readonly FetchPlan None = new([], null, false);

    private readonly FetchSession? _session;
    private readonly bool _newsOnly;
    private FetchWatch? _watch;

    private FetchPlan(List<FetchEntry> entries, FetchSession? session, bool newsOnly)
    {
        (Entries, _session, _newsOnly) = (entries, session, newsOnly);
        for (var i = 0; i < entries.Count; i++) entries[i].Index = i;
        HasOthers = session?.Count > entries.Count;
    }

    /// <summary>Of a session those that have something to tell, or may have; more come where something happens while the fetch waits.</summary>
    public List<FetchEntry> Entries { get; }

    /// <summary>Partitions without news are left out of the answer.</summary>
    public bool TellsNewsOnly => _newsOnly;

    /// <summary>0: no session.</summary>
    public int SessionId => _session?.Id ?? 0;

    /// <summary>There are partitions of the session that rest: a wait for them makes sense.</summary>
    public bool HasOthers { get; }

    /// <summary>Made for a fetch without a session once it waits.</summary>
    public FetchWatch Watch => _session?.Watch ?? (_watch ??= new());

    /// <summary>Null where the fetch names all each time.</summary>
    public FetchSession? Session => _session;

    /// <summary>Null without a session: then each partition is named each time.</summary>
    public FetchClock? Clock => _session?.Clock;

    /// <summary>A fetch without a session: all that it names.</summary>
    public static FetchPlan Of(FetchRequest request)
    {
        var entries = new List<FetchEntry>();
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var entry = new FetchEntry(new(topic.TopicId, topic.Topic, partition.Partition));
                entry.Update(partition);
                entries.Add(entry);
            }
        }

        return new(entries, null, false);
    }

    /// <summary>The first fetch of a session: everything is answered.</summary>
    public static FetchPlan First(FetchSession session, List<FetchEntry> entries) => new(entries, session, false);

    /// <summary>A later one: what has no news is left out.</summary>
    public static FetchPlan Next(FetchSession session, List<FetchEntry> entries) => new(entries, session, true);

    /// <summary>The entry's place in the plan; the one behind the last where it gets one just now.</summary>
    public int PlaceOf(FetchEntry entry)
    {
        // two requests at once may have one session: then the index is another plan's
        var index = entry.Index;
        if (index < Entries.Count && Entries[index] == entry) return index;
        entry.Index = index = Entries.Count;
        Entries.Add(entry);
        return index;
    }

    /// <summary>Whether the partition's answer goes out; called once for each partition of the final answer.</summary>
    public bool Keeps(FetchEntry entry, FetchResponse.PartitionData answer)
    {
        if (_session is null) return true;
        lock (_session)
        {
            if (answer.Records.Length > 0) _session.MoveToEnd(entry);
            return entry.HasNews(answer) || !_newsOnly;
        }
    }

    /// <summary>Without a session nobody comes back to hear what happens.</summary>
    public void Forget()
    {
        if (_session is null) Watch.End(Entries);
    }
}
