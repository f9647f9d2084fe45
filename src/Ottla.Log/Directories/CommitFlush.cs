using Ottla.Protocol.Primitives;

namespace Ottla.Log.Directories;

/// <summary>Learns that a log's durable end may have risen, or that its directory has failed.</summary>
public interface ICommitFlushListener
{
    /// <summary>It runs on a thread that serves all logs of the directory, so it must not block.</summary>
    void OnCommitFlushEnded();
}

/// <summary>The progress of one log through its directory's <see cref="CommitFlusher"/>. Thread-safe.</summary>
/// <remarks>
/// While it is active, exactly one queue or one thread of the flusher has it, so a log is never in a round and flushed
/// in place at once.
/// </remarks>
public sealed class CommitFlush(LogPlace place, ICommitFlushListener listener)
{
    private readonly Lock _waitLock = new();
    private bool _isActive;
    private Action? _request;

    /// <summary>Shared by all who wait. They wait for the highest of their offsets.</summary>
    private TaskCompletionSource? _wait;
    private Offset _awaitedEnd;

    public PartitionLog Log => place.Log;

    public LogPlace Place => place;

    /// <summary>The log end offset when the current round began. Only that round uses it.</summary>
    public Offset EndBeforeRound { get; set; }

    /// <summary>False once the log needs no flush, or can get none.</summary>
    public bool IsNeeded => Log.AwaitsCommitFlush && !Log.IsClosed && place.Directory.IsOnline;

    /// <summary>Makes sure that the records which are now in the log become durable. It does not block.</summary>
    public void Request() => place.Directory.CommitFlusher.Request(this);

    /// <summary>Returns true if the caller must queue it.</summary>
    public bool TryActivate() => !Interlocked.Exchange(ref _isActive, true);

    /// <summary>Completes when the records that are now in the log are durable, or can no longer become so.</summary>
    /// <remarks>
    /// The caller's continuation runs on a thread of the flusher, and must leave it before it blocks.
    /// </remarks>
    public Task RequestAndWait()
    {
        Task durable;
        lock (_waitLock)
        {
            _awaitedEnd = Log.LogEndOffset;
            durable = (_wait ??= new()).Task;
        }

        Request();
        return durable;
    }

    /// <summary>Ends an attempt, notifies those who wait, and requests the next if records remain.</summary>
    public void End()
    {
        // The fence makes this thread see the append of any writer that has found the flush still active.
        var wasActive = Interlocked.Exchange(ref _isActive, false);
        Invariant.That(wasActive);

        // This is decided first. A background flush can make the rest durable at any time, and notifies nobody.
        var needsAnother = IsNeeded;
        listener.OnCommitFlushEnded();
        TakeWaitIfOver()?.SetResult();

        // No flush counts during a truncation, so an immediate request would keep the disk busy for nothing.
        if (needsAnother)
            Log.State.Durability.RunAfterTruncation(_request ??= Request);
    }

    private TaskCompletionSource? TakeWaitIfOver()
    {
        lock (_waitLock)
        {
            if (_wait is not { } wait || (IsNeeded && Log.DurableEnd < _awaitedEnd))
                return null;
            _wait = null;
            return wait;
        }
    }
}
