using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Decides which of a partition's records may start in parallel handlers, and what may be committed. For example, with
/// a window size of 4 and record 10 unfinished, records 11 to 13 may run, record 14 must wait, and the commit position
/// stays at 10. It has no I/O and no lock.
/// </summary>
/// <remarks>
/// <para>
/// Each record is a job with a consecutive index. The window begins at the first unfinished record. Finished records
/// after that one still count toward its size, because they are uncommitted and a restart would repeat them.
/// </para>
/// <para>
/// Records with the same key run in order, so 12 can "overtake" 11: it starts while 11 still waits for 10.
/// </para>
/// <para>
/// A stop, a seek or a failed handler sets a "cutoff": the window accepts no more records, and those after the cutoff
/// never start. A seek then proceeds in three steps:
/// </para>
/// <list type="number">
/// <item>The cutoff moves to the last started record, here 12, so that the seek cannot skip the overtaken 11.</item>
/// <item>The records up to the cutoff finish. Meanwhile the commit position does not advance.</item>
/// <item>The consumer applies <see cref="ReadySeek"/>, and a new window replaces this one.</item>
/// </list>
/// <para>
/// A seek back to offset 11 delivers 11 and 12 again anyway, so its cutoff is 10.
/// </para>
/// </remarks>
/// <param name="runningMax">
/// The most records that may run at once. Records that wait for a retry count too, so that an outage does not use up
/// the attempts of a whole window at once.
/// </param>
internal sealed class PartitionWindow(TopicPartition partition, long windowSize, int runningMax)
{
    private const long BeforeFirstIndex = -1;
    private const long NoCutoff = long.MaxValue;

    private readonly LinkedList<ParallelJob> _unfinished = new();
    private long _nextIndex;
    private long _highestStartedIndex = BeforeFirstIndex;

    /// <summary>
    /// The highest index that may still start. It never rises, because a record could then run although an earlier one
    /// with its key was skipped.
    /// </summary>
    private long _cutoffIndex = NoCutoff;
    private int _runningCount;
    private PendingSeek? _pendingSeek;

    public TopicPartition Partition => partition;

    public bool IsPaused { get; set; }

    /// <summary>
    /// The records, by index, that are next for their keys but must wait for the window or for the end of a pause.
    /// </summary>
    public PriorityQueue<ParallelJob, long> BlockedJobs { get; } = new();

    public bool AcceptsRecords => _cutoffIndex == NoCutoff && _unfinished.Count < windowSize;

    /// <summary>
    /// Whether the partition is not paused and has an unfinished record that is running or may still start.
    /// </summary>
    public bool HasWork => !IsPaused && HasUnfinishedUpTo(_cutoffIndex);

    /// <summary>Where another consumer would have to continue. Null if all records are finished.</summary>
    public Offset? CommitPosition => _pendingSeek?.CommitPosition ?? FirstUnfinished?.Record.Offset;

    /// <summary>
    /// The target of the requested seek, once the consumer may apply it. Null if there is no seek, or while running or
    /// overtaken records delay it.
    /// </summary>
    public StartAt? ReadySeek
    {
        get
        {
            if (_pendingSeek is null || _runningCount > 0 || HasUnfinishedUpTo(_pendingSeek.LastIndexToFinish))
                return null;
            return _pendingSeek.Target;
        }
    }

    private ParallelJob? FirstUnfinished => _unfinished.First?.Value;

    /// <param name="sequence">The record's place in the arrival order of all partitions.</param>
    public ParallelJob Add(ConsumedRecord record, long sequence, Func<Task> run)
    {
        var job = new ParallelJob(record, sequence, this, run) { Index = _nextIndex++ };
        job.Node = _unfinished.AddLast(job);
        return job;
    }

    public bool IsCutOff(ParallelJob job) => job.Index > _cutoffIndex;

    /// <summary>
    /// Whether a job cannot start yet, but may later. False for a job that is cut off, which never starts.
    /// </summary>
    public bool MustWait(ParallelJob job)
    {
        if (IsCutOff(job))
            return false;
        if (IsPaused || _runningCount >= runningMax)
            return true;

        var isBeyondWindow = job.Index - FirstUnfinished!.Index >= windowSize;
        return isBeyondWindow;
    }

