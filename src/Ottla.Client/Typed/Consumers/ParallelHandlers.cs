using System.Runtime.ExceptionServices;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Runs the application's handler for several consumed records at once, on the thread pool. Each running handler takes
/// one of <c>MaxConcurrency</c> slots. It is thread-safe, and no handler runs under its lock.
/// </summary>
/// <remarks>
/// <para>
/// The consume loop adds each polled record as a job, and commits <see cref="FirstUnfinishedOffsets"/>.
/// <see cref="KeyOrderedScheduler"/> decides which job may start, so that records with the same key stay in order.
/// </para>
/// <para>
/// If offsets 5 and 6 have key A and 7 has key B, then 7 overtakes 6, which still waits for 5. Until 6 has finished, no
/// commit can cover 7. A stop or rebalance therefore first runs the overtaken records, so that the next consumer need
/// not repeat 7.
/// </para>
/// </remarks>
internal sealed class ParallelHandlers(KafkaParallelOptions options, TimeProvider time) : IBackpressure
{
    private readonly Lock _lock = new();
    private readonly KeyOrderedScheduler _scheduler = new(options);

    /// <summary>
    /// The partitions whose records the consumer withholds because <see cref="Accepts"/> returned false.
    /// </summary>
    private readonly HashSet<TopicPartition> _refusedPartitions = [];

    /// <summary>
    /// The handlers that gave up their slot in <see cref="ReleaseSlotDuring"/> and now need one to continue.
    /// </summary>
    private readonly Queue<TaskCompletionSource> _slotWaiters = new();
    private TaskCompletionSource _backpressureRelieved = NewSignal();

    /// <summary>Wakes the callers of <see cref="Drain"/> when the jobs change. Null if no caller is waiting.</summary>
    private TaskCompletionSource? _jobsChanged;
    private volatile ExceptionDispatchInfo? _failure;

    /// <summary>The first exception of a handler.</summary>
    public ExceptionDispatchInfo? Failure => _failure;

    /// <summary>Completes when a partition that <see cref="Accepts"/> has refused can take records again.</summary>
    public Task Relieved => Volatile.Read(ref _backpressureRelieved).Task;

    /// <summary>
    /// Whether the partition can take more records. A refusal is remembered, so that <see cref="Relieved"/> completes
    /// when that changes.
    /// </summary>
    public bool Accepts(TopicPartition partition)
    {
        lock (_lock)
        {
            if (_scheduler.Accepts(partition))
                return true;
            _refusedPartitions.Add(partition);
            return false;
        }
    }

    /// <summary>Queues a record. <paramref name="run"/> calls the application's handler for it.</summary>
    public void Add(ConsumedRecord record, Func<Task> run) => UpdateAndSchedule(() => _scheduler.Add(record, run));

    /// <summary>
    /// Discards the queued records of partitions, for example after a revocation. Running handlers continue.
    /// </summary>
    public void Drop(IEnumerable<TopicPartition> partitions) => UpdateAndSchedule(() => _scheduler.Drop(partitions));

    public void SetPaused(IEnumerable<TopicPartition> partitions) =>
        UpdateAndSchedule(() => _scheduler.SetPaused(partitions));

    /// <summary>
    /// Requests a seek. It must wait for the partition's running handlers and overtaken records, and is then returned
    /// by <see cref="TakeReadySeeks"/>.
    /// </summary>
    public void RequestSeek(TopicPartition partition, StartAt target) =>
        UpdateAndSchedule(() => _scheduler.RequestSeek(partition, target));

    /// <summary>
    /// Stops starting records in all partitions, except overtaken ones. It does not wait for running handlers.
    /// </summary>
    public void BeginStop() => UpdateAndSchedule(() => _scheduler.Stop(_scheduler.Partitions(), runsOvertaken: true));

    /// <summary>
    /// Lets another record use the calling handler's slot while the handler waits, as during a retry backoff. Completes
    /// when the wait has ended and the handler has a slot again.
    /// </summary>
    public async Task ReleaseSlotDuring(Task waiting)
    {
        UpdateAndSchedule(_scheduler.Suspend);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var resumed = NewSignal();
        UpdateAndSchedule(() => _slotWaiters.Enqueue(resumed));
        await resumed.Task.ConfigureAwait(false);
    }

    /// <summary>
    /// Whether the handler of a running record should stop retrying and return. For example, a seek has moved back
    /// before the record, or <see cref="Drain"/> has timed out. In both cases the record will be delivered again.
    /// </summary>
    public bool ShouldAbandon(ConsumedRecord record)
    {
        lock (_lock)
        {
            var job = _scheduler.RunningJobOf(record);
            return job.Window.IsCutOff(job);
        }
    }

