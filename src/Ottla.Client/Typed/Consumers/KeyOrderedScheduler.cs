using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Schedules consumed records for parallel handlers, so that records with the same key run in order, and tracks how far
/// each partition may be committed. A job is one record with its handler call. This class is not thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// Jobs with the same partition and key form a queue. If offsets 5 and 6 have key A and 7 has key B, then 5 and 7 are
/// runnable, while 6 waits until 5 has ended. Runnable jobs get the <c>MaxConcurrency</c> slots, oldest first.
/// </para>
/// <para>
/// Each partition has a <see cref="PartitionWindow"/>, which tracks its jobs from the first unfinished offset on. A
/// runnable job is "blocked" if it is too far ahead of that offset or its partition is paused. It then waits in the
/// window and takes no slot, so a slow key stalls no other partition.
/// </para>
/// </remarks>
internal sealed class KeyOrderedScheduler(KafkaParallelOptions options)
{
    private readonly Dictionary<TopicPartition, PartitionWindow> _windows = [];

    /// <summary>
    /// The newest job of each key. A key's queue is linked from oldest to newest through
    /// <see cref="ParallelJob.NextWithSameKey"/>.
    /// </summary>
    private readonly Dictionary<PartitionAndKey, ParallelJob> _lastJobByKey = [];

    /// <summary>The jobs that are first for their key, have not started and are not blocked, oldest first.</summary>
    private readonly PriorityQueue<ParallelJob, long> _runnable = new();
    private readonly Dictionary<ConsumedRecord, ParallelJob> _running = new(ReferenceEqualityComparer.Instance);
    private HashSet<TopicPartition> _paused = [];
    private long _nextArrivalSequence;

    /// <summary>The running jobs that have given up their slot while they wait for a retry.</summary>
    private int _suspendedCount;
    private bool _hasFailed;

    /// <summary>
    /// Whether a runnable job is queued for every concurrency slot, so that more records would only take memory.
    /// </summary>
    public bool IsSaturated => _runnable.Count >= options.MaxConcurrency;

    private bool HasFreeSlot => _running.Count - _suspendedCount < options.MaxConcurrency;

    public bool Accepts(TopicPartition partition)
    {
        if (IsSaturated)
            return false;
        return !_windows.TryGetValue(partition, out var window) || window.AcceptsRecords;
    }

    public void Add(ConsumedRecord record, Func<Task> run)
    {
        var window = GetOrCreateWindow(new TopicPartition(record.Topic, record.Partition));
        var job = window.Add(record, _nextArrivalSequence++, run);
        var previous = AppendToKeyQueue(job);
        if (previous is null)
            _runnable.Enqueue(job, job.Sequence);
        else
            previous.NextWithSameKey = job;
    }

    /// <summary>Marks the oldest job that may run as running, and returns it, or null if there is none.</summary>
    public ParallelJob? StartNextJob()
    {
        while (!_hasFailed && HasFreeSlot && _runnable.TryDequeue(out var job, out _))
        {
            if (job.Window.IsCutOff(job))
            {
                // The job will never start: its partition was stopped, a seek skips it, or an earlier record was left
                // unfinished.
                RemoveFromKeyQueue(job);
            }
            else if (job.Window.MustWait(job))
            {
                // Index is the job's arrival order within its partition. Sequence is its order among all partitions.
                job.Window.BlockedJobs.Enqueue(job, job.Index);
            }
            else
            {
                job.Window.OnJobStarted(job);
                _running.Add(job.Record, job);
                return job;
            }
        }

        return null;
    }

    public ParallelJob RunningJobOf(ConsumedRecord record) => _running[record];

    /// <summary>
    /// Frees the concurrency slot of a running job while it waits for a retry, so that other partitions can use it.
    /// </summary>
    public void Suspend()
    {
        _suspendedCount++;
        Invariant.That(_suspendedCount <= _running.Count);
    }

    /// <summary>Gives a suspended job a concurrency slot again, if one is free.</summary>
    public bool TryResume()
    {
        Invariant.That(_suspendedCount > 0);
        if (!HasFreeSlot)
            return false;
        _suspendedCount--;
        return true;
    }

    /// <summary>
    /// Records that a handler has returned, and lets the next job with its key run. After a failure, the record stays
    /// unfinished, and no job of any partition starts any more.
    /// </summary>
    public void EndJob(ParallelJob job, bool hasSucceeded)
    {
        var wasRunning = _running.Remove(job.Record);
        Invariant.That(wasRunning);
        _hasFailed |= !hasSucceeded;
        // A handler that has abandoned its record returns normally, but has not processed it.
        job.Window.OnJobEnded(job, isFinished: hasSucceeded && !job.IsAbandoned);
        RemoveFromKeyQueue(job);
        RequeueUnblockedJobs(job.Window);
    }

