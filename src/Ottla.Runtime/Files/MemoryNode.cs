namespace Ottla.Runtime.Files;

/// <summary>A file or directory in a <see cref="MemoryFileSystem"/>.</summary>
internal abstract class MemoryNode
{
    /// <summary>The number of changes to a file's bytes or a directory's entries.</summary>
    public long ChangeCount { get; protected set; }
}

/// <summary>A directory's entries. For crash simulation, it also keeps an undo log of unflushed changes.</summary>
/// <remarks>The file system's lock guards it.</remarks>
internal sealed class MemoryDirectory(StringComparer nameComparer) : MemoryNode
{
    private readonly List<Action> _undoLog = [];

    public SortedDictionary<string, MemoryNode> Entries { get; } = new(nameComparer);

    /// <summary>Adds or replaces an entry, or removes it if <paramref name="node"/> is null.</summary>
    public void Set(string name, MemoryNode? node, bool canCrash)
    {
        var previousNode = Entries.GetValueOrDefault(name);
        if (canCrash)
            _undoLog.Add(() => SetWithoutUndo(name, previousNode));
        SetWithoutUndo(name, node);
    }

    /// <summary>
    /// Renames an entry as a single undoable change, so that after a crash the entry has either its old or its new
    /// name.
    /// </summary>
    public void Rename(string from, string to, MemoryNode node, bool canCrash)
    {
        var previousNode = Entries.GetValueOrDefault(to);
        SetWithoutUndo(from, null);
        SetWithoutUndo(to, node);
        if (!canCrash)
            return;
        _undoLog.Add(() =>
        {
            SetWithoutUndo(to, previousNode);
            SetWithoutUndo(from, node);
        });
    }

    /// <summary>Makes the current entries durable.</summary>
    public void Flush() => _undoLog.Clear();

    /// <summary>
    /// Simulates a crash. Only a random prefix of the unflushed changes is kept, because a journal preserves their
    /// order. Without a random generator, all of them are lost.
    /// </summary>
    public void Crash(Random? random)
    {
        var keptChanges = random?.Next(_undoLog.Count + 1) ?? 0;
        for (var i = _undoLog.Count - 1; i >= keptChanges; i--)
            _undoLog[i]();
        _undoLog.Clear();
    }

    private void SetWithoutUndo(string name, MemoryNode? node)
    {
        ChangeCount++;
        if (node is null)
            Entries.Remove(name);
        else
            Entries[name] = node;
    }
}

/// <summary>
/// A file's bytes in one growing array. For crash simulation, it also keeps an undo log of unflushed writes.
/// </summary>
internal sealed class MemoryFile(MemoryFileSystem owner, bool canCrash, int pageBytes) : MemoryNode
{
    private readonly Lock _gate = new();
    private readonly List<UndoEntry> _undoLog = [];
    private byte[] _bytes = [];
    private long _length;
    private DateTimeOffset? _lastWriteTime = owner.Time?.GetUtcNow();

    /// <summary>Open handles. Guarded by the file system's lock.</summary>
    public int OpenHandleCount { get; set; }

    /// <summary>
    /// Removes the name of a deleted file when its last handle is closed. It is set only when the file system simulates
    /// Windows.
    /// </summary>
    public Action? PendingDelete { get; set; }

    public DateTimeOffset? LastWriteTime
    {
        get
        {
            lock (_gate)
                return _lastWriteTime;
        }
        set
        {
            lock (_gate)
                _lastWriteTime = value;
        }
    }

    public long Length
    {
        get
        {
            lock (_gate)
                return _length;
        }
    }

    public int Read(long position, Span<byte> buffer)
    {
        lock (_gate)
        {
            if (position >= _length)
                return 0;
            var count = (int)Math.Min(buffer.Length, _length - position);
            _bytes.AsSpan((int)position, count).CopyTo(buffer);
            return count;
        }
    }

