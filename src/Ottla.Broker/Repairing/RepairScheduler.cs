using Microsoft.Extensions.Logging;
using Ottla.Broker.Replication;
using Ottla.Log.Directories;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Repairing;

/// <summary>Damage that is not repaired yet.</summary>
/// <param name="IsBlocked">False while the repair is expected to succeed.</param>
internal sealed record UnrepairedDamageReport(TopicPartition Partition, BrokerStatus.LogFault Fault, bool IsBlocked);

/// <summary>
/// Runs one kind of log repair, such as replacing corrupt records with copies from other replicas, in the background. A
/// round makes one attempt for each partition that needs the repair. A failed attempt returns an obstacle, which is the
/// reason to show to the operator, and is retried after a backoff.
/// </summary>
/// <remarks>
/// A round does not wait for an attempt whose disk hangs. That partition is left alone until its attempt has ended.
/// </remarks>
internal sealed partial class RepairScheduler(
    IRepair repair,
    Partitions partitions,
    DiskThreads threads,
    BrokerHost host
)
{
    /// <summary>
    /// The backoff as a multiple of the attempt's duration, so that a failing repair takes at most a tenth of the time,
    /// unless the backoff would exceed its maximum.
    /// </summary>
    private const int BackoffFactor = 9;

    /// <summary>
    /// The backoff before a repair counts as blocked. The retry itself happens in the first <see cref="Tick"/> after
    /// it.
    /// </summary>
    private const int EarlyRetryMs = 500;
    private const int BlockedBackoffMsMin = 2_000;
    private const int BlockedBackoffMsMax = 30_000;

    private static readonly TimeSpan _hungDiskCheckInterval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly Dictionary<Partition, Failure> _failures = [];
    private readonly HashSet<Partition> _attemptsInProgress = [];

    /// <summary>Needs no lock, because only the task that runs the rounds changes it.</summary>
    private List<Partition> _partitionsOfLastRound = [];

    /// <summary>The attempts that a round has left behind on a hung disk. Only the rounds change it.</summary>
    private readonly Dictionary<Partition, Task> _hungAttempts = [];

    private Task _roundsTask = Task.CompletedTask;

    // These flags decide whether Tick starts the task that runs the rounds. The lock guards them.
    private bool _isRunning;
    private bool _isRoundRequested;
    private bool _hasUnrepairedPartitions;

    public IEnumerable<UnrepairedDamageReport> UnrepairedDamage
    {
        get
        {
            foreach (var partition in partitions.All)
            {
                if (!repair.IsNeeded(partition))
                    continue;

                var failure = FailureOf(partition);
                var isBlocked = failure is { Failures.IsBlocked: true };
                var obstacle = isBlocked ? failure!.Obstacle : null;
                foreach (var fault in repair.FaultsOf(partition, obstacle))
                    yield return new UnrepairedDamageReport(partition.Name, fault, isBlocked);
            }
        }
    }

    /// <summary>
    /// Counts the attempts that have removed the damage but are still running. Such an attempt may not have reported
    /// yet what it has repaired or given up.
    /// </summary>
    public int CountFinishing(Func<string, bool> includesTopic)
    {
        Partition[] attempted;
        lock (_lock)
            attempted = [.. _attemptsInProgress];
        return attempted.Count(partition => includesTopic(partition.Name.Topic) && !repair.IsNeeded(partition));
    }

    /// <summary>
    /// Starts a round if one was requested or the last round left unrepaired partitions. Otherwise it examines no
    /// partition. Called at least once a second.
    /// </summary>
    public void Tick(bool isRequested, CancellationToken stopping)
    {
        lock (_lock)
        {
            _isRoundRequested |= isRequested;
            var isDue = _isRoundRequested || _hasUnrepairedPartitions;
            if (!isDue || _isRunning || stopping.IsCancellationRequested)
                return;
            _isRunning = true;
            _roundsTask = RunRounds(stopping);
            Unawaited.Watch(_roundsTask, host.Fault);
        }
    }

    /// <summary>Forgets the failures so far, because the operator may have removed their cause.</summary>
    public void ClearBackoffs()
    {
        lock (_lock)
            _failures.Clear();
    }

    /// <summary>
    /// Waits for the current round and releases the unfinished repairs. The caller must first cancel the token that it
    /// passes to <see cref="Tick"/>. Known damage is recorded on disk, so the repairs begin again after a restart.
    /// </summary>
    public async Task Stop()
    {
        await _roundsTask.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_hungAttempts.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var partition in _partitionsOfLastRound)
            await repair.Release(partition).ConfigureAwait(false);
    }

    private async Task RunRounds(CancellationToken stopping)
    {
        // Leave the caller's thread, which holds the lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                var canContinueAtOnce = await RunRound(stopping).ConfigureAwait(false);
                lock (_lock)
                {
                    _hasUnrepairedPartitions = _partitionsOfLastRound.Count > 0;
                    _isRunning = canContinueAtOnce || _isRoundRequested;
                    if (!_isRunning)
                        return;
                }
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stop releases what the repairs hold.
        }
    }

    /// <summary>
    /// Releases the repairs that are no longer needed, and makes one attempt for each partition that needs one. Returns
    /// true if a repair can continue at once.
    /// </summary>
    private async Task<bool> RunRound(CancellationToken stopping)
    {
        lock (_lock)
            _isRoundRequested = false;
        foreach (var (partition, attempt) in _hungAttempts.Where(entry => entry.Value.IsCompleted).ToList())
        {
            _hungAttempts.Remove(partition);
            await attempt.ConfigureAwait(false);
        }

        var needingRepair = partitions.All.Where(repair.IsNeeded).Union(_hungAttempts.Keys).ToList();
        foreach (var repaired in _partitionsOfLastRound.Except(needingRepair))
        {
            lock (_lock)
                _failures.Remove(repaired);
            await repair.Release(repaired).ConfigureAwait(false);
        }

        _partitionsOfLastRound = needingRepair;
        var canContinueAtOnce = false;
        foreach (
            var group in needingRepair
                .Where(partition => !_hungAttempts.ContainsKey(partition))
                .Chunk(repair.Parallelism)
        )
        {
            if (stopping.IsCancellationRequested)
                break;
            canContinueAtOnce |= await RunTogether(group).ConfigureAwait(false);
        }

        return canContinueAtOnce;
    }

    /// <summary>Runs attempts until each has ended or hangs. Returns true if a repair can continue at once.</summary>
    private async Task<bool> RunTogether(Partition[] group)
    {
        var attempts = Array.ConvertAll(group, partition => new Attempt(
            partition,
            partition.Hosted,
            RunAttempt(partition)
        ));
        Task all = Task.WhenAll(attempts.Select(attempt => attempt.Outcome));
        while (Array.Exists(attempts, attempt => attempt.IsWorthAwaiting))
            await all.WaitAsync(_hungDiskCheckInterval, host.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        var canContinueAtOnce = false;
        foreach (var attempt in attempts)
        {
            if (attempt.Outcome.IsCompleted)
                canContinueAtOnce |= await attempt.Outcome.ConfigureAwait(false);
            else
                _hungAttempts.Add(attempt.Partition, attempt.Outcome);
        }

        return canContinueAtOnce;
    }

    /// <summary>Runs one attempt. Returns true if the repair has only paused and can continue at once.</summary>
    private async Task<bool> RunAttempt(Partition partition)
    {
        var startedMs = host.Time.MonotonicMs();
        var epoch = partition.LeaderEpoch;
        var lastFailure = FailureOf(partition);
        var isBackingOff = lastFailure?.NotBeforeMs > startedMs && lastFailure.Epoch == epoch;
        if (isBackingOff)
            return false;

        // Skip a partition whose local log is offline or whose disk hangs.
        if (partition.Hosted is not { } hosted || hosted.Directory.IsStalled)
            return false;

        lock (_lock)
            _attemptsInProgress.Add(partition);
        var result = await repair
            .Run(partition, hosted, threads.NewLoop(hosted.Directory, "repair"))
            .ConfigureAwait(false);
        lock (_lock)
            _attemptsInProgress.Remove(partition);

        if (result.Obstacle is { } obstacle)
        {
            RecordFailure(partition, obstacle, result.StartsOver, startedMs, epoch);
            return false;
        }

        RecordProgress(partition, isPaused: result.CanContinueAtOnce);
        return result.CanContinueAtOnce;
    }

    private void RecordProgress(Partition partition, bool isPaused)
    {
        lock (_lock)
        {
            if (_failures.Remove(partition, out var failure) && isPaused)
                _failures[partition] = failure with { Failures = failure.Failures.AfterProgress() };
        }
    }

    private void RecordFailure(Partition partition, string obstacle, bool startsOver, long startedMs, LeaderEpoch epoch)
    {
        var nowMs = host.Time.MonotonicMs();
        bool shouldLog;
        lock (_lock)
        {
            // The earlier failures are read only now, because an operator may have cleared them during the attempt.
            var last = _failures.GetValueOrDefault(partition);
            var failures = (last?.Failures ?? default).AfterFailure(startsOver);
            var backoffMs = BackoffMsAfter(failures, attemptMs: nowMs - startedMs);
            _failures[partition] = new Failure(obstacle, failures, NotBeforeMs: nowMs + backoffMs, epoch);

            var becomesBlocked = failures.Count == RepairFailures.UntilBlocked;
            var isBlockedForNewReason = failures.IsBlocked && obstacle != last!.Obstacle;
            shouldLog = becomesBlocked || isBlockedForNewReason;
        }

        if (shouldLog && repair.FaultsOf(partition, obstacle).FirstOrDefault() is { } fault)
            LogBlocked(host.Logs.CreateLogger("Repair"), fault.Describe());
    }

    private static long BackoffMsAfter(RepairFailures failures, long attemptMs) =>
        failures.IsBlocked
            ? Math.Clamp(BackoffFactor * attemptMs, BlockedBackoffMsMin, BlockedBackoffMsMax)
            : EarlyRetryMs;

    private Failure? FailureOf(Partition partition)
    {
        lock (_lock)
            return _failures.GetValueOrDefault(partition);
    }

    [LoggerMessage(1801, LogLevel.Error, "{Summary} The broker keeps trying.")]
    private static partial void LogBlocked(ILogger logger, string summary);

    /// <param name="Hosted">The log, which the partition no longer has if it is removed during the attempt.</param>
    private sealed record Attempt(Partition Partition, HostedLog? Hosted, Task<bool> Outcome)
    {
        public bool IsWorthAwaiting => !Outcome.IsCompleted && Hosted?.Directory.IsStalled != true;
    }

    /// <summary>The failed attempts of one partition, with the obstacle of the latest.</summary>
    /// <param name="NotBeforeMs">When the backoff ends.</param>
    /// <param name="Epoch">The leader epoch of the latest attempt. A new leader epoch ends the backoff early.</param>
    private sealed record Failure(string Obstacle, RepairFailures Failures, long NotBeforeMs, LeaderEpoch Epoch);
}
