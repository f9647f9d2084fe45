using Ottla.Log.State;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Journaling;

/// <summary>What a journal holds for one log.</summary>
/// <param name="LastVoid">The log's entries up to this one are void.</param>
/// <param name="Last">The log's last entry.</param>
/// <param name="End">The offset after that entry.</param>
internal sealed record StoredEntries(EntryLocation? LastVoid, EntryLocation Last, long End)
{
    public bool HasLiveEntry => LastVoid != Last;
}

/// <summary>Receives an entry. The batches are valid only during the call.</summary>
internal delegate void EntryVisitor(in EntryHeader header, EntryLocation location, Memory<byte> batches);

/// <summary>The journal that an earlier run has left in a log directory. One thread at a time uses it.</summary>
/// <remarks>
/// Rounds were written one at a time, so only the last can be torn, and nothing in it was acknowledged. An invalid or
/// missing round before an intact one is damage. The intact rounds after it are still used.
/// </remarks>
internal sealed class StoredJournal
{
    /// <summary>No release writes a longer file.</summary>
    private const int FileBytesMax = 64 << 20;

    private readonly IFileSystem _files;
    private readonly string _directory;

    /// <summary>
    /// All files in the order of their deletion: the live ones come last, and the oldest of them first.
    /// </summary>
    private readonly List<StoredFile> _stored;

    private StoredJournal(IFileSystem files, string directory, List<StoredFile> stored) =>
        (_files, _directory, _stored) = (files, directory, stored);

    /// <summary>Empty until <see cref="Verify"/> has run.</summary>
    public Dictionary<LogId, StoredEntries> Logs { get; } = [];

    /// <summary>The first file in or before which rounds are unreadable; null if there is none.</summary>
    public string? DamagedFile { get; private set; }

    /// <summary>The sequence number of the first intact round after the last damage.</summary>
    private long _firstSequenceAfterDamage;

    /// <summary>Returns null if the directory has no journal.</summary>
    /// <param name="entries">The listing of the directory.</param>
    public static StoredJournal? Find(IFileSystem files, string directory, IEnumerable<FileEntry> entries)
    {
        List<StoredFile> stored = [];
        foreach (var entry in entries)
        {
            if (IsJournalFile(entry))
                stored.Add(ReadHeader(files, Path.Combine(directory, entry.Name), entry.Length));
        }

        if (stored.Count == 0)
            return null;
        return new StoredJournal(files, directory, [.. stored.OrderBy(file => file.Header?.FirstSequence ?? 0)]);
    }

    /// <summary>Checks all rounds, and fills <see cref="Logs"/>.</summary>
    public void Verify()
    {
        // A file's header is flushed before its first round is written.
        if (_stored.Find(file => file.Header is null && file.Length > JournalFileHeader.BlockBytes) is { } unreadable)
            NoteDamage(unreadable, long.MaxValue);

        long? expected = null;
        foreach (var (file, bytes) in ReadLiveFiles())
        {
            var firstSequence = file.Header!.Value.FirstSequence;
            if (firstSequence > expected)
                NoteDamage(file, firstSequence);
            expected = VerifyRounds(file, bytes.Span);
            VisitEntries(file, bytes, Summarize);
        }
    }

    /// <summary>Whether damaged rounds may have held entries of this log that no later entry accounts for.</summary>
    public bool MayHaveLostEntriesOf(LogId id) =>
        DamagedFile is not null
        && !(Logs.TryGetValue(id, out var log) && log.Last.Sequence >= _firstSequenceAfterDamage);

    /// <summary>Visits the entries that are not void, in the order in which they were written.</summary>
    public void VisitLiveEntries(EntryVisitor visit)
    {
        foreach (var (file, bytes) in ReadLiveFiles())
            VisitEntries(file, bytes, VisitIfLive);

        void VisitIfLive(in EntryHeader header, EntryLocation location, Memory<byte> batches)
        {
            if (Logs[header.Log].LastVoid is not { } lastVoid || location.Follows(lastVoid))
                visit(header, location, batches);
        }
    }

