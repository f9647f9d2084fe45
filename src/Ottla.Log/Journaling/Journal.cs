using Ottla.Log.State;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Log.Journaling;

/// <summary>
/// Makes the appends of many logs of one log directory durable with one write, called a round. Their segments are
/// flushed later, which frees the rounds.
/// </summary>
/// <remarks>
/// <para>
/// A log's records below its durable end are either flushed in its segments, or in live entries that continue those
/// without a hole. The journal never refuses a write: a log that it does not take is flushed in place by the caller.
/// </para>
/// <para>
/// Thread-safe. One lock is held for each round and each change of the files, so at most one write is under way, and
/// only the last round can be torn. Appends never take that lock.
/// </para>
/// </remarks>
internal sealed class Journal : IJournal
{
    private readonly Lock _lock = new();
    private readonly LogContext _context;
    private readonly JournalLimits _limits;
    private readonly JournalFiles _files;
    private readonly Round _round;

    /// <summary>
    /// The logs with live entries, including deleted ones. A log is added before a round takes its appends. It changes
    /// under the lock.
    /// </summary>
    private readonly SharedTable<LogId, JournaledLog> _logs = new();
    private volatile State _state = State.Recovering;
    private volatile bool _hasFiles;
    private long _lastRoundMs;

    /// <summary>When the files were last deleted, or the first one was created.</summary>
    private long _renewedMs;
    private int _openLogCount;

    public Journal(LogContext context, string directory, JournalMarker marker, JournalLimits limits, long salt)
    {
        limits.AssertConsistent();
        (_context, _limits, Marker) = (context, limits, marker);
        _files = new JournalFiles(context, directory, marker, limits, salt);
        _round = new Round(limits);
    }

    private enum State
    {
        /// <summary>The files of the previous run have not been deleted yet.</summary>
        Recovering,
        Open,

        /// <summary>The last round found no room.</summary>
        Full,
        Stopped,
    }

    public JournalMarker Marker { get; }

    public bool HasFiles => _hasFiles;

    /// <summary>Whether there is anything for <see cref="FindUpkeep"/> to look at. It does not block.</summary>
    public bool IsInUse => _hasFiles || _state == State.Full;

    /// <summary>Whether the logs should be flushed now, to make room for further rounds. It does not block.</summary>
    public bool NeedsRoom { get; private set; }

    /// <summary>Allows rounds. Call it once the previous run's files are gone.</summary>
    public void Open()
    {
        lock (_lock)
        {
            Invariant.That(_state == State.Recovering);
            _state = State.Open;
        }
    }

    /// <summary>Whether a round can make the log's latest appends durable. It does not block.</summary>
    public bool Accepts(LogState log) =>
        _state == State.Open
        && log.UnjournaledOrNull?.Bytes <= _limits.EntryBytesMax
        && log.Durability.IsFolderDurable
        && !log.TopicId.IsZero;

    /// <summary>
    /// Writes one round, and raises the durable ends of the logs that it has taken. Returns how many of the first logs
    /// it has dealt with. The others need another round.
    /// </summary>
    /// <exception cref="IOException">The round was not written.</exception>
    public int WriteRound(IReadOnlyList<LogState> logs)
    {
        lock (_lock)
        {
            var count = 0;
            try
            {
                while (count < logs.Count && TryCollect(logs[count]))
                    count++;
                if (_round.Entries.Count > 0)
                    WriteCollected();
            }
            finally
            {
                _round.Clear();
                NoteFiles();
            }

            Invariant.That(count > 0 || logs.Count == 0);
            return count;
        }
    }

    public bool MayHaveEntriesOf(LogId id) => _logs.ContainsKey(id);

    public void AwaitRound() => _lock.EnterScope().Dispose();

    public void VoidEntriesOf(LogId id)
    {
        if (!MayHaveEntriesOf(id))
            return;
        lock (_lock)
        {
            if (_logs.GetValueOrDefault(id)?.LastEntry is { } last)
                _files.Void(last);
            _logs.TryRemove(id, out _);
        }
    }

    /// <summary>Decides which files to free next, and returns null if none. Only one upkeep may be under way.</summary>
    /// <param name="isDiskFull">Whether an append has failed for lack of space.</param>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    public JournalUpkeep? FindUpkeep(bool isDiskFull, long usableBytes)
    {
        lock (_lock)
        {
            if (_state is not (State.Open or State.Full))
                return null;

            var isIdle = _context.ElapsedMs - _lastRoundMs >= _limits.IdleMs;
            var isOld = _context.ElapsedMs - _renewedMs >= _limits.LifetimeMs;
            var givesBackSpace = isDiskFull || usableBytes < _files.Bytes;
            var deletesFiles = _files.Count > 0 && (isIdle || isOld || givesBackSpace || _files.IsIncomplete);
            if (deletesFiles || _state == State.Full)
                _files.CloseNewest();
            PruneLogs();
            NoteFiles();
            if (deletesFiles || NeedsRoom)
                return new JournalUpkeep(JournaledLogs(), _files.FullCount, deletesFiles);

            // There is nothing to free, so let the next round see whether the disk has room again.
            _state = State.Open;
            return null;
        }
    }