    /// <summary>
    /// Marks a running record as not processed, so that it is not committed when its handler returns. Unlike an
    /// exception from the handler, this does not stop the other partitions.
    /// </summary>
    public void Abandon(ConsumedRecord record)
    {
        lock (_lock)
            _scheduler.RunningJobOf(record).IsAbandoned = true;
    }

    /// <summary>
    /// Returns the requested seeks that no longer wait for a handler, and discards the queued records of their
    /// partitions. The caller must apply the seeks to the consumer.
    /// </summary>
    public Dictionary<TopicPartition, StartAt> TakeReadySeeks()
    {
        lock (_lock)
        {
            var seeks = _scheduler.ReadySeeks();
            if (seeks.Count > 0)
                Drop(seeks.Keys);
            return seeks;
        }
    }

    public HashSet<TopicPartition> Partitions()
    {
        lock (_lock)
            return _scheduler.Partitions();
    }

    public Dictionary<TopicPartition, Offset> FirstUnfinishedOffsets()
    {
        lock (_lock)
            return _scheduler.FirstUnfinishedOffsets();
    }

    /// <summary>Stops starting the records of these partitions, and waits until none of their handlers runs.</summary>
    /// <param name="runsOvertaken">
    /// Whether to run the overtaken records first, for at most the configured <c>DrainTimeout</c>.
    /// </param>
    /// <param name="timeoutMax">Replaces <c>DrainTimeout</c> if it is shorter.</param>
    public async Task Drain(HashSet<TopicPartition> partitions, bool runsOvertaken, TimeSpan? timeoutMax = null)
    {
        if (runsOvertaken)
        {
            var timeout = timeoutMax is { } max && max < options.DrainTimeout ? max : options.DrainTimeout;
            await StopAndWait(partitions, runsOvertaken: true)
                .WaitAsync(timeout, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // From here on, not even overtaken records start. Handlers that are already running are awaited without a
        // timeout.
        await StopAndWait(partitions, runsOvertaken: false).ConfigureAwait(false);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task StopAndWait(HashSet<TopicPartition> partitions, bool runsOvertaken)
    {
        UpdateAndSchedule(() => _scheduler.Stop(partitions, runsOvertaken));
        while (NextChangeUnlessDrained(partitions) is { } change)
            await change.ConfigureAwait(false);
    }

    /// <summary>
    /// Returns null if the partitions are drained, and otherwise a task that completes at the next change.
    /// </summary>
    private Task? NextChangeUnlessDrained(HashSet<TopicPartition> partitions)
    {
        lock (_lock)
        {
            if (_scheduler.IsDrained(partitions))
                return null;

            _jobsChanged ??= NewSignal();
            return _jobsChanged.Task;
        }
    }

    private void UpdateAndSchedule(Action change)
    {
        lock (_lock)
        {
            change();
            ScheduleJobs();
        }
    }

    /// <summary>
    /// Gives free slots to suspended handlers first and then to new jobs, and wakes the waiters. The caller must hold
    /// the lock.
    /// </summary>
    private void ScheduleJobs()
    {
        while (_slotWaiters.Count > 0 && _scheduler.TryResume())
            _slotWaiters.Dequeue().SetResult();
        while (_scheduler.StartNextJob() is { } job)
            _ = RunJob(job);
        _jobsChanged?.SetResult();
        _jobsChanged = null;
        SignalIfBackpressureRelieved();
    }

    /// <summary>
    /// Wakes the consumer's poll if a refused partition can take records again. The caller must hold the lock.
    /// </summary>
    private void SignalIfBackpressureRelieved()
    {
        var isBackpressureRelieved = !_scheduler.IsSaturated && _refusedPartitions.Any(_scheduler.Accepts);
        if (!isBackpressureRelieved)
            return;
        _refusedPartitions.Clear();
        Interlocked.Exchange(ref _backpressureRelieved, NewSignal()).SetResult();
    }

    private async Task RunJob(ParallelJob job)
    {
        // Continue on the thread pool, because the caller holds the lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        ExceptionDispatchInfo? failure = null;
        try
        {
            await job.Run().ConfigureAwait(false);
        }
        catch (Exception failed)
        {
            failure = ExceptionDispatchInfo.Capture(failed);
        }

        lock (_lock)
        {
            _failure ??= failure;
            _scheduler.EndJob(job, hasSucceeded: failure is null);
            ScheduleJobs();
        }
    }
}
