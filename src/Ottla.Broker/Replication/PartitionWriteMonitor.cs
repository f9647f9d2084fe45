using Ottla.Log.Directories;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication;

/// <summary>
/// Times the writes to a partition's log. Appends normally run on the network thread, so a write that stalls delays
/// other clients too. After a stall, the log counts as slow, and its work moves to the disk threads of its log
/// directory. Any thread.
/// </summary>
/// <remarks>
/// Every change to a log holds its writer lock. That lock belongs to the <see cref="HostedLog"/>, the partition's log
/// on this node, which stays the same object when the log moves to another directory.
/// </remarks>
internal sealed class PartitionWriteMonitor(Partition partition, ReplicaContext context)
{
    private EventLoop? _diskLoop;
    private LogDirectory? _diskLoopDirectory;

    /// <summary>The start timestamp of the write in progress, or 0 if there is none.</summary>
    private long _writingSince;
    private SlowWritePredictor _slowWritePredictor;

    /// <summary>
    /// Whether taking the writer lock or writing would probably block the calling thread: the current write has
    /// stalled, recent writes were slow, or the directory is saturated with writes.
    /// </summary>
    public bool IsSlow =>
        HasCurrentWriteLasted(DiskActivity.Stall)
        || _slowWritePredictor.IsSlow(context.Time)
        || partition.Directory?.Writes.IsSaturated == true;

    /// <summary>
    /// Whether a write has been in progress for so long that the disk must be hung, and not merely slow or busy.
    /// </summary>
    public bool IsHung => HasCurrentWriteLasted(DiskActivity.Hang) || partition.Directory?.Writes.IsHung == true;

    /// <summary>Runs work for this partition on a thread of its log directory, in the order of the calls.</summary>
    public void PostToDiskThread(Action work)
    {
        EventLoop? loop;
        // The append queue only serves as the lock object for the two loop fields. The loop is replaced when the log
        // moves to another directory.
        lock (partition.AppendQueue)
        {
            if (partition.Directory is { } directory && directory != _diskLoopDirectory)
                (_diskLoop, _diskLoopDirectory) = (context.Threads.NewLoop(directory, "appends"), directory);
            loop = _diskLoop;
        }

        // Without a log, the work can only refuse its batches, which does not block.
        if (loop is null)
            work();
        else
            loop.Post(work);
    }

    /// <summary>
    /// Continues the caller on a disk thread of the log directory, if this broker leads and the log is slow. Await it
    /// before taking the writer lock.
    /// </summary>
    public Task SwitchToDiskThreadIfSlow()
    {
        if (!IsSlow || !partition.IsLeader)
            return Task.CompletedTask;
        // The continuation runs synchronously, and therefore on the disk thread that completes the task.
        var moved = new TaskCompletionSource();
        PostToDiskThread(moved.SetResult);
        return moved.Task;
    }

    /// <summary>
    /// Tries to take the writer lock. It waits briefly, or not at all if the log is already slow. On success, the
    /// caller must release the lock.
    /// </summary>
    public bool TryEnterWriterLockQuickly(HostedLog hosted) =>
        hosted.Writer.TryEnter() || (!IsSlow && hosted.Writer.TryEnter(timeout: DiskActivity.Slow));

    /// <summary>Takes the writer lock for an append, and times it until the result is disposed.</summary>
    public TimedWrite EnterWriterLockAndTimeWrite(HostedLog hosted, long bytes) => new(this, hosted, bytes);

    /// <summary>
    /// Holds the writer lock until it is disposed. The measured time includes the wait for that lock.
    /// </summary>
    public readonly ref struct TimedWrite
    {
        private readonly PartitionWriteMonitor _monitor;
        private readonly HostedLog _hosted;
        private readonly DiskActivity.Operation _directoryWriteTimer;
        private readonly long _bytes;
        private readonly Offset _logEndBefore;

        public TimedWrite(PartitionWriteMonitor monitor, HostedLog hosted, long bytes)
        {
            (_monitor, _hosted, _bytes) = (monitor, hosted, bytes);
            _directoryWriteTimer = hosted.Directory.Writes.Begin(bytes);
            hosted.Writer.Enter();
            _logEndBefore = hosted.Log.LogEndOffset;
            Volatile.Write(ref monitor._writingSince, _directoryWriteTimer.Started);
        }

        public void Dispose()
        {
            _monitor.OnWriteEnded(
                _hosted,
                _directoryWriteTimer.Started,
                _bytes,
                hasAppended: _hosted.Log.LogEndOffset > _logEndBefore
            );
            _hosted.Writer.Exit();
            _directoryWriteTimer.Dispose();
        }
    }

    private void OnWriteEnded(HostedLog hosted, long started, long bytes, bool hasAppended)
    {
        // Once enough bytes have accumulated, this schedules their writeback from the page cache.
        partition.PageCache.NoteWritten(hosted.Place, bytes);
        _slowWritePredictor.RecordWrite(started, bytes, hasAppended, context.Time);
        Volatile.Write(ref _writingSince, 0);
    }

    private bool HasCurrentWriteLasted(TimeSpan duration)
    {
        var since = Volatile.Read(ref _writingSince);
        return since != 0 && context.Time.GetElapsedTime(since) >= duration;
    }
}