    public void Write(string path, long position, ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            var end = position + bytes.Length;
            owner.AddUsedBytes(path, Math.Max(0, end - _length));
            RecordChange(position, end);
            EnsureCapacity(end);
            bytes.CopyTo(_bytes.AsSpan((int)position));
            _length = Math.Max(_length, end);
        }
    }

    public void SetLength(string path, long length)
    {
        lock (_gate)
        {
            owner.AddUsedBytes(path, length - _length);
            RecordChange(Math.Min(length, _length), Math.Max(length, _length));
            EnsureCapacity(length);
            // Clear the truncated bytes, so that they read as zeros if the file grows again.
            if (length < _length)
                _bytes.AsSpan((int)length, (int)(_length - length)).Clear();
            _length = length;
        }
    }

    public void Flush()
    {
        lock (_gate)
            _undoLog.Clear();
    }

    /// <summary>
    /// Simulates a crash by reverting each unflushed page, and the length, independently to a random one of its
    /// versions. If an append's length survives and its page does not, the page reads as zeros. Without a random
    /// generator, all unflushed writes are lost. The file system counts its used bytes anew afterwards.
    /// </summary>
    public void Crash(Random? random)
    {
        lock (_gate)
        {
            if (_undoLog.Count == 0)
                return;
            var lengths = _undoLog.Select(undo => undo.PreviousLength).Append(_length).ToArray();
            var length = lengths[random?.Next(lengths.Length) ?? 0];
            RevertPages(random);
            EnsureCapacity(length);
            if (length < _length)
                _bytes.AsSpan((int)length, (int)(_length - length)).Clear();
            _length = length;
            _undoLog.Clear();
        }
    }

    /// <summary>
    /// Undoes unflushed writes page by page. Each page draws its own number of writes to keep: after three writes, a
    /// page that draws 1 keeps its part of the first write and loses its parts of the other two.
    /// </summary>
    private void RevertPages(Random? random)
    {
        var keptWritesByPage = new Dictionary<long, int>();
        for (var writeIndex = _undoLog.Count - 1; writeIndex >= 0; writeIndex--)
        {
            var undo = _undoLog[writeIndex];
            for (var page = undo.Position / pageBytes; page * pageBytes < undo.End; page++)
            {
                if (!keptWritesByPage.TryGetValue(page, out var keptWrites))
                {
                    keptWrites = random?.Next(_undoLog.Count + 1) ?? 0;
                    keptWritesByPage[page] = keptWrites;
                }

                if (writeIndex >= keptWrites)
                    RestorePage(undo, page);
            }
        }
    }

    /// <summary>
    /// Undoes the part of a write that falls into one page. Bytes beyond the previous end of the file become zeros.
    /// </summary>
    private void RestorePage(in UndoEntry undo, long page)
    {
        var from = Math.Max(undo.Position, page * pageBytes);
        var to = Math.Min(undo.End, (page + 1) * pageBytes);
        if (from >= to)
            return;
        EnsureCapacity(to);
        var bytes = _bytes.AsSpan((int)from, (int)(to - from));
        bytes.Clear();

        // The saved bytes stop at the previous end of the file, which can be before, inside or after this page.
        var savedEnd = undo.Position + undo.PreviousBytes.Length;
        var savedCount = (int)Math.Clamp(savedEnd - from, 0, bytes.Length);
        if (savedCount > 0)
            undo.PreviousBytes.AsSpan((int)(from - undo.Position), savedCount).CopyTo(bytes);
    }

    /// <summary>Saves a byte range and the length for undo, before they change.</summary>
    private void RecordChange(long from, long to)
    {
        ChangeCount++;
        _lastWriteTime = owner.Time?.GetUtcNow();
        if (!canCrash)
            return;
        byte[] previousBytes = from < _length ? _bytes[(int)from..(int)Math.Min(to, _length)] : [];
        _undoLog.Add(new UndoEntry(from, to, previousBytes, _length));
    }

    private void EnsureCapacity(long length)
    {
        if (length <= _bytes.Length)
            return;
        if (length > Array.MaxLength)
            throw new IOException($"A file in memory has at most {Array.MaxLength:N0} bytes");
        Array.Resize(ref _bytes, (int)Math.Min(Array.MaxLength, Math.Max(length, _bytes.Length * 2L)));
    }

    /// <summary>The previous bytes of a range, up to the previous end of the file, and the previous length.</summary>
    private readonly record struct UndoEntry(long Position, long End, byte[] PreviousBytes, long PreviousLength);
}
