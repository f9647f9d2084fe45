using System.Buffers;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication.Following;

/// <summary>What a <see cref="FetchResponseApplier"/> needs from its fetcher.</summary>
internal interface IFetchLoop
{
    /// <summary>Null if the partition is no longer followed. The caller must hold the state machine's lock.</summary>
    Partition? Find(FollowKey key);

    /// <summary>Applies a command, and returns its partition if that is still followed.</summary>
    Partition? Apply(in FollowerCommand command, PendingBatch[] batchBuffer);

    /// <summary>Starts a run of the loop, which first waits for the flushes of the previous response.</summary>
    Task Run(List<PendingFlush>? flushing);

    /// <summary>A partition can be fetched again. The caller must hold the state machine's lock.</summary>
    void Wake();
}

/// <summary>
/// Passes the records of a fetch response to their logs, so that a slow log does not delay the other partitions.
/// </summary>
/// <remarks>
/// <para>
/// Each partition of a response becomes a command, such as an append or a truncation. Normally the fetch loop applies
/// the commands itself.
/// </para>
/// <para>
/// If a log is known to be slow, its records are copied and appended on a thread of its log directory. The partition is
/// suspended meanwhile, which means that fetches leave it out.
/// </para>
/// <para>
/// A log can also stall without warning. A run is one task that executes the fetch loop, normally for the fetcher's
/// whole life. If a run applies only a few commands in 100 ms, a watchdog timer starts a new run for the other
/// partitions. The old run ends when its blocked append returns.
/// </para>
/// </remarks>
internal sealed class FetchResponseApplier : IAsyncDisposable
{
    /// <summary>
    /// Beyond this many copied bytes, or the fetcher's own memory if that is less, the records of a slow log are
    /// dropped and fetched again later.
    /// </summary>
    private const int CopiedBytesMax = 32 << 20;

    /// <summary>
    /// Smaller copies would fill the young generation, and so cause most garbage collections. Larger ones are not
    /// pooled, because each thread would keep one.
    /// </summary>
    private const int PooledCopyBytesMax = 128 << 10;

    /// <summary>
    /// A run that applies this many commands within the stall limit is only busy with a large response. Moving
    /// thousands of fast appends to other threads would slow them down.
    /// </summary>
    private const int BusyRunCommandsMin = 20;

    /// <summary>A disk that is only a little slow can hold up the other disks' partitions for about a second.</summary>
    private const int ExtensionsMax = 10;

    private static readonly TimeSpan _stallLimit = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long the next fetch waits for flushes. It is shorter than the time after which the leader would consider
    /// this broker's replicas in other log directories slow too.
    /// </summary>
    private static readonly TimeSpan _flushLimit = TimeSpan.FromMilliseconds(1_500);

    private readonly IFetchLoop _fetchLoop;
    private readonly FollowerStateMachine _stateMachine;
    private readonly FetcherContext _context;
    private readonly int _leaderId;
    private readonly CancellationToken _stopping;
    private readonly ITimer _watchdog;

    // The following three fields are guarded by the state machine's lock.

    /// <summary>The runs and background appends that <see cref="DisposeAsync"/> must wait for.</summary>
    private readonly List<Task> _tasks = [];

    /// <summary>The run that is applying a response, which the watchdog would replace. Null if there is none.</summary>
    private FetchLoopRun? _applyingRun;

    /// <summary>The size of the copied records that wait for a disk thread.</summary>
    private long _copiedBytes;

