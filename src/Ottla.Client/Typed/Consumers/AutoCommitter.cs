using Microsoft.Extensions.Logging;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Commits the records that the application has finished. The caller must hold exclusive access from
/// <see cref="ConsumerState.EnterExclusive"/>.
/// </summary>
/// <remarks>
/// Periodic commits run in the background, so that a slow coordinator does not stop the consume loop. The underlying
/// consumer sends all commits in their order.
/// </remarks>
internal sealed class AutoCommitter(ConsumerState state, ConsumerOptions options, TimeProvider time, ILogger log)
{
    private readonly AutoCommitTimer _timer = new(options, time);

    /// <summary>The offsets of the automatic commits that have succeeded, or are in flight.</summary>
    private readonly Dictionary<TopicPartition, Offset> _lastCommittedOffsets = [];

    /// <summary>The last periodic commit, until its result is collected. The result is its failure, or null.</summary>
    private Task<BrokerException?>? _periodicCommit;

    /// <summary>
    /// Starts a commit once the interval has passed and the previous one has ended. An authorization error of that
    /// one is thrown. After any other error, the next interval retries.
    /// </summary>
    public void CommitIfDue()
    {
        if (_periodicCommit is { IsCompleted: false })
            return;
        var failure = TakePeriodicCommit()?.GetAwaiter().GetResult();
        if (failure is not null)
            _lastCommittedOffsets.Clear();
        if (failure?.Code is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed)
            throw failure;
        if (!_timer.TryBeginCommit())
            return;
        if (TakeChangedPositions() is { Count: > 0 } positions)
            _periodicCommit = FailureOf(state.Consumer.StartBackgroundCommit(positions), logsTimeout: false);
        if (state.IsAssignedManually && _timer.TryBeginRenewal())
            state.Consumer.RenewOffsets();
    }

    /// <summary>Commits the positions that are not known to be committed, behind any commit in flight.</summary>
    /// <returns>The failure, or null if the commit has succeeded or was not needed.</returns>
    public async Task<BrokerException?> TryCommitPositions(bool withRetries, CancellationToken cancellationToken)
    {
        if (_timer.IsEnabled)
            await state.Consumer.AwaitNewPositions(cancellationToken).ConfigureAwait(false);
        var periodic = TakePeriodicCommit();
        if (periodic is { IsCompletedSuccessfully: false } || periodic?.Result is not null)
            _lastCommittedOffsets.Clear();
        if (TakeChangedPositions() is not { Count: > 0 } positions)
            return null;
        var commit = state.Consumer.StartCommit(positions, withRetries, cancellationToken);
        var failure = await FailureOf(commit, logsTimeout: withRetries).ConfigureAwait(false);
        if (failure is not null)
            _lastCommittedOffsets.Clear();
        return failure;
    }

    /// <summary>
    /// Forgets the last commits of these partitions, because another consumer may commit them from now on.
    /// </summary>
    public void ForgetCommittedOffsets(IEnumerable<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
            _lastCommittedOffsets.Remove(partition);
    }

    private Task<BrokerException?>? TakePeriodicCommit()
    {
        var commit = _periodicCommit;
        _periodicCommit = null;
        return commit;
    }

    /// <summary>Returns the positions to commit, and counts them as committed.</summary>
    private Dictionary<TopicPartition, Offset> TakeChangedPositions()
    {
        if (!_timer.IsEnabled || state.Consumer.HasLostPartitions)
            return [];
        var changed = state
            .CollectPositionsToCommit()
            .Where(position => _lastCommittedOffsets.GetValueOrDefault(position.Key, Offset.None) != position.Value)
            .ToDictionary();
        foreach (var (partition, offset) in changed)
            _lastCommittedOffsets[partition] = offset;
        return changed;
    }

    /// <summary>Waits for a commit, and logs its failure. It uses no state, so it needs no exclusive access.</summary>
    /// <param name="logsTimeout">False for a single attempt, which a later commit repeats if it is cancelled.</param>
    private async Task<BrokerException?> FailureOf(Task commit, bool logsTimeout)
    {
        try
        {
            await commit.ConfigureAwait(false);
            return null;
        }
        catch (Exception failed)
            when (failed is BrokerException or OperationCanceledException or ObjectDisposedException)
        {
            var failure =
                failed as BrokerException
                ?? new BrokerException(ErrorCode.RequestTimedOut, "The offset commit did not complete in time.");
            if (logsTimeout || failed is BrokerException)
                ClientLog.CommitFailed(log, options.GroupId, failure.Message);
            return failure;
        }
    }
}