    /// <summary>Starts no more records of these partitions.</summary>
    /// <param name="runsOvertaken">
    /// Makes an exception for records below one that has started. If offset 7 has started, 6 still runs, so that both
    /// can be committed.
    /// </param>
    public void Stop(IEnumerable<TopicPartition> partitions, bool runsOvertaken)
    {
        foreach (var partition in partitions)
            GetOrCreateWindow(partition).Stop(runsOvertaken);
    }

    /// <summary>Pauses these partitions, and resumes all others.</summary>
    public void SetPaused(IEnumerable<TopicPartition> partitions)
    {
        _paused = [.. partitions];
        foreach (var (partition, window) in _windows)
        {
            window.IsPaused = _paused.Contains(partition);
            RequeueUnblockedJobs(window);
        }
    }

    public void RequestSeek(TopicPartition partition, StartAt target) =>
        GetOrCreateWindow(partition).RequestSeek(target);

    /// <summary>
    /// Returns the requested seeks that no longer wait for a handler. The caller must apply them to the consumer, and
    /// <see cref="Drop"/> their partitions.
    /// </summary>
    public Dictionary<TopicPartition, StartAt> ReadySeeks() =>
        _windows
            .Values.Where(window => window.ReadySeek is not null)
            .ToDictionary(window => window.Partition, window => window.ReadySeek!.Value);

    /// <summary>
    /// Forgets the records of partitions. Those that are running still hold back later records with their keys.
    /// </summary>
    public void Drop(IEnumerable<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            if (!_windows.Remove(partition, out var window))
                continue;
            window.Stop(runsOvertaken: false);
            // The stop has cut off all blocked jobs. Requeuing them lets StartNextJob drop them and free their keys.
            RequeueUnblockedJobs(window);
            Invariant.That(window.BlockedJobs.Count == 0);
        }
    }

    /// <summary>Whether no record of these partitions is running or will start.</summary>
    public bool IsDrained(HashSet<TopicPartition> partitions)
    {
        if (_running.Values.Any(job => partitions.Contains(job.Window.Partition)))
            return false;
        // After a failure, no waiting job starts any more.
        if (_hasFailed)
            return true;

        return !partitions.Any(partition => _windows.GetValueOrDefault(partition)?.HasWork == true);
    }

    /// <summary>Returns the tracked partitions, including dropped ones that still have a running job.</summary>
    public HashSet<TopicPartition> Partitions() =>
        [.. _windows.Keys, .. _running.Values.Select(job => job.Window.Partition)];

    public Dictionary<TopicPartition, Offset> FirstUnfinishedOffsets() =>
        _windows
            .Values.Where(window => window.CommitPosition is not null)
            .ToDictionary(window => window.Partition, window => window.CommitPosition!.Value);

    private PartitionWindow GetOrCreateWindow(TopicPartition partition)
    {
        if (_windows.TryGetValue(partition, out var window))
            return window;

        window = new PartitionWindow(partition, options.InFlightLimit, options.MaxConcurrency)
        {
            IsPaused = _paused.Contains(partition),
        };
        _windows[partition] = window;
        return window;
    }

    private void RequeueUnblockedJobs(PartitionWindow window)
    {
        while (window.BlockedJobs.TryPeek(out var job, out _) && !window.MustWait(job))
            _runnable.Enqueue(window.BlockedJobs.Dequeue(), job.Sequence);
    }

    /// <summary>
    /// Returns the previous job with the same key, for which this one must wait. Null if there is none, or the record
    /// has no key.
    /// </summary>
    private ParallelJob? AppendToKeyQueue(ParallelJob job)
    {
        if (job.OrderingKey is not { } key)
            return null;

        _lastJobByKey.Remove(key, out var previous);
        _lastJobByKey.Add(key, job);
        return previous;
    }

    /// <summary>Removes a job from the front of its key's queue, and makes the next one runnable.</summary>
    private void RemoveFromKeyQueue(ParallelJob job)
    {
        if (job.NextWithSameKey is { } next)
            _runnable.Enqueue(next, next.Sequence);
        else if (job.OrderingKey is { } key)
            _lastJobByKey.Remove(key);
    }
}