    public FetchResponseApplier(
        IFetchLoop loop,
        FollowerStateMachine stateMachine,
        int leader,
        FetcherContext context,
        CancellationToken stopping
    )
    {
        (_fetchLoop, _stateMachine, _leaderId, _context, _stopping) = (loop, stateMachine, leader, context, stopping);
        _watchdog = context.Platform.Time.CreateTimer(
            _ => ReplaceStalledRun(),
            null,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>The total size of the records that this fetcher has received.</summary>
    public long FetchedBytes { get; private set; }

    public void Start()
    {
        lock (_stateMachine)
            TrackUntilDisposal(_fetchLoop.Run(flushing: null));
    }

    /// <summary>Waits for all runs and appends. The fetcher must be stopping.</summary>
    public async ValueTask DisposeAsync()
    {
        // A task can start further tasks, so repeat until none is left.
        while (GetUnfinishedTasks() is { Count: > 0 } running)
            await Task.WhenAll(running).ConfigureAwait(false);
        _watchdog.Dispose();
    }

    /// <summary>
    /// Applies a response, and completes when it is flushed as the topics require, because the leader treats
    /// everything below the next fetch offset as safe on this replica.
    /// </summary>
    public async Task ApplyAll(FetchResponse response, FetchLoopRun run)
    {
        if (!TryBeginApplying(response, run))
            return;

        _watchdog.Change(_stallLimit, Timeout.InfiniteTimeSpan);
        while (OffloadSlowAndTakeNextCommand(run, out var mayBlock) is { } command)
        {
            // A small response is handled on the network thread. Move to the thread pool before an append that may
            // block.
            var isOnNetworkThread = PollRound.Current is not null;
            if (mayBlock && isOnNetworkThread)
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var partition = _fetchLoop.Apply(command, run.BatchBuffer);
            var flushed = partition?.Follower.FlushAfter(command);
            if (TryCompleteCommand(run, command, flushed))
                continue;

            // The append stalled, so the watchdog has suspended this partition and started another run.
            await ResumeFetchingAfterFlush(flushed, command).ConfigureAwait(false);
            return;
        }

        if (run.IsReplaced)
            return;
        _watchdog.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        if (run.PendingFlushes is not null)
            await AwaitFlushes(run.PendingFlushes).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for the flushes, up to a time limit. A partition whose flush takes longer is left out of fetches until the
    /// flush ends, so that the others continue.
    /// </summary>
    public async Task AwaitFlushes(List<PendingFlush> flushes)
    {
        var all = Task.WhenAll(flushes.Select(flush => flush.Flushed));
        try
        {
            await AwaitAndLeaveFlushThread(all.WaitAsync(_flushLimit, _context.Platform.Time)).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            SuspendUnflushed(flushes);
        }

        lock (_stateMachine)
        {
            foreach (var flush in flushes)
                StopIfOffline(flush.Command);
        }
    }

    /// <summary>
    /// Turns the response into the run's commands, and puts the run under the watchdog. Returns false if there is
    /// nothing to apply.
    /// </summary>
    private bool TryBeginApplying(FetchResponse response, FetchLoopRun run)
    {
        lock (_stateMachine)
        {
            _stateMachine.HandleFetchResponse(response, _context.NowMs, run.Commands);
            foreach (var command in run.Commands)
                FetchedBytes += command.Records.Length;

            if (run.Commands.Count == 0)
                return false;
            _applyingRun = run;
            run.RecentCommandCount = 0;
            run.ExtensionCount = 0;
            run.PendingFlushes = null;
            return true;
        }
    }

    /// <summary>
    /// Marks the run's current command as applied, and keeps its flush to be awaited after the last command. Returns
    /// false if the watchdog has replaced the run meanwhile.
    /// </summary>
    private bool TryCompleteCommand(FetchLoopRun run, in FollowerCommand command, Task? flushed)
    {
        lock (_stateMachine)
        {
            if (run.IsReplaced)
                return false;

            run.CurrentCommand = null;
            run.RecentCommandCount++;
            if (flushed is not null)
            {
                // The records are cleared, because they belong to the response, which the pending flush can outlive.
                run.PendingFlushes ??= [];
                run.PendingFlushes.Add(new PendingFlush(command with { Records = default }, flushed));
            }

            return true;
        }
    }

    /// <summary>
    /// Continues on the thread pool after a flush, so that the caller's next work does not delay other flushes.
    /// </summary>
    private static async Task AwaitAndLeaveFlushThread(Task flushed)
    {
        await flushed.ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }

    private void SuspendUnflushed(List<PendingFlush> flushes)
    {
        lock (_stateMachine)
        {
            foreach (var (command, flushed) in flushes.Where(flush => !flush.Flushed.IsCompleted))
            {
                _stateMachine.Suspend(command);
                TrackUntilDisposal(ResumeFetchingAfterFlush(flushed, command));
            }
        }
    }

    /// <summary>
    /// Returns the next command that the fetch loop can apply itself. Queued commands before it that are known to be
    /// slow are started on other threads. Returns null if none is left, which includes a run that was replaced.
    /// </summary>
    /// <param name="mayBlock">Whether the returned command may wait for the disk or for the log's writer lock.</param>
    private FollowerCommand? OffloadSlowAndTakeNextCommand(FetchLoopRun run, out bool mayBlock)
    {
        mayBlock = false;
        lock (_stateMachine)
        {
            while (run.Commands.TryDequeue(out var command))
            {
                var partition = _fetchLoop.Find(command.Key);
                var isKnownToBeSlow = command.NeedsRemotePrefix || partition?.WriteMonitor.IsSlow == true;
                if (!isKnownToBeSlow)
                {
                    mayBlock = partition?.Follower.MayBlock(command) == true;
                    run.CurrentCommand = command;
                    return command;
                }

                RunOutsideFetchLoop(command, run);
            }

            if (_applyingRun == run)
                _applyingRun = null;
            return null;
        }
    }

    /// <summary>
    /// Called by the watchdog. Suspends the partition whose append is blocked, moves the response's remaining commands
    /// to other threads, and starts a new run.
    /// </summary>
    private void ReplaceStalledRun()
    {
        lock (_stateMachine)
        {
            if (_applyingRun is not { } blockedRun || _stopping.IsCancellationRequested)
                return;

            if (blockedRun.RecentCommandCount >= BusyRunCommandsMin && blockedRun.ExtensionCount < ExtensionsMax)
            {
                blockedRun.ExtensionCount++;
                blockedRun.RecentCommandCount = 0;
                _watchdog.Change(_stallLimit, Timeout.InfiniteTimeSpan);
                return;
            }

            _applyingRun = null;
            blockedRun.IsReplaced = true;
            if (blockedRun.CurrentCommand is { } current)
                _stateMachine.Suspend(current);
            while (blockedRun.Commands.TryDequeue(out var command))
                RunOutsideFetchLoop(command, blockedRun);
            TrackUntilDisposal(_fetchLoop.Run(blockedRun.PendingFlushes));
        }
    }

    /// <summary>
    /// Runs a command outside the fetch loop, and suspends its partition meanwhile. The caller must hold the state
    /// machine's lock.
    /// </summary>
    private void RunOutsideFetchLoop(FollowerCommand command, FetchLoopRun run)
    {
        if (_fetchLoop.Find(command.Key) is not { } partition)
            return;
        _stateMachine.Suspend(command);
        var ownBytes = _context.Memory.OwnBytes;
        if (command.Records.Length > ownBytes && run.Response.TryRetain() is { } response)
        {
            TrackUntilDisposal(ApplyOnDiskThread(partition, command, release: response.Dispose));
            return;
        }

        var exceedsOwnMemory = _copiedBytes > 0 && _copiedBytes + command.Records.Length > ownBytes;
        if (exceedsOwnMemory || _copiedBytes >= CopiedBytesMax)
        {
            // Too many copied records are waiting. Drop the command; the partition fetches the same records again after
            // a backoff.
            _stateMachine.Resume(command, _context.NowMs + _context.Limits.BackoffMs);
            return;
        }

        if (command.NeedsRemotePrefix)
        {
            TrackUntilDisposal(StartAfterRemote(partition, command));
            return;
        }

        TrackUntilDisposal(ApplyCopyOnDiskThread(partition, command));
    }

    /// <summary>
    /// The records are copied before the first wait, because the response is disposed before they are appended. The
    /// caller must hold the state machine's lock.
    /// </summary>
    private Task ApplyCopyOnDiskThread(Partition partition, FollowerCommand command)
    {
        var length = command.Records.Length;
        _copiedBytes += length;
        var isPooled = length <= PooledCopyBytesMax;
        var copy = isPooled ? ArrayPool<byte>.Shared.Rent(length) : LargeArrays.Allocate(length);
        command.Records.CopyTo(copy);
        return ApplyOnDiskThread(partition, command with { Records = copy.AsMemory(0, length) }, Release);

        void Release()
        {
            if (isPooled)
                ArrayPool<byte>.Shared.Return(copy);
            lock (_stateMachine)
                _copiedBytes -= length;
        }
    }

    /// <summary>
    /// Restarts the local log after the records that the leader has moved to remote storage. That storage can be slow
    /// or down for a long time, so the other partitions are fetched meanwhile.
    /// </summary>
    private async Task StartAfterRemote(Partition partition, FollowerCommand command)
    {
        // Continue on another thread, because the caller holds the state machine's lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // The prefix describes the part of the log that is in remote storage.
        var (remote, leader) = (partition.Remote!, new BrokerId(_leaderId));
        var isOptional = command.Action == FollowerAction.SkipTiered;
        var loading = isOptional
            ? remote.LoadPrefixToSkip(leader, command.Epoch, _stopping)
            : remote.LoadPrefix(leader, command.Epoch, _stopping);
        var prefix = await loading.ConfigureAwait(false);
        if (prefix is not null)
        {
            await ApplyOnDiskThread(partition, command with { RemotePrefix = prefix }, release: null)
                .ConfigureAwait(false);
            return;
        }

        // Copy the records from the leader if it has them. Otherwise retry after a backoff.
        lock (_stateMachine)
        {
            _stateMachine.Resume(command, isOptional ? 0 : _context.NowMs + _context.Limits.BackoffMs);
            _fetchLoop.Wake();
        }
    }

    /// <param name="release">Frees the records, once they are appended.</param>
    private async Task ApplyOnDiskThread(Partition partition, FollowerCommand command, Action? release)
    {
        // Continue on another thread, because the caller holds the state machine's lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var applied = new TaskCompletionSource<Task?>(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.WriteMonitor.PostToDiskThread(() =>
        {
            var batchBuffer = ArrayPool<PendingBatch>.Shared.Rent(FetchLoopRun.BatchesPerAppendMax);
            var stillFollowed = _fetchLoop.Apply(command, batchBuffer);
            ArrayPool<PendingBatch>.Shared.Return(batchBuffer);
            var flush = stillFollowed?.Follower.FlushAfter(command);
            applied.SetResult(flush);
        });
        var flushed = await applied.Task.ConfigureAwait(false);

        // The flush may take long, and must not keep the records alive.
        command = command with { Records = default };
        release?.Invoke();
        release = null;
        await ResumeFetchingAfterFlush(flushed, command).ConfigureAwait(false);
    }

    private async Task ResumeFetchingAfterFlush(Task? flushed, FollowerCommand command)
    {
        if (flushed is not null)
            await AwaitAndLeaveFlushThread(flushed).ConfigureAwait(false);
        lock (_stateMachine)
        {
            _stateMachine.Resume(command, notBeforeMs: 0);
            StopIfOffline(command);
            _fetchLoop.Wake();
        }
    }

    /// <summary>
    /// Keeps the next fetch from reporting records whose flush has failed. The caller must hold the state machine's
    /// lock.
    /// </summary>
    private void StopIfOffline(in FollowerCommand command)
    {
        if (_fetchLoop.Find(command.Key) is { Log: null })
            _stateMachine.Stop(command);
    }

    /// <summary>
    /// Remembers a task, so that <see cref="DisposeAsync"/> waits for it. Its failure ends the process, because its
    /// partition would stay suspended. The caller holds the state machine's lock.
    /// </summary>
    private void TrackUntilDisposal(Task task)
    {
        Unawaited.Watch(task, _context.Fault);

        // Searching the list for every task would take quadratic time if a response has many slow logs.
        if (_tasks.Count == _tasks.Capacity)
        {
            _tasks.RemoveAll(static other => other.IsCompleted);
            _tasks.Capacity = 2 * _tasks.Count + 1;
        }

        _tasks.Add(task);
    }

    private List<Task> GetUnfinishedTasks()
    {
        lock (_stateMachine)
            return _tasks.FindAll(static task => !task.IsCompleted);
    }
}
