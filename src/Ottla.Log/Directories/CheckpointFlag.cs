namespace Ottla.Log.Directories;

/// <summary>Records that a checkpoint is outdated. Any thread.</summary>
/// <remarks>
/// One thread changes an offset and then sets the flag. Another clears the flag and then reads the offsets. A processor
/// may reorder either pair, which would lose the change, so both sides use a full fence.
/// </remarks>
internal struct CheckpointFlag
{
    private bool _isSet;

    public bool IsSet
    {
        readonly get => Volatile.Read(in _isSet);
        set
        {
            // Many cores set the flag at each commit, so it is written only if it changes.
            Interlocked.MemoryBarrier();
            if (IsSet != value)
                Interlocked.Exchange(ref _isSet, value);
        }
    }
}
