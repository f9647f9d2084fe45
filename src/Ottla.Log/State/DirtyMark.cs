namespace Ottla.Log.State;

/// <summary>A dirty flag for state that may change again while it is being flushed.</summary>
/// <remarks>
/// A writer increments the counter before each change. A flusher reads the counter first, and records that value as
/// durable only after a successful flush. A plain flag, cleared before the flush, would be lost if the flush failed.
/// Thread-safe.
/// </remarks>
internal struct DirtyMark
{
    private int _changes;
    private int _durable;

    public void Set() => Interlocked.Increment(ref _changes);

    /// <param name="change">The current counter value, to be passed to <see cref="Clear"/> after the flush.</param>
    public readonly bool IsSet(out int change)
    {
        change = Volatile.Read(in _changes);
        return change != Volatile.Read(in _durable);
    }

    /// <summary>Records the changes up to this one as durable. The mark stays set if there was a later one.</summary>
    public void Clear(int change) => Volatile.Write(ref _durable, change);
}