    /// <summary>Frees the files of an upkeep whose logs have all been flushed since it was found.</summary>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    public void Free(JournalUpkeep upkeep)
    {
        if (upkeep.DeletesFiles)
        {
            ChangeFiles(() =>
            {
                _files.Delete(upkeep.FileCount);
                _renewedMs = _context.ElapsedMs;
            });
            return;
        }

        // The lock is released after each file, so that rounds continue.
        for (var i = 0; i < upkeep.FileCount; i++)
            ChangeFiles(_files.RecycleOldest);
    }

    /// <summary>Waits for the round under way. No later one is written, and no upkeep frees a file.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _state = State.Stopped;
            _files.CloseNewest();
        }
    }

    /// <summary>Deletes the files of a stopped journal. All its logs must have been flushed.</summary>
    public void Delete()
    {
        lock (_lock)
        {
            Invariant.That(_state == State.Stopped);
            _files.Delete(_files.FullCount);
            NoteFiles();
        }
    }

    /// <summary>Adds the log's appends to the round if it can. Returns false if they need the next round.</summary>
    private bool TryCollect(LogState log)
    {
        if (!Accepts(log) || log.Folder.IsClosed)
            return true;

        var appends = log.UnjournaledOrNull!;
        appends.Journal = this;
        var journaled = _logs.GetOrAdd(LogId.Of(log), static _ => new JournaledLog());
        var generation = log.Durability.TruncationGeneration;
        if (appends.Take(Math.Min(_limits.EntryBytesMax, _round.FreeBytes)) is not { } range)
            return appends.Bytes == 0 || !Accepts(log) || _round.Entries.Count == 0;

        var durableEnd = log.Durability.DurableEnd;
        var continuesDurableRecords = range.StartOffset <= durableEnd && durableEnd < range.After.End;
        if (!continuesDurableRecords || log.Folder.IsClosed)
            return true;

        journaled.Log = log;
        _round.TryAdd(log, range, generation);
        return true;
    }

    private void WriteCollected()
    {
        _lastRoundMs = _context.ElapsedMs;
        if (_files.Count == 0)
            _renewedMs = _lastRoundMs;
        EntryLocation? written = null;
        try
        {
            written = _files.TryWrite(_round);
        }
        finally
        {
            if (written is null)
                _state = State.Full;
        }

        if (written is not { } start)
            return;
        foreach (var (log, position, end, generation) in _round.Entries)
        {
            _logs[LogId.Of(log)].LastEntry = start with { Position = start.Position + position };
            log.Durability.RaiseDurableEnd(end, generation);
        }
    }

    private void ChangeFiles(Action change)
    {
        lock (_lock)
        {
            if (_state == State.Stopped)
                return;

            change();
            PruneLogs();
            if (_files.Count == 0)
                _round.DropBuffer();
            _state = State.Open;
            NoteFiles();
        }
    }

    /// <summary>Forgets the logs without live entries. Of a deleted log, it keeps only what voiding needs.</summary>
    private void PruneLogs()
    {
        var firstLive = _files.FirstLiveSequence;
        _openLogCount = 0;
        foreach (var (id, journaled) in _logs)
        {
            if (journaled.LastEntry is not { } last || last.Sequence < firstLive)
                _logs.TryRemove(id, out _);
            else if (journaled.Log is { Folder.IsClosed: false })
                _openLogCount++;
            else
                journaled.Log = null;
        }
    }

    private List<LogState> JournaledLogs() => [.. _logs.Select(entry => entry.Value.Log).OfType<LogState>()];

    private void NoteFiles()
    {
        _hasFiles = _files.Count > 0;
        NeedsRoom = _files.FullCount > 0 && (_state == State.Full || IsDueForFlush);
    }

    private bool IsDueForFlush => _files.FullCount >= _limits.FullFilesBeforeFlush(_openLogCount, _files.AllowedCount);

    private sealed class JournaledLog
    {
        public LogState? Log { get; set; }

        /// <summary>Marking it voids all entries of the log.</summary>
        public EntryLocation? LastEntry { get; set; }
    }
}

/// <summary>The oldest files of a journal, which can be freed once these logs are flushed.</summary>
/// <param name="DeletesFiles">Whether the space is given back instead of being reused.</param>
internal sealed record JournalUpkeep(List<LogState> Logs, int FileCount, bool DeletesFiles);
