using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Commits a consumer's positions if automatic commits are on: periodically in the background, and before a revocation.
/// It shares the consumer's assignment, and is not thread-safe.
/// </summary>
internal sealed class PositionCommitter(
    Dictionary<TopicPartition, PartitionState> assigned,
    CommitQueue commits,
    AutoCommitTimer timer,
    RetryNotifier retryNotifier
)
{
    /// <summary>The last automatic commit, until its result is collected.</summary>
    private Task? _pending;

    /// <summary>Starts a commit if one is due and none is in flight.</summary>
    /// <exception cref="BrokerException">The previous one has failed with an error that is not retriable.</exception>
    public void CommitIfDue(bool isAssignedManually, CancellationToken closed)
    {
        if (!commits.Idle.IsCompleted)
            return;
        CollectPending();
        if (!timer.TryBeginCommit())
            return;
        _pending = CommitChangedPositions(closed);
        if (isAssignedManually && timer.TryBeginRenewal())
            commits.Renew(closed);
    }

    /// <summary>Commits the positions that are not known to be committed, without retries.</summary>
    /// <exception cref="BrokerException">The commit has failed.</exception>
    public async Task CommitNow(CancellationToken cancellation)
    {
        if (_pending is { IsCompletedSuccessfully: false })
            ForgetCommittedOffsets();
        _pending = null;
        try
        {
            await (CommitChangedPositions(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        }
        catch
        {
            ForgetCommittedOffsets();
            throw;
        }
    }

    private void CollectPending()
    {
        if (_pending is not { } ended)
            return;
        _pending = null;
        try
        {
            // This does not block, because the queue is idle.
            ended.GetAwaiter().GetResult();
            retryNotifier.OnSuccess();
        }
        catch (BrokerException failed)
        {
            ForgetCommittedOffsets();
            if (!failed.Code.IsRetriableInPoll())
                throw;
            retryNotifier.OnFailure(failed);
        }
    }

    /// <summary>Returns null if no position has changed.</summary>
    private Task? CommitChangedPositions(CancellationToken cancellation)
    {
        var changed = new Dictionary<TopicPartition, Offset>();
        foreach (var state in assigned.Values)
        {
            if (state.Position is not { } position || position == state.Committed)
                continue;
            changed[state.Partition] = position;
            state.Committed = position;
        }

        return changed.Count == 0 ? null : commits.Commit(changed, withRetries: false, cancellation);
    }

    private void ForgetCommittedOffsets()
    {
        foreach (var state in assigned.Values)
            state.Committed = null;
    }
}
