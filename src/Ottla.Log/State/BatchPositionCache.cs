using Ottla.Log.Segments;

namespace Ottla.Log.State;

/// <summary>
/// Caches the file positions at which recent reads ended and recent appends began, so that a sequential reader needs no
/// index lookup or header scan.
/// </summary>
/// <remarks>
/// Thread-safe. A hint is the file position of a batch. A truncation clears all hints, and those from reads that began
/// before it are ignored.
/// </remarks>
internal sealed class BatchPositionCache
{
    /// <summary>
    /// The number of readers of one partition that get a hint. Further readers only pay for an index lookup.
    /// </summary>
    private const int ReadSlotCount = 6;

    /// <summary>
    /// The number of recent appends that keep a hint. Followers and consumers at the tail are a few appends behind at
    /// most.
    /// </summary>
    private const int AppendSlotCount = 8;

    private readonly Lock _lock = new();

    /// <summary>
    /// Two rings: <see cref="ReadSlotCount"/> hints from reads, followed by <see cref="AppendSlotCount"/> from appends.
    /// </summary>
    private readonly Hint[] _hints = new Hint[ReadSlotCount + AppendSlotCount];
    private int _nextAppendSlot;
    private int _nextReadSlot;
    private int _version;

    /// <summary>
    /// Counts invalidations. A reader takes it before its read and passes it with its hint, so that a stale hint is
    /// ignored.
    /// </summary>
    public int Version => Volatile.Read(ref _version);

    public bool TryFind(Segment segment, long offset, out int position)
    {
        lock (_lock)
        {
            foreach (ref readonly var hint in _hints.AsSpan())
            {
                if (hint.Offset != offset || hint.Segment != segment)
                    continue;
                position = hint.Position;
                return true;
            }
        }

        position = 0;
        return false;
    }

    /// <summary>
    /// Records that the batch with <paramref name="offset"/> begins at <paramref name="position"/>. This replaces the
    /// reader's previous hint, for <paramref name="from"/>.
    /// </summary>
    public void AddAfterRead(Segment segment, long from, long offset, int position, int version)
    {
        lock (_lock)
        {
            if (version != _version)
                return;
            // A sequential reader begins where its last read ended, so it reuses the slot of that hint. A new reader
            // overwrites the next slot of the ring.
            var slot = _nextReadSlot;
            for (var i = 0; i < ReadSlotCount; i++)
            {
                // Another read has already stored this hint.
                if (_hints[i].Segment == segment && _hints[i].Offset == offset)
                    return;
                if (_hints[i].Segment == segment && _hints[i].Offset == from)
                    slot = i;
            }

            _hints[slot] = new Hint(segment, offset, position);
            if (slot == _nextReadSlot)
                _nextReadSlot = (_nextReadSlot + 1) % ReadSlotCount;
        }
    }

    /// <summary>Notes where an appended batch begins. Unlike a reader's hint, it stays for the next reader.</summary>
    public void AddAfterAppend(Segment segment, long baseOffset, int position)
    {
        lock (_lock)
        {
            _hints[ReadSlotCount + _nextAppendSlot] = new Hint(segment, baseOffset, position);
            _nextAppendSlot = (_nextAppendSlot + 1) % AppendSlotCount;
        }
    }

    public void Invalidate()
    {
        lock (_lock)
        {
            _version++;
            Array.Clear(_hints);
        }
    }

    /// <summary>The file position of the batch with an offset. The segment is null in an unused slot.</summary>
    private readonly record struct Hint(Segment? Segment, long Offset, int Position);
}
