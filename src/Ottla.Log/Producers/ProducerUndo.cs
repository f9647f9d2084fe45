namespace Ottla.Log.Producers;

/// <summary>Copies of the producer entries from before an append, for rolling it back.</summary>
/// <remarks>
/// Owned by one append at a time. The copies are reused, so an append by known producers allocates nothing.
/// </remarks>
internal sealed class ProducerUndo
{
    private static long s_lastAppendId;

    private readonly List<(ProducerEntry Entry, bool IsNew)> _saved = [];
    private readonly List<ProducerEntry> _copies = [];
    private long _appendId;

    /// <summary>The offset of the first batch that can be rolled back.</summary>
    public long FromOffset { get; private set; }

    public int Count => _saved.Count;

    public void Begin(long fromOffset)
    {
        FromOffset = fromOffset;
        _saved.Clear();
        _appendId = Interlocked.Increment(ref s_lastAppendId);
    }

    /// <summary>Saves a copy of the entry, once per append.</summary>
    public void Save(ProducerEntry entry, bool isNew)
    {
        if (entry.LastUndoAppendId == _appendId)
            return;
        entry.LastUndoAppendId = _appendId;
        if (_copies.Count == _saved.Count)
            _copies.Add(new ProducerEntry(-1));
        _copies[_saved.Count].CopyFrom(entry);
        _saved.Add((entry, isNew));
    }

    /// <summary>Restores a saved entry. Returns it, and whether the append had added it.</summary>
    public (ProducerEntry Entry, bool IsNew) Restore(int index)
    {
        var (entry, isNew) = _saved[index];
        entry.CopyFrom(_copies[index]);
        return (entry, isNew);
    }
}