    public void OnJobStarted(ParallelJob job)
    {
        Invariant.That(!IsCutOff(job) && !MustWait(job));
        _highestStartedIndex = Math.Max(_highestStartedIndex, job.Index);
        _runningCount++;
    }

    /// <summary>
    /// Notes that a handler has returned. If it failed or gave up, its record stays unfinished, and no later record
    /// starts.
    /// </summary>
    public void OnJobEnded(ParallelJob job, bool isFinished)
    {
        Invariant.That(_runningCount > 0);
        _runningCount--;
        if (isFinished)
            _unfinished.Remove(job.Node!);
        else
            _cutoffIndex = Math.Min(_cutoffIndex, job.Index - 1);
    }

    /// <summary>Lowers the cutoff, so that no new records start.</summary>
    /// <param name="runsOvertaken">
    /// Still starts the records that a later one has overtaken, so that all work can be committed.
    /// </param>
    public void Stop(bool runsOvertaken) =>
        _cutoffIndex = Math.Min(_cutoffIndex, runsOvertaken ? _highestStartedIndex : BeforeFirstIndex);

    /// <summary>
    /// Registers a seek and stops starting the records after it. The seek is ready when the running and overtaken
    /// records have finished.
    /// </summary>
    public void RequestSeek(StartAt target)
    {
        // Concurrent handlers may each seek back to their own record, say to 11 and to 13. The earlier target wins, so
        // that both are delivered again. A previous seek that is already ready is simply replaced.
        if (_pendingSeek is not null && ReadySeek is null)
            target = EarlierTarget(_pendingSeek.Target, target);

        // Wait for the records up to the last one that had started at the first seek.
        var lastIndexToFinish = _pendingSeek?.LastIndexToFinish ?? _highestStartedIndex;
        var commitPosition = CommitPosition;

        // Only a seek to an explicit offset shows which records it delivers again. Those need not finish first, and
        // must not be committed.
        if (target.Offset is { } targetOffset)
        {
            var firstRedelivered = _unfinished.FirstOrDefault(job => job.Record.Offset >= targetOffset);
            if (firstRedelivered is not null)
                lastIndexToFinish = Math.Min(lastIndexToFinish, firstRedelivered.Index - 1);

            if (targetOffset < commitPosition)
                commitPosition = targetOffset;
        }
        _pendingSeek = new PendingSeek(target, lastIndexToFinish, commitPosition);
        _cutoffIndex = Math.Min(_cutoffIndex, lastIndexToFinish);
    }

    private bool HasUnfinishedUpTo(long index) => FirstUnfinished is { } first && first.Index <= index;

    private StartAt EarlierTarget(StartAt left, StartAt right)
    {
        if (left == StartAt.Earliest || right == StartAt.Latest)
            return left;
        if (right == StartAt.Earliest || left == StartAt.Latest)
            return right;
        if (left.Offset is { } first && right.Offset is { } second)
            return StartAt.At(Offset.Min(first, second));
        // If neither is an offset, both are timestamps.
        var onlyOffset = left.Offset ?? right.Offset;
        if (onlyOffset is null)
            return left.Timestamp <= right.Timestamp ? left : right;

        // One is an offset and the other a timestamp, which only the broker could compare. Seek to the offset or the
        // commit position, whichever is earlier. The commit position is at or before every running record, so both
        // handlers get their records again.
        var offset = onlyOffset.Value;
        return StartAt.At(Offset.Min(offset, CommitPosition ?? offset));
    }

    /// <summary>A seek that was requested, and that the consumer has not applied yet.</summary>
    /// <param name="LastIndexToFinish">The records up to this index must finish first.</param>
    /// <param name="CommitPosition">
    /// Commits stay here meanwhile, because a handler that seeks may not have processed its record.
    /// </param>
    private sealed record PendingSeek(StartAt Target, long LastIndexToFinish, Offset? CommitPosition);
}