    /// <summary>Durably voids the entries of a log.</summary>
    public void Void(LogId id)
    {
        if (!Logs.TryGetValue(id, out var log) || !log.HasLiveEntry)
            return;

        log.Last.Void(_files, BlockBuffer.Allocate(BlockBuffer.BlockBytes).Span);
        Logs[id] = log with { LastVoid = log.Last };
    }

    /// <summary>Gives back the space of the files that hold no rounds.</summary>
    public void DeleteFreeFiles()
    {
        foreach (var file in _stored.Where(file => file.Header == JournalFileHeader.Free))
            _files.DeleteFile(file.Path);
    }

    public void Delete()
    {
        foreach (var file in _stored)
            _files.DeleteFile(file.Path);
        _files.FlushDirectory(_directory);
    }

    private static bool IsJournalFile(FileEntry entry) =>
        !entry.IsDirectory
        && entry.Name.StartsWith(JournalFiles.NamePrefix, StringComparison.Ordinal)
        && !entry.Name.AsSpan(JournalFiles.NamePrefix.Length).ContainsAnyExceptInRange('0', '9');

    private static StoredFile ReadHeader(IFileSystem files, string path, long length) =>
        new(path, (int)Math.Min(length, FileBytesMax), JournalFileHeader.Read(files, path));

    private static void VisitEntries(StoredFile file, Memory<byte> bytes, EntryVisitor visit)
    {
        foreach (var (start, round) in file.Rounds)
        {
            for (var position = start + RoundHeader.Size; position < start + round.Bytes; )
            {
                var entry = EntryHeader.Read(bytes.Span[position..])
                    ?? throw new IOException($"{file.Path} has changed since it was verified");
                var location = new EntryLocation(file.Path, position, round.Sequence);
                visit(entry, location, bytes.Slice(position + EntryHeader.Size, entry.BatchBytes));
                position += entry.SizeWithBatches;
            }
        }
    }

    /// <summary>The files share one buffer, so each is valid only until the next is read.</summary>
    private IEnumerable<(StoredFile File, Memory<byte> Bytes)> ReadLiveFiles()
    {
        var buffer = LargeArrays.Allocate(_stored.Max(file => file.Length));
        foreach (var stored in _stored.Where(file => file.Header?.FirstSequence > 0))
        {
            int length;
            using (var file = _files.Open(stored.Path, OpenFor.Reading))
                length = file.ReadFully(0, buffer);
            yield return (stored, buffer.AsMemory(0, length));
        }
    }

    /// <summary>Lists the file's intact rounds, and returns the sequence number that must follow them.</summary>
    private long VerifyRounds(StoredFile file, ReadOnlySpan<byte> bytes)
    {
        var (salt, expected) = file.Header!.Value;
        for (var position = JournalFileHeader.BlockBytes; position < bytes.Length; )
        {
            if (RoundHeader.ReadIfIntact(bytes[position..], salt) is not { } round || round.Sequence < expected)
            {
                position += BlockBuffer.BlockBytes;
                continue;
            }

            if (round.Sequence > expected)
                NoteDamage(file, round.Sequence);
            file.Rounds.Add((position, round));
            expected = round.Sequence + 1;
            position += BlockBuffer.RoundUp(round.Bytes);
        }

        return expected;
    }

    private void Summarize(in EntryHeader header, EntryLocation location, Memory<byte> batches)
    {
        var lastVoid = header.IsVoid ? location : Logs.GetValueOrDefault(header.Log)?.LastVoid;
        Logs[header.Log] = new StoredEntries(lastVoid, location, header.End);
    }

    private void NoteDamage(StoredFile file, long nextIntactSequence)
    {
        DamagedFile ??= file.Path;
        _firstSequenceAfterDamage = Math.Max(_firstSequenceAfterDamage, nextIntactSequence);
    }

    /// <param name="Header">Null if it is incomplete or damaged.</param>
    private sealed record StoredFile(string Path, int Length, JournalFileHeader? Header)
    {
        /// <summary>The intact rounds with their positions.</summary>
        public List<(int Position, RoundHeader Header)> Rounds { get; } = [];
    }
}
