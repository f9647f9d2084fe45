namespace Ottla.Log.Producers;

/// <summary>Copies of the producer entries from before an append, for rolling it back.</summary>
/// <remarks>
/// Owned by one append at a time. The list is reused, so an append by known producers allocates nothing.
/// </remarks>
internal sealed class ProducerUndo
{
    private static long s_lastAppendId;

    private readonly List<(ProducerEntry Entry, bool IsNew)> _saved = [];
    private long _appendId;

    /// <summary>The offset of the first batch that can be rolled back.</summary>
    public long FromOffset { get; private set; }

    /// <summary>Each entry as it was before the append, and whether the append has added it.</summary>
    public IReadOnlyList<(ProducerEntry Entry, bool IsNew)> Saved => _saved;

    public void Begin(long fromOffset)
    {
        FromOffset = fromOffset;
        _saved.Clear();
        _appendId = Interlocked.Increment(ref s_lastAppendId);
    }

    /// <summary>Saves a copy of the entry, once per append.</summary>
    public void Save(ref ProducerEntry entry, bool isNew)
    {
        if (entry.LastUndoAppendId == _appendId)
            return;
        entry.LastUndoAppendId = _appendId;
        _saved.Add((entry, isNew));
    }
}
